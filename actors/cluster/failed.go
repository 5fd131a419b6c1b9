package cluster

import (
	"fmt"
	"slices"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
)

// That a replica is out of service goes from it or its parent to the directory, which tells the others together with
// who leads what. Replicas see it in the view, which their parent has them look at. To the partition such a replica is
// like one on a node that is dead: it is not in sync, and nothing is handed over to it. That ends with its node, or
// when the replica goes, is mended, or can be started after all.

// loseMemory ends a node of which a replica lacks what it has acknowledged. The disk says so first: the next process
// may find other leaders, which don't know what this replica had.
func (p *partitions) loseMemory(reason error) {
	p.system.Work(p.self, func() any {
		if err := p.noteOlderCopy(); err != nil {
			p.endNode(err)
			return nil
		}
		p.endNode(fmt.Errorf("%w: %w", ErrMemoryLost, reason))
		return nil
	})
}

var errCountedOn = fmt.Errorf(
	"%w: the leader of a partition counts on a replica here, of which the folder has only an earlier one",
	messages.ErrOlderCopy)

// isCountedOn tells whether the replica that the metadata has on a node votes, as its leader says. A replica gets its
// vote when it has the records, and begins when the earlier one of its node is gone. So a folder that still has the
// earlier one is an older copy.
func isCountedOn(view *topology.View, number kafka.PartitionNumber, node kafka.BrokerID) bool {
	held, ok := replicaOn(view.Image, number, node)
	l, led := view.LeaderOf(number)
	return ok && led && slices.Contains(l.Voters, held.RaftID)
}
