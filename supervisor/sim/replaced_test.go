package sim

import (
	"testing"
	"time"

	"troupe/actors/cluster"
	"troupe/actors/messages"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// replacedMax is how long a leader that was replaced may go on in a simulation: until its node has noticed that a link
// is cut, and two election time-outs.
const replacedMax = simSilentMax + 2*(2*cluster.ElectionTicks*cluster.TickEvery)

// TestSimulatedIdleCut cuts the link between two of three nodes for a minute, where all partitions are idle. Wherever
// others have elected a leader, the one before learns of it.
//
// SIM_SEEDS says how many seeds (1), and SIM_SEED runs a single one.
func TestSimulatedIdleCut(t *testing.T) {
	calmSeeds(t, simShape{nodes: 3, stepsMax: 2_000_000}, func(t *testing.T, s *simulation) {
		s.idle()
		one, other := s.nodes[s.chance.IntN(3)], s.nodes[s.chance.IntN(3)]
		if one == other {
			other = s.nodes[one.id%3]
		}
		s.net.cutOff(one, other, time.Minute)
		s.net.cutOff(other, one, time.Minute)
		over := false
		s.st.AfterFunc(time.Minute, func() { over = true })
		two := simTwoLeaders{s: s}
		s.until("the link is there again", func() bool {
			two.look()
			return over
		})
	})
}

// TestSimulatedThaws cuts the link between two of four nodes for a minute, where all partitions are idle, while nodes
// stand still for a while and replicas move. Who goes on after others have elected a leader, and were replaced in turn,
// may reach nobody who knows of that: it has to find out by itself that it leads no more.
//
// SIM_SEEDS says how many seeds (1), and SIM_SEED runs a single one.
func TestSimulatedThaws(t *testing.T) {
	calmSeeds(t, simShape{nodes: 4, stepsMax: 6_000_000}, func(t *testing.T, s *simulation) {
		s.idle()
		two := s.chance.Perm(4)
		s.net.cutOff(s.nodes[two[0]], s.nodes[two[1]], time.Minute)
		s.net.cutOff(s.nodes[two[1]], s.nodes[two[0]], time.Minute)
		cut, over := s.st.Now(), false
		s.st.AfterFunc(time.Minute, func() { over = true })
		var move, freeze func()
		again := func(after time.Duration, what func()) {
			if s.st.Now().Sub(cut) < 20*time.Second { // and nothing wakes anybody afterwards
				s.st.AfterFunc(after, what)
			}
		}
		move = func() {
			if c, _ := s.voters(); c != nil && !c.frozen {
				moved := s.chance.Int32N(6)
				var nodes []int32
				for _, n := range s.chance.Perm(4)[:3] {
					nodes = append(nodes, int32(n+1))
				}
				c.askController(simMove("orders", moved, nodes...))
			}
			again(upTo(s.chance, 5*time.Second), move)
		}
		freeze = func() {
			s.nodes[s.chance.IntN(4)].freeze(upTo(s.chance, 4*time.Second))
			again(4*time.Second+upTo(s.chance, 4*time.Second), freeze)
		}
		again(time.Second, move)
		again(2*time.Second, freeze)
		leaders := simTwoLeaders{s: s}
		s.until("the link is there again", func() bool {
			leaders.look()
			return over
		})
		s.pass(simQuietMax)
		if unsettled := s.checks.settled(); unsettled != "" {
			t.Error(unsettled)
		}
		for _, number := range numbersOf(s.nodes[0]) {
			if l := s.leadersOf(number); len(l) != 1 {
				t.Errorf("partition %d is led by nodes %v", number, l)
			}
		}
	})
}

// simTwoLeaders see that no partition has two leaders for long.
type simTwoLeaders struct {
	s     *simulation
	since map[kafka.PartitionNumber]time.Time
}

func (x *simTwoLeaders) look() {
	now := x.s.st.Now()
	if x.since == nil {
		x.since = map[kafka.PartitionNumber]time.Time{}
	}
	for _, number := range numbersOf(x.s.nodes[0]) {
		leaders := x.s.leadersOf(number)
		switch at, known := x.since[number]; {
		case len(leaders) < 2:
			delete(x.since, number)
		case !known:
			x.since[number] = now
		case now.Sub(at) > replacedMax:
			x.s.errorf("partition %d has been led by nodes %v at once for %v", number, leaders, now.Sub(at))
		}
	}
}

// Where the third node is dead, and not only cut off from one of the others, idle partitions are silent all the same.
func TestSimulatedIdleWithoutANode(t *testing.T) {
	calmSeeds(t, simShape{nodes: 3, stepsMax: 2_000_000}, func(t *testing.T, s *simulation) {
		s.idle()
		steps := 0
		for _, n := range s.nodes {
			n.sabotage = func(_, _ string, message any) bool {
				if _, ok := message.(*messages.Step); ok {
					steps++
				}
				return false
			}
		}
		s.nodes[s.chance.IntN(3)].crash()
		s.pass(10 * time.Second)
		was := steps
		s.pass(30 * time.Second)
		if steps != was {
			t.Errorf("%d messages of raft in half a minute in which nothing happened, %d before", steps-was, was)
		}
	})
}

// idle boots the nodes, and waits until some partitions with three replicas have nothing to do.
func (s *simulation) idle() {
	s.t.Helper()
	s.serve()
	s.createOrders(6, 3)
	s.until("all are in sync", s.checks.replaced)
	s.pass(10 * time.Second)
}

// createOrders makes a topic with so many replicas of each partition, or -1 for the default number.
func (s *simulation) createOrders(partitions int32, replicas int16) {
	s.createTopic("orders", partitions, replicas)
}

func (s *simulation) createTopic(name string, partitions int32, replicas int16) {
	s.ask(simNewTopic(name, partitions, replicas))
	s.until("the topic is there", func() bool { return s.nodes[0].tree.Router.View().Image.Topic(name) != nil })
}

func numbersOf(n *simNode) []kafka.PartitionNumber {
	all := n.tree.Router.View().Image.NumbersWhere(func(*metadata.Partition) bool { return true })
	return append(all, kafka.MetadataPartition)
}

// leadersOf are the nodes that lead a partition, as each knows of itself. One that stands still tells nobody.
func (s *simulation) leadersOf(number kafka.PartitionNumber) (out []kafka.BrokerID) {
	for _, n := range s.nodes {
		if l, ok := n.tree.Router.View().LeaderOf(number); ok && l.Broker == n.id && !n.frozen {
			out = append(out, n.id)
		}
	}
	return out
}
