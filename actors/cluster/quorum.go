package cluster

import (
	"slices"
	"time"

	"troupe/actors/topology"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A quorum finds the members of the metadata's partition in a view, for one node's replica.
type quorum struct {
	now    func() time.Time
	began  time.Time // when the node did
	nodeID kafka.BrokerID
	raftID uint64 // of its replica
}

// members are the replicas of the metadata: every registered node has one. Which of them vote only its leader
// decides.
func (q quorum) members(view *topology.View) *topology.Members {
	m := &topology.Members{Nodes: map[uint64]kafka.BrokerID{q.raftID: q.nodeID}}
	var candidates []controller.Candidate
	for _, b := range view.Image.Brokers() {
		if b.RaftID == 0 {
			continue
		}
		m.Nodes[b.RaftID] = b.ID
		candidates = append(candidates, q.candidate(view, b))
	}
	l, ok := view.Controller()
	if !ok || l.Broker != q.nodeID || len(candidates) == 0 {
		return m
	}
	m.Voters = controller.Quorum(l.Voters, candidates, controller.VoterSilentMax)
	for _, c := range candidates {
		if !slices.Contains(m.Voters, c.RaftID) {
			m.Learners = append(m.Learners, c.RaftID)
		}
	}
	slices.Sort(m.Learners)
	return m
}

func (q quorum) candidate(view *topology.View, b *metadata.Broker) controller.Candidate {
	c := controller.Candidate{
		RaftID: b.RaftID, Broker: b.ID, Live: b.ID == q.nodeID || view.IsLive(b.ID),
		Draining: view.Image.Draining(b.ID),
	}
	c.HasReplicas = c.Draining && view.Image.HasReplicas(b.ID)
	if !c.Live {
		c.Silent = q.now().Sub(lastThere(view, b.ID, q.began))
	}
	return c
}
