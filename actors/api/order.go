package api

import (
	"errors"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

// An order keeps the batches of one connection in the order in which they were sent. An idempotent producer has several
// requests in flight, and a partition that does not know it lets it begin with any sequence number (KIP-98): a batch
// that overtakes an earlier one would be appended, and the earlier one refused for ever. Therefore:
//
//   - While batches are on their way to one replica of a partition, none goes to another. After a move of the leader it
//     could be there before them.
//   - A batch that was sent behind a refused one is marked as such (partition.Produce.Behind). It is appended only
//     where the partition knows what it follows. That ends when the refused batch, or an earlier one, comes again.
//
// This is the session's half of the rule. The partition's half is in partition/order.go.
type order struct {
	requests uint64 // Produce requests that have come
	sending  map[kafka.PartitionNumber]*sending
	awaited  map[sequence]*sentBatch // the refused batches that have not come again, the first one of each sequence
}

func newOrder() *order {
	return &order{sending: map[kafka.PartitionNumber]*sending{}, awaited: map[sequence]*sentBatch{}}
}

// A sending is the batches for one partition that are not answered: how many, and to which replica they went.
type sending struct {
	replica *actor.PID
	count   int
}

// A sequence is what an idempotent producer numbers: its records for one partition, in one epoch.
type sequence struct {
	partition kafka.PartitionNumber
	producer  kafka.ProducerID
	epoch     kafka.ProducerEpoch
}

// A sentBatch says where a batch stands in the order.
type sentBatch struct {
	sequence
	first   kafka.Sequence
	request uint64 // the number of its request among the connection's Produce requests
}

const (
	// inFlightMax is how many requests an idempotent producer has in flight on a connection at most
	// (max.in.flight.requests.per.connection, KIP-98). Answers come in the order of requests, so one that comes later
	// was sent in the knowledge of the refusal, by a producer that has had the refused batch taken elsewhere meanwhile.
	inFlightMax = 5
	// awaitedMax bounds how many refused batches of a connection are remembered.
	awaitedMax = 10_000
)

// sent gives a batch of the newest request its place in the order.
func (o *order) sent(to kafka.PartitionNumber, b record.Batch) *sentBatch {
	return &sentBatch{sequence{to, b.ProducerID(), b.ProducerEpoch()}, b.BaseSequence(), o.requests}
}

// isBehind tells whether a batch stands behind a refused one, and was sent before that was known.
func (b *sentBatch) isBehind(refused *sentBatch) bool {
	return refused != nil && b.first.IsBehind(refused.first) && b.request < refused.request+inFlightMax
}

// admit is asked before a batch is sent to a replica. It tells whether the batch stands behind a refused one; an error
// says that it must not be sent now. What is admitted has to be answered, except with acks=0.
func (o *order) admit(b *sentBatch, to *actor.PID, acks kafka.Acks) (behind bool, err error) {
	if behind = b.isBehind(o.awaited[b.sequence]); !behind {
		delete(o.awaited, b.sequence)
	}
	if acks == kafka.AcksNone {
		if behind { // the partition could tell nobody that it refuses it
			err = kerr.NotLeaderForPartition
		}
		return behind, err
	}
	s := o.sending[b.partition]
	if s == nil {
		s = &sending{replica: to}
		o.sending[b.partition] = s
	}
	if !s.replica.Equal(to) {
		return behind, kerr.NotLeaderForPartition
	}
	s.count++
	return behind, nil
}

// answered takes the answer to a batch that was admitted.
func (o *order) answered(b *sentBatch, err error) {
	if s := o.sending[b.partition]; s.count > 1 {
		s.count--
	} else {
		delete(o.sending, b.partition)
	}
	o.refused(b, err)
}

// refused notes why a batch was not appended. Where it will be sent again it is awaited from now on, unless it stands
// behind another one that is.
func (o *order) refused(b *sentBatch, err error) {
	before := o.awaited[b.sequence]
	if !comesAgain(err) || b.producer == kafka.NoProducer || b.isBehind(before) ||
		before == nil && len(o.awaited) >= awaitedMax {
		return
	}
	if before != nil {
		b.request = max(b.request, before.request)
	}
	o.awaited[b.sequence] = b
}

// comesAgain tells whether a batch may not have been appended, in a way that has clients send it again.
func comesAgain(err error) bool {
	return errors.Is(err, kerr.NotLeaderForPartition) || errors.Is(err, kerr.KafkaStorageError) ||
		errors.Is(err, kerr.RequestTimedOut)
}
