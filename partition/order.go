package partition

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

// Nothing of an idempotent producer is appended before what it sent earlier (KIP-98). Of a producer that the partition
// knows, the sequence numbers tell whether something is missing (producer.check). An unknown producer may begin
// anywhere: it was forgotten, or its topic was made anew. What such a producer had in flight behind a refused batch is
// refused too, or it would be appended in front of that batch when it comes again.
//
// The partition remembers what it has refused itself. What was refused elsewhere the producer's session knows, and says
// with Produce.Behind (actors/api/order.go).

// A refusal is the first batch of a producer that the partition does not know, where it was refused in a way that has
// clients send it again.
type refusal struct {
	epoch  kafka.ProducerEpoch
	first  kafka.Sequence
	err    error
	behind int // how many batches have come behind it
}

const (
	// refusalsMax bounds how many producers are remembered, and behindMax how many of their batches are refused:
	// clients have a few in flight, and one that has had more refused does not mean to send the first again.
	refusalsMax = 10_000
	behindMax   = 32
)

// appendInOrder appends a batch, unless an earlier one of its producer was refused and is still to come again. That
// batch, or one before it, ends the wait.
func (p *Partition) appendInOrder(now time.Time, h held) error {
	id, first := h.Batch.ProducerID(), h.Batch.BaseSequence()
	if id == kafka.NoProducer || p.producer(id) != nil {
		return p.append(now, h)
	}
	if r := p.refused[id]; r != nil {
		r.behind++
		if r.epoch == h.Batch.ProducerEpoch() && first.IsBehind(r.first) && r.behind <= behindMax {
			return r.err
		}
		delete(p.refused, id)
	}
	err := p.append(now, h)
	comesAgain := errors.Is(err, kerr.NotEnoughReplicas) || errors.Is(err, kerr.KafkaStorageError)
	if comesAgain && len(p.refused) < refusalsMax {
		p.refused[id] = &refusal{epoch: h.Batch.ProducerEpoch(), first: first, err: err}
	}
	return err
}

// follows tells whether a batch that stands behind a refused one may be appended all the same: the partition knows its
// producer, and nothing is missing in front of it.
func (p *Partition) follows(b record.Batch) bool {
	known := p.producer(b.ProducerID())
	_, err := known.check(b)
	return known != nil && !errors.Is(err, kerr.OutOfOrderSequenceNumber)
}
