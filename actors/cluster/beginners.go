package cluster

import (
	"maps"
	"slices"
	"time"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
)

const (
	// beginnersMax is how many replicas may be looking for a leader at once.
	beginnersMax = 512
	// beginnerPatience is how long one is waited for that does not find any. Where nodes are overloaded that takes
	// seconds, and more of them would only make it worse.
	beginnerPatience = 3 * time.Second
)

// Beginners are the replicas that were started and know of no leader yet. Their number is bounded: thousands of
// partitions that elect leaders all at once, after a topic was made or after the start of all nodes, ask each other
// over and over, and nodes are so busy with it that they take each other for dead. All nodes begin with the lowest
// numbers of those that may find a leader, so that the replicas of a partition begin together.
//
// The bound is worth its code. Three nodes on two cores led 5,000 new partitions after 5.0 to 5.6 s with it, and after
// 8 to 20 s without. Campaigns that are staggered by a millisecond each take 5.9 s, but don't slow down with the
// machine: on one core they were not done after 30 s, and the bound was after 13.
type beginners struct {
	since     map[kafka.PartitionNumber]time.Time
	now       time.Time
	postponed bool // there are more that could not begin
	looking   bool // it will be looked again whether they can
}

// look forgets those who have found a leader, or had their time, before others may begin.
func (b *beginners) look(view *topology.View, now time.Time) {
	if b.since == nil {
		b.since = map[kafka.PartitionNumber]time.Time{}
	}
	for number, since := range b.since {
		if _, ok := view.LeaderOf(number); ok || now.Sub(since) >= beginnerPatience {
			delete(b.since, number)
		}
	}
	b.postponed, b.now = false, now
}

// lookAgain tells, once, that time alone may let others begin, and when: as the first of those that look for a leader
// have had their time.
func (b *beginners) lookAgain() (after time.Duration, must bool) {
	if !b.postponed || b.looking {
		return 0, false
	}
	b.looking = true
	oldest := slices.MinFunc(slices.Collect(maps.Values(b.since)), time.Time.Compare)
	return max(oldest.Add(beginnerPatience).Sub(b.now), beginnerPatience/10), true
}

// take has one begin; false where it has to wait.
func (b *beginners) take(number kafka.PartitionNumber) bool {
	if len(b.since) >= beginnersMax {
		b.postponed = true
		return false
	}
	b.since[number] = b.now
	return true
}

// mayGoOn tells whether some have to wait, and need not any more.
func (b *beginners) mayGoOn(view *topology.View) bool {
	if !b.postponed {
		return false
	}
	led := 0
	for number := range b.since {
		if _, ok := view.LeaderOf(number); ok {
			led++
		}
	}
	return led >= beginnersMax/4
}

// inOrder returns the partitions in the order in which their replicas begin. Those that may be led come first: the
// others would be waited for in vain.
func inOrder(
	wanted map[kafka.PartitionNumber]wantedPartition, mayBeLed func(*messages.Members) bool,
) []kafka.PartitionNumber {
	var first, last []kafka.PartitionNumber
	for _, number := range slices.Sorted(maps.Keys(wanted)) {
		if mayBeLed(wanted[number].members) {
			first = append(first, number)
		} else {
			last = append(last, number)
		}
	}
	return append(first, last...)
}

// mayBeLed tells whether most nodes of a partition's replicas are there.
func (p *partitions) mayBeLed(m *messages.Members) bool {
	there, view := 0, p.router.View()
	for _, node := range m.Nodes {
		if node == p.nodeID || view.IsLive(node) {
			there++
		}
	}
	return 2*there > len(m.Nodes)
}
