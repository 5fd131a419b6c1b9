package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// A damaged entry of the metadata sets a node's image back to before a recovery. By that image its replica was given
// up. It is not: it has acknowledged a record that only a node that is down has besides, and must keep that.
func TestDamagedMetadataDeletesNothing(t *testing.T) {
	for others := range 4 { // topics before, so that the entry is not always part of a snapshot
		calmSeeds(t, simShape{nodes: 4, stepsMax: 2_000_000}, func(t *testing.T, s *simulation) {
			var recovery consensus.Index
			x := s.recoverOrders(func() {
				for i := range others {
					s.ask(simNewTopic(fmt.Sprint("other-", i), 1, 1))
				}
				s.pass(time.Second)
				held, _ := s.nodes[3].store.Load(kafka.MetadataPartition)
				recovery = held.Last + 1
			}, 2, 3, 4)
			behind, damaged := s.nodes[2], s.nodes[3]
			behind.crash()
			s.until("the others miss it", func() bool { return len(x.leader().InSync) == 2 })
			x.write()
			damaged.crash()
			damaged.store.Damage(kafka.MetadataPartition, recovery)
			damaged.boot()
			end := s.st.Now().Add(5 * time.Second)
			s.until("time passes", func() bool {
				if held, _ := damaged.store.Load(x.number); held.Last == 0 {
					s.errorf("the replica that is not damaged is deleted")
				}
				return s.st.Now().After(end)
			})
			behind.boot()
			s.until("all are in sync", x.inSync)
			if high := x.highWatermark(); high != 1 {
				t.Errorf("the high watermark is %d", high)
			}
		})
	}
}

// The replica that has gone on alone loses that write to damage, long after others were made from it. It is made anew
// from them, and does not wait to go on alone once more.
func TestSurvivorLosesTheWriteOfItsRecovery(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 4, stepsMax: 1_000_000})
	var last consensus.Index
	x := s.recoverOrders(func() {
		s.pass(time.Second)
		held, _ := s.nodes[1].store.Load(numbersOf(s.nodes[1])[0])
		last = held.Last
	}, 2, 3, 4)
	x.write()
	damaged := x.survivor
	x.survivor = s.nodes[2] // whose view is looked at
	damaged.crash()
	damaged.store.LoseWrites(x.number, last)
	if held, _ := damaged.store.Load(x.number); held.Hard.Since != 0 {
		t.Fatalf("it still knows of the recovery: %+v", held)
	}
	s.until("the others miss it", func() bool { return len(x.leader().InSync) == 2 })
	damaged.boot()
	s.until("all are in sync", x.inSync)
}

// renewedAndWhole has the replica on node 3 ask for a new raft id, since nobody gives a copy of its damaged entry. The
// node ends before it hears the answer. At its next start the replica is whole.
func (s *simulation) renewedAndWhole(t *testing.T) *simRecovered {
	s.serve()
	s.ask(simOrdersOn(1, 1, 2, 3))
	x, n := &simRecovered{s: s, survivor: s.nodes[0]}, s.nodes[2]
	s.until("the topic has its replicas", x.inSync)
	x.number = x.row().Number
	held := &partition.Stored{}
	for held.Last%2 == 0 { // until the index is odd: Damage then hits the batch's header, which a start needs
		x.write()
		s.pass(50 * time.Millisecond)
		held, _ = n.store.Load(x.number)
	}
	n.crash()
	s.until("the others miss it", func() bool { return len(x.leader().InSync) == 2 })
	s.pass(5 * time.Second)
	n.store.SaveCheckpoint(x.number, nil) // with which it might not read the entry
	whole, _ := n.store.Entries(x.number, held.Last, held.Last+1, 1)
	for _, other := range s.nodes[:3] {
		other.store.Damage(x.number, held.Last)
	}
	n.boot()
	hasHeard := func(on *simNode) bool {
		row := on.tree.Router.View().Image.Partition(kafka.TopicPartition{Topic: "orders"})
		return row != nil && row.Replicas[2].RaftID != 3
	}
	if s.until("it is renewed", func() bool { return slices.ContainsFunc(s.nodes, hasHeard) }); hasHeard(n) {
		t.Fatal("with this seed the node hears of it first: take another one")
	}
	n.crash()
	for _, other := range s.nodes[:3] {
		if err := other.store.Mend(x.number, whole); err != nil {
			t.Fatal(err)
		}
	}
	s.pass(time.Second)
	for _, other := range s.nodes { // so that it begins by what its own disk says
		s.net.cutOff(other, n, 200*time.Millisecond)
	}
	return x
}

// A replica begins whole under its old raft id, before it hears of the new one. The partition does not stay without it.
func TestRenewedAndThenWhole(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 4, stepsMax: 2_000_000})
	x := s.renewedAndWhole(t)
	s.nodes[2].boot()
	s.until("its successor votes", func() bool {
		return !slices.Contains(x.leader().Voters, 3) && x.inSync()
	})
}

// That replica keeps its old raft id for as long as the partition needs its vote.
func TestRenewedAndThenNeeded(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 4, stepsMax: 2_000_000})
	x := s.renewedAndWhole(t)
	s.nodes[1].crash()
	s.nodes[2].boot()
	s.pass(30 * time.Second)
	if x.leader().Replica == nil {
		t.Fatal("two of three replicas are there and whole, and nobody leads")
	}
	s.nodes[1].boot()
	s.until("its successor votes", func() bool {
		return !slices.Contains(x.leader().Voters, 3) && x.inSync()
	})
}
