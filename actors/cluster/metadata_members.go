package cluster

import (
	"slices"
	"time"

	"troupe/actors/topology"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// metadataMembers finds the members of the metadata's partition, for one node's replica.
type metadataMembers struct {
	now    func() time.Time
	began  time.Time // when the replicas' parent started
	nodeID kafka.BrokerID
	raftID uint64 // of its replica
}

// in returns the replicas of the metadata in a view: every registered node has one. Which of them vote only its leader
// decides.
func (f metadataMembers) in(view *topology.View) *topology.Members {
	m := &topology.Members{Nodes: map[uint64]kafka.BrokerID{f.raftID: f.nodeID}}
	var candidates []controller.Candidate
	for _, b := range view.Image.Brokers() {
		if b.RaftID == 0 {
			continue
		}
		m.Nodes[b.RaftID] = b.ID
		candidates = append(candidates, f.candidate(view, b))
	}
	l, ok := view.Controller()
	if !ok || l.Broker != f.nodeID || len(candidates) == 0 {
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

func (f metadataMembers) candidate(view *topology.View, b *metadata.Broker) controller.Candidate {
	c := controller.Candidate{
		RaftID: b.RaftID, Broker: b.ID, Live: b.ID == f.nodeID || view.IsLive(b.ID),
		Draining: view.Image.Draining(b.ID),
	}
	c.HasReplicas = c.Draining && view.Image.HasReplicas(b.ID)
	if !c.Live {
		c.Silent = f.now().Sub(lastThere(view, b.ID, f.began))
	}
	return c
}
