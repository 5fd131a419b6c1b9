package metadata

import (
	"slices"
	"testing"
)

// mark is the one of a number, as one of several folders has given it.
func mark(number, folder uint64) uint64 { return number<<32 | folder }

// A folder is an older copy where the broker's row has a mark that the folder would know. Rows that are behind the
// folder say nothing, nor do versions without marks.
func TestCheckMarks(t *testing.T) {
	row := func(m uint64) *Broker { return &Broker{ID: 2, StoreID: "b", Mark: m} }
	for _, c := range []struct {
		name  string
		row   *Broker
		marks []uint64
		older bool
	}{
		{"the broker is new", nil, []uint64{0, mark(1, 1)}, false},
		{"the row is of the last run", row(mark(2, 1)), []uint64{0, mark(1, 1), mark(2, 1), mark(3, 1)}, false},
		{"answers have not come", row(mark(2, 1)), []uint64{0, mark(1, 1), mark(2, 1), mark(3, 1), mark(4, 1)}, false},
		{"the row is behind", row(mark(1, 1)), []uint64{0, mark(1, 1), mark(2, 1), mark(3, 1)}, false},
		{"the row is far behind", row(mark(1, 1)), []uint64{mark(7, 1), mark(8, 1)}, false},
		{"the row is of the midst of a run", row(mark(3, 2)), []uint64{0, mark(1, 1), mark(5, 2), mark(6, 3)}, false},
		{"it is of the first run that is kept", row(mark(3, 2)), []uint64{mark(5, 2), mark(6, 3)}, false},
		{"the folder was copied in the midst of a run", row(mark(5, 2)), []uint64{0, mark(1, 1), mark(3, 2)}, true},
		{"the copy has run since", row(mark(5, 2)), []uint64{0, mark(1, 1), mark(3, 2), mark(4, 3)}, true},
		{"it has run for longer", row(mark(5, 2)), []uint64{0, mark(1, 1), mark(3, 2), mark(99, 3)}, true},
		{"the folder was copied before the last run", row(mark(3, 1)), []uint64{0, mark(1, 1), mark(2, 1)}, true},
		{"the copy was started since", row(mark(3, 1)), []uint64{0, mark(1, 1), mark(2, 1), mark(3, 2)}, true},
		{
			"it was started more often", row(mark(3, 1)), []uint64{0, mark(1, 1), mark(2, 1), mark(3, 2), mark(4, 2)},
			true,
		},
		{"the folder was copied before it had marks", row(mark(3, 1)), []uint64{0}, true},
		{"it was started since", row(mark(1, 1)), []uint64{0, mark(1, 2)}, true},
		{"the row is of a version without marks", row(0), []uint64{0}, false},
		{"the node is of a version without marks", row(mark(3, 1)), nil, false},
		{"it is another folder", &Broker{ID: 2, StoreID: "b2", Mark: mark(3, 1)}, []uint64{0}, false},
	} {
		if err := c.row.CheckMarks("b", c.marks); (err != nil) != c.older {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// Of each process the last mark is kept.
func TestAddMark(t *testing.T) {
	marks := []uint64{0}
	for _, process := range []uint32{1, 1, 1, 2, 3, 3} {
		was := slices.Clone(marks)
		next := AddMark(marks, process)
		if !slices.Equal(marks, was) {
			t.Fatalf("%x became %x", was, marks)
		}
		marks = next
	}
	if want := []uint64{0, mark(3, 1), mark(4, 2), mark(6, 3)}; !slices.Equal(marks, want) {
		t.Errorf("there are %x, want %x", marks, want)
	}
}
