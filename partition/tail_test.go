package partition

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

func TestTailsShareABudget(t *testing.T) {
	for _, c := range []struct {
		name                  string
		budget                int64
		batch, batches, holds int
	}{
		{"all of them", 1 << 30, 1 << 20, 5, 5},
		{"no more than it may", 1 << 30, 1 << 20, 20, 14},
		{"the least once the node is over its budget", 1 << 10, 100 << 10, 20, 1},
		{"one batch however large", 1 << 30, 17 << 20, 3, 1},
	} {
		budget, batch := NewTails(c.budget), c.batch
		kept := tail{budget: budget}
		for i := range c.batches {
			kept.add(time.Unix(int64(i), 0), consensus.Index(i+1), make(record.Batch, batch), true)
		}
		if want := time.Duration(c.holds) * time.Second; c.holds < c.batches && budget.Held() != want {
			t.Errorf("%s: the memory lasts for %v at a batch a second, want %v", c.name, budget.Held(), want)
		}
		if len(kept.batches) != c.holds || budget.Used() != int64(c.holds*batch) ||
			kept.indexes[0] != consensus.Index(c.batches-c.holds+1) {
			t.Errorf("%s: %d batches from entry %d on, %d bytes used; want %d",
				c.name, len(kept.batches), kept.indexes[0], budget.Used(), c.holds)
		}
	}
}

// Small batches of a long tail share slabs, and none of them can grow into the next.
func TestSlabs(t *testing.T) {
	for _, c := range []struct {
		tail, batch int
		isCopied    bool
	}{
		{slabTailBytesMin, slabBatchBytesMax, true}, {slabTailBytesMin, 1000, true},
		{slabTailBytesMin, slabBatchBytesMax + 1, false}, {slabTailBytesMin - 1, 1000, false},
	} {
		kept := tail{bytes: int64(c.tail)}
		var proposed []record.Batch
		for i := range 200 {
			b := bytes.Repeat([]byte{byte(i)}, c.batch)
			if proposed = append(proposed, kept.toSlab(b)); (&proposed[i][0] != &b[0]) != c.isCopied {
				t.Fatalf("%+v: batch %d is not so", c, i)
			}
		}
		for i, b := range proposed {
			if !bytes.Equal(b, bytes.Repeat([]byte{byte(i)}, c.batch)) || c.isCopied && cap(b) > len(b) {
				t.Errorf("%+v: batch %d has changed, or has room for %d bytes", c, i, cap(b))
			}
		}
	}
}

// A leader proposes small batches in a slab, with their offsets. It goes on with that slab after its tail was shorter.
func TestAppendsShareASlab(t *testing.T) {
	c := newCluster(t, 1, 1)
	h := c.node(1)
	h.p.Campaign()
	c.settle()
	kept := &h.p.tail
	kept.budget = NewTails(1 << 30)
	for _, size := range []int{slabTailBytesMin, 100, 100} {
		h.append(t, size)
		c.settle()
	}
	if !bytes.Equal(kept.slab, slices.Concat(kept.batches[1:]...)) || kept.batches[2].BaseOffset() != 2 {
		t.Errorf("the slab has %d bytes, and the last batch offset %d", len(kept.slab), kept.batches[2].BaseOffset())
	}
	kept.drop(1)
	if kept.toSlab(make(record.Batch, 100)); kept.slab == nil {
		t.Error("a short tail gives up its slab")
	}
}

// A replica that leads no more keeps less with the next batch that it takes.
func TestAFollowerKeepsLess(t *testing.T) {
	p := &Partition{tail: tail{budget: NewTails(1 << 30)}}
	const batch = 1 << 20
	for i := range 20 {
		p.tail.add(time.Time{}, consensus.Index(i+1), make(record.Batch, batch), true)
	}
	if got := p.tail.bytes; got != leaderTailBytesMax {
		t.Errorf("the leader keeps %d bytes", got)
	}
	p.tail.add(time.Time{}, 21, make(record.Batch, batch), false)
	if got := p.tail.bytes; got != followerTailBytesMax {
		t.Errorf("the follower keeps %d bytes", got)
	}
}

// The store is told where batches leave a leader's tail that nobody has read, and no longer once somebody keeps up.
func TestTailOverflows(t *testing.T) {
	p := &Partition{tail: tail{budget: NewTails(0)}} // it keeps one batch
	next := kafka.Offset(0)
	add := func(leads bool) (isReadLate bool) {
		w := record.Builder{}
		w.Add(record.Record{Value: make([]byte, tailBytesMin)})
		b := build(t, &w)
		b.Stamp(next, 1)
		next++
		p.tail.add(time.Time{}, consensus.Index(next), b, leads)
		return p.write(&consensus.Write{}).ReadLate
	}
	if add(true) {
		t.Error("it overflows with its first batch")
	}
	if !add(true) {
		t.Error("a batch is dropped that nobody has read, and the store is not told")
	}
	if p.tail.read(next-1, next, 1, 1); add(true) {
		t.Error("it overflows though a consumer keeps up")
	}
	if !add(true) {
		t.Error("the consumer has fallen behind, and the store is not told")
	}
	if p.tail.drop(len(p.tail.batches)); add(true) {
		t.Error("it overflows with its first batch after a pause")
	}
	if add(true); add(false) {
		t.Error("a follower's overflows")
	}
}

// A reader gets no batch that begins where it may not read any more, and no more batches than it takes.
func TestTailEndsWhereAReaderMayRead(t *testing.T) {
	kept := tail{budget: NewTails(1 << 20)}
	for i := range 9 {
		w := record.Builder{}
		w.Add(record.Record{})
		b := build(t, &w)
		b.Stamp(kafka.Offset(i), 1)
		kept.add(time.Time{}, consensus.Index(i+1), b, true)
	}
	for upto, want := range map[kafka.Offset]int{1: 0, 2: 1, 3: 2, 9: 5} {
		if batches, ok := kept.read(1, upto, 1<<20, 5); !ok || len(batches) != want {
			t.Errorf("%d batches from offset 1 up to %d, want %d", len(batches), upto, want)
		}
	}
}
