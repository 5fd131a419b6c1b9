package partition

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

// batchesRemembered is how many batches of a producer a partition knows again (KIP-98): clients keep at most that many
// in flight.
const batchesRemembered = 5

// A producer is what a partition remembers of an idempotent or transactional producer.
type producer struct {
	epoch         kafka.ProducerEpoch
	batches       []producedBatch // of that epoch, oldest first
	lastTimestamp int64           // of its last batch or marker, in milliseconds since 1970; -1 where that is not known

	isOpen bool         // it has a transaction open here
	opened kafka.Offset // where that begins
	// Of its markers, where it has one:
	hasMarker        bool
	ended            kafka.TransactionNumber // the highest
	coordinatorEpoch int32                   // of the last
}

func (p *producer) isTransactional() bool { return p.isOpen || p.hasMarker }

// hasEnded tells whether a transaction, or a later one, has its marker here. P is nil for an unknown producer.
func (p *producer) hasEnded(number kafka.TransactionNumber) bool {
	return p != nil && number <= p.ended
}

// A producedBatch is one batch that a producer appended.
type producedBatch struct {
	first, last kafka.Sequence
	base        kafka.Offset
	timestamp   int64 // log append time in milliseconds, -1 with CreateTime
}

func (b producedBatch) nextOffset() kafka.Offset {
	return b.base + kafka.Offset((int64(b.last)-int64(b.first))&0x7fffffff) + 1
}

func (p *producer) clone() *producer {
	out := *p
	out.batches = slices.Clone(p.batches)
	return &out
}

// add notes a batch or a marker that was appended.
func (p *producer) add(b record.Batch) {
	if epoch := b.ProducerEpoch(); epoch != p.epoch {
		p.epoch, p.batches = epoch, nil
	}
	p.lastTimestamp = b.MaxTimestamp()
	if m, ok := b.Marker(); ok {
		p.isOpen, p.opened = false, 0
		// A snapshot may have brought a later number than that of a marker behind it (state.at).
		p.hasMarker, p.ended, p.coordinatorEpoch = true, max(p.ended, m.Number), m.CoordinatorEpoch
		return
	}
	if b.IsTransactional() && !p.isOpen {
		p.isOpen, p.opened = true, b.BaseOffset()
	}
	if len(p.batches) == batchesRemembered {
		p.batches = append(p.batches[:0], p.batches[1:]...)
	}
	p.batches = append(p.batches, producedBatch{b.BaseSequence(), b.LastSequence(), b.BaseOffset(), appendTime(b)})
}

// check tells whether the batch may be appended after what p remembers, in Kafka's order (ProducerAppendInfo,
// ProducerStateEntry). For a batch that p has seen it returns the first one's entry. A nil p is a producer that the
// partition has never heard of, or has forgotten: it may begin anywhere.
func (p *producer) check(b record.Batch) (*producedBatch, error) {
	if p == nil {
		return nil, nil
	}
	epoch, first, last := b.ProducerEpoch(), b.BaseSequence(), b.LastSequence()
	if epoch == p.epoch {
		for i := range p.batches {
			if p.batches[i].first == first && p.batches[i].last == last {
				return &p.batches[i], nil
			}
		}
	}
	switch {
	case epoch < p.epoch:
		return nil, kafka.Errorf(
			kerr.InvalidProducerEpoch, "epoch %d of producer %d is fenced by epoch %d", epoch, b.ProducerID(), p.epoch,
		)
	case epoch > p.epoch || len(p.batches) == 0:
		return nil, checkFirstSequence(b)
	}
	if newest := p.batches[len(p.batches)-1].last; first != newest.Add(1) {
		return nil, kafka.Errorf(kerr.OutOfOrderSequenceNumber,
			"sequence %d of producer %d does not follow sequence %d", first, b.ProducerID(), newest)
	}
	return nil, nil
}

// checkFirstSequence refuses a batch with which an epoch can't begin.
func checkFirstSequence(b record.Batch) error {
	if b.BaseSequence() == 0 {
		return nil
	}
	return kafka.Errorf(kerr.OutOfOrderSequenceNumber,
		"sequence %d begins epoch %d of producer %d; a new epoch begins at 0",
		b.BaseSequence(), b.ProducerEpoch(), b.ProducerID())
}

// appendTime is the timestamp that the broker gave a batch, -1 with CreateTime.
func appendTime(b record.Batch) int64 {
	if b.IsLogAppendTime() {
		return b.MaxTimestamp()
	}
	return -1
}
