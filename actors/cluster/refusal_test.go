package cluster

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/link"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// A notingStore notes which stores were left behind.
type notingStore struct{ Store }

// LeaveBehind does so.
func (notingStore) LeaveBehind(string) error { return nil }

// What a node does that another one refuses: that depends on the refusal, on whether the cluster has registered it by
// then, and, for its data folder, on who has a controller.
func TestRefusals(t *testing.T) {
	words, passing := link.Refused{}, link.Refused{Passing: true}
	final, older := link.Refused{Final: true}, link.Refused{BeginAnew: true}
	given := link.Refused{Final: true, BeginAnew: true}
	image, err := metadata.NewImage().Apply([]record.KeyValue{
		{Key: []byte("broker/2"), Value: []byte(`{"store":"b","mark":4294967297}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	// Node 2 with the store that the metadata names, and with one that has been left behind
	named, left := link.Hello{Node: 2, Store: "b"}, link.Hello{Node: 2, Store: "left"}
	copied := link.Hello{Node: 2, Store: "b", Marks: []uint64{0}}
	leads, follows := named, named
	leads.Controller, follows.Controller = 2, 3
	const soon, later, long = time.Second, settledWithin, ReadWithin
	for _, x := range []struct {
		name       string
		why        link.Refused
		by         link.Hello
		taken      bool           // it knows that the cluster has registered it
		controller kafka.BrokerID // whom it knows
		told       time.Duration  // since when
		ends       error
		leaves     bool
	}{
		{"people are to do something", words, named, false, 0, 0, ErrNotTaken, false},
		{"people are to do something", words, named, true, 0, 0, nil, false},
		{"the other one still reads", passing, named, false, 0, 0, nil, false},
		{"the cluster never takes it", final, named, false, 0, 0, ErrNotTaken, false},
		{"the cluster never takes it", final, left, true, 0, 0, ErrNotTaken, false},
		{"it was given up", given, named, false, 0, 0, ErrMemoryLost, false},
		{"it was given up", given, named, true, 3, 0, ErrMemoryLost, false},
		{"it was given up, says an older copy", given, copied, true, 3, soon, nil, false},
		{"it was given up, says an older copy", given, copied, true, 3, later, nil, true},
		{"it was given up", given, left, true, 0, long, nil, false},
		{"it was given up", given, left, false, 0, 0, nil, false},
		{"an older copy", older, named, false, 0, 0, ErrOlderCopy, false},
		{"an older copy", older, named, true, 3, soon, nil, false},
		{"an older copy", older, named, true, 3, later, nil, true},
		{"an older copy, and nobody has a controller", older, named, true, 0, later, nil, false},
		{"an older copy, and nobody has a controller", older, named, true, 0, long, nil, false},
		{"an older copy, says who has the same controller", older, follows, true, 3, later, nil, true},
		{"an older copy, says who has another controller", older, follows, true, 1, later, ErrOlderCopy, false},
		{"an older copy, says the controller", older, leads, true, 2, later, ErrOlderCopy, false},
		{"an older copy", older, left, false, 0, 0, nil, false},
		{"an older copy", older, left, true, 0, long, nil, false},
	} {
		st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
		system := actors.NewSystem(actors.Options{Address: "1", Incarnation: 7, Stepper: st, Rand: st.Rand()})
		defer st.Kill(system)
		view := topology.NewView(image)
		if x.controller != 0 {
			view = view.WithRemoteLeaders(st.Now(), &messages.Leaders{Node: x.controller, Led: []messages.Led{
				{Number: kafka.MetadataPartition, Leader: messages.Leader{Broker: x.controller, Replica: &actor.PID{}}},
			}})
		}
		view.Complete = x.taken
		n := &node{
			system: system, router: topology.NewRouter(), store: notingStore{},
			identity: logstore.Identity{LeftBehind: []string{behindName(&refusal{by: left, why: &link.Refused{}})}},
			claims: map[kafka.BrokerID]claim{2: {
				asking{st.Now().Add(-x.told), st.Now()}, x.controller != 0,
				x.by.Controller != 0 && (x.by.Controller != x.controller || x.by.Controller == x.by.Node),
			}},
		}
		n.router.Set(view)
		var reason error
		n.endNode = func(err error) { reason = err }
		ends := n.heed(&refusal{by: x.by, why: &x.why})
		what := fmt.Sprintf("%s (store %s), taken: %v, controller %d, for %v",
			x.name, x.by.Store, x.taken, x.controller, x.told)
		if ends != (x.ends != nil) || !errors.Is(reason, x.ends) ||
			errors.Is(reason, ErrOlderCopy) != (x.ends == ErrOlderCopy) {
			t.Errorf("%s: it ends: %v, with %v", what, ends, reason)
		}
		noted := slices.Contains(n.identity.LeftBehind, behindName(&refusal{by: x.by, why: &x.why}))
		if noted != (x.leaves || x.by.Store == "left") {
			t.Errorf("%s: left behind are %q", what, n.identity.LeftBehind)
		}
	}
}

// A node that starts heeds a refusal for good from whomever it asks, whatever the others say.
func TestRefusalOfOneThatStarts(t *testing.T) {
	var reason error
	n := &node{
		router: topology.NewRouter(), endNode: func(err error) { reason = err },
		asked: map[string]probe{"b:1": {}}, answered: func() { t.Error("it goes on") },
	}
	n.router.Set(topology.NewView(metadata.NewImage()))
	n.met(&link.Met{Address: "b:1", Err: &link.Refused{Words: "never", Final: true}})
	if !errors.Is(reason, ErrNotTaken) {
		t.Errorf("it ends with %v", reason)
	}
}
