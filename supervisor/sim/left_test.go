package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
)

// lateWitness has two of three voters restored from backups. They serve with the third one, which leads the metadata. A
// fourth node is off, and has records in topics that were made since the backups.
func (s *simulation) lateWitness() (restored []*simNode, third, witness *simNode) {
	s.t.Helper()
	s.operator = newSimOperator(s)
	s.serve()
	var ids []kafka.BrokerID
	s.until("three nodes vote", func() bool { _, ids = s.voters(); return len(ids) == 3 })
	s.pass(time.Second)
	restored, third = []*simNode{s.nodes[ids[0]-1], s.nodes[ids[1]-1]}, s.nodes[ids[2]-1]
	witness = s.nodes[slices.IndexFunc(s.nodes, func(n *simNode) bool { return !slices.Contains(ids, n.id) })]
	copies := []simBackup{restored[0].backup(), restored[1].backup()}
	third.crash()
	for _, n := range restored {
		n.crash()
		n.boot()
		s.until("it serves again", func() bool { return n.ready })
	}
	for i := range 10 {
		s.ask(simNewTopic(fmt.Sprint("lost-", i), 1, 3))
	}
	s.pass(5 * time.Second)
	s.operator.write()
	s.pass(5 * time.Second)
	for _, n := range append(restored, witness) {
		n.crash()
	}
	s.checkAnew()
	s.checks.forked = true
	for i, n := range restored {
		n.restore(copies[i])
		n.boot()
	}
	third.boot()
	s.until("the three serve", func() bool { return restored[0].ready && restored[1].ready && third.ready })
	for {
		l, _ := s.voters()
		if l == third {
			return restored, third, witness
		}
		if l != nil { // not by crashes: the other two may take turns for hundreds of elections
			view := l.tree.Router.View()
			c, _ := view.Controller()
			to := partition.Transfer{To: view.Image.Broker(third.id).RaftID}
			l.system.Root().Send(c.Replica, messages.Ask(to, messages.ReplyTo{}))
		}
		s.pass(time.Second)
	}
}

// The late node reaches the third voter first. The two go on: it is the late one that was left behind.
func TestLateWitnessOfTwoRestoredVoters(t *testing.T) {
	calmSeeds(t, simShape{nodes: 4, stepsMax: 8_000_000}, func(t *testing.T, s *simulation) {
		restored, _, witness := s.lateWitness()
		lives := []int{restored[0].lives, restored[1].lives}
		witness.boot()
		for _, n := range restored {
			s.net.cutOff(n, witness, 3*time.Second)
			s.net.cutOff(witness, n, 3*time.Second)
		}
		s.pass(time.Minute)
		for i, n := range restored {
			if n.lives != lives[i] {
				t.Errorf("node %d has served clients in a cluster with a leader, and was ended", n.id)
			}
		}
		if l, _ := s.voters(); l == nil {
			t.Error("nobody leads the metadata any more")
		}
	})
}

// The only voter was restored from a backup, and has left the other node behind until that was restored from the same
// backup. Much later the voter gets an older copy of its disk once more. The other node says so, and is believed.
func TestLeftBehindUntilItJoinedAgain(t *testing.T) {
	calmSeeds(t, simShape{nodes: 2, stepsMax: 8_000_000}, func(t *testing.T, s *simulation) {
		s.serve()
		one, two := s.nodes[0], s.nodes[1]
		if l, _ := s.voters(); l != one {
			one, two = two, one
		}
		s.pass(time.Second)
		copies := []simBackup{one.backup(), two.backup()}
		again := func() { // with a new mark, of which the other one hears
			one.crash()
			one.boot()
			s.until("it serves again", func() bool { return one.ready })
			s.pass(time.Second)
		}
		restore := func(n *simNode, b simBackup) {
			n.crash()
			n.restore(b)
			s.checkAnew()
			s.checks.forked = true
			n.boot()
		}
		again()
		restore(one, copies[0])
		s.net.isolate(one, 20*time.Second)
		s.until("it serves alone", func() bool { return one.ready })
		s.pass(30 * time.Second)
		if len(one.identity.LeftBehind) != 1 {
			t.Fatalf("left behind are %v", one.identity.LeftBehind)
		}
		restore(two, copies[1])
		s.until("the other one has joined again", func() bool { return two.ready })
		s.pass(time.Hour)

		copied := one.backup()
		again()
		s.createTopic("later", 1, 1)
		s.until("the other one knows", func() bool { return two.tree.Router.View().Image.Topic("later") != nil })
		s.pass(time.Second)
		restore(one, copied)
		store := one.storeID()
		s.until("it serves, or begins anew", func() bool { return one.ready || one.storeID() != store })
		if one.storeID() == store {
			t.Error("the older copy goes on as the whole folder, though a node is there that knows better")
		}
	})
}

// One of three nodes is off. A second one, a virtual machine, is reverted to a snapshot of its disk and its memory in
// which an earlier process runs. The third one tells it what it is. Alone that one has no leader for the metadata, but
// the reverted process must not go on either: with the node that is off it would be a majority that has forgotten.
func TestRevertedToAnEarlierProcess(t *testing.T) {
	calmSeeds(t, simShape{nodes: 3, stepsMax: 5_000_000}, func(t *testing.T, s *simulation) {
		s.operator = newSimOperator(s)
		s.serve()
		s.pass(time.Second)
		one, off := s.nodes[0], s.nodes[2]
		off.crash()
		one.endsReverted()
	})
}

// endsReverted has a node greet others as its process did before a restart, which is what a machine does that is
// reverted together with its memory, and checks that it ends.
func (n *simNode) endsReverted() {
	s := n.s
	s.t.Helper()
	marks, incarnation := n.identity.Marks, n.links.hello.Incarnation
	n.crash()
	n.boot()
	s.until("it serves again", func() bool { return n.ready })
	s.pass(time.Second)
	lives := n.lives
	n.links.hello.Incarnation = incarnation
	n.links.SetMarks(marks)
	s.net.isolate(n, time.Second)
	s.pass(time.Minute)
	if n.lives == lives {
		s.t.Errorf("the reverted process goes on; left behind are %v", n.identity.LeftBehind)
	}
}
