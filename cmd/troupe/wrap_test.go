package main

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestWrap(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"paragraphs", "# A heading that is not wrapped at all\n\none two three four\nfive six seven\n\neight\n",
			"# A heading that is not wrapped at all\n\none two three four five\nsix seven\n\neight\n"},
		{"a list", "- one two three four five six\n  seven\n- eight\n10. one two three four five",
			"- one two three four five\n  six seven\n- eight\n10. one two three four\n    five"},
		{"in an item", "1. one\n\n   two three four five six\n\n       troupe tree",
			"1. one\n\n   two three four five\n   six\n\n       troupe tree"},
		{"a long word", "a http://127.0.0.1:9644/partitions b", "a\nhttp://127.0.0.1:9644/partitions\nb"},
		{"characters", "äöüäöü äöüäöü äöüäöü äöüä", "äöüäöü äöüäöü äöüäöü äöüä"},
		{"a command", "    troupe topic create x -p 6 --config a=b | jq '.a | .b' > c",
			"    troupe topic \\\n        create x -p 6 \\\n        --config a=b \\\n        | jq '.a | .b' \\\n  " +
				"      > c"},
		{"a table", "| a | b |\n|---|---|\n| c | d e |", "a  b\nc  d e"},
		{"a table of texts", "| one two three | one two three four |\n|---|---|\n| four | five |",
			"one two  one two three\nthree    four\n\nfour     five"},
	} {
		if got := wrap(c.text, 25); got != c.want {
			t.Errorf("%s:\n%s\nwant\n%s", c.name, got, c.want)
		}
	}
}

// Whatever the width of a terminal is, the manual's lines fit, but for what stands in quotes on a narrow one, and its
// commands are what they were.
func TestManualIsWrapped(t *testing.T) {
	for _, page := range manualPages() {
		text := manualPage(page)
		for _, columns := range []int{1, 60, helpColumns, pageColumnsMax} {
			wrapped := wrap(text, columns)
			for line := range strings.Lines(wrapped) {
				if n := utf8.RuneCountInString(strings.TrimSpace(line)); n > columns && columns >= 60 &&
					(columns >= helpColumns || !strings.Contains(line, "'")) {
					t.Errorf("%s has a line of %d columns, not %d: %s", page, n, columns, line)
				}
			}
			joined := strings.Join(strings.Fields(strings.ReplaceAll(wrapped, "\\\n", "")), " ")
			for line := range strings.Lines(text) {
				if strings.HasPrefix(line, "    ") &&
					!strings.Contains(joined, strings.Join(strings.Fields(line), " ")) {
					t.Errorf("%s in %d columns lacks %s", page, columns, line)
				}
			}
		}
	}
}
