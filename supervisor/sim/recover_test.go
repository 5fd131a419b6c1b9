package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-kit/log"

	"troupe/actors/cluster"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// A recovery ends after the metadata has given the others up, and before the replica that is to go on does. The others
// come back, even more than once: nobody leads, with their old data or otherwise, until the recovery is made again, be
// it with another replica. Then everything is made anew.
func TestInterruptedRecovery(t *testing.T) {
	for _, again := range []kafka.BrokerID{1, 2} {
		calmSeeds(t, simShape{nodes: 4, stepsMax: 500_000}, func(t *testing.T, s *simulation) {
			interruptRecovery(t, s, again)
		})
	}
}

func interruptRecovery(t *testing.T, s *simulation, again kafka.BrokerID) {
	s.serve()
	s.ask(simOrdersOn(1, 1, 2, 3))
	one := s.nodes[0]
	row := func(n *simNode) *metadata.Partition {
		return n.tree.Router.View().Image.Partition(kafka.TopicPartition{Topic: "orders"})
	}
	leader := func(n *simNode) messages.Leader {
		l, _ := n.tree.Router.View().LeaderOf(row(n).Number)
		return l
	}
	inSync := func(want int) func() bool {
		return func() bool {
			return !slices.ContainsFunc(s.nodes,
				func(n *simNode) bool { return row(n) == nil || len(leader(n).InSync) != want })
		}
	}
	s.until("the topic has its replicas", inSync(3))
	held, _ := row(one).ReplicaOn(1)
	epoch := leader(one).Epoch
	survivor := controller.Survivor{Number: row(one).Number, RaftID: held.RaftID, Term: consensus.Term(epoch)}
	s.ask(&controller.RecoverPartitions{Broker: 1, Survivors: []controller.Survivor{survivor}})
	s.until("all have heard of it", func() bool {
		return !slices.ContainsFunc(s.nodes, func(n *simNode) bool { return row(n).Since == 0 })
	})
	s.pass(5 * time.Second)
	alone := func(what string) {
		t.Helper()
		end := s.st.Now().Add(20 * time.Second)
		s.until("time passes", func() bool {
			for _, n := range s.nodes {
				if n.system != nil && row(n) != nil && leader(n).Replica != nil {
					s.errorf("%s: node %d knows node %d as the leader, in epoch %d",
						what, n.id, leader(n).Broker, leader(n).Epoch)
				}
			}
			return s.st.Now().After(end)
		})
	}
	alone("all are there")
	one.crash()
	alone("the one that is to go on is not there")
	for range 2 {
		s.nodes[1].crash()
		s.pass(time.Second)
		s.nodes[1].boot()
		s.pass(5 * time.Second)
	}
	s.nodes[2].crash()
	s.nodes[2].boot()
	alone("the others have come back")
	goesOn := s.nodes[again-1]
	if again == 1 {
		one.boot()
		s.until("it has its data", func() bool { return row(one) != nil })
		alone("it is back")
	}
	held, _ = row(goesOn).ReplicaOn(again)
	survivor.RaftID, survivor.Term = held.RaftID, row(goesOn).Since+consensus.RecoveredTerms
	s.ask(&controller.RecoverPartitions{Broker: again, Survivors: []controller.Survivor{survivor}})
	s.until("its node has heard of it", func() bool { return row(goesOn).Since > survivor.Term })
	reply := messages.ReplyTo{PID: goesOn.tree.Balance}
	q := &cluster.RecoverReplica{Number: survivor.Number, Request: &messages.RecoverReplica{Reply: reply}}
	goesOn.system.Root().Send(goesOn.tree.Partitions, q)
	if again != 1 {
		s.until("it leads", func() bool { return leader(goesOn).Replica != nil })
		one.boot()
	}
	s.until("all replicas are made anew", inSync(3))
	old := func(id uint64) bool { return id != held.RaftID && id <= 3 }
	if l := leader(goesOn); l.Epoch < epoch+consensus.RecoveredTerms || len(l.Voters) != 3 ||
		!slices.Contains(l.Voters, held.RaftID) || slices.ContainsFunc(l.Voters, old) {
		t.Errorf("in the end node %d leads in epoch %d, with the voters %v", l.Broker, l.Epoch, l.Voters)
	}
}

// simRecovered is a topic with one partition on three nodes, of which one has gone on alone, and the others were made
// anew.
type simRecovered struct {
	s        *simulation
	survivor *simNode
	number   kafka.PartitionNumber
}

// recoverOrders makes it. Before is called when the topic has its replicas.
func (s *simulation) recoverOrders(before func(), on ...kafka.BrokerID) *simRecovered {
	s.t.Helper()
	s.serve()
	s.ask(simOrdersOn(1, on...))
	x := &simRecovered{s: s, survivor: s.nodes[on[0]-1]}
	s.until("the topic has its replicas", x.inSync)
	before()
	x.number = x.row().Number
	q := controller.Survivor{Number: x.number, RaftID: 1, Term: consensus.Term(x.leader().Epoch)}
	s.ask(&controller.RecoverPartitions{Broker: on[0], Survivors: []controller.Survivor{q}})
	s.until("nobody leads", func() bool { return x.row().Since != 0 && x.leader().Replica == nil })
	s.pass(5 * time.Second)
	tree := x.survivor.tree
	goOn := &messages.RecoverReplica{Reply: messages.ReplyTo{PID: tree.Balance}}
	x.survivor.system.Root().Send(tree.Partitions, &cluster.RecoverReplica{Number: x.number, Request: goOn})
	s.until("the others are made anew", func() bool { return x.inSync() && x.leader().Settled })
	return x
}

func (x *simRecovered) row() *metadata.Partition {
	return x.survivor.tree.Router.View().Image.Partition(kafka.TopicPartition{Topic: "orders"})
}

func (x *simRecovered) leader() messages.Leader {
	l, _ := x.survivor.tree.Router.View().LeaderOf(x.row().Number)
	return l
}

func (x *simRecovered) inSync() bool {
	return x.row() != nil && len(x.leader().InSync) == 3 && len(x.leader().Voters) == 3
}

// A replica was made anew in a recovery, which no other change of the metadata followed, and its node crashes. The node
// knows of the recovery when it begins again: as the replica of before, this one would lose what it has.
func TestCrashAfterRecovery(t *testing.T) {
	for seed := range uint64(8) {
		s := newCalm(t, seed+1, simShape{nodes: 3, stepsMax: 500_000})
		x := s.recoverOrders(func() {}, 1, 2, 3)
		other := s.nodes[2]
		other.crash()
		s.until("the others miss it", func() bool { return len(x.leader().InSync) == 2 })
		other.boot()
		s.until("it is in sync again", func() bool {
			if held, err := other.store.Load(x.number); err != nil || held.Last == 0 {
				t.Fatalf("seed %d: its replica has lost everything: %+v, %v", s.seed, held, err)
			}
			return x.inSync()
		})
	}
}

// write appends a record, and waits until it is committed.
func (x *simRecovered) write() {
	x.s.t.Helper()
	var b record.Builder
	b.Add(record.Record{Timestamp: x.s.st.Now().UnixMilli()})
	batch, err := b.Build()
	if err != nil {
		x.s.t.Fatal(err)
	}
	high := x.highWatermark()
	to := messages.ReplyTo{PID: x.survivor.tree.Balance}
	question := messages.Ask(partition.Produce{Batch: batch, Acks: kafka.AcksAll}, to)
	x.survivor.system.Root().Send(x.leader().Replica, question)
	x.s.until("a record is committed", func() bool { return x.highWatermark() > high })
}

// highWatermark is that of the leader, -1 where there is none.
func (x *simRecovered) highWatermark() int64 {
	if l := x.leader(); l.Replica != nil {
		if own, ok := x.s.nodes[l.Broker-1].tree.Router.View().LeaderOf(x.number); ok && own.HighWatermark != nil {
			return own.HighWatermark.Load()
		}
	}
	return -1
}

// A replica was made anew in a recovery, and has acknowledged a record since. Its node comes back with a copy of its
// disk from before the recovery. No mark tells, nor does the metadata's leader, which is a new one. Then the other one
// that has the record is gone for a while: nobody leads without the record.
func TestOlderCopyOfBeforeARecovery(t *testing.T) {
	calmSeeds(t, simShape{nodes: 4, stepsMax: 2_000_000}, func(t *testing.T, s *simulation) {
		var copied simBackup
		x := s.recoverOrders(func() {
			s.pass(time.Second) // so that the disk has something of the partition
			copied = s.nodes[3].backup()
		}, 2, 3, 4)
		controller, third, old := s.nodes[0], s.nodes[2], s.nodes[3]
		third.crash()
		s.until("the others miss it", func() bool { return len(x.leader().InSync) == 2 })
		x.write()
		old.crash()
		controller.crash()
		controller.boot()
		old.restore(copied)
		store := old.identity.StoreID
		old.boot()
		end := s.st.Now().Add(5 * time.Second)
		s.until("the copy is known for what it is, or was dropped, or is needed", func() bool {
			held, err := old.store.Load(x.number)
			return err != nil || held.Last == 0 || old.identity.StoreID != store || s.st.Now().After(end)
		})
		x.survivor.crash()
		third.boot()
		s.pass(10 * time.Second)
		x.survivor.boot()
		s.until("all are in sync again", func() bool { return old.ready && x.inSync() })
		if high := x.highWatermark(); high != 1 {
			t.Errorf("the record is lost: the high watermark is %d", high)
		}
	})
}

// A partition was lost when an operator had it recovered, and was back when the controller gave its other replicas up:
// the one that is to go on leads alone. Nobody goes by a leader of before, so that it has to go on all the same.
func TestRecoveryOfWhatIsBack(t *testing.T) {
	calmSeeds(t, simShape{nodes: 3, stepsMax: 500_000}, func(_ *testing.T, s *simulation) {
		s.serve()
		s.ask(simOrdersOn(1, 2))
		x := &simRecovered{s: s, survivor: s.nodes[1]}
		s.until("it is led", func() bool { return x.row() != nil && x.leader().Replica != nil })
		x.number = x.row().Number
		q := controller.Survivor{Number: x.number, RaftID: 1, Term: consensus.Term(x.leader().Epoch)}
		s.ask(&controller.RecoverPartitions{Broker: 2, Survivors: []controller.Survivor{q}})
		s.until("nobody leads", func() bool { return x.row().Since != 0 && x.leader().Replica == nil })
		tree := x.survivor.tree
		goOn := &messages.RecoverReplica{Reply: messages.ReplyTo{PID: tree.Balance}}
		x.survivor.system.Root().Send(tree.Partitions, &cluster.RecoverReplica{Number: x.number, Request: goOn})
		s.until("it is led again", func() bool { return x.leader().Replica != nil })
	})
}

// recoverMetadata has the metadata go on with what a node has of it, on an operator's word: all others are given up.
func (n *simNode) recoverMetadata() {
	n.s.t.Helper()
	n.s.pass(cluster.GoneAfter + time.Second)
	out, err := n.tree.Operator(n.admission).Recover(context.Background(), []string{"__cluster_metadata-0"}, false)
	if err != nil || len(out.Failed) > 0 || out.Unfinished != "" {
		n.s.t.Fatalf("the metadata is not recovered: %+v, %v", out, err)
	}
	n.s.until("the node leads the metadata alone", func() bool {
		l, ok := n.tree.Router.View().Controller()
		return ok && l.Broker == n.id && len(l.Voters) == 1
	})
}

// A node dies just when the metadata is recovered, so that nobody can say what else is lost. The operator hears all the
// same which nodes were given up.
func TestRecoveryOfTheMetadataIsAlwaysReported(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 5, stepsMax: 1_000_000})
	s.operator = newSimOperator(s)
	s.logger = log.LoggerFunc(func(keyvals ...any) error {
		if strings.Contains(fmt.Sprintln(keyvals...), "the cluster's metadata goes on with what this node has") {
			s.st.AfterFunc(0, s.nodes[1].crash)
		}
		return nil
	})
	s.serve()
	s.createOrders(1, 5)
	for _, n := range s.nodes[2:] {
		n.crash()
	}
	s.pass(cluster.GoneAfter + time.Second)
	out, err := s.nodes[0].tree.Operator(s.nodes[0].admission).Recover(t.Context(), nil, true)
	if err != nil || len(out.Recovered) != 1 || !slices.Equal(out.LostNodes, []int32{3, 4, 5}) ||
		len(out.Failed) > 0 || !strings.Contains(out.Unfinished, "ask again") {
		t.Errorf("%+v, %v", out, err)
	}
}

// Two nodes have gone on with the metadata, one after the other, and neither knew of the other one: each has given that
// up. When both start at the same time the later one goes on, and the other one is taken with an empty disk only.
func TestTwoHaveGoneOn(t *testing.T) {
	calmSeeds(t, simShape{nodes: 3, stepsMax: 2_000_000}, func(t *testing.T, s *simulation) {
		s.operator = newSimOperator(s)
		s.serve()
		first, second := s.nodes[2], s.nodes[0]
		second.crash()
		s.nodes[1].crash()
		first.recoverMetadata()
		s.until("the first one serves", func() bool { return first.ready })
		first.crash()
		s.checkAnew()
		s.checks.forked = true
		second.boot()
		s.pass(time.Minute) // clocks differ by less
		second.recoverMetadata()
		s.until("the second one serves", func() bool { return second.ready })
		second.crash()
		was := first.identity.StoreID
		first.boot()
		second.boot()
		s.until("both serve", func() bool { return first.ready && second.ready && first.identity.StoreID != was })
	})
}
