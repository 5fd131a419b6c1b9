package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// No more replicas than are allowed look for a leader at once. Others may begin when many have found one, or had their
// time.
func TestBeginners(t *testing.T) {
	view, now := topology.NewRouter().View(), time.Unix(0, 0)
	b, next := &beginners{since: map[kafka.PartitionNumber]time.Time{}}, kafka.PartitionNumber(1)
	begin := func() int {
		room := b.room(view, now)
		for range room {
			b.since[next] = now
			next++
		}
		return room
	}
	lead := func(number kafka.PartitionNumber) {
		view = view.WithRemoteLeaders(now, &messages.Leaders{Node: 2, Led: []messages.Led{
			{Number: number, Leader: messages.Leader{Broker: 2, Replica: actors.At("2", "leader")}},
		}})
	}
	if n := begin(); n != beginnersMax {
		t.Fatalf("%d begin at first", n)
	}
	now = now.Add(time.Second)
	for number := range kafka.PartitionNumber(beginnersMax / 4) {
		if n := begin(); n != 0 {
			t.Fatalf("%d begin after %d have found a leader", n, number)
		}
		lead(number + 1)
	}
	if n := begin(); n != beginnersMax/4 {
		t.Errorf("%d begin after %d have found a leader", n, beginnersMax/4)
	}
	now = now.Add(beginnerPatience)
	if n := begin(); n != beginnersMax {
		t.Errorf("%d begin when the others have had their time", n)
	}
}

// Where nobody finds a leader, one timer lets the next replicas begin when the first have had their time.
func TestTimerOfBeginners(t *testing.T) {
	rows := make([]string, beginnersMax+1)
	for i := range rows {
		rows[i] = fmt.Sprintf(`{"number":%d,"replicas":[{"broker":1,"raft":1},{"broker":2,"raft":2}]}`, i+1)
	}
	st, p, parent := startPartitions(t, strings.Join(rows, ","))
	st.Run(func() bool { return p.held != nil }, 100_000)
	began, timers := p.beginners.since[1], 0
	st.AfterFunc(time.Second, func() { // the store is listed by then
		st.Trace = func(event string) {
			if strings.HasSuffix(event, parent.Id+" *actors.Task") {
				timers++
			}
		}
		p.system.Root().Send(parent, &viewChanged{})
	})
	st.Run(func() bool { return len(p.waiting) == 0 }, 1_000_000)
	if took := st.Now().Sub(began); took != beginnerPatience {
		t.Errorf("the last one begins after %v", took)
	}
	over := false
	st.AfterFunc(time.Second, func() { over = true })
	st.Run(func() bool { return over }, 1_000_000)
	if timers != 1 {
		t.Errorf("%d timers have run", timers)
	}
}

// A partition may be led where most of its replicas are on nodes that are there.
func TestMayBeLed(t *testing.T) {
	p, view := &partitions{nodeID: 1}, topology.NewRouter().View().WithNodeUp(2)
	for _, test := range []struct {
		nodes []kafka.BrokerID
		want  bool
	}{
		{[]kafka.BrokerID{1}, true},
		{[]kafka.BrokerID{1, 2}, true},
		{[]kafka.BrokerID{1, 3}, false},
		{[]kafka.BrokerID{1, 2, 3}, true},
		{[]kafka.BrokerID{1, 3, 4}, false},
		{[]kafka.BrokerID{1, 2, 3, 4}, false},
	} {
		var row metadata.Partition
		for _, node := range test.nodes {
			row.Replicas = append(row.Replicas, metadata.Replica{Broker: node})
		}
		if got := p.mayBeLed(view, &row); got != test.want {
			t.Errorf("on nodes %v: %t", test.nodes, got)
		}
	}
}
