package partition

import (
	"maps"
	"slices"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// purgatory holds the requests that wait for something to happen to the log. A caller that waits too long withdraws;
// there are no deadlines here.
type purgatory struct {
	appends  []held        // for their turn to be appended, in the order in which they came
	commits  []waiting     // for the high watermark to reach an offset, in the order of the offsets
	replicas []replicating // for min.insync.replicas, in the order of the entries
	disk     []waiting     // for this replica's disk to reach an offset, in the order of the offsets (acks=1)
	markers  []waiting     // for the high watermark to reach an offset, and for nothing else
	moves    []waiting     // for the log start to reach an offset
	fetches  []fetching
	reads    []confirming // for proof that this replica still leads

	joins map[kafka.ProducerID]*joining // for a transaction's coordinator
}

// A held batch is not proposed yet.
type held struct {
	*Produce
	ticket Ticket
	joined *joinAnswer // nil unless its transaction's coordinator has answered for it
}

// A replicating ticket's records are applied. It is answered once enough voters have the entry.
type replicating struct {
	index  consensus.Index
	ticket Ticket
	answer any
}

// A waiting ticket is answered once its offset is reached.
type waiting struct {
	upto   kafka.Offset
	ticket Ticket
	answer any
}

// A fetching ticket waits for a record at its offset.
type fetching struct {
	ticket Ticket
	query  *Fetch
}

// A confirming ticket waits for a ReadIndex round that began after it came.
type confirming struct {
	token    uint64 // of that round
	ticket   Ticket
	question proven
}

// insert puts a ticket into a list in the order of the offsets. Most are the last: only duplicates of old batches come
// in between.
func insert(list []waiting, w waiting) []waiting {
	list = append(list, w)
	for i := len(list) - 1; i > 0 && list[i-1].upto > w.upto; i-- {
		list[i-1], list[i] = list[i], list[i-1]
	}
	return list
}

// release hands on those in list whose offset is reached and returns the rest.
func release(list []waiting, reached kafka.Offset, handOn func(waiting)) []waiting {
	n := 0
	for n < len(list) && list[n].upto <= reached {
		handOn(list[n])
		n++
	}
	clear(list[:n])
	if n == len(list) {
		return list[:0]
	}
	return list[n:]
}

// dismiss answers everybody who waits with an error.
func (p *Partition) dismiss(err error) {
	w := &p.waiting
	for _, r := range w.replicas {
		p.answer(r.ticket, nil, err)
	}
	for _, other := range slices.Concat(w.commits, w.disk, w.markers, w.moves) {
		p.answer(other.ticket, nil, err)
	}
	var unproposed []held
	for _, id := range slices.Sorted(maps.Keys(w.joins)) {
		unproposed = append(unproposed, w.joins[id].batches...)
	}
	for _, h := range append(unproposed, w.appends...) {
		p.reply(h.Acks, Reply{Ticket: h.ticket, Err: err})
	}
	for _, f := range w.fetches {
		p.answer(f.ticket, nil, err)
	}
	for _, r := range w.reads {
		p.answer(r.ticket, nil, err)
	}
	*w = purgatory{}
}
