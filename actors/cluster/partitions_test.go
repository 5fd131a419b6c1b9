package cluster

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
	"troupe/partition/logstore/logstoretest"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// What a lost majority alone knew of stays in the folder of a node that comes back. What is left of other partitions
// that are no more is removed.
func TestOrphansOfLostMajority(t *testing.T) {
	row := func(key, value string) record.KeyValue {
		return record.KeyValue{Key: []byte(key), Value: []byte(value)}
	}
	image, err := metadata.NewImage().Apply([]record.KeyValue{row("counter/partition", "7")})
	if err == nil {
		image, err = image.Apply(image.GiveUp(nil, 1_000_000, 0))
	}
	if err != nil {
		t.Fatal(err)
	}
	system := actors.NewSystem(actors.Options{Stepper: actors.NewStepper(1, time.Now())})
	store := logstoretest.NewMemory(func(func()) {}) // its disk never answers
	router := topology.NewRouter()
	view := topology.NewView(image)
	view.Complete = true
	router.Set(view)
	orphans := []kafka.PartitionNumber{6, 7, 20}
	p := &partitions{
		system: system, router: router, nodeID: 1, store: store,
		dropping: map[kafka.PartitionNumber]bool{}, orphans: orphans,
	}
	p.dropOrphans(nil)
	if want := map[kafka.PartitionNumber]bool{6: true}; !maps.Equal(p.dropping, want) || len(p.orphans) > 0 {
		t.Errorf("removed: %v, looked at again: %v; want %v and none", p.dropping, p.orphans, want)
	}
}

// A folder has become another store, and still holds the logs of its replicas. Until the metadata says that the node is
// registered with that store it names the replicas of before. They do not begin: they would vote as if they had
// forgotten nothing.
func TestReplicasOfBeforeTheFolderBeganAnew(t *testing.T) {
	st, p, parent := startPartitions(t, `{"number":7,"replicas":[{"broker":1,"raft":1}]}`)
	p.identity = func() logstore.Identity { return logstore.Identity{StoreID: "another"} }
	st.Run(func() bool { return p.running[7] != nil }, 1000)
	if p.running[7] != nil {
		t.Fatal("the replica of before has begun")
	}
	row := record.KeyValue{Key: []byte("broker/1"), Value: []byte(`{"store":"another"}`)}
	view, err := p.router.View().WithMetadata([]record.KeyValue{row}, false, 2)
	if err != nil {
		t.Fatal(err)
	}
	p.router.Set(view)
	p.system.Root().Send(parent, &reconcile{})
	if !st.Run(func() bool { return p.running[7] != nil }, 1000) {
		t.Error("the replica of the registered store does not begin")
	}
}

// A coordinator may serve before the view names its node as the leader. It hears of a change of the metadata in between
// as soon as the view does, and once.
func TestMetadataChangedBeforeLed(t *testing.T) {
	st, p, parent := startPartitions(t, `{"number":7,"replicas":[{"broker":1,"raft":1}]}`)
	heard := 0
	coordinator := spawn(t, p.system, "coordinator", actor.ReceiveFunc(func(ctx actor.Context) {
		if _, ok := ctx.Message().(*messages.MetadataChanged); ok {
			heard++
		}
	}))
	show := func(view *topology.View) {
		p.router.Set(view)
		p.system.Root().Send(parent, &viewChanged{})
		st.Run(func() bool { return false }, 200)
	}
	change := func(key, value string) { show(after(t, p.router.View(), key, value)) }
	change("topic/"+metadata.OffsetsTopic,
		`{"internal":true,"partitions":[{"number":8,"replicas":[{"broker":1,"raft":1}]}]}`)
	change("broker/5", `{"store":"e"}`)
	led := messages.Led{Number: 8, Leader: messages.Leader{
		Broker: 1, Epoch: 1, Replica: p.running[8].pid, Coordinator: coordinator,
	}}
	for range 2 {
		if show(p.router.View().WithLocalLeaders(st.Now(), led)); heard != 1 {
			t.Fatalf("the coordinator has heard of %d changes, want 1", heard)
		}
	}
}

// A replica that can't be started is out of service, so that the node does not wait for its leader.
func TestReplicaThatCannotStart(t *testing.T) {
	st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	system := actors.NewSystem(actors.Options{Incarnation: 1, Stepper: st, Rand: st.Rand(), Policies: Policies})
	led := map[kafka.PartitionNumber]messages.Leader{}
	directory := spawn(t, system, "directory", actor.ReceiveFunc(func(ctx actor.Context) {
		if m, ok := ctx.Message().(*messages.Led); ok {
			led[m.Number] = m.Leader
		}
	}))
	router := topology.NewRouter()
	template := templateOf(t, system, logstoretest.NewMemory(func(sync func()) { sync() }), router)
	spawn(t, system, "partitions", actor.ReceiveFunc(func(ctx actor.Context) {
		if _, ok := ctx.Message().(*actor.Started); ok {
			p := &partitions{
				system: system, router: router, nodeID: 1, directory: directory,
				running: map[kafka.PartitionNumber]*running{},
			}
			view := viewOf(t, `{"number":5,"replicas":[{"broker":1,"raft":1}]}`)
			template.followed.Store(view)
			o := template.replicaOf(partitionsOf(view.Image, 1)[5])
			if _, err := system.Spawn(ctx, actors.Kind{Name: "squatter"}, "t-0:5",
				func() actor.Actor { return actor.ReceiveFunc(func(actor.Context) {}) }); err != nil {
				t.Error(err)
			}
			p.start(ctx, o)
		}
	}))
	if !st.Run(func() bool { return led[5].OutOfService }, 1000) {
		t.Errorf("the directory was told of %+v", led)
	}
	st.Kill(system)
}

// A replica does not go by a view that its parent does not follow, also when it looks because a node has come.
func TestViewsThatGiveUpNoReplica(t *testing.T) {
	const recovered = `{"partitions":[{"number":%d,"survivor":2,"since":50001,
		"replicas":[{"broker":1,"raft":3},{"broker":2,"raft":2}]}]}`
	for _, test := range []struct {
		name      string
		number    int
		store     string
		isDamaged bool
		want      uint64 // its raft id
	}{
		{"one that does", 7, "a", false, 0},
		{"a damaged one", 7, "a", true, 1},
		{"one for another data folder", 7, "another", false, 1},
		{"one with a later topic of its name", 8, "a", false, 1},
	} {
		st, p, parent := startPartitions(t, `{"number":7,"replicas":[{"broker":1,"raft":1},{"broker":2,"raft":2}]}`)
		n := retaining(t, st, p, parent)
		r := p.running[7]
		view := after(t, p.router.View(), "topic/t", fmt.Sprintf(recovered, test.number))
		view = after(t, view, "broker/1", fmt.Sprintf(`{"store":%q}`, test.store))
		p.router.Set(view.WithDamaged(test.isDamaged, view.Upto).WithNodeUp(3))
		p.system.Root().Send(parent, &viewChanged{})
		if n.pass(time.Second); r.raftID != test.want {
			t.Errorf("%s: the replica has raft id %d, want %d", test.name, r.raftID, test.want)
		}
	}
}

// Time alone may change who should vote on the metadata, so its replica looks though the view stays as it is.
func TestMetadataReplicaLooksByTheClock(t *testing.T) {
	st, p, parent := startPartitions(t, `{"number":7,"replicas":[{"broker":2,"raft":1}]}`)
	n, looks := retaining(t, st, p, parent), 0
	p.running[kafka.MetadataPartition] = &running{pid: spawn(t, p.system, "metadata",
		actor.ReceiveFunc(func(ctx actor.Context) {
			if _, ok := ctx.Message().(*messages.Look); ok {
				looks++
			}
		}))}
	if n.pass(3 * ReviewEvery); looks < 2 {
		t.Errorf("it has looked %d times", looks)
	}
}
