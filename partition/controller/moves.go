package controller

import (
	"cmp"
	"slices"

	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// movesMax is how many partitions may be on their way by a reassignment that the cluster began by itself. Those that
// can't go on at the moment don't count.
const movesMax = 8

// A Move is a reassignment of which the cluster is in need though nobody has asked for it.
type Move struct {
	Partition kafka.TopicPartition
	To        []kafka.BrokerID // the preferred leader first
}

// Moves returns the reassignments to begin now. Replicas on brokers that are being drained go to others. Partitions
// of topics that grow get three replicas, all in one reassignment, as soon as three brokers are there for them: with
// two replicas either broker's death would stop a partition that one broker alone can serve. Where a broker to which
// the cluster has sent a replica by itself is fenced by now another one takes its place. New replicas go where the
// partition has none in the rack, then where there are few. What somebody has reassigned is left alone until that is
// done, and so is a partition that nobody leads. Where there is no other broker a replica stays where it is: none is
// given up because a broker is away or being drained.
func Moves(i *metadata.Image, q *MoveReplicas) []Move {
	m := newMover(i, q)
	for _, urgent := range []bool{true, false} {
		for _, t := range i.Topics() {
			for index := range t.Partitions {
				if m.left <= 0 {
					return m.moves
				}
				p := &t.Partitions[index]
				settled := !p.Automatic && (len(p.Replicas) >= factorMax || !growsByItself(t))
				if m.isUrgent(p) == urgent && (urgent || !settled) {
					m.look(t, int32(index))
				}
			}
		}
	}
	return m.moves
}

// A mover looks for moves, one partition after the other, and counts them into what each broker will have.
type mover struct {
	image               *metadata.Image
	takers              []*metadata.Broker // that are there
	draining            map[kafka.BrokerID]bool
	leaderless          map[kafka.PartitionNumber]bool
	replicas, preferred map[kafka.BrokerID]int
	left                int // how many more may begin
	moves               []Move
}

func newMover(i *metadata.Image, q *MoveReplicas) *mover {
	m := &mover{
		image: i, draining: map[kafka.BrokerID]bool{}, leaderless: map[kafka.PartitionNumber]bool{},
		replicas: map[kafka.BrokerID]int{}, preferred: map[kafka.BrokerID]int{}, left: movesMax,
	}
	isAway := func(id kafka.BrokerID) bool { return !slices.Contains(q.Live, id) }
	for _, number := range q.Leaderless {
		m.leaderless[number] = true
	}
	for _, b := range i.Brokers() {
		m.draining[b.ID] = i.Draining(b.ID)
	}
	m.takers = slices.DeleteFunc(takers(i), func(b *metadata.Broker) bool { return isAway(b.ID) })
	for _, t := range i.Topics() {
		for index := range t.Partitions {
			p := &t.Partitions[index]
			m.count(wishedBrokers(p), 1)
			if p.Automatic && !m.leaderless[p.Number] && !slices.ContainsFunc(p.Adding, isAway) {
				m.left--
			}
		}
	}
	return m
}

// count adds a partition to what brokers have, or takes it away.
func (m *mover) count(brokers []kafka.BrokerID, n int) {
	m.preferred[brokers[0]] += n
	for _, id := range brokers {
		m.replicas[id] += n
	}
}

// isUrgent tells whether a partition has, or is to have, replicas where they should not be.
func (m *mover) isUrgent(p *metadata.Partition) bool {
	return slices.ContainsFunc(p.Replicas, func(r metadata.Replica) bool { return m.draining[r.Broker] }) ||
		slices.ContainsFunc(p.Adding, func(id kafka.BrokerID) bool { return !m.stands(id) })
}

// stands tells whether a replica that is on its way to a broker may go on.
func (m *mover) stands(id kafka.BrokerID) bool {
	b := m.image.Broker(id)
	return b != nil && !b.Fenced && !m.draining[id]
}

// look notes the move that a partition needs, if it needs one.
func (m *mover) look(t *metadata.Topic, index int32) {
	p := &t.Partitions[index]
	if m.leaderless[p.Number] || p.Reassigning() && !p.Automatic {
		return
	}
	now := wishedBrokers(p)
	to := m.target(p, growsByItself(t))
	if slices.Equal(slices.Sorted(slices.Values(to)), slices.Sorted(slices.Values(now))) {
		return
	}
	m.count(now, -1)
	m.choosePreferred(p, to)
	m.count(to, 1)
	m.moves = append(m.moves, Move{kafka.TopicPartition{Topic: t.Name, Partition: index}, to})
	m.left--
}

// target returns the brokers that should have a partition's replicas. It begins from those that had them before a
// reassignment that is under way, and keeps of that what may go on.
func (m *mover) target(p *metadata.Partition, grows bool) []kafka.BrokerID {
	originals := brokersOf(originalsOf(p))
	adding := slices.DeleteFunc(slices.Clone(p.Adding), func(id kafka.BrokerID) bool { return !m.stands(id) })
	next := func(chosen []kafka.BrokerID) kafka.BrokerID {
		if len(adding) > 0 {
			id := adding[0]
			adding = adding[1:]
			return id
		}
		return m.pick(chosen)
	}
	to := slices.Clone(originals)
	for i, id := range to {
		if m.draining[id] {
			to[i] = kafka.NoBroker
		}
	}
	for i, id := range to {
		if id != kafka.NoBroker {
			continue
		}
		if to[i] = next(to); to[i] == kafka.NoBroker {
			to[i] = originals[i] // nobody else is there
		}
	}
	if !grows {
		return to
	}
	grown := slices.Clone(to)
	for len(grown) < factorMax {
		id := next(grown)
		if id == kafka.NoBroker {
			return m.ungrown(p, to)
		}
		grown = append(grown, id)
	}
	return grown
}

// ungrown returns the brokers of a partition that can't have three replicas now: those that it would have if it did
// not grow. Where it is on the way to three it waits for the broker that is away, unless one of them is to go for
// good. None of the new replicas votes before all can, so that the partition needs none of them meanwhile.
func (m *mover) ungrown(p *metadata.Partition, to []kafka.BrokerID) []kafka.BrokerID {
	now := wishedBrokers(p)
	if len(now) < factorMax || slices.ContainsFunc(now, func(id kafka.BrokerID) bool { return m.draining[id] }) {
		return to
	}
	return now
}

// pick returns the broker for one more replica, kafka.NoBroker where each has one.
func (m *mover) pick(chosen []kafka.BrokerID) kafka.BrokerID {
	inRack := map[string]int{}
	for _, id := range chosen {
		if b := m.image.Broker(id); b != nil {
			inRack[b.Rack]++
		}
	}
	rest := slices.DeleteFunc(slices.Clone(m.takers),
		func(b *metadata.Broker) bool { return slices.Contains(chosen, b.ID) })
	if len(rest) == 0 {
		return kafka.NoBroker
	}
	return slices.MinFunc(rest, func(a, b *metadata.Broker) int {
		return cmp.Or(cmp.Compare(inRack[a.Rack], inRack[b.Rack]), cmp.Compare(m.replicas[a.ID], m.replicas[b.ID]),
			cmp.Compare(a.ID, b.ID))
	}).ID
}

// choosePreferred puts in front the broker that is preferred least, where the partition gets more replicas or its
// preferred leader goes.
func (m *mover) choosePreferred(p *metadata.Partition, to []kafka.BrokerID) {
	if originals := originalsOf(p); len(to) == len(originals) && to[0] == originals[0].Broker {
		return
	}
	first := 0
	for i, id := range to {
		if !m.draining[id] && (m.draining[to[first]] || m.preferred[id] < m.preferred[to[first]]) {
			first = i
		}
	}
	id := to[first]
	copy(to[1:], to[:first])
	to[0] = id
}

func brokersOf(replicas []metadata.Replica) []kafka.BrokerID {
	out := make([]kafka.BrokerID, len(replicas))
	for i, r := range replicas {
		out[i] = r.Broker
	}
	return out
}

func wishedBrokers(p *metadata.Partition) []kafka.BrokerID { return brokersOf(p.Wish()) }
