package cluster

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// ofThree is the view of a node of three that has heard nobody since it began.
func ofThree(t *testing.T) *topology.View {
	t.Helper()
	var rows []record.KeyValue
	for id := 1; id <= 3; id++ {
		rows = append(rows, record.KeyValue{
			Key:   fmt.Append(nil, "broker/", id),
			Value: fmt.Appendf(nil, `{"store":"%d","raft":%d,"link":"10.0.0.%d:9640"}`, id, id, id),
		})
	}
	image, err := metadata.NewImage().Apply(rows)
	if err != nil {
		t.Fatal(err)
	}
	return topology.NewView(image)
}

// thirdNode is the system of that node.
func thirdNode(t *testing.T, logger log.Logger) (*actors.Stepper, *actors.System) {
	st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	system := actors.NewSystem(actors.Options{
		Address: "3", Incarnation: 7, Stepper: st, Rand: st.Rand(), Logger: logger,
	})
	t.Cleanup(func() { st.Kill(system) })
	return st, system
}

// A node of a cluster that was started without a link reaches nobody. Others are not gone for that: its log names the
// link, and they can't be given up.
func TestNodeOfAClusterWithoutLink(t *testing.T) {
	said := ""
	st, system := thirdNode(t, log.LoggerFunc(func(keyvals ...any) error {
		said += fmt.Sprintln(keyvals...)
		return nil
	}))
	a := NewAdmission(system.Now)
	a.router.Set(ofThree(t))
	waitsFor := ""
	n := &node{
		system: system, router: a.router, admission: a, waits: forController,
		waitsFor: func(what string) { waitsFor = what },
	}
	n.me.ID, n.me.RaftID = 3, 3
	n.complain()
	if !strings.Contains(said, "nodes_not_there 1,2") || !strings.Contains(said, "do start this node with --link") {
		t.Errorf("it says %s", said)
	}
	if !strings.HasPrefix(waitsFor, forController.what+"; nodes that are not there: 1,2; what to do: start this node") {
		t.Errorf("who asks is told that it waits for %s", waitsFor)
	}
	r := &Operator{questions: &questions{system: system}, router: a.router, nodeID: 3, admission: a}
	err := r.areGone(t.Context(), &heldReplicas{began: st.Now().Add(-time.Hour)})
	if err == nil || !strings.Contains(err.Error(), "start this node with --link") {
		t.Errorf("the others can be given up: %v", err)
	}
}

// Nodes count as gone where nobody answers at their links. Who answers may be there, and not let this one in for its
// link secret.
func TestNodesThatMayBeThere(t *testing.T) {
	st, system := thirdNode(t, nil)
	net := &probedNetwork{system: system}
	r := &Operator{
		questions: &questions{system: system}, router: topology.NewRouter(), nodeID: 3,
		admission: NewAdmission(system.Now), network: net,
	}
	r.router.Set(ofThree(t))
	held := &heldReplicas{began: st.Now().Add(-time.Hour)}
	net.answer.Err = errors.New("the nodes don't trust each other")
	if err := r.areGone(t.Context(), held); err == nil || !strings.HasPrefix(err.Error(), "node 1 may be there") ||
		!strings.Contains(err.Error(), net.answer.Err.Error()) {
		t.Errorf("nodes that answer can be given up: %v", err)
	}
	net.answer.Err = os.ErrDeadlineExceeded
	if err := r.areGone(t.Context(), held); err != nil || net.probes != 4 {
		t.Errorf("after %d probes those that are gone can't be given up: %v", net.probes, err)
	}
}

// The others of a node that serves clients are gone, and with them the metadata's majority. It says what a node says
// that starts then, unless there is a leader again when it looks once more.
func TestNodeThatServesWithoutController(t *testing.T) {
	said := ""
	st, system := thirdNode(t, log.LoggerFunc(func(keyvals ...any) error {
		said += fmt.Sprintln(keyvals...)
		return nil
	}))
	a := NewAdmission(system.Now)
	n := &node{
		system: system, router: a.router, admission: a, network: &probedNetwork{}, waits: forLeaders, serving: true,
		waitsFor: func(string) {},
	}
	n.me.ID, n.me.RaftID = 3, 3
	without := ofThree(t)
	with := without.WithRemoteLeaders(st.Now(), &messages.Leaders{Node: 1, Led: []messages.Led{
		{Number: kafka.MetadataPartition, Leader: messages.Leader{Broker: 1, Replica: &actor.PID{}}},
	}})
	for i, x := range []struct {
		view *topology.View
		says bool
	}{
		{with, false}, {without, false}, {with, false}, {without, false}, {without, true}, {without, true},
		{with, false},
	} {
		said = ""
		a.router.Set(x.view)
		n.complain()
		if says := strings.Contains(said, "nodes_not_there 1,2") && strings.Contains(said, forController.todo); says !=
			x.says {
			t.Errorf("look %d: it says %q", i, said)
		}
	}
}
