package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A rebalanceStatus is how far the cluster is with a rebalance.
type rebalanceStatus struct {
	Nodes []nodeLoad `json:"nodes"`
	// Partitions on their way to other nodes; null where there is no controller to tell
	Moving   []string `json:"moving"`
	Stuck    []string `json:"stuck"` // those of them that nobody leads, or for which a node is not there
	Balanced bool     `json:"balanced"`
}

// A nodeLoad is what a node has.
type nodeLoad struct {
	Node     int32 `json:"node"`
	Leaders  int   `json:"leaders"`
	Replicas int   `json:"replicas"`
}

// rebalancing are the partitions that a rebalance, or somebody with Kafka's tool, is moving: nodes only take the place
// of others. What the cluster begins by itself gives a topic more replicas, or moves them away from nodes that are
// drained.
func (a *clusterAnswers) rebalancing() (out []*placement) {
	drained := func(id int32) bool { return a.draining[id] }
	for _, t := range a.reassignments.Topics {
		for _, p := range t.Partitions {
			moves := len(p.AddingReplicas) > 0 && len(p.AddingReplicas) == len(p.RemovingReplicas)
			if moves && !slices.ContainsFunc(p.RemovingReplicas, drained) {
				out = append(out, &placement{topic: t.Topic, partition: p.Partition, replicas: p.Replicas})
			}
		}
	}
	return out
}

// spread is where replicas are, and will be. What is being reassigned stays, and so do partitions that can't change for
// want of a leader, and those that a drain moves.
func (a *clusterAnswers) spread() *spread {
	s := &spread{}
	givers := 0
	for _, b := range a.cluster.Brokers {
		node := spreadNode{id: b.NodeID, rack: orEmpty(b.Rack), gives: !b.IsFenced && !a.draining[b.NodeID]}
		node.takes = node.gives && !a.full[b.NodeID]
		if node.gives {
			givers++
		}
		s.nodes = append(s.nodes, node)
	}
	moving := a.status().moving
	for _, t := range a.metadata.Topics {
		for _, p := range t.Partitions {
			r, moves := moving[fmt.Sprintf("%s-%d", *t.Topic, p.Partition)]
			replicas := slices.DeleteFunc(slices.Clone(p.Replicas),
				func(id int32) bool { return slices.Contains(r.Removing, id) })
			s.partitions = append(s.partitions, &placement{
				topic: *t.Topic, partition: p.Partition, replicas: replicas,
				stays: moves || p.Leader < 0 ||
					slices.ContainsFunc(replicas, func(id int32) bool { return a.draining[id] }) ||
					len(replicas) == 1 && givers < nodesToSpread,
			})
		}
	}
	return s
}

// nodesToSpread is from how many nodes on single replicas are spread. On two the cluster keeps them together, so that
// the death of the other one stops nothing (see the package controller).
const nodesToSpread = 3

// rebalanceStatus tells how far a rebalance is.
func (a *clusterAnswers) rebalanceStatus() *rebalanceStatus {
	s := &rebalanceStatus{Nodes: []nodeLoad{}, Stuck: []string{}}
	for _, b := range a.cluster.Brokers {
		s.Nodes = append(s.Nodes, nodeLoad{Node: b.NodeID})
	}
	slices.SortFunc(s.Nodes, func(x, y nodeLoad) int { return cmp.Compare(x.Node, y.Node) })
	leaderless := map[string]bool{}
	for _, t := range a.metadata.Topics {
		for _, p := range t.Partitions {
			leaderless[fmt.Sprintf("%s-%d", *t.Topic, p.Partition)] = p.Leader < 0
			for i := range s.Nodes {
				if s.Nodes[i].Node == p.Leader {
					s.Nodes[i].Leaders++
				}
				if slices.Contains(p.Replicas, s.Nodes[i].Node) {
					s.Nodes[i].Replicas++
				}
			}
		}
	}
	if a.reassignments == nil {
		return s
	}
	s.Moving = []string{}
	for _, p := range a.rebalancing() {
		name := fmt.Sprintf("%s-%d", p.topic, p.partition)
		s.Moving = append(s.Moving, name)
		if leaderless[name] || slices.ContainsFunc(p.replicas, func(id int32) bool { return !a.isThere(id) }) {
			s.Stuck = append(s.Stuck, name)
		}
	}
	return s
}

func (s *rebalanceStatus) line() string {
	if s.Moving == nil {
		return "no controller answers"
	}
	return fmt.Sprintf("%d partitions are on their way to other nodes", len(s.Moving))
}

func (s *rebalanceStatus) isDone() bool { return s.Balanced }
func (s *rebalanceStatus) goesOn() bool { return len(s.Moving) > len(s.Stuck) }

func (s *rebalanceStatus) done() string {
	var lines []string
	for _, n := range s.Nodes {
		lines = append(lines, describeLoad(n.Node, n.Leaders, n.Replicas))
	}
	return strings.Join(lines, "\n")
}

func (s *rebalanceStatus) left() string {
	if len(s.Stuck) == 0 {
		return errNoController.Error()
	}
	return fmt.Sprintf("%d partitions have no leader, or wait for a node that is not there: %s. Start the nodes "+
		"that 'troupe cluster status' shows as fenced; it goes on by itself then", len(s.Stuck), firstOf(s.Stuck))
}
