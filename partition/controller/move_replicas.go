package controller

import (
	"troupe/partition"
	"troupe/partition/kafka"
)

// MoveReplicas asks for the reassignments that the cluster needs by itself, as Moves has them, and says what the
// metadata does not know. Its answer is nil.
type MoveReplicas struct {
	Live       []kafka.BrokerID        // the brokers that are there
	Leaderless []kafka.PartitionNumber // the partitions that nobody leads, so that they can't change
}

func (c *Controller) moveReplicas(out *partition.Outcome, q *MoveReplicas) {
	e := newEdit(c.image)
	for _, m := range Moves(c.image, q) {
		p := e.partition(m.Partition)
		*p = reassigned(*p, m.To, unheardRaftIDs(c.image))
		p.Automatic = p.Reassigning()
	}
	c.write(out, e.rows()...)
}
