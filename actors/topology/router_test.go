package topology_test

import (
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// What a view knows is never taken back by a controller that has come back from a panic and knows less at first.
func TestViewNeverGoesBack(t *testing.T) {
	topic := func(name string) []record.KeyValue {
		return []record.KeyValue{
			{Key: []byte("topic/" + name), Value: []byte(`{"id":[1],"partitions":[{"number":2}]}`)},
		}
	}
	v := topology.NewView(metadata.NewImage())
	for _, step := range []struct {
		rows  []record.KeyValue
		whole bool
		upto  kafka.Offset
		want  string // the topic that the view has afterwards
	}{
		{topic("a"), true, 10, "a"},
		{nil, true, 5, "a"},                 // loaded by a controller that has not seen all yet
		{topic("old"), false, 8, "a"},       // and catches up,
		{topic("old"), false, 10, "a"},      // batch by batch
		{topic("b"), false, 11, "b"},        // until there is news
		{topic("c"), true, 11, "c"},         // the whole at the same place is the same, and as good
		{[]record.KeyValue{}, true, 12, ""}, // a later whole says what is gone
	} {
		next, err := v.WithMetadata(step.rows, step.whole, step.upto)
		if err != nil {
			t.Fatal(err)
		}
		v = next
		if step.want != "" && v.Image.Topic(step.want) == nil || v.Image.Topic("old") != nil ||
			step.want == "" && len(v.Image.Topics()) != 0 {
			t.Fatalf("after %+v the view has %d topics", step, len(v.Image.Topics()))
		}
	}
}

// Where all replicas of a partition but one were given up, who leads in an epoch of before does not lead, whatever is
// heard first.
func TestViewForgetsLeadersThatWereGivenUp(t *testing.T) {
	row := func(more string) []record.KeyValue {
		return []record.KeyValue{
			{Key: []byte("topic/a"), Value: []byte(`{"id":[1],"partitions":[{"number":2},{"number":3` + more + `}]}`)},
		}
	}
	pid := actor.NewPID("2", "replica")
	leads := func(node kafka.BrokerID, epoch kafka.LeaderEpoch) *messages.Leaders {
		l := messages.Leader{Broker: node, Epoch: epoch, Replica: pid}
		return &messages.Leaders{Node: node, Led: []messages.Led{{Number: 2, Leader: l}, {Number: 3, Leader: l}}}
	}
	v, err := topology.NewView(metadata.NewImage()).WithMetadata(row(""), true, 1)
	if err != nil {
		t.Fatal(err)
	}
	v = v.WithRemoteLeaders(time.Time{}, leads(2, 7))
	given, err := v.WithMetadata(row(`,"survivor":1,"since":50005`), false, 2)
	if err != nil {
		t.Fatal(err)
	}
	again := given.WithRemoteLeaders(time.Time{}, leads(3, 8))
	for what, step := range map[string]struct {
		view        *topology.View
		other, this kafka.BrokerID // who leads the other partition, and this one
	}{
		"before": {v, 2, 2}, "the others are given up": {given, 2, 0}, "one of them leads": {again, 3, 0},
		"the one that went on leads": {again.WithRemoteLeaders(time.Time{}, leads(1, 100_006)), 1, 1},
	} {
		other, _ := step.view.LeaderOf(2)
		this, _ := step.view.LeaderOf(3)
		if other.Broker != step.other || this.Broker != step.this {
			t.Errorf("%s: nodes %d and %d lead, want %d and %d", what, other.Broker, this.Broker, step.other, step.this)
		}
	}
}

// Whether a node's disk is full is known as long as the node is there.
func TestViewKnowsFullDisks(t *testing.T) {
	v := topology.NewView(metadata.NewImage()).WithNodeUp(2).WithNodeUp(3).WithDisk(1, true)
	for _, step := range []struct {
		what string
		next func(*topology.View) *topology.View
		want []kafka.BrokerID
	}{
		{"2 says so", func(v *topology.View) *topology.View {
			return v.WithRemoteLeaders(time.Time{}, &messages.Leaders{Node: 2, DiskFull: true})
		}, []kafka.BrokerID{1, 2}},
		{"3 tells of its leaders", func(v *topology.View) *topology.View {
			return v.WithRemoteLeaders(time.Time{}, &messages.Leaders{Node: 3, Whole: true})
		}, []kafka.BrokerID{1, 2}},
		{"1 has room", func(v *topology.View) *topology.View { return v.WithDisk(1, false) }, []kafka.BrokerID{2}},
		{"2 is dead", func(v *topology.View) *topology.View { return v.WithNodeDown(time.Time{}, 2, 0) }, nil},
		{"2 is back", func(v *topology.View) *topology.View { return v.WithNodeUp(2) }, nil},
	} {
		before := slices.Clone(v.FullDisks())
		next := step.next(v)
		if got := next.FullDisks(); !slices.Equal(got, step.want) || !slices.Equal(v.FullDisks(), before) {
			t.Errorf("%s: full disks %v, want %v; before %v, and then %v",
				step.what, got, step.want, before, v.FullDisks())
		}
		v = next
	}
}

// A node that is about to end waits for others to lead what it leads, and not where there is no other voter.
func TestViewCountsWhatOthersCouldLead(t *testing.T) {
	led := func(number kafka.PartitionNumber, broker kafka.BrokerID, voters ...uint64) messages.Led {
		return messages.Led{Number: number, Leader: messages.Leader{
			Broker: broker, Replica: actor.NewPID("1", "replica"), Voters: voters, Learners: []uint64{9},
		}}
	}
	v := topology.NewView(metadata.NewImage()).WithLocalLeaders(time.Time{},
		led(1, 1, 1), led(2, 1, 1, 2), led(3, 1, 5), led(4, 2, 1, 2))
	if all, others := v.LeaderCount(1), v.LedWithOthers(1); all != 3 || others != 1 {
		t.Errorf("it leads %d partitions, and %d of them have other voters", all, others)
	}
}

func TestIsLedWithout(t *testing.T) {
	for _, c := range []struct {
		name    string
		voters  []uint64
		inSync  []kafka.BrokerID
		settled bool
		want    bool
	}{
		{"two others of three", []uint64{1, 2, 3}, []kafka.BrokerID{2, 3}, true, true},
		{"the configuration is not settled", []uint64{1, 2, 3}, []kafka.BrokerID{2, 3}, false, false},
		{"one other is behind", []uint64{1, 2, 3}, []kafka.BrokerID{1, 2}, true, false},
		{"one other of two", []uint64{1, 2}, []kafka.BrokerID{2}, true, false},
	} {
		l := messages.Leader{Broker: 2, Replica: &actor.PID{}, Voters: c.voters, InSync: c.inSync, Settled: c.settled}
		v := topology.NewView(metadata.NewImage()).WithRemoteLeaders(time.Time{},
			&messages.Leaders{Node: 2, Led: []messages.Led{{Number: 5, Leader: l}}})
		if got := v.IsLedWithout(5, 1); got != c.want {
			t.Errorf("%s: %t", c.name, got)
		}
	}
}
