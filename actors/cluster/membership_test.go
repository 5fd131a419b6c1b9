package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log"

	"troupe/actors"
	"troupe/actors/link"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// probedNetwork is a network on which only probes matter.
type probedNetwork struct {
	system *actors.System
	probes int
	answer link.Met // to each of them
	peers  map[kafka.BrokerID]string
}

// SetCluster does nothing.
func (*probedNetwork) SetCluster(string) {}

// SetMarks does nothing.
func (*probedNetwork) SetMarks([]uint64) {}
func (*probedNetwork) HasRead()          {}

// SetPeers notes where the others are.
func (n *probedNetwork) SetPeers(peers map[kafka.BrokerID]string) { n.peers = peers }

// Announce does nothing.
func (*probedNetwork) Announce() {}

// Probe answers at once.
func (n *probedNetwork) Probe(address string, to *actor.PID) {
	n.probes++
	m := n.answer
	m.Address = address
	n.system.Root().Send(to, &m)
}

// memberOne is the membership of node 1, which has a cluster and a seed. All other actors of the node are nobody.
func memberOne(system *actors.System, net Network, nobody *actor.PID, seed string) membership {
	return membership{
		system: system, router: topology.NewRouter(), network: net, seeds: []string{seed},
		identity:   logstore.Identity{NodeID: 1, StoreID: "a", ClusterID: "mine", Replica: 1},
		linkedWith: func(kafka.BrokerID, string) {},
		node:       nobody, directory: nobody, partitions: nobody, sessions: nobody,
	}
}

// A member finds a node of another cluster at the address of a seed, long after its start. It goes on, says what is
// wrong, once a minute, and does not call all the time.
func TestSeedOfAnotherCluster(t *testing.T) {
	st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	var lines []string
	logger := log.LoggerFunc(func(keyvals ...any) error { lines = append(lines, fmt.Sprint(keyvals...)); return nil })
	system := actors.NewSystem(actors.Options{
		Address: "1", Incarnation: 1, Stepper: st, Rand: st.Rand(), Policies: Policies, Logger: logger,
	})
	defer st.Kill(system)
	net := &probedNetwork{system: system, answer: link.Met{Err: errors.New("connection refused")}}
	nobody, err := system.Spawn(nil, actors.Kind{Name: "nobody"}, "nobody",
		func() actor.Actor { return actor.ReceiveFunc(func(actor.Context) {}) })
	if err != nil {
		t.Fatal(err)
	}
	var failed error
	p := memberOne(system, net, nobody, "10.0.0.9:9640")
	p.endNode = func(err error) { failed = err }
	pass := func(d time.Duration) (probes int, errors []string) {
		t.Helper()
		before, said, end := net.probes, len(lines), st.Now().Add(d)
		st.AfterFunc(d, func() {})
		if !st.Run(func() bool { return !st.Now().Before(end) }, 100_000) {
			t.Fatal("time does not pass")
		}
		for _, line := range lines[said:] {
			if strings.Contains(line, "error") {
				errors = append(errors, line)
			}
		}
		return net.probes - before, errors
	}
	if _, err := system.Spawn(nil, actors.Kind{Name: "membership",
		Prompt: true}, "membership", p.producer()); err != nil {
		t.Fatal(err)
	}
	if probes, _ := pass(5 * time.Second); probes < 15 {
		t.Errorf("while the metadata is not there the seed is asked %d times in 5 s", probes)
	}
	view := *p.router.View()
	view.Complete = true
	p.router.Set(&view)
	pass(strangerWithin)
	net.answer = link.Met{
		Hello: link.Hello{Node: 9, Cluster: "another"}, Err: &link.Refused{Words: "it belongs to another cluster"},
	}
	probes, said := pass(55 * time.Second)
	if probes > 6 {
		t.Errorf("the seed was asked %d times in 55 s", probes)
	}
	if len(said) != 1 || !strings.Contains(said[0], "10.0.0.9:9640") || !strings.Contains(said[0], "another") {
		t.Errorf("it says %q", said)
	}
	if _, said := pass(2 * strangerEvery); len(said) != 2 {
		t.Errorf("it says %q in two minutes", said)
	}
	if failed != nil {
		t.Error(failed)
	}
}

// After a panic the seeds are asked as often as before: the timer of the last incarnation begins no second series.
func TestLooksAfterPanic(t *testing.T) {
	st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	system := actors.NewSystem(actors.Options{
		Address: "1", Incarnation: 1, Stepper: st, Rand: st.Rand(), Policies: Policies,
	})
	defer st.Kill(system)
	net := &probedNetwork{system: system, answer: link.Met{Err: errors.New("connection refused")}}
	p := memberOne(system, net, spawn(t, system, "nobody", actor.ReceiveFunc(func(actor.Context) {})), "10.0.0.9:9640")
	calls := 0
	p.linkedWith = func(kafka.BrokerID, string) {
		if calls++; calls == 1 {
			panic("once")
		}
	}
	pid, err := system.Spawn(nil, actors.Kind{Name: "membership", Prompt: true}, "membership", p.producer())
	if err != nil {
		t.Fatal(err)
	}
	system.Root().Send(pid, &link.Down{Node: 2})
	if !st.Run(func() bool { return calls == 2 }, 1000) {
		t.Fatal("the actor does not come back")
	}
	const looks = 20
	before, end := net.probes, st.Now().Add(looks*lookEvery)
	st.Run(func() bool { return !st.Now().Before(end) }, 10_000)
	if n := net.probes - before; n < looks-1 || n > looks+1 {
		t.Errorf("the seed is asked %d times, want %d", n, looks)
	}
}

// Where a node knows an old address of a seed, or of the node that leads the metadata, the seed knows better.
func TestAddressesHaveChanged(t *testing.T) {
	const seed, leader = "10.0.0.3:9640", "10.0.0.2:9640"
	for id, address := range map[kafka.BrokerID]string{3: seed, 2: leader} {
		st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
		system := actors.NewSystem(actors.Options{Address: "1", Incarnation: 1, Stepper: st, Rand: st.Rand()})
		defer st.Kill(system)
		net := &probedNetwork{system: system, answer: link.Met{Hello: link.Hello{
			Node: 3, Cluster: "mine", Address: seed, Controller: 2, ControllerAddress: leader,
		}}}
		p := memberOne(system, net, spawn(t, system, "nobody", actor.ReceiveFunc(func(actor.Context) {})), seed)
		row := record.KeyValue{
			Key: fmt.Appendf(nil, "broker/%d", id), Value: []byte(`{"store":"b","link":"10.0.0.9:9999"}`),
		}
		view, err := p.router.View().WithMetadata([]record.KeyValue{row}, true, 1)
		if err != nil {
			t.Fatal(err)
		}
		p.router.Set(view)
		if _, err := system.Spawn(nil, actors.Kind{Name: "membership"}, "membership", p.producer()); err != nil {
			t.Fatal(err)
		}
		if !st.Run(func() bool { return net.peers[id] == address }, 10_000) {
			t.Errorf("node %d is called at %q", id, net.peers[id])
		}
	}
}

// A node is linked with a process that the metadata has named, and hears only now that a later one was registered. The
// first may have ended, or be a machine that was reverted together with its memory: the link ends, and whoever is there
// has one as soon as it has called and was not refused.
func TestLinkWithAnEarlierProcess(t *testing.T) {
	st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	system := actors.NewSystem(actors.Options{Address: "1", Incarnation: 1, Stepper: st, Rand: st.Rand()})
	defer st.Kill(system)
	const address = "10.0.0.2:9640"
	net := &probedNetwork{system: system, answer: link.Met{Err: errors.New("connection refused")}}
	p := memberOne(system, net, spawn(t, system, "nobody", actor.ReceiveFunc(func(actor.Context) {})), "10.0.0.9:9640")
	pid, err := system.Spawn(nil, actors.Kind{Name: "membership"}, "membership", p.producer())
	if err != nil {
		t.Fatal(err)
	}
	then := func(what string, linked bool, messages ...any) {
		t.Helper()
		for _, m := range messages {
			system.Root().Send(pid, m)
		}
		if !st.Run(func() bool { return (net.peers[2] == address) == linked }, 10_000) {
			t.Fatalf("%s: the peers are %v", what, net.peers)
		}
	}
	registered := func(process uint32, mark uint64) {
		t.Helper()
		b := metadata.Broker{StoreID: "b", Link: address, Incarnation: uint64(process), Mark: mark}
		value, err := b.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		row := record.KeyValue{Key: []byte("broker/2"), Value: value}
		view, err := p.router.View().WithMetadata([]record.KeyValue{row}, true, 1)
		if err != nil {
			t.Fatal(err)
		}
		p.router.Set(view)
	}
	first := metadata.AddMark([]uint64{0}, 7)
	second := metadata.AddMark(first, 8)
	hello := link.Hello{Cluster: "mine", Node: 2, Store: "b", Address: address, Incarnation: 7, Marks: first}
	registered(7, first[len(first)-1])
	then("it is registered, and linked", true, &link.Up{Peer: hello}, &viewChanged{})
	registered(8, second[len(second)-1])
	then("a later process is registered", false, &viewChanged{})
	hello.Incarnation, hello.Marks = 8, second
	then("that one has called", true, &link.Down{Node: 2, Incarnation: 7}, &link.Met{Address: address, Hello: hello})
}

// A node that nobody expects is a warning with its address, once, where whoever reaches the link can be a node.
func TestStrangerIsAWarning(t *testing.T) {
	const address = "10.0.0.9:9641"
	for _, c := range []struct{ open, atSeed bool }{{true, false}, {false, false}, {true, true}} {
		st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
		said := 0
		system := actors.NewSystem(actors.Options{Address: "1", Incarnation: 1, Stepper: st, Rand: st.Rand(),
			Logger: log.LoggerFunc(func(keyvals ...any) error {
				if line := fmt.Sprint(keyvals...); strings.Contains(line, "warn") && strings.Contains(line, address) {
					said++
				}
				return nil
			}),
		})
		defer st.Kill(system)
		net := &probedNetwork{system: system, answer: link.Met{Err: errors.New("connection refused")}}
		nobody := spawn(t, system, "nobody", actor.ReceiveFunc(func(actor.Context) {}))
		p := memberOne(system, net, nobody, "10.0.0.1:9640")
		p.linksOpen = c.open
		if c.atSeed { // the stranger claims the address of a seed at which another node has answered
			p.seeds = []string{address}
			net.answer = link.Met{Hello: link.Hello{Cluster: "mine", Node: 2, Store: "b", Address: address}}
		}
		own := record.KeyValue{Key: []byte("broker/1"), Value: []byte(`{"store":"a","link":"10.0.0.1:9640"}`)}
		view, err := p.router.View().WithMetadata([]record.KeyValue{own}, true, 1)
		if err != nil {
			t.Fatal(err)
		}
		p.router.Set(view)
		pid, err := system.Spawn(nil, actors.Kind{Name: "membership"}, "membership", p.producer())
		if err != nil {
			t.Fatal(err)
		}
		if c.atSeed && !st.Run(func() bool { return net.peers[2] == address }, 10_000) {
			t.Fatalf("the seed is not met: the peers are %v", net.peers)
		}
		for range 2 {
			system.Root().Send(pid, &link.Met{
				Address: address, Hello: link.Hello{Cluster: "mine", Node: 9, Store: "x", Address: address},
			})
		}
		if !st.Run(func() bool { return net.peers[9] == address }, 10_000) {
			t.Fatalf("the peers are %v", net.peers)
		}
		st.Run(func() bool { return false }, 100)
		if want := map[bool]int{true: 1}[c.open]; said != want {
			t.Errorf("%+v: it warns %d times, want %d", c, said, want)
		}
	}
}
