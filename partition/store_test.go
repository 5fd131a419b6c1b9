package partition

import (
	"testing"

	"troupe/partition/consensus"
	"troupe/partition/record"
)

// Where the header of a damaged batch is left, another batch of its size, index and term is no copy of it.
func TestIsCopy(t *testing.T) {
	entry := func(term consensus.Term, value string) consensus.Entry {
		var w record.Builder
		w.Add(record.Record{Value: []byte(value)})
		b, err := w.Build()
		if err != nil {
			t.Fatal(err)
		}
		return consensus.Entry{Index: 7, Term: term, Kind: consensus.Batch, Data: b}
	}
	d := &Damage{Index: 7, Term: 2, Batch: entry(2, "one").Data}
	for e, want := range map[*consensus.Entry]bool{
		new(entry(2, "one")): true, new(entry(2, "two")): false, new(entry(3, "one")): false,
		{Index: 7, Term: 2}: false,
	} {
		if d.IsCopy(*e) != want {
			t.Errorf("%+v is a copy: %v", *e, !want)
		}
	}
}
