package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A consumer that says where it stands (client.rack) reads from the nearest replica (KIP-392). The leader sends it
// there; and a node with a replica serves it, whether it leads or not. A consumer without a rack is served by
// leaders alone, and so is a consumer of one of the cluster's own topics: other replicas may lack older records, whose
// state they have in a snapshot.

// mayReadNearest tells whether a fetch from a topic may be served by a replica that does not lead.
func (r *Request) mayReadNearest(t *metadata.Topic, rack string) bool {
	return r.Version >= 11 && rack != "" && r.env.Single == nil && t != nil && !t.Internal
}

// useLocalReplica has the node's own replica serve the part of a fetch whose leader is elsewhere; false where there is
// none, or the client wants the leader.
func (p *fetchPart) useLocalReplica(r *Request, q *kmsg.FetchRequest) bool {
	if !r.mayReadNearest(p.topic, q.Rack) {
		return false
	}
	partition, l, err := r.partition(p.topic, p.key.partition)
	if partition == nil || err == nil && l.Broker == r.env.Broker {
		return false
	}
	if _, ok := partition.ReplicaOn(r.env.Broker); !ok {
		return false
	}
	p.leader.Replica = actors.At(messages.AddressOf(r.env.Broker), messages.ReplicaName(partition.Number))
	p.anyReplica = true
	return true
}

// preferredReplica returns the node that a client in a rack should rather read from than from this one, which leads:
// one in its rack whose replica is in sync. One with a full disk would send the client back, and so would one that a
// reassignment takes away, once that has begun to change the voters.
func (r *Request) preferredReplica(t *metadata.Topic, l messages.Leader, rack string, index int32) kafka.BrokerID {
	if !r.mayReadNearest(t, rack) || l.Broker != r.env.Broker {
		return kafka.NoBroker
	}
	if me := r.image().Broker(r.env.Broker); me == nil || me.Rack == rack {
		return kafka.NoBroker
	}
	var there []kafka.BrokerID
	for _, replica := range t.Partitions[index].Wish() {
		b := r.image().Broker(replica.Broker)
		if b != nil && b.Rack == rack && !b.Fenced && slices.Contains(l.InSync, b.ID) &&
			r.view.IsLive(b.ID) && !r.view.IsFull(b.ID) {
			there = append(there, b.ID)
		}
	}
	if len(there) == 0 {
		return kafka.NoBroker
	}
	return there[int(index)%len(there)]
}
