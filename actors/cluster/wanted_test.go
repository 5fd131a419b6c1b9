package cluster

import (
	"fmt"
	"testing"

	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// A reassignment of a partition that was recovered once does not have records wait for replicas that are to come or go.
func TestReplicasThatAreToBeBack(t *testing.T) {
	for _, test := range []struct {
		name             string
		replicas         int
		adding, removing []kafka.BrokerID
		want             int
	}{
		{"as it is", 3, nil, nil, 3},
		{"one gets two more", 3, []kafka.BrokerID{2, 3}, nil, 1},
		{"two of three are to go", 3, nil, []kafka.BrokerID{2, 3}, 1},
		{"two of three are replaced", 5, []kafka.BrokerID{4, 5}, []kafka.BrokerID{2, 3}, 3},
	} {
		p := metadata.Partition{Adding: test.adding, Removing: test.removing, Survivor: 1, Since: 50_001}
		for i := range test.replicas {
			p.Replicas = append(p.Replicas, metadata.Replica{Broker: kafka.BrokerID(i + 1), RaftID: uint64(i + 1)})
		}
		if got := topology.MembersOf(&p).Back; got != test.want {
			t.Errorf("%s: %d replicas are to be back, want %d", test.name, got, test.want)
		}
	}
}

// after returns a view with one more row of the metadata.
func after(t *testing.T, view *topology.View, key, value string) *topology.View {
	t.Helper()
	next, err := view.WithMetadata([]record.KeyValue{{Key: []byte(key), Value: []byte(value)}}, false, view.Upto+1)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

// A replica is asked to look when it would find something new, and the others are left alone.
func TestChangesBetween(t *testing.T) {
	const rows = `{"number":7,"replicas":[{"broker":1,"raft":1}]},{"number":8,"replicas":[{"broker":1,"raft":1}%s]}`
	was := viewOf(t, fmt.Sprintf(rows, ""))
	complete := *was
	complete.Complete = true
	for _, test := range []struct {
		name     string
		was, now *topology.View
		want     string
	}{
		{"nothing is known of before", nil, was, "true true"},
		{"the view is complete", was, &complete, "true true"},
		{"another topic", was, after(t, was, "topic/u", `{"partitions":[{"number":9}]}`), "false false"},
		{"its settings", was, after(t, was, "config/topic/u", `{"retention.ms":"5"}`), "false false"},
		{"another broker's settings", was, after(t, was, "config/broker/2", `{"log.retention.ms":"5"}`), "false false"},
		{"the topic's settings", was, after(t, was, "config/topic/t", `{"retention.ms":"5"}`), "true true"},
		{"this broker's", was, after(t, was, "config/broker/1", `{"log.retention.ms":"5"}`), "true true"},
		{"those of all brokers", was, after(t, was, "config/broker/", `{"log.retention.ms":"5"}`), "true true"},
		{"one more replica", was, viewOf(t, fmt.Sprintf(rows, `,{"broker":2,"raft":2}`)), "false true"},
	} {
		if has := changesBetween(test.was, test.now, 1); fmt.Sprint(has(7), has(8)) != test.want {
			t.Errorf("%s: %t %t, want %s", test.name, has(7), has(8), test.want)
		}
	}
}
