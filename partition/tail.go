package partition

import (
	"iter"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// Tails is what all partitions of a node share: how many bytes of recent batches they keep in memory together, so that
// consumers who are up to date read no disk. It is safe for use by all of them at once.
type Tails struct {
	limit int64
	used  atomic.Int64
	held  atomic.Int64 // see Held
}

// NewTails returns a budget of so many bytes.
func NewTails(limitBytes int64) *Tails { return &Tails{limit: limitBytes} }

// Used returns the number of bytes that are kept now.
func (t *Tails) Used() int64 { return t.used.Load() }

// Held returns the age of the batch that a leader last dropped for want of room, 0 before the first. A consumer of that
// partition that is further behind reads from the store.
func (t *Tails) Held() time.Duration { return time.Duration(t.held.Load()) }

// A replica keeps so much at most, and at least tailBytesMin while the node is over its budget. A follower is read by
// few, the consumers of its rack (KIP-392), and a node follows twice as many partitions as it leads.
const (
	leaderTailBytesMax   = 14 << 20
	followerTailBytesMax = 4 << 20
	tailBytesMin         = 64 << 10
)

// A tail is the newest committed batches of a partition, without a gap.
type tail struct {
	budget  *Tails
	batches []record.Batch
	indexes []consensus.Index
	added   []int64     // when, in nanoseconds since 1970
	aborts  []tailAbort // of the markers among the batches
	bytes   int64
	slab    []byte // to which small batches are copied; see toSlab
	// fetched is the offset behind the furthest batch that was read from here. overflows says that the batch which a
	// leader last dropped for want of room lay beyond that: whoever reads it will do so from the store.
	fetched   kafka.Offset
	overflows bool
}

// A tailAbort is what the marker at an offset has aborted.
type tailAbort struct {
	offset kafka.Offset
	Abort
}

// add appends a batch, and drops the oldest ones for which there is no room.
func (t *tail) add(now time.Time, index consensus.Index, b record.Batch, leads bool) {
	t.batches, t.indexes, t.added = append(t.batches, b), append(t.indexes, index), append(t.added, now.UnixNano())
	if a, ok := AbortOf(b); ok {
		t.aborts = append(t.aborts, tailAbort{b.BaseOffset(), a})
	}
	t.bytes += int64(len(b))
	t.budget.used.Add(int64(len(b)))
	bytesMax := int64(followerTailBytesMax)
	if leads {
		bytesMax = leaderTailBytesMax
	}
	for len(t.batches) > 1 && (t.bytes > bytesMax || t.bytes > tailBytesMin && t.budget.used.Load() > t.budget.limit) {
		if leads {
			t.budget.held.Store(now.UnixNano() - t.added[0])
		}
		t.overflows = t.batches[0].BaseOffset() >= t.fetched
		t.drop(1)
	}
	t.overflows = t.overflows && leads
}

// A slab takes at least 16 batches, and a tail has slabs only where it is as long as 16 of them. So little is unused.
const (
	slabBytes         = 64 << 10
	slabBatchBytesMax = slabBytes / 16
	slabTailBytesMin  = 16 * slabBytes
)

// toSlab returns what a leader is to propose for a batch: a copy in a slab where the batch is small and the tail is
// long, and else the batch itself. The garbage collector holds up writes while it marks, and then has few objects to
// mark. A follower's tail is shorter, and keeps its batches as they came.
func (t *tail) toSlab(b record.Batch) record.Batch {
	if t.bytes < slabTailBytesMin || len(b) > slabBatchBytesMax {
		return b // the slab stays: a tail may be about that long for good, and would else leave many half empty
	}
	if len(b) > cap(t.slab)-len(t.slab) {
		t.slab = make([]byte, 0, slabBytes)
	}
	t.slab = append(t.slab, b...)
	return slices.Clip(t.slab[len(t.slab)-len(b):])
}

// Release gives back what the partition has of the node's memory for recent batches, however it has ended. Nothing of
// it is to be used any more.
func (p *Partition) Release() { p.tail.drop(len(p.tail.batches)) }

// drop lets go of the n oldest batches.
func (t *tail) drop(n int) {
	for _, b := range t.batches[:n] {
		if len(t.aborts) > 0 && t.aborts[0].offset == b.BaseOffset() {
			t.aborts = t.aborts[1:]
		}
		t.bytes -= int64(len(b))
		t.budget.used.Add(-int64(len(b)))
	}
	clear(t.batches[:n])
	t.batches, t.indexes, t.added = t.batches[n:], t.indexes[n:], t.added[n:]
	if len(t.batches) == 0 {
		t.batches, t.indexes, t.added, t.aborts, t.slab, t.overflows = nil, nil, nil, nil, nil, false
	}
}

// read returns the batches from the one that holds offset o on that begin before upto, up to maxBytes and
// maxBatches, but at least one; ok is false where the tail begins after o.
func (t *tail) read(o, upto kafka.Offset, maxBytes, maxBatches int) (batches []record.Batch, ok bool) {
	if len(t.batches) == 0 || t.batches[0].BaseOffset() > o {
		return nil, false
	}
	from := sort.Search(len(t.batches), func(i int) bool { return t.batches[i].BaseOffset() > o }) - 1
	size, to := 0, from
	for to < len(t.batches) && to-from < maxBatches && t.batches[to].BaseOffset() < upto {
		if size += len(t.batches[to]); to > from && size > maxBytes {
			break
		}
		to++
	}
	if to > from {
		t.fetched = max(t.fetched, t.batches[to-1].NextOffset())
	}
	return append([]record.Batch(nil), t.batches[from:to]...), true
}

// abortsFrom walks over what the markers from an offset on have aborted.
func (t *tail) abortsFrom(o kafka.Offset) iter.Seq[Abort] {
	return func(yield func(Abort) bool) {
		for _, a := range t.aborts[sort.Search(len(t.aborts), func(i int) bool { return t.aborts[i].offset >= o }):] {
			if !yield(a.Abort) {
				return
			}
		}
	}
}
