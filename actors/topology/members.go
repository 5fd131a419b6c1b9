package topology

import (
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// Members are where the replicas of a partition are, and which configuration the cluster wants for it.
type Members struct {
	Nodes            map[uint64]kafka.BrokerID // by raft id, this node's own among them
	Voters, Learners []uint64                  // the wish; both empty for none
	// Survivor is the raft id of the replica that went on alone when the majority was lost, and Since the first term
	// after that, which names the recovery; zero where that was never so.
	Survivor uint64
	Since    consensus.Term
	// Back is how many replicas there are to be again, where the partition was recovered; else 0. While a reassignment
	// is under way it is the smaller one of the numbers before and after it.
	Back int
}

// MembersOf returns the members of a topic's partition.
func MembersOf(p *metadata.Partition) *Members {
	m := &Members{
		Nodes: map[uint64]kafka.BrokerID{}, Voters: p.WishedVoters(), Survivor: p.Survivor, Since: p.Since,
	}
	if p.Survivor != 0 {
		m.Back = min(len(p.Replicas)-len(p.Adding), len(p.Wish()))
	}
	for _, r := range p.All() {
		m.Nodes[r.RaftID] = r.Broker
	}
	return m
}

// IsGivenUp tells whether what a replica has was given up when its partition was recovered, by the recovery that its
// log has gone through.
func (m *Members) IsGivenUp(raftID uint64, since consensus.Term) bool {
	return raftID != m.Survivor && since != m.Since
}

// ReplicaOn returns the raft id of the replica that a node is to have, 0 where it is to have none.
func (m *Members) ReplicaOn(node kafka.BrokerID) (id uint64) {
	for i, on := range m.Nodes {
		if on == node {
			id = max(id, i) // of two the older one is about to leave
		}
	}
	return id
}
