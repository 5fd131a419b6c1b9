package sim

import (
	"slices"
	"testing"
	"time"

	"troupe/partition/kafka"
)

// A move is cancelled and asked for again, while its two nodes do not hear the controller and finish it. The metadata
// must not forget the new replica meanwhile: that is the only voter, and a second one on its node could never begin.
func TestMoveIsCancelledBehindACut(t *testing.T) {
	calmSeeds(t, simShape{nodes: 5, stepsMax: 3_000_000}, func(t *testing.T, s *simulation) {
		s.serve()
		s.pass(15 * time.Second)
		s.ask(simOrdersOn(1, 4))
		x := &simRecovered{s: s, survivor: s.nodes[0]}
		s.until("it is led", func() bool { return x.row() != nil && x.leader().Replica != nil })
		x.number = x.row().Number
		x.write()
		s.ask(simMove("orders", 0, 5))
		s.until("both have heard", func() bool {
			return !slices.ContainsFunc(s.nodes[3:], func(n *simNode) bool {
				return !n.tree.Router.View().Image.Partition(kafka.TopicPartition{Topic: "orders"}).Reassigning()
			})
		})
		for _, a := range s.nodes[:3] {
			for _, b := range s.nodes[3:] {
				s.net.cutOff(a, b, time.Second)
				s.net.cutOff(b, a, time.Second)
			}
		}
		for _, nodes := range [][]int32{nil, {5}} {
			s.pass(200 * time.Millisecond)
			s.ask(simMove("orders", 0, nodes...))
		}
		s.until("the move is done", func() bool { return !x.row().Unfinished() && x.leader().Broker == 5 })
		x.write()
	})
}
