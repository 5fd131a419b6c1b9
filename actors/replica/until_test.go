package replica

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/logstore/logstoretest"
)

// untilOn returns what runs a simulation until something holds.
func untilOn(t testing.TB, st *actors.Stepper) func(what string, holds func() bool) {
	return func(what string, holds func() bool) {
		t.Helper()
		if !st.Run(holds, 20_000) {
			t.Fatalf("never: %s", what)
		}
	}
}

// seeing returns the view of a node that sees others.
func seeing(nodes ...kafka.BrokerID) *topology.Router {
	r := topology.NewRouter()
	for _, node := range nodes {
		r.Set(r.View().WithNodeUp(node))
	}
	return r
}

// showing has the view say something of a replica from now on, whatever else it holds.
func showing(members *topology.Members, c partition.Config) func() (*topology.Members, partition.Config) {
	return func() (*topology.Members, partition.Config) { return members, c }
}

// leading returns a simulation with the only replica of a partition, which leads.
func leading(t testing.TB) (*actors.Stepper, *replica) {
	t.Helper()
	st := actors.NewStepper(1, time.UnixMilli(1_000_000))
	system := actors.NewSystem(actors.Options{Address: "1", Stepper: st, Rand: st.Rand()})
	t.Cleanup(func() { st.Kill(system) })
	o := single(st, system)
	r := &replica{o: o, shared: &o}
	if _, err := system.Spawn(nil, kind, "replica", func() actor.Actor { return r }); err != nil {
		t.Fatal(err)
	}
	untilOn(t, st)("it leads", func() bool { return r.leads })
	return st, r
}

// single is what the only replica of a partition is made of.
func single(st *actors.Stepper, system *actors.System) Options {
	return Options{
		System: system, Store: logstoretest.NewMemory(func(sync func()) { st.AfterFunc(time.Millisecond, sync) }),
		Broker: 1, Router: seeing(2, 3), Directory: actor.NewPID("1", "directory"), RetainEvery: time.Hour,
		Members: &topology.Members{Nodes: map[uint64]kafka.BrokerID{1: 1}, Voters: []uint64{1}},
		Partition: partition.Options{
			Number: 5, Name: kafka.TopicPartition{Topic: "orders"}, RaftID: 1, Founding: []uint64{1},
			Tails: partition.NewTails(1 << 20), ElectionTicks: 12, HeartbeatTicks: 2,
			Config: partition.Config{
				SegmentBytes: 1 << 30, SegmentMillis: 1 << 60, RetentionBytes: -1, RetentionMillis: -1,
				MinInsyncReplicas: 1, ProducerExpiry: time.Hour,
			},
		},
	}
}
