package group

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/kafka"
)

// What follows needs both parts of a group: the members say who may commit, and which offsets are in use.

// commit serves OffsetCommit. The transaction is the number of the one that the offsets are in, or 0.
func (g *Group) commit(c *CommitOffsets, transaction kafka.TransactionNumber) *kmsg.OffsetCommitResponse {
	q, numbers := c.Request, c.Numbers
	response := &kmsg.OffsetCommitResponse{Version: q.Version}
	var refusal error
	if transaction != 0 {
		refusal = g.checkCommitInTransaction(q)
	} else if refusal = g.checkCommit(q); refusal == nil && g.members[q.MemberID] != nil {
		g.heard(g.members[q.MemberID]) // a commit is a sign of life
	}
	for i := range q.Topics {
		t := &q.Topics[i]
		a := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			var number kafka.PartitionNumber
			if len(numbers) > 0 {
				number, numbers = numbers[0], numbers[1:]
			}
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			o, err := g.offsets.offsetOf(q, t, p, number, g.cluster)
			switch err = cmp.Or(refusal, err); {
			case err != nil:
			case transaction != 0:
				g.offsets.hold(tp, c.Transaction.ProducerID, pendingOffset{offset: o, transaction: transaction})
			default:
				g.offsets.store(tp, o)
				g.offsets.dropPending(tp, allPending) // it was written later
			}
			a.Partitions = append(a.Partitions,
				kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: kafka.Code(err)})
		}
		response.Topics = append(response.Topics, a)
	}
	return response
}

// checkCommit tells who may commit: the members of the generation, and anybody while the group is empty.
func (g *Group) checkCommit(q *kmsg.OffsetCommitRequest) error {
	switch {
	case !g.exists() && q.Generation >= 0:
		if q.Version >= 9 { // KIP-848
			return kerr.GroupIDNotFound
		}
		return kerr.IllegalGeneration
	case q.Generation < 0 && g.state == empty:
		return nil
	case q.Generation < 0 && q.MemberID == "" && q.InstanceID == nil:
		return kerr.UnknownMemberID
	}
	if err := g.checkGeneration(q); err != nil || g.state != completingRebalance {
		return err
	}
	return kerr.RebalanceInProgress // its member has not got its assignment of this generation yet
}

// checkGeneration refuses a commit of who is no member of this generation.
func (g *Group) checkGeneration(q *kmsg.OffsetCommitRequest) error {
	if err := g.validate(q.MemberID, q.InstanceID); err != nil {
		return err
	}
	if kafka.GenerationID(q.Generation) != g.generation {
		return kerr.IllegalGeneration
	}
	return nil
}

// deleteOffsets serves OffsetDelete (KIP-496): offsets in topics that the group does not read any more.
func (g *Group) deleteOffsets(q *kmsg.OffsetDeleteRequest) *kmsg.OffsetDeleteResponse {
	response := kmsg.NewPtrOffsetDeleteResponse()
	subscribed, known := g.topics()
	switch {
	case !g.exists():
		response.ErrorCode = kerr.GroupIDNotFound.Code
		return response
	case g.state != empty && g.protocolType != "consumer":
		response.ErrorCode = kerr.NonEmptyGroup.Code
		return response
	}
	for _, t := range q.Topics {
		a := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			b := kmsg.OffsetDeleteResponseTopicPartition{Partition: p.Partition}
			// A member that does not say what it reads may read everything.
			if g.state != empty && (subscribed[t.Topic] || !known) {
				b.ErrorCode = kerr.GroupSubscribedToTopic.Code
			} else {
				tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				g.offsets.drop(tp)
				g.offsets.dropPending(tp, allPending)
			}
			a.Partitions = append(a.Partitions, b)
		}
		response.Topics = append(response.Topics, a)
	}
	return response
}

// expireOffsets removes offsets that nobody has used for long, and the group with the last of them (KIP-211): of a
// group without members, counted from when it lost the last one; of topics that no member of a stable group reads; of a
// group that never had members, from their commit on. Neither a clock that is ahead now nor one that was behind when
// the date was written down makes an offset old.
func (g *Group) expireOffsets() {
	g.offsets.checkAt = g.now.Add(g.o.OffsetsCheckInterval)
	var subscribed map[string]bool
	switch g.state {
	case empty:
	case stable:
		var known bool
		if subscribed, known = g.topics(); !known {
			return
		}
	default:
		return
	}
	isLeft := g.state == empty && g.protocolType != "" && !g.since.IsZero() // by all members that it had
	for _, tp := range g.offsets.where(all) {
		o := g.offsets.committed[tp]
		at := o.committed.Add(g.o.OffsetsRetention)
		switch {
		case !o.expires.IsZero():
			at = o.expires
		case isLeft:
			at = g.since.Add(g.o.OffsetsRetention)
		}
		if !at.After(g.earliest()) && !subscribed[tp.Topic] && g.offsets.pending[tp] == nil {
			g.offsets.drop(tp)
			// Kafka ends a group that had only offsets in the same way.
			g.recorded = g.recorded || len(g.offsets.committed) == 0
		}
	}
	if g.Idle() && g.recorded && g.offsets.isEmpty() {
		g.recorded = false
		g.write(groupTombstone(g.id))
	}
}
