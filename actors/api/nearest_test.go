package api

import (
	"testing"

	"troupe/actors/messages"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// A leader sends a consumer to the replica in its rack, unless that replica would send the consumer back.
func TestPreferredReplicaServes(t *testing.T) {
	b := newBench(t, nil)
	view, err := b.env.Router.View().WithMetadata([]record.KeyValue{
		{Key: []byte("broker/2"), Value: []byte(`{"store":"b","host":"there","rack":"near"}`)},
	}, false, 1)
	if err != nil {
		t.Fatal(err)
	}
	leader := messages.Leader{Broker: 1, InSync: []kafka.BrokerID{1, 2}}
	for _, c := range []struct {
		name     string
		full     bool
		removing []kafka.BrokerID
		want     kafka.BrokerID
	}{
		{"it is in sync", false, nil, 2},
		{"its disk is full", true, nil, kafka.NoBroker},
		{"it is moved away", false, []kafka.BrokerID{2}, kafka.NoBroker},
	} {
		topic := &metadata.Topic{Partitions: []metadata.Partition{
			{Replicas: []metadata.Replica{{Broker: 1}, {Broker: 2}}, Removing: c.removing},
		}}
		r := &Request{Version: 11, env: b.env, view: view.WithNodeUp(2).WithDisk(2, c.full)}
		if got := r.preferredReplica(topic, leader, "near", 0); got != c.want {
			t.Errorf("%s: the preferred replica is %d, want %d", c.name, got, c.want)
		}
	}
}
