package partition

import (
	"slices"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A transactor is a transactional producer of a random history, together with its coordinator. It does not care what
// becomes of its batches and markers.
type transactor struct {
	record.Producer
	number      kafka.TransactionNumber
	raisesEpoch bool
}

// transact has a transactor append a batch, or end its transaction.
func (s *history) transact(h *harness) {
	g := &s.transactors[s.r.IntN(len(s.transactors))]
	if s.r.IntN(3) > 0 {
		b := record.Builder{Transactional: true, Producer: new(g.Producer)}
		if known := h.p.producer(g.ID); known != nil && known.epoch == g.Epoch && len(known.batches) > 0 {
			b.Producer.Sequence = known.batches[len(known.batches)-1].last + 1
		}
		b.Add(record.Record{Timestamp: h.now.UnixMilli(), Value: []byte("in a transaction")})
		h.p.Ask(h.now, &Produce{Batch: build(s.t, &b), Acks: kafka.AcksLeader, Adds: g.raisesEpoch}, 0)
		if j := h.p.waiting.joins[g.ID]; j != nil {
			h.p.Joined(j.question, &Joined{g.number}, nil)
		}
		return
	}
	if g.raisesEpoch {
		g.Epoch++
	}
	h.p.Ask(h.now, &EndTransaction{Ending{g.ID, g.Epoch, g.number, s.r.IntN(2) == 0}}, 0)
	g.number++
}

// checkCommitted reads a replica's memory from some offset on as a consumer with read_committed does. It has to see
// the records of the transactions that the common log commits, and no others.
func (s *history) checkCommitted(h *harness) {
	if len(h.p.tail.batches) == 0 || h.p.state.applied < h.behind {
		return
	}
	from := max(h.p.LogStart(), h.p.tail.batches[s.r.IntN(len(h.p.tail.batches))].BaseOffset())
	f := h.p.fetched()
	h.p.read(&Fetch{Offset: from, MaxBytes: s.r.IntN(2000), Isolation: kafka.ReadCommitted}, f)
	for _, b := range f.Batches {
		at := slices.IndexFunc(f.Aborted, func(a AbortedTransaction) bool {
			return a.ProducerID == b.ProducerID() && a.FirstOffset <= b.BaseOffset()
		})
		switch m, isMarker := b.Marker(); {
		case isMarker && at >= 0 && !m.Commit:
			f.Aborted = slices.Delete(f.Aborted, at, at+1)
		case !isMarker && b.IsTransactional():
			s.transactional++
			if end, ok := s.endOf(b, h.p.state.applied); !ok || end.Commit != (at < 0) {
				s.t.Fatalf("replica %d, read from %d: offset %d is left out: %v; its marker is %+v", h.o.RaftID, from,
					b.BaseOffset(), at >= 0, end)
			}
		}
	}
}

// endOf finds the marker of a batch among the entries up to one.
func (s *history) endOf(b record.Batch, upto consensus.Index) (record.Marker, bool) {
	for _, e := range s.log[:upto] {
		if later := record.Batch(e.Data); e.Kind == consensus.Batch && later.BaseOffset() > b.BaseOffset() &&
			later.ProducerID() == b.ProducerID() && later.IsControl() {
			return later.Marker()
		}
	}
	return record.Marker{}, false
}
