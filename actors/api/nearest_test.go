package api

import (
	"testing"

	"troupe/actors/messages"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A leader sends a consumer to the replica in its rack, unless that replica would send the consumer back.
func TestPreferredReplicaHasRoomOnItsDisk(t *testing.T) {
	b := newBench(t, nil)
	view, err := b.env.Router.View().WithMetadata([]record.KeyValue{
		{Key: []byte("broker/2"), Value: []byte(`{"store":"b","host":"there","rack":"near"}`)},
	}, false, 1)
	if err != nil {
		t.Fatal(err)
	}
	leader := messages.Leader{Broker: 1, InSync: []kafka.BrokerID{1, 2}}
	for full, want := range map[bool]kafka.BrokerID{false: 2, true: kafka.NoBroker} {
		r := &Request{Version: 11, env: b.env, view: view.WithNodeUp(2).WithDisk(2, full)}
		if got := r.preferredReplica(view.Image.Topic("orders"), leader, "near", 0); got != want {
			t.Errorf("the disk of node 2 is full: %v; the preferred replica is %d, want %d", full, got, want)
		}
	}
}
