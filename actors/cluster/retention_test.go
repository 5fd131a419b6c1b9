package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/logstore/logstoretest"
	"troupe/partition/record"
)

// A node that comes back has the settings of the time when it went, until it has heard of all that has happened since.
// By these it deletes nothing: retention.bytes may have been raised meanwhile.
func TestNothingIsDeletedByOldSettings(t *testing.T) {
	view := func(retentionBytes int, complete bool) *topology.View {
		t.Helper()
		const row = `{"number":7,"founders":1,"replicas":[{"broker":1,"raft":1}]}`
		view, err := viewOf(t, row).WithMetadata([]record.KeyValue{{
			Key:   []byte("config/topic/t"),
			Value: fmt.Appendf(nil, `{"segment.bytes":"1048576","retention.bytes":"%d"}`, retentionBytes),
		}}, false, 2)
		if err != nil {
			t.Fatal(err)
		}
		next := *view
		next.Complete = complete
		return &next
	}
	const small, large = 1 << 20, 1 << 30
	store := logstoretest.NewMemory(func(sync func()) { sync() })
	n := startRetaining(t, store, view(large, true))
	for range 5 {
		n.append(600 << 10)
	}
	n.pass(retained)
	if at := n.logStart(); at != 0 {
		t.Fatalf("the log begins at %d though all of it is to be kept", at)
	}
	n.st.Kill(n.system)
	n = startRetaining(t, store, view(small, false))
	n.pass(retained)
	if at := n.logStart(); at != 0 {
		t.Errorf("the log begins at %d by settings that may have been altered since", at)
	}
	n.p.router.Set(view(small, true))
	n.system.Root().Send(n.parent, &reconcile{})
	n.pass(retained)
	if n.logStart() == 0 {
		t.Error("nothing is deleted by settings that are in force")
	}
}

// retained is how long it takes until each partition has applied retention, which is every five minutes.
const retained = 11 * time.Minute

// A retainingNode has one partition, of number 7, of which it has the only replica.
type retainingNode struct {
	t      *testing.T
	st     *actors.Stepper
	system *actors.System
	p      *partitions
	parent *actor.PID
	client *actor.PID
	answer *messages.Reply
}

func startRetaining(t *testing.T, store partition.Store, view *topology.View) *retainingNode {
	t.Helper()
	st, p, parent := startPartitionsOn(t, store, view)
	return retaining(t, st, p, parent)
}

func retaining(t *testing.T, st *actors.Stepper, p *partitions, parent *actor.PID) *retainingNode {
	t.Helper()
	n := &retainingNode{t: t, st: st, system: p.system, p: p, parent: parent}
	n.client = spawn(t, n.system, "client", actor.ReceiveFunc(func(ctx actor.Context) {
		if m, ok := ctx.Message().(*messages.Reply); ok {
			n.answer = m
		}
	}))
	n.pass(10 * time.Second) // until the replica leads
	return n
}

// pass lets time pass.
func (n *retainingNode) pass(d time.Duration) {
	begun := n.st.Now()
	n.st.Run(func() bool { return n.st.Now().Sub(begun) > d }, 1_000_000)
}

func (n *retainingNode) ask(message func(messages.ReplyTo) any) any {
	n.t.Helper()
	n.answer = nil
	to := messages.ReplyTo{PID: n.client}
	n.system.Root().Send(actors.At("1", messages.ReplicaName(7)), message(to))
	if !n.st.Run(func() bool { return n.answer != nil }, 1_000_000) || n.answer.Err != nil {
		n.t.Fatalf("answered with %+v", n.answer)
	}
	return n.answer.Value
}

func (n *retainingNode) append(size int) {
	n.t.Helper()
	b := record.Builder{}
	b.Add(record.Record{Timestamp: n.st.Now().UnixMilli(), Value: make([]byte, size)})
	batch, err := b.Build()
	if err != nil {
		n.t.Fatal(err)
	}
	n.ask(func(to messages.ReplyTo) any {
		return messages.Ask(partition.Produce{Batch: batch, Acks: kafka.AcksAll}, to)
	})
}

func (n *retainingNode) logStart() kafka.Offset {
	n.t.Helper()
	return n.ask(func(to messages.ReplyTo) any {
		return messages.Ask(partition.ListOffsets{Timestamp: -2, LeaderEpoch: kafka.NoEpoch}, to)
	}).(*partition.ListedOffset).Offset
}

// A setting is altered and taken back while the parent of the replicas is busy, so that it sees no change and sends no
// Look. A replica that looks in between, for another reason, must not be left with the setting that was taken back.
func TestSettingThatIsTakenBack(t *testing.T) {
	st, p, parent := startPartitions(t, `{"number":7,"replicas":[{"broker":1,"raft":1}]}`)
	n := retaining(t, st, p, parent)
	n.system.Clocks().SetPeers([]string{}) // it has no other clock to wait for
	retain := func(millis string) {
		p.router.Set(after(t, p.router.View(), "config/topic/t", `{"retention.ms":"`+millis+`"}`))
	}
	retain("-1")
	n.system.Root().Send(parent, &viewChanged{})
	n.pass(time.Minute)

	retain("1000")
	n.system.Root().Send(p.running[7].pid, &messages.Look{})
	n.append(1)
	retain("-1")
	n.system.Root().Send(parent, &viewChanged{})
	if n.pass(retained); n.logStart() != 0 {
		t.Error("records are deleted that are to be kept for ever")
	}
}

// A replica that the metadata does not name any more may still lead. It goes by the settings in force until it ends.
func TestSettingsReachAReplicaThatDeparts(t *testing.T) {
	st, p, parent := startPartitions(t, `{"number":7,"replicas":[{"broker":1,"raft":1}]}`)
	n := retaining(t, st, p, parent)
	n.system.Clocks().SetPeers([]string{})
	n.append(1)
	for _, row := range [][2]string{
		{"topic/t", `{"partitions":[{"number":7,"replicas":[{"broker":2,"raft":2}]}]}`},
		{"config/topic/t", `{"retention.ms":"1000"}`},
	} {
		p.router.Set(after(t, p.router.View(), row[0], row[1]))
		n.system.Root().Send(parent, &viewChanged{})
		n.pass(time.Second)
	}
	if n.pass(retained); !p.departing || n.logStart() == 0 {
		t.Errorf("it departs: %t, and its log begins at %d", p.departing, n.logStart())
	}
}
