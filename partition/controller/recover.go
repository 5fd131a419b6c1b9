package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// RecoverPartitions says that of some partitions all replicas but those on a broker are given up, because most of their
// voters are lost for ever. All others get new raft ids, and the rows say which terms are of before, so that what comes
// back with the old ones is no replica of theirs any more. A reassignment goes on toward what was wished for. Its
// answer is nil. The broker's replicas are made the only voters after that, and not before: what their rows wish for
// would name the lost ones. It is refused as a whole where one of them was given up itself.
type RecoverPartitions struct {
	Broker    kafka.BrokerID
	Survivors []Survivor
}

// A Survivor is the replica of a partition that is to go on alone.
type Survivor struct {
	Number kafka.PartitionNumber
	RaftID uint64
	Term   consensus.Term // as it knows
}

func (c *Controller) recoverPartitions(out *partition.Outcome, q *RecoverPartitions) error {
	for _, b := range c.image.Brokers() {
		if !b.Fenced && b.Level < metadata.SurvivorLevel {
			return kafka.Errorf(kerr.UnsupportedVersion,
				"Broker %d is of an older version (feature level %d), which does not know of partitions that are "+
					"recovered; start this version there first.", b.ID, b.Level)
		}
	}
	e := newEdit(c.image)
	for _, s := range q.Survivors {
		tp, ok := c.image.NameOf(s.Number)
		if !ok {
			return kafka.Errorf(kerr.UnknownTopicOrPartition, "There is no partition of number %d.", s.Number)
		}
		p := e.partition(tp)
		switch r, ok := p.ReplicaOn(q.Broker); {
		case !ok:
			return kafka.Errorf(kerr.InvalidRequest, "Broker %d has no replica of %v.", q.Broker, tp)
		case r.RaftID != s.RaftID:
			return kafka.Errorf(kerr.InvalidRequest,
				"The replica of %v on broker %d was given up: another one goes on.", tp, q.Broker)
		}
		*p = recovered(*p, q.Broker, s, unheardRaftIDs(c.image))
	}
	c.write(out, e.rows()...)
	return nil
}

// recovered returns the partition with new raft ids for all replicas but that on a broker. What is left of earlier
// reassignments elsewhere is gone.
func recovered(p metadata.Partition, on kafka.BrokerID, s Survivor, free uint64) metadata.Partition {
	p.Survivor, p.Since = s.RaftID, max(p.Since, consensus.RecoveredSince(s.Term))
	renew(&p, func(id kafka.BrokerID) bool { return id != on }, free)
	return p
}

// RenewReplica says that a replica has lost some of its log to damage. It gets a new raft id, like one whose disk was
// replaced: it follows as a learner, and votes once it has the log. Nothing happens where the row has another replica
// on the broker by now, or names another recovery. Its answer is nil.
type RenewReplica struct {
	Number kafka.PartitionNumber
	Broker kafka.BrokerID
	RaftID uint64
	Since  consensus.Term
}

func (c *Controller) renewReplica(out *partition.Outcome, q *RenewReplica) {
	tp, ok := c.image.NameOf(q.Number)
	if !ok {
		return
	}
	e := newEdit(c.image)
	p := e.partition(tp)
	if r, ok := p.ReplicaOn(q.Broker); ok && r.RaftID == q.RaftID && p.Since == q.Since {
		renew(p, func(id kafka.BrokerID) bool { return id == q.Broker }, unheardRaftIDs(c.image))
		c.write(out, e.rows()...)
	}
}
