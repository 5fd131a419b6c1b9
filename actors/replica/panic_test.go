package replica

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
)

// What a replica was to see when it panicked holds for the next incarnation.
func TestLookWhilePanicking(t *testing.T) {
	st := actors.NewStepper(1, time.UnixMilli(1_000_000))
	system := actors.NewSystem(actors.Options{Address: "1", Stepper: st, Rand: st.Rand(),
		Fault: func(_, _ string, message any) {
			if _, ok := message.(*messages.Look); ok {
				panic("a test wants it so")
			}
		}})
	t.Cleanup(func() { st.Kill(system) })
	o, incarnations := single(st, system), 0
	config := o.Partition.Config
	config.RetentionMillis = 7
	members := &topology.Members{Nodes: map[uint64]kafka.BrokerID{1: 1, 2: 2}, Voters: []uint64{1}}
	o.MembersAndConfig = showing(members, config)
	var now *replica
	pid, err := system.Spawn(nil, kind, "replica", func() actor.Actor {
		incarnations++
		now = &replica{o: o, shared: &o}
		return now
	})
	if err != nil {
		t.Fatal(err)
	}
	system.Root().Send(pid, &messages.Look{})
	untilOn(t, st)("it leads again", func() bool { return incarnations > 1 && now.leads })
	if now.o.Partition.Config != config || now.o.Members != members {
		t.Errorf("it goes by %+v and %+v", now.o.Partition.Config, now.o.Members)
	}
}
