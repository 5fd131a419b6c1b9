package logstoretest

import (
	"errors"
	"fmt"
	"testing"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

func snapshot(t *testing.T, h *Harness) {
	log(t, h)
	h.Write(t, &partition.Write{Partition: p + 1, Entries: entries(1, 11, 1)})
	h.Write(t, &partition.Write{Partition: p, Snapshot: &partition.Snapshot{Index: 26, Term: 1, State: []byte("then")}})
	if h.Clean != nil {
		if err := h.Clean(); err != nil {
			t.Fatal(err)
		}
	}
	s := h.load(t, p)
	if s.Snapshot.Index != 26 || string(s.Snapshot.State) != "then" || s.Last != 50 {
		t.Errorf("%+v", s)
	}
	if _, err := h.Entries(p, 26, 30, 1000); !errors.Is(err, partition.ErrCompacted) {
		t.Errorf("an entry below the snapshot: %v", err)
	}
	if got, err := h.Entries(p, 27, 51, 1<<30); err != nil || len(got) != 24 {
		t.Errorf("%d entries are left, %v", len(got), err)
	}
	got, err := h.Read(p, 61, 120, 1<<20, nil)
	if err != nil {
		t.Fatal(err)
	}
	for b := range record.Batches(got) {
		if b.BaseOffset() != 60 {
			t.Errorf("the first batch begins at %d", b.BaseOffset())
		}
		break
	}
	if s := h.load(t, p+1); s.Last != 10 {
		t.Errorf("the neighbour's last entry is %d", s.Last)
	}
}

// reset may leave an old checkpoint where it is: what it says of the log is true, but there is nothing below the
// snapshot any more.
func reset(t *testing.T, h *Harness) {
	log(t, h)
	h.SaveCheckpoint(p, []byte("old"))
	h.Write(t, &partition.Write{
		Partition: p, Reset: true, Snapshot: &partition.Snapshot{Index: 100, Term: 4, State: []byte("then")},
		Chunks: [][]byte{[]byte("rows")},
		Entries: []consensus.Entry{
			entry(101, 4), {Index: 102, Term: 4, Kind: consensus.Batch, Data: Batch(t, 300, 3, 500)},
		},
	})
	check := func() {
		t.Helper()
		s := h.load(t, p)
		if s.Last != 102 || s.Snapshot.Index != 100 || string(s.Snapshot.State) != "then" {
			t.Errorf("%+v", s)
		}
		if c := string(s.Checkpoint); c != "old" && c != "" {
			t.Errorf("the checkpoint is %q", c)
		}
		if _, err := h.Entries(p, 50, 51, 1000); !errors.Is(err, partition.ErrCompacted) {
			t.Errorf("an entry of before: %v", err)
		}
		for _, from := range []kafka.Offset{0, 61, 119, 300, 301} {
			got, err := h.Read(p, from, 303, 1<<20, nil)
			if err != nil || len(got) == 0 || record.Batch(got).BaseOffset() != 300 ||
				record.Batch(got).Size() != len(got) {
				t.Errorf("from offset %d: %d bytes, %v", from, len(got), err)
			}
		}
		if o, err := h.SeekTimestamp(p, 300, 303, 0); o != 300 || err != nil {
			t.Errorf("the first record is looked for at %d, %v", o, err)
		}
		if of, chunk, err := h.Chunk(p, 0); string(chunk) != "rows" || of.Index != 100 || err != nil {
			t.Errorf("chunk %q of %+v, %v", chunk, of, err)
		}
	}
	check()
	if h.Clean != nil {
		if err := h.Clean(); err != nil {
			t.Fatal(err)
		}
		check()
	}
	if h.Reopen != nil {
		h.Store = h.Reopen()
		check()
	}
	h.Write(t, &partition.Write{Partition: p, Reset: true, Snapshot: &partition.Snapshot{Index: 200, Term: 5}})
	if s := h.load(t, p); s.Last != 200 {
		t.Errorf("%+v", s)
	}
	h.Write(t, &partition.Write{Partition: p, Entries: entries(201, 203, 5)})
	h.expect(t, 201, 203, entries(201, 203, 5))
}

func chunks(t *testing.T, h *Harness) {
	read := func() (out []string) {
		if err := h.Chunks(p, func(c []byte) error { out = append(out, string(c)); return nil }); err != nil {
			t.Fatal(err)
		}
		return out
	}
	h.Write(t, &partition.Write{Partition: p, Entries: entries(1, 11, 1)})
	h.Write(t,
		&partition.Write{
			Partition: p, Snapshot: &partition.Snapshot{Index: 2, Term: 1},
			Chunks: [][]byte{[]byte("a"), []byte("b"), []byte("c")},
		})
	if got := fmt.Sprint(read()); got != "[a b c]" {
		t.Error(got)
	}
	one := func(n int) string {
		of, chunk, err := h.Chunk(p, n)
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("%s of %d, %v", chunk, of.Index, chunk != nil)
	}
	if got := one(2); got != "c of 2, true" {
		t.Error(got)
	}
	h.Write(t,
		&partition.Write{
			Partition: p, Snapshot: &partition.Snapshot{Index: 4, Term: 1}, Chunks: [][]byte{[]byte("d"), {}},
		})
	for n, want := range []string{"d of 4, true", " of 4, true", " of 4, false"} {
		if got := one(n); got != want {
			t.Error(got)
		}
	}
	if got := fmt.Sprint(read()); got != "[d ]" {
		t.Error(got)
	}
}
