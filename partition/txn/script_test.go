package txn

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// The scripts in testdata show what the machine decides where timing matters. What it answers otherwise is compared
// with Apache Kafka in benchmarks/conformance. `go test ./partition/txn -rewrite` writes what comes of them now.
//
//	init [id=N epoch=N] [times=N]    join id=N epoch=N [partition=N] [group=NAME] [confirm]
//	end id=N epoch=N [commit] [old]    (old: a client that keeps its epoch)
//	answer number=N place=N [refused]    (a participant's)
//	deleted    (all partitions)    advance ms=N    restart
//
// The time-out is 10 s, and the fresh producer id of a request is 100 and its number.
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		h := &harness{now: time.UnixMilli(1_000_000), cluster: partition.Cluster{Image: metadata.NewImage()}}
		h.restart(t)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			h.said = nil
			if h.do(t, d); !h.m.Idle() {
				h.say("not idle")
			}
			return strings.Join(append(h.said, "."), "\n")
		})
	})
}

type harness struct {
	m       *Machine
	now     time.Time
	cluster partition.Cluster
	rows    []record.KeyValue
	ticket  partition.Ticket
	said    []string
}

func (h *harness) say(format string, args ...any) {
	h.said = append(h.said, fmt.Sprintf(format, args...))
}

func (h *harness) restart(t *testing.T) {
	h.m = New("x", Options{TimeoutMax: time.Minute, Expiration: time.Hour})
	out, err := h.m.Restore(h.now, h.rows)
	if err != nil {
		t.Fatal(err)
	}
	h.take(t, out)
	h.take(t, h.m.MetadataChanged(h.now, h.cluster))
}

func (h *harness) do(t *testing.T, d *datadriven.TestData) {
	number := func(name string, or int) int {
		d.MaybeScanArgs(t, name, &or)
		return or
	}
	ask := func(body any) {
		h.take(t, h.m.Handle(h.now, &partition.Request{Ticket: h.ticket, Body: body, Cluster: h.cluster}))
	}
	h.ticket++
	p := Producer{kafka.ProducerID(number("id", -1)), kafka.ProducerEpoch(number("epoch", -1))}
	fresh := kafka.ProducerID(100 + h.ticket)
	switch d.Cmd {
	case "init":
		for range number("times", 1) {
			h.said = nil
			ask(&Init{TimeoutMillis: 10_000, Current: p, FreshID: fresh})
		}
	case "join":
		q := &partition.Join{ProducerID: p.ID, ProducerEpoch: p.Epoch, Adds: !d.HasArg("confirm")}
		if n := number("partition", 0); n > 0 {
			name := kafka.TopicPartition{Topic: "t", Partition: int32(n)}
			q.Partitions = []partition.Participant{{Number: kafka.PartitionNumber(n), Name: name}}
		}
		d.MaybeScanArgs(t, "group", &q.Groups)
		ask(q)
	case "end":
		ask(&End{Producer: p, Commit: d.HasArg("commit"), RaisesEpoch: !d.HasArg("old"), FreshID: fresh})
	case "answer":
		var err error
		if d.HasArg("refused") {
			err = kerr.NotLeaderForPartition
		}
		h.take(t, h.m.Answered(h.now, uint64(number("number", 0))<<32|uint64(number("place", 0)), nil, err))
	case "deleted":
		h.cluster.Image, _ = h.cluster.Image.Apply([]record.KeyValue{metadata.NextPartitionRow(100)})
		h.take(t, h.m.MetadataChanged(h.now, h.cluster))
	case "advance":
		until := h.now.Add(time.Duration(number("ms", 0)) * time.Millisecond)
		for at := h.m.Deadline(); !at.IsZero() && !at.After(until); at = h.m.Deadline() {
			h.now = at
			h.take(t, h.m.Tick(at))
		}
		h.now = until
	case "restart":
		h.restart(t)
	default:
		d.Fatalf(t, "no command %q", d.Cmd)
	}
}

// take shows an outcome, and keeps its row.
func (h *harness) take(t *testing.T, out partition.Outcome) {
	for _, kv := range out.Records {
		if id, ok := KeyOf(kv.Key); !ok || id != "x" {
			t.Errorf("a record of %q", id)
		}
		if h.rows = nil; kv.Value == nil {
			h.say("write no row")
			continue
		}
		var r row
		if err := r.decode(kv.Value); err != nil {
			t.Fatal(err)
		}
		h.rows = []record.KeyValue{kv}
		h.say("write %v %v, number %d, %v %v", r.state, r.producer, r.number, r.partitions, r.groups)
	}
	for _, r := range out.Replies {
		if r.Err != nil {
			h.say("%d: %s", r.Ticket, kafka.CodeName(kafka.Code(r.Err)))
		} else {
			h.say("%d: %+v", r.Ticket, r.Response)
		}
	}
	for _, a := range out.Asks {
		if q, ok := a.Body.(*partition.EndTransaction); ok {
			h.say("ask partition %d: %+v", a.Partition, q.Ending)
		} else {
			h.say("ask group %s: %+v", a.Key, *a.Body.(*partition.Ending))
		}
	}
}
