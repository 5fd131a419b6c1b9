package cluster

import (
	"testing"
	"time"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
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
