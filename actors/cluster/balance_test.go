package cluster

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/controller"
	"troupe/partition/kafka"
)

// A balanceBench is the actor of node 1, over a view that the test makes, and replicas and a controller that the test
// plays.
type balanceBench struct {
	t      *testing.T
	st     *actors.Stepper
	system *actors.System
	router *topology.Router
	pid    *actor.PID
	player *actor.PID
	told   []*messages.Coordinate
	moved  []time.Duration // when leaders were asked to hand over
	over   bool
}

// newBalanceBench starts the actor, which reviews who leads every so often, or never where that is 0.
func newBalanceBench(t *testing.T, view *topology.View, reviews time.Duration) *balanceBench {
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	bench := &balanceBench{t: t, st: actors.NewStepper(1, began), router: topology.NewRouter()}
	system := actors.NewSystem(actors.Options{Incarnation: 1, Stepper: bench.st, Rand: bench.st.Rand()})
	bench.system = system
	bench.player = spawn(t, system, "player", actor.ReceiveFunc(func(ctx actor.Context) {
		switch m := ctx.Message().(type) {
		case *messages.Coordinate:
			bench.told = append(bench.told, m)
		case *messages.Question: // a Transfer
			bench.moved = append(bench.moved, system.Now().Sub(began))
		case string:
			bench.over = true
		}
	}))
	bench.set(view)
	bench.pid = spawn(t, system, "balance", &balance{
		system: system, router: bench.router, nodeID: 1,
		autoRebalance: reviews > 0, imbalanceCheckInterval: cmp.Or(reviews, time.Second),
	})
	t.Cleanup(func() { bench.st.Kill(system) })
	return bench
}

// set has the view say, beside what it says, that this node leads the metadata.
func (b *balanceBench) set(view *topology.View) {
	b.router.Set(view.WithLocalLeaders(time.Time{}, messages.Led{
		Number: kafka.MetadataPartition,
		Leader: messages.Leader{Broker: 1, Epoch: 1, Replica: b.player, Coordinator: b.player},
	}))
}

func (b *balanceBench) send(message any) {
	b.system.Root().Send(b.pid, message)
	b.pass(0)
}

func (b *balanceBench) pass(d time.Duration) {
	b.over = false
	b.system.After(d, b.player, "over")
	b.st.Run(func() bool { return b.over }, 10_000)
}

// The controller is told of what is done once, and again where its answer is lost.
func TestReassignmentsAreReported(t *testing.T) {
	unheard := viewOf(t, movingRow)
	moving := unheard.WithRemoteLeaders(time.Time{}, &messages.Leaders{Node: 2, Upto: unheard.Upto})
	b := newBalanceBench(t, ledBy(moving, 7, 2, []uint64{1, 2}, nil), 5*time.Minute)
	check := func(what string, want int) {
		t.Helper()
		if len(b.told) != want {
			t.Fatalf("%s: told %d times, want %d", what, len(b.told), want)
		}
	}
	b.send(&viewChanged{})
	check("nothing is done", 0)
	b.set(ledBy(unheard, 7, 2, []uint64{2, 3}, nil))
	b.send(&viewChanged{})
	check("the leader has not heard that a replica leaves", 0)
	b.set(ledBy(moving, 7, 2, []uint64{2, 3}, nil))
	b.send(&viewChanged{})
	check("done", 1)
	if got := fmt.Sprint(b.told[0].Body.(*controller.ReassignmentsDone).Reached); got != "[{7 [2 3]}]" {
		t.Error(got)
	}
	b.send(&viewChanged{})
	check("not answered yet", 1)
	b.send(&messages.Reply{Slot: b.told[0].Reply.Slot})
	check("answered, and the view is the same", 1)
	b.send(&viewChanged{})
	check("the view has changed, and it is not in it", 2)
	b.set(ledBy(moving, 7, 2, []uint64{2, 3}, nil))
	b.send(&messages.Reply{Slot: b.told[1].Reply.Slot})
	check("answered, and the view has changed meanwhile", 3)
	b.pass(2*ReviewEvery + time.Second)
	if len(b.told) < 4 {
		t.Error("an answer that is lost is waited for")
	}
	b.router.Set(ledBy(moving, 7, 2, []uint64{2, 3}, nil)) // another node leads the metadata
	told := len(b.told)
	b.send(&messages.Reply{Slot: b.told[told-1].Reply.Slot})
	b.send(&viewChanged{})
	check("this node does not lead the metadata", told)
}

// Leaders hand over to the preferred ones ten a second at most, after the time that is set, where that is on.
func TestLeadersMoveSlowly(t *testing.T) {
	rows := ""
	for i := range 25 {
		rows += fmt.Sprintf(`,{"number":%d,"replicas":[{"broker":2,"raft":1},{"broker":1,"raft":2}]}`, 10+i)
	}
	for _, test := range []struct {
		reviews time.Duration
		want    string // how many by the second after the start
	}{
		{5 * time.Minute, "map[300:10 301:10 302:5]"},
		{30 * time.Second, "map[30:10 31:10 32:5]"},
		{0, "map[]"},
	} {
		b := newBalanceBench(t, topology.NewView(viewOf(t, rows[1:]).Image), test.reviews)
		view := viewOf(t, rows[1:])
		for i := range 25 {
			view = view.WithLocalLeaders(time.Time{},
				messages.Led{Number: kafka.PartitionNumber(10 + i), Leader: messages.Leader{
					Broker: 1, Epoch: 1, Replica: b.player, Voters: []uint64{1, 2}, InSync: []kafka.BrokerID{1, 2},
				}})
		}
		b.set(view)
		b.pass(test.reviews + 10*time.Second)
		got := map[int]int{}
		for _, at := range b.moved {
			got[int(at/time.Second)]++
		}
		if fmt.Sprint(got) != test.want {
			t.Errorf("%v: %v, want %s", test.reviews, got, test.want)
		}
	}
}
