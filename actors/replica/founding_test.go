package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
)

// A replica of a new partition waits for the first one to ask for its vote, and not for ever: that one may not have
// heard of the partition, though its node is there.
func TestSilentFirstReplica(t *testing.T) {
	st := actors.NewStepper(1, time.UnixMilli(1_000_000))
	system := actors.NewSystem(actors.Options{Address: "1", Incarnation: 1, Stepper: st, Rand: st.Rand()})
	t.Cleanup(func() { st.Kill(system) })
	first := &puppet{system: system}
	system.Actors().ProcessRegistry.RegisterAddressResolver(func(pid *actor.PID) (actor.Process, bool) {
		return first, pid.Address == "2"
	})
	o := single(st, system)
	o.Members = &topology.Members{Nodes: map[uint64]kafka.BrokerID{1: 1, 2: 2}}
	o.TickEvery = 50 * time.Millisecond
	o.Partition.Founding = []uint64{2, 1}
	var err error
	if first.to, err = Spawn(nil, o); err != nil {
		t.Fatal(err)
	}
	until := untilOn(t, st)
	asks := func() bool { return slices.Contains(first.asked, "MsgPreVote") }
	began := st.Now()
	until("time passes", func() bool { return st.Now().Sub(began) > foundingPatience-time.Millisecond })
	if asks() {
		t.Error("it does not wait for the first replica")
	}
	until("it asks for votes itself", asks)
}

// A slowVoter grants pre-votes, and never gets round to a vote.
type slowVoter struct{ puppet }

// SendUserMessage takes a message of the candidate.
func (v *slowVoter) SendUserMessage(to *actor.PID, message any) {
	if step, ok := message.(*messages.Step); ok && step.Message.GetType() == pb.MsgVote {
		v.asked = append(v.asked, "MsgVote")
		return
	}
	v.puppet.SendUserMessage(to, message)
}

// The first replica waits for votes that are slow to come. It does not begin another election, before raft would.
func TestFirstReplicaAwaitsItsVotes(t *testing.T) {
	st := actors.NewStepper(1, time.UnixMilli(1_000_000))
	system := actors.NewSystem(actors.Options{Address: "1", Incarnation: 1, Stepper: st, Rand: st.Rand()})
	t.Cleanup(func() { st.Kill(system) })
	voter := &slowVoter{puppet{system: system}}
	system.Actors().ProcessRegistry.RegisterAddressResolver(func(pid *actor.PID) (actor.Process, bool) {
		return voter, pid.Address == "2"
	})
	o := single(st, system)
	o.Members = &topology.Members{Nodes: map[uint64]kafka.BrokerID{1: 1, 2: 2}}
	o.TickEvery, o.Partition.Founding = time.Minute, []uint64{1, 2}
	var err error
	if voter.to, err = Spawn(nil, o); err != nil {
		t.Fatal(err)
	}
	began := st.Now()
	untilOn(t, st)("time passes", func() bool { return st.Now().Sub(began) > foundingPatience })
	if !slices.Equal(voter.asked, []string{"MsgPreVote", "MsgVote"}) {
		t.Errorf("it has sent %v", voter.asked)
	}
}
