package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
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

// A simIncomplete is a partition whose replica on node 3 has a damaged entry that it needs to start.
type simIncomplete struct {
	*simRecovered
	node   *simNode
	raftID uint64            // of that replica
	whole  []consensus.Entry // the entry as it was
}

// damageOrders makes the topic on nodes, of which node 3 is the last. That node crashes, and its last entry is damaged.
func (s *simulation) damageOrders(nodes ...kafka.BrokerID) *simIncomplete {
	s.serve()
	s.ask(simOrdersOn(1, nodes...))
	x := &simIncomplete{simRecovered: &simRecovered{s: s, survivor: s.nodes[0]}, node: s.nodes[2]}
	s.until("the topic has its replicas", func() bool { return x.row() != nil && len(x.leader().InSync) == len(nodes) })
	x.number, x.raftID = x.row().Number, uint64(len(nodes))
	held := &partition.Stored{}
	for held.Last%2 == 0 { // until the index is odd: Damage then hits the batch's header, which a start needs
		x.write()
		s.pass(50 * time.Millisecond)
		held, _ = x.node.store.Load(x.number)
	}
	x.node.crash()
	x.node.store.SaveCheckpoint(x.number, nil) // with which it might not read the entry
	x.whole, _ = x.node.store.Entries(x.number, held.Last, held.Last+1, 1)
	x.node.store.Damage(x.number, held.Last)
	return x
}

// hearsOfRenewal tells whether a node has heard of a new raft id for the replica.
func (x *simIncomplete) hearsOfRenewal(n *simNode) bool {
	row := n.tree.Router.View().Image.Partition(kafka.TopicPartition{Topic: "orders"})
	return row != nil && row.Replicas[len(row.Replicas)-1].RaftID != x.raftID
}

// incompleteAndWhole starts the replica while the others have no copy of its entry. Its node ends after a minute, or
// before it hears of a new raft id. At its next start the replica is whole.
func (x *simIncomplete) incompleteAndWhole(others ...*simNode) {
	s := x.s
	for _, n := range others {
		n.store.Damage(x.number, x.whole[0].Index)
	}
	x.node.boot()
	end := s.st.Now().Add(time.Minute)
	s.until("it is renewed, or time passes", func() bool {
		return slices.ContainsFunc(s.nodes, x.hearsOfRenewal) || s.st.Now().After(end)
	})
	if x.hearsOfRenewal(x.node) {
		s.t.Fatal("with this seed the node hears of it first: take another one")
	}
	x.node.crash()
	for _, n := range append(others, x.node) {
		if err := n.store.Mend(x.number, x.whole); err != nil {
			s.t.Fatal(err)
		}
	}
	s.pass(time.Second)
	for _, n := range s.nodes { // so that it begins by what its own disk says
		s.net.cutOff(n, x.node, 200*time.Millisecond)
	}
}

// renewedAndWhole has one of three replicas get a new raft id, and be whole at its next start.
func (s *simulation) renewedAndWhole() *simIncomplete {
	x := s.damageOrders(1, 2, 3)
	s.until("the others miss it", func() bool { return len(x.leader().InSync) == 2 })
	s.pass(5 * time.Second)
	x.incompleteAndWhole(s.nodes[0], s.nodes[1])
	if !x.hearsOfRenewal(s.nodes[0]) {
		s.t.Fatal("the replica is not renewed")
	}
	return x
}

// A replica begins whole under its old raft id, before it hears of the new one. The partition does not stay without it.
func TestRenewedAndThenWhole(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 4, stepsMax: 2_000_000})
	x := s.renewedAndWhole()
	s.nodes[2].boot()
	s.until("its successor votes", func() bool {
		return !slices.Contains(x.leader().Voters, 3) && x.inSync()
	})
}

// That replica keeps its old raft id for as long as the partition needs its vote.
func TestRenewedAndThenNeeded(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 4, stepsMax: 2_000_000})
	x := s.renewedAndWhole()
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

// One of two replicas is back before the leader has stepped down, incomplete at first and then whole. The leader can't
// do without its vote, so a successor could never take its place.
func TestOneOfTwoIsIncompleteAndThenWhole(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 4, stepsMax: 2_000_000})
	x := s.damageOrders(1, 3)
	s.pass(100 * time.Millisecond)
	x.incompleteAndWhole(s.nodes[0])
	x.node.boot()
	s.until("both are in sync", func() bool { return len(x.leader().InSync) == 2 })
	x.write()
	s.ask(simMove("orders", 0, 1, 3, 2))
	s.until("the move is done", func() bool { return x.inSync() && !x.row().Unfinished() })
}

// While a node of an older version is in the cluster, an incomplete replica is neither mended nor renewed. After the
// upgrade it is mended, however long that took.
func TestMendingWaitsForAnOlderNode(t *testing.T) {
	calmSeeds(t, simShape{nodes: 4, stepsMax: 2_000_000}, func(t *testing.T, s *simulation) {
		x := s.damageOrders(1, 2, 3)
		x.node.boot()
		// All simulated nodes are of this version, so the level is set in the view of the node.
		setLevel := func(level int32) {
			view := *x.node.tree.Router.View()
			if b := view.Image.Broker(1); b != nil && b.Level != level {
				changed := *b
				changed.Level = level
				view.Image, _ = view.Image.Apply([]record.KeyValue{metadata.BrokerRow(&changed)})
				x.node.tree.Router.Set(&view)
			}
		}
		end := s.st.Now().Add(time.Minute)
		s.until("time passes", func() bool { setLevel(metadata.MendingLevel - 1); return s.st.Now().After(end) })
		if x.inSync() || x.hearsOfRenewal(x.node) {
			t.Fatalf("beside an older node it comes to %+v, led by %+v", x.row(), x.leader())
		}
		setLevel(metadata.MendingLevel)
		if s.until("all are in sync", x.inSync); x.hearsOfRenewal(x.node) {
			t.Error("the replica is made anew, though the others have a copy of its entry")
		}
	})
}

// Whether the others are a majority is for their leader to say: the incomplete replica need not reach them all.
func TestRenewalBehindOneCut(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 4, stepsMax: 3_000_000})
	x := s.damageOrders(1, 2, 3)
	s.until("the others miss it", func() bool { return len(x.leader().InSync) == 2 })
	s.nodes[0].store.Damage(x.number, x.whole[0].Index)
	s.net.cutOff(s.nodes[1], x.node, time.Hour)
	s.net.cutOff(x.node, s.nodes[1], time.Hour)
	x.node.boot()
	began := s.st.Now()
	s.until("it is renewed, or it is late", func() bool {
		return x.hearsOfRenewal(s.nodes[0]) || s.st.Now().Sub(began) > 3*time.Minute
	})
	if !x.hearsOfRenewal(s.nodes[0]) {
		t.Error("it is not renewed")
	}
}
