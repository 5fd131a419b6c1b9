package main

import (
	"cmp"
	"slices"
)

// A spread is where the replicas of all partitions are, or will be once they are reassigned, and which nodes could have
// them. What is to move follows from nothing else.
type spread struct {
	nodes      []spreadNode
	partitions []*placement
}

// A spreadNode is a node. A node that is not there neither gives nor takes: it keeps what it has until it is back.
type spreadNode struct {
	id           int32
	rack         string
	gives, takes bool
}

// A placement is a partition with the nodes that have its replicas, the preferred leader first.
type placement struct {
	topic     string
	partition int32
	replicas  []int32
	stays     bool // it counts, and nothing of it is moved
}

// rebalance returns the partitions that are to change, as they will be. One at a time, replicas go from the node with
// the most to the one with the fewest, until none has two more than another that could have one of them; then the same
// is done with preferred leaders. Racks come first: a partition is in as many as there are, and the nodes of a small
// rack may have more than others for it.
func (s *spread) rebalance() (changed []*placement) {
	before := make([][]int32, len(s.partitions))
	for i, p := range s.partitions {
		before[i] = slices.Clone(p.replicas)
	}
	s.even(func(p *placement) []int32 { return p.replicas }, s.gainOfReplica)
	s.even(func(p *placement) []int32 { return p.replicas[:1] }, gainOfLeader)
	for i, p := range s.partitions {
		if !slices.Equal(p.replicas, before[i]) {
			changed = append(changed, p)
		}
	}
	return changed
}

// gainOfReplica is by how many replicas a partition's racks would differ less if one went to another node: below 0
// where they would differ more, or that node has one.
func (s *spread) gainOfReplica(p *placement, from, to spreadNode) int {
	switch {
	case slices.Contains(p.replicas, to.id):
		return -1
	case from.rack == to.rack:
		return 0
	}
	inRack := func(rack string) (n int) {
		for _, node := range s.nodes {
			if node.rack == rack && slices.Contains(p.replicas, node.id) {
				n++
			}
		}
		return n
	}
	return inRack(from.rack) - inRack(to.rack) - 1
}

// gainOfLeader is 0 where another node can be the preferred leader, since it has a replica.
func gainOfLeader(p *placement, _, to spreadNode) int {
	if slices.Contains(p.replicas, to.id) {
		return 0
	}
	return -1
}

// hand gives one node's place in a partition to another one. Where that has a replica already the two change places.
func (p *placement) hand(from, to int32) {
	at, other := slices.Index(p.replicas, from), slices.Index(p.replicas, to)
	if other >= 0 {
		p.replicas[other] = from
	}
	p.replicas[at] = to
}

// A tally is how many shares each node has of each topic, and of all under an empty name.
type tally map[string]map[int32]int

func (t tally) add(topic string, node int32, n int) {
	for _, name := range []string{topic, ""} {
		if t[name] == nil {
			t[name] = map[int32]int{}
		}
		t[name][node] += n
	}
}

// even has nodes hand over shares of partitions, which are replicas or preferred leaders, as long as a gain is above 0,
// or it is 0 and the one has two more than the other. There is an end, since each time racks or nodes differ less.
func (s *spread) even(shares func(*placement) []int32, gain func(p *placement, from, to spreadNode) int) {
	t := tally{}
	for _, p := range s.partitions {
		for _, id := range shares(p) {
			t.add(p.topic, id, 1)
		}
	}
	for {
		p, from, to := s.next(t, shares, gain)
		if p == nil {
			return
		}
		p.hand(from, to)
		t.add(p.topic, from, -1)
		t.add(p.topic, to, 1)
	}
}

// next returns the partition of which one node hands a share to another one: the two that differ most, of those with
// such a partition. It is of the topic in which they differ most, so that a new node gets some of each.
func (s *spread) next(
	t tally, shares func(*placement) []int32, gain func(p *placement, from, to spreadNode) int,
) (best *placement, _, _ int32) {
	fullest := slices.Clone(s.nodes)
	slices.SortFunc(fullest, func(a, b spreadNode) int {
		return cmp.Or(cmp.Compare(t[""][b.id], t[""][a.id]), cmp.Compare(a.id, b.id))
	})
	for _, from := range fullest {
		for _, to := range slices.Backward(fullest) {
			needed := 1
			if t[""][from.id] >= t[""][to.id]+2 {
				needed = 0
			}
			most := 0
			for _, p := range s.partitions {
				if p.stays || !from.gives || !to.takes || !slices.Contains(shares(p), from.id) ||
					gain(p, from, to) < needed {
					continue
				}
				if differ := t[p.topic][from.id] - t[p.topic][to.id]; best == nil || differ > most {
					best, most = p, differ
				}
			}
			if best != nil {
				return best, from.id, to.id
			}
		}
	}
	return nil, 0, 0
}
