package main

import (
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

var (
	// margin is what stands before a paragraph: nothing, the mark of a list's item, or as much space.
	margin = regexp.MustCompile(`^ *(- |\d+\. )?`)
	// argument is a word of a command, with the flag, pipe or > before it.
	argument = regexp.MustCompile(`((-\S+|[|>]) )?('[^']*'|[^ '])+`)
)

// wrap fits text to a number of columns. The text has the form of the manual's pages, which is what they use of
// Markdown: headings, paragraphs, lists, tables of two columns and, four spaces further in, commands.
func wrap(text string, columns int) string {
	var out []string
	for lines := strings.Split(text, "\n"); len(lines) > 0; {
		first, end := lines[0], 1
		switch {
		case first == "", strings.HasPrefix(first, "#"):
			out = append(out, first)
		case strings.HasPrefix(first, "    "):
			out = append(out, wrapCommand(first, columns))
		case isRow(first):
			for end < len(lines) && isRow(lines[end]) {
				end++
			}
			out = append(out, wrapTable(lines[:end], columns))
		default:
			for end < len(lines) && lines[end] != "" && !isRow(lines[end]) && !isItem(lines[end]) {
				end++
			}
			before := margin.FindString(first)
			words := strings.Fields(strings.Join(lines[:end], " ")[len(before):])
			next := "\n" + strings.Repeat(" ", len(before))
			out = append(out, before+strings.Join(fill(words, columns-len(before)), next))
		}
		lines = lines[end:]
	}
	return strings.Join(out, "\n")
}

// fill sets words into lines. A word that is longer than a line has its own.
func fill(words []string, columns int) []string {
	lines := []string{""}
	for _, word := range words {
		switch last := &lines[len(lines)-1]; {
		case *last == "":
			*last = word
		case utf8.RuneCountInString(*last+" "+word) <= columns:
			*last += " " + word
		default:
			lines = append(lines, word)
		}
	}
	return lines
}

// wrapCommand has a long command go on in the next line, in a way that a shell takes.
func wrapCommand(line string, columns int) string {
	if utf8.RuneCountInString(line) <= columns {
		return line
	}
	const goesOn = " \\"
	before := line[:len(line)-len(strings.TrimLeft(line, " "))]
	next := before + "    "
	return before + strings.Join(fill(argument.FindAllString(line, -1), columns-len(next+goesOn)), goesOn+"\n"+next)
}

func isRow(line string) bool  { return strings.HasPrefix(line, "|") }
func isItem(line string) bool { return margin.FindStringSubmatch(line)[1] != "" }

// wrapTable sets the two cells of each row side by side. Where a row takes several lines, empty ones stand between all.
func wrapTable(rows []string, columns int) string {
	var names, texts [][]string
	width := 0 // of the first column
	for _, row := range rows {
		name, text, _ := strings.Cut(strings.Trim(row, "| "), " | ")
		if strings.HasPrefix(name, "---") {
			continue
		}
		names, texts = append(names, fill(strings.Fields(name), columns/3)), append(texts, strings.Fields(text))
		for _, line := range names[len(names)-1] {
			width = max(width, utf8.RuneCountInString(line))
		}
	}
	out, between := make([]string, len(names)), "\n"
	for i, name := range names {
		text := fill(texts[i], columns-width-2)
		lines := make([]string, max(len(name), len(text)))
		copy(lines, name)
		for j, line := range text {
			lines[j] = fmt.Sprintf("%-*s  %s", width, lines[j], line)
		}
		if len(lines) > 1 {
			between = "\n\n"
		}
		out[i] = strings.Join(lines, "\n")
	}
	return strings.Join(out, between)
}
