package cluster

import (
	"maps"
	"reflect"

	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A wantedPartition is one that has a replica on this node.
type wantedPartition struct {
	name     kafka.TopicPartition
	internal bool
	raftID   uint64
	row      *metadata.Partition
}

// replicaOn returns the replica that the metadata has of a partition on a broker; ok is false where there is none.
func replicaOn(
	image *metadata.Image, number kafka.PartitionNumber, broker kafka.BrokerID,
) (r metadata.Replica, ok bool) {
	name, ok := image.NameOf(number)
	if !ok {
		return metadata.Replica{}, false
	}
	return image.Partition(name).ReplicaOn(broker)
}

func partitionsOf(image *metadata.Image, broker kafka.BrokerID) map[kafka.PartitionNumber]wantedPartition {
	out := map[kafka.PartitionNumber]wantedPartition{}
	for _, t := range image.Topics() {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if r, ok := p.ReplicaOn(broker); ok {
				out[p.Number] = wantedPartition{
					name: kafka.TopicPartition{Topic: t.Name, Partition: int32(i)}, internal: t.Internal,
					raftID: r.RaftID, row: p,
				}
			}
		}
	}
	return out
}

// changesBetween returns a function that tells whether a broker's replica of a partition may find other members or
// settings in a view than in an earlier one. If was is nil, every partition counts as changed.
func changesBetween(was, now *topology.View, broker kafka.BrokerID) func(kafka.PartitionNumber) bool {
	// Images share what has not changed, so most comparisons end at the first pointer.
	all := was == nil || was.Complete != now.Complete ||
		!reflect.DeepEqual(was.Image.BrokerConfig(broker, nil), now.Image.BrokerConfig(broker, nil))
	return func(number kafka.PartitionNumber) bool {
		name, _ := now.Image.NameOf(number)
		topic := metadata.Resource{Kind: metadata.TopicResource, Name: name.Topic}
		return all || !reflect.DeepEqual(was.Image.Partition(name), now.Image.Partition(name)) ||
			!maps.Equal(was.Image.Config(topic), now.Image.Config(topic))
	}
}
