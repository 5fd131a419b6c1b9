package partition

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
)

// A transaction opens in a partition only on its coordinator's word (KIP-890). Otherwise a batch that comes after its
// transaction has ended would open one that nobody ends, and the last stable offset would stand still for ever.
//
// That word may be late too, and come after the marker. So it has the transaction's number, and counts only where that
// is above the last one that has ended here.

// A Join asks the machine of a transactional id whether partitions or groups are in the producer's transaction.
// Answer: *Joined.
type Join struct {
	TransactionalID string
	ProducerID      kafka.ProducerID
	ProducerEpoch   kafka.ProducerEpoch
	Partitions      []Participant
	Groups          []string
	// Adds has them added, to a transaction that begins if none is under way. Otherwise they have to be in it already.
	Adds bool
}

// A Participant is a partition in a transaction.
type Participant struct {
	Number kafka.PartitionNumber
	Name   kafka.TopicPartition
}

// Joined answers Join. The transaction was under way at some moment after the question.
type Joined struct{ Number kafka.TransactionNumber }

// ErrNotInTransaction refuses what a producer writes outside of its transaction. Clients before KIP-890 do not know the
// code, and are told INVALID_TXN_STATE.
var ErrNotInTransaction = kafka.Errorf(kerr.TransactionAbortable,
	"this was not added to the producer's transaction, or that transaction has ended")

// JoinRefusal returns what a producer is told of a Join that has failed. Busy is an error after which its client tries
// again. It stands for all that is wrong with the coordinator: that is not whom the client has asked.
func JoinRefusal(err error, busy *kerr.Error) error {
	switch {
	case errors.Is(err, kerr.ProducerFenced): // which would be fatal, though the transaction may just have timed out
		return kafka.Errorf(kerr.InvalidProducerEpoch, "the producer's epoch is not that of its transactional id")
	case kerr.IsRetriable(err), errors.Is(err, kerr.ConcurrentTransactions):
		return kafka.Errorf(busy, "the transaction's coordinator can't answer now: %s", kafka.CodeName(kafka.Code(err)))
	}
	return err
}

// A joining is a producer's batches that wait for the answer to a Join, in their order.
type joining struct {
	question *Join
	batches  []held
}

// A joinAnswer is what the coordinator has said for a batch.
type joinAnswer struct {
	number kafka.TransactionNumber
	err    error
}

func (h *held) joinError() error {
	if h.joined == nil {
		return nil
	}
	return h.joined.err
}

// errMustJoin says that a batch waits for its coordinator.
var errMustJoin = errors.New("the transaction is not open in this partition")

// checkTransaction tells whether a batch fits what its producer has open here. P is nil for an unknown producer.
func (p *producer) checkTransaction(h *held) error {
	b, isOpen := h.Batch, p != nil && p.isOpen
	switch {
	case !b.IsTransactional() && isOpen:
		return kafka.Errorf(kerr.InvalidTxnState,
			"producer %d has a transaction open, and this batch is not transactional", b.ProducerID())
	case !b.IsTransactional(), isOpen && p.epoch == b.ProducerEpoch():
		return nil
	case h.joined == nil:
		return errMustJoin
	case h.joined.err == nil && p.hasEnded(h.joined.number):
		return ErrNotInTransaction
	}
	return h.joined.err
}

// join asks the coordinator for a batch.
func (p *Partition) join(h held) {
	q := &Join{
		TransactionalID: h.TransactionalID, ProducerID: h.Batch.ProducerID(), ProducerEpoch: h.Batch.ProducerEpoch(),
		Partitions: []Participant{{p.o.Number, p.o.Name}}, Adds: h.Adds,
	}
	if p.waiting.joins == nil {
		p.waiting.joins = map[kafka.ProducerID]*joining{}
	}
	p.waiting.joins[q.ProducerID] = &joining{q, []held{h}}
	p.out.Joins = append(p.out.Joins, q)
}

// Joined takes the answer to one of Effects.Joins, or why there is none. Only the first answer counts.
func (p *Partition) Joined(q *Join, answer *Joined, err error) {
	j := p.waiting.joins[q.ProducerID]
	if j == nil || j.question != q {
		return
	}
	delete(p.waiting.joins, q.ProducerID)
	if err == nil { // the first batch opens the transaction for the others; where it is too late, they ask again
		j.batches[0].joined = &joinAnswer{number: answer.Number}
	} else {
		j.refuse(JoinRefusal(err, kerr.NotEnoughReplicas))
	}
	p.waiting.appends = slices.Concat(j.batches, p.waiting.appends) // they came before all that wait there
}

// refuse gives an error to the batches that the question was for: those of its epoch.
func (j *joining) refuse(err error) {
	for i := range j.batches {
		if h := &j.batches[i]; h.Batch.ProducerEpoch() == j.question.ProducerEpoch {
			h.joined = &joinAnswer{err: err}
		}
	}
}
