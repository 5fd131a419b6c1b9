package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/replica"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/config"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
	"troupe/partition/logstore/logstoretest"
	"troupe/partition/metadata"
)

// Who asks what a replica knows that has to wait is told to ask again, on this node as on others: one that does not
// answer counts as gone when a partition is recovered. It is asked itself once it has begun.
func TestReplicasThatWaitAreNotGone(t *testing.T) {
	const all = beginnersMax + 1
	rows := make([]string, all)
	for i := range rows {
		rows[i] = fmt.Sprintf(`{"number":%d,"replicas":[{"broker":1,"raft":1},{"broker":2,"raft":2}]}`, i+1)
	}
	st, p, parent := startPartitions(t, strings.Join(rows, ","))
	system := p.system
	var answer *messages.Reply
	asker := spawn(t, system, "asker", actor.ReceiveFunc(func(ctx actor.Context) {
		if m, ok := ctx.Message().(*messages.Reply); ok {
			answer = m
		}
	}))
	ask := func(to *actor.PID, message any) *messages.Reply {
		t.Helper()
		answer = nil
		system.Root().Send(to, message)
		if !st.Run(func() bool { return answer != nil }, 100_000) {
			t.Fatalf("%T is not answered", message)
		}
		return answer
	}
	survey := func(number kafka.PartitionNumber) *messages.Reply {
		return ask(actors.At("1", messages.ReplicaName(number)),
			messages.Ask(partition.SurveyReplica{}, messages.ReplyTo{PID: asker}))
	}
	held := func() (numbers []kafka.PartitionNumber) {
		for _, r := range ask(parent, &listReplicas{messages.ReplyTo{PID: asker}}).Value.(*heldReplicas).replicas {
			numbers = append(numbers, r.number)
		}
		return numbers
	}
	if numbers := held(); len(numbers) != all || !slices.IsSorted(numbers) {
		t.Errorf("%d replicas are held: %v", len(numbers), numbers)
	}
	if err := survey(all).Err; !errors.Is(err, kerr.CoordinatorLoadInProgress) {
		t.Errorf("one that waits answers with %v", err)
	}
	if err := ask(actors.At("1", messages.ReplicaName(all)),
		messages.Ask(partition.Fetch{}, messages.ReplyTo{PID: asker})).Err; !errors.Is(err,
		kerr.NotLeaderForPartition) {
		t.Errorf("who wants to read from it is answered with %v", err)
	}
	if !st.Run(func() bool { return p.running[all] != nil && len(p.waiting) == 0 }, 1_000_000) {
		t.Fatal("it does not begin")
	}
	begun := st.Now()
	st.Run(func() bool { return st.Now().Sub(begun) > time.Second }, 1_000_000) // it is loaded
	if a := survey(all); a.Err != nil {
		t.Errorf("one that has begun answers with %v", a.Err)
	}
	if numbers := held(); len(numbers) != all {
		t.Errorf("%d replicas are held in the end", len(numbers))
	}
}

// startPartitions starts the parent of node 1's replicas, with the view of viewOf, and nothing else.
func startPartitions(t *testing.T, rows string) (*actors.Stepper, *partitions, *actor.PID) {
	t.Helper()
	view := *viewOf(t, rows)
	view.Complete = true
	return startPartitionsOn(t, logstoretest.NewMemory(func(sync func()) { sync() }), &view)
}

// startPartitionsOn does so with another view and with what a store holds.
func startPartitionsOn(
	t *testing.T, store partition.Store, view *topology.View,
) (*actors.Stepper, *partitions, *actor.PID) {
	t.Helper()
	st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	system := actors.NewSystem(actors.Options{
		Address: "1", Incarnation: 1, Stepper: st, Rand: st.Rand(), Policies: Policies,
	})
	t.Cleanup(func() { st.Kill(system) })
	router := topology.NewRouter()
	template := templateOf(t, system, store, router)
	router.Set(view)
	nobody := spawn(t, system, "nobody", actor.ReceiveFunc(func(actor.Context) {}))
	template.common.Directory = nobody
	p := &partitions{
		system: system, router: router, nodeID: 1, store: store, template: template, lags: template.lags,
		identity:  func() logstore.Identity { return logstore.Identity{StoreID: "a"} },
		directory: nobody,
	}
	return st, p, spawn(t, system, "partitions", p)
}

// templateOf is for the replicas of node 1, with the default settings.
func templateOf(
	t *testing.T, system *actors.System, store partition.Store, router *topology.Router,
) *replicaTemplate {
	t.Helper()
	s, err := config.Load(config.Sources{})
	if err != nil {
		t.Fatal(err)
	}
	live := &liveSettings{start: s, nodeID: 1, router: router, logger: system.Logger()}
	common := replica.Options{System: system, Router: router, Store: store, Broker: 1}
	common.Partition.Tails = partition.NewTails(tailBytes)
	return newReplicaTemplate(common, live, newLags(router, 1), Machines(s))
}

func spawn(t *testing.T, system *actors.System, name string, a actor.Actor) *actor.PID {
	t.Helper()
	pid, err := system.Spawn(nil, actors.Kind{Name: name}, name, func() actor.Actor { return a })
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

// The names of replicas that wait are given back when these are not wanted any more.
func TestNamesOfReplicasThatWait(t *testing.T) {
	st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	system := actors.NewSystem(actors.Options{Address: "1", Incarnation: 1, Stepper: st, Rand: st.Rand()})
	defer st.Kill(system)
	p := &partitions{
		system: system, substitute: actor.NewPID("1", "substitute"), running: map[kafka.PartitionNumber]*running{},
	}
	known := func(number kafka.PartitionNumber) bool {
		_, ok := system.Actors().ProcessRegistry.GetLocal(messages.ReplicaName(number))
		return ok
	}
	p.setWaiting([]wantedPartition{{row: &metadata.Partition{Number: 5}}, {row: &metadata.Partition{Number: 6}}})
	if !known(5) || !known(6) {
		t.Error("nobody answers for replicas that wait")
	}
	p.setWaiting(p.waiting[1:])
	if known(5) || !known(6) {
		t.Error("5 does not wait any more, and 6 does")
	}
	p.setWaiting(nil)
	if known(6) {
		t.Error("somebody answers for a replica that is not there")
	}
}

// Partitions that can't be led now don't keep others waiting. They begin as soon as enough of the others are led.
func TestOrderOfBeginners(t *testing.T) {
	const all = beginnersMax + 2
	rows := make([]string, all)
	for i := range rows {
		other := 2
		if i == 3 || i == 7 {
			other = 3 // which is not there
		}
		rows[i] = fmt.Sprintf(`{"number":%d,"replicas":[{"broker":1,"raft":1},{"broker":%d,"raft":2}]}`, i+1, other)
	}
	view := *viewOf(t, strings.Join(rows, ",")).WithNodeUp(2)
	view.Complete = true
	st, p, parent := startPartitionsOn(t, logstoretest.NewMemory(func(sync func()) { sync() }), &view)
	st.Run(func() bool { return len(p.running) > 0 }, 1000)
	if len(p.waiting) != 2 || p.waiting[0].row.Number != 4 || p.waiting[1].row.Number != 8 {
		t.Errorf("these wait: %v", p.waiting)
	}
	st.Run(func() bool { return p.held != nil }, 100_000) // the parent looks once more when it has listed the store
	news, began := &messages.Leaders{Node: 2}, st.Now()
	for number := range p.running {
		l := messages.Leader{Broker: 2, Replica: actors.At("2", "leader")}
		news.Led = append(news.Led, messages.Led{Number: number, Leader: l})
	}
	p.router.Set(view.WithRemoteLeaders(began, news))
	p.system.Root().Send(parent, &viewChanged{})
	if st.Run(func() bool { return len(p.waiting) == 0 }, 1_000_000); st.Now().Sub(began) > beginnerPatience/2 {
		t.Errorf("they begin after %v", st.Now().Sub(began))
	}
}
