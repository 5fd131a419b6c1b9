package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// An offset that is committed in a transaction is pending until the transaction's coordinator says how that has ended
// (partition.Ending). It has a row of its own meanwhile. The end writes offsets and deletes these rows in one batch.

// A Transaction is the one in which offsets are committed (TxnOffsetCommit).
type Transaction struct {
	TransactionalID string
	ProducerID      kafka.ProducerID
	ProducerEpoch   kafka.ProducerEpoch
	Adds            bool // see partition.Join
}

// A pendingOffset is committed if its transaction is.
type pendingOffset struct {
	offset
	transaction kafka.TransactionNumber
	// rank orders the pending offsets of one partition. As in Kafka, the offset that was written last wins, whichever
	// transaction ends first.
	rank uint64
}

// A joiningCommit waits for its transaction's coordinator.
type joiningCommit struct {
	*partition.Request
	// ended is the producer's highest transaction that has ended here meanwhile. The coordinator's answer may be older
	// than that, and an offset that it let in would be pending for ever.
	ended kafka.TransactionNumber
}

// askToJoin asks whether the group is in the transaction of a commit. That also fences a producer that was replaced.
func (g *Group) askToJoin(r *partition.Request, t *Transaction) {
	g.lastAsk++
	put(&g.joining, g.lastAsk, &joiningCommit{Request: r})
	g.out.Asks = append(g.out.Asks, partition.Ask{
		ID: g.lastAsk, Topic: metadata.TransactionsTopic, Key: t.TransactionalID,
		Body: &partition.Join{
			TransactionalID: t.TransactionalID, ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch,
			Groups: []string{g.id}, Adds: t.Adds,
		},
	})
}

// Answered takes the word of a transaction's coordinator, and goes on with the commit that has waited for it.
func (g *Group) Answered(now time.Time, ask uint64, response any, err error) partition.Outcome {
	g.now = now
	c := g.joining[ask]
	delete(g.joining, ask)
	switch joined, _ := response.(*partition.Joined); {
	case err != nil:
		g.refuse(c.Ticket, partition.JoinRefusal(err, kerr.CoordinatorLoadInProgress))
	case joined.Number <= c.ended:
		g.refuse(c.Ticket, partition.ErrNotInTransaction)
	default:
		g.answer(c.Ticket, g.commit(c.Body.(*CommitOffsets), joined.Number))
	}
	return g.outcome()
}

// checkCommitInTransaction tells who may commit in a transaction: a member of the generation (KIP-447), and a producer
// that names no member.
func (g *Group) checkCommitInTransaction(q *kmsg.OffsetCommitRequest) error {
	switch {
	case !g.exists() && q.Generation >= 0:
		if q.Version >= 10 { // KIP-1319
			return kerr.GroupIDNotFound
		}
		return kerr.IllegalGeneration
	case q.Generation < 0 && (g.state == empty || q.MemberID == "" && q.InstanceID == nil):
		return nil
	}
	return g.checkGeneration(q)
}

// endTransaction takes or drops the offsets of a transaction.
func (g *Group) endTransaction(e *partition.Ending) {
	for _, c := range g.joining {
		if c.Body.(*CommitOffsets).Transaction.ProducerID == e.ProducerID {
			c.ended = max(c.ended, e.Number)
		}
	}
	s := &g.offsets
	for _, tp := range sortedPartitions(s.pending) {
		p, ok := s.pending[tp][e.ProducerID]
		switch {
		case !ok || p.transaction != e.Number:
		case e.Commit:
			s.store(tp, p.offset)
			s.dropPending(tp, func(_ kafka.ProducerID, other pendingOffset) bool { return other.rank <= p.rank })
		default:
			s.dropPending(tp, func(id kafka.ProducerID, _ pendingOffset) bool { return id == e.ProducerID })
		}
	}
}

// hold makes an offset pending, in the place of the producer's last one.
func (s *offsets) hold(tp kafka.TopicPartition, producer kafka.ProducerID, p pendingOffset) {
	for _, other := range s.pending[tp] {
		p.rank = max(p.rank, other.rank+1)
	}
	s.notePending(tp, producer, p)
	s.write(pendingRecord(s.id, tp, producer, p))
}

func (s *offsets) notePending(tp kafka.TopicPartition, producer kafka.ProducerID, p pendingOffset) {
	of := s.pending[tp]
	put(&of, producer, p)
	put(&s.pending, tp, of)
}

// dropPending removes the pending offsets of a partition that are to go.
func (s *offsets) dropPending(tp kafka.TopicPartition, isToGo func(kafka.ProducerID, pendingOffset) bool) {
	of := s.pending[tp]
	if of == nil {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(of)) {
		if isToGo(id, of[id]) {
			delete(of, id)
			s.write(pendingTombstone(s.id, tp, id))
		}
	}
	if len(of) == 0 {
		delete(s.pending, tp)
	}
}

func allPending(kafka.ProducerID, pendingOffset) bool { return true }

func sortedPartitions[V any](m map[kafka.TopicPartition]V) []kafka.TopicPartition {
	return slices.SortedFunc(maps.Keys(m), byName)
}

func byName(a, b kafka.TopicPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}
