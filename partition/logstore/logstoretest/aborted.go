package logstoretest

import (
	"fmt"
	"testing"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// marker is the entry at an offset that ends a producer's transaction. Its raft index is one above the offset.
func marker(at kafka.Offset, producer kafka.ProducerID, first, stable kafka.Offset, commit bool) consensus.Entry {
	b := (&record.Marker{ProducerID: producer, Commit: commit, First: first, Stable: stable}).Batch(0)
	b.Stamp(at, 1)
	return consensus.Entry{Index: consensus.Index(at + 1), Term: 1, Kind: consensus.Batch, Data: b}
}

func abortedTransactions(t *testing.T, h *Harness) {
	records := func(at kafka.Offset) consensus.Entry {
		return consensus.Entry{Index: consensus.Index(at + 1), Term: 1, Kind: consensus.Batch, Data: Batch(t, at, 1, 9)}
	}
	all := []consensus.Entry{
		records(0), records(1), marker(2, 22, 1, 0, false), marker(3, 11, 0, 0, false),
		records(4), marker(5, 11, 4, 4, true), marker(6, 22, kafka.NoOffset, 6, false),
		records(7), marker(8, 11, 7, 7, false),
	}
	expect := func(of kafka.PartitionNumber, from, to kafka.Offset, maxBytes int, want string) {
		t.Helper()
		_, aborted, err := h.ReadCommitted(of, from, to, maxBytes, nil)
		if got := fmt.Sprint(aborted); got != want || err != nil {
			t.Errorf("[%d, %d) of partition %d: %s, want %s: %v", from, to, of, got, want, err)
		}
	}
	check := func() {
		t.Helper()
		expect(p, 0, 9, 1<<20, "[{22 1} {11 0} {11 7}]")
		expect(p, 0, 9, 1, "[{11 0}]") // whose marker lies behind what is read
		expect(p, 3, 7, 1<<20, "[{11 0}]")
		expect(p, 4, 7, 1<<20, "[]")
	}
	h.Write(t, &partition.Write{Partition: p, Entries: all})
	h.Write(t, &partition.Write{Partition: p + 1, Entries: all})
	if check(); h.Reopen != nil {
		h.Store = h.Reopen()
		check()
	}
	// Another leader has committed the last one.
	h.Write(t, &partition.Write{Partition: p, Entries: []consensus.Entry{marker(8, 11, 7, 7, true)}})
	expect(p, 7, 9, 1<<20, "[]")

	h.Write(t, &partition.Write{Partition: p, Snapshot: &partition.Snapshot{Index: 3, Term: 1}})
	if h.Clean != nil {
		if err := h.Clean(); err != nil {
			t.Fatal(err)
		}
	}
	expect(p, 3, 9, 1<<20, "[{11 0}]")

	dropped := make(chan error, 1)
	if h.Drop(p, func(err error) { dropped <- err }); <-dropped != nil {
		t.Fatal("the partition is not dropped")
	}
	h.Write(t, &partition.Write{Partition: p, Entries: all[:2]})
	expect(p, 0, 2, 1<<20, "[]")
	expect(p+1, 0, 9, 1<<20, "[{22 1} {11 0} {11 7}]")
}
