package sim

import (
	"iter"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

// What several clients of the simulation ask for, each in its own way of going on.

// simCommit commits an offset in the first partition of a topic, for a group without members.
func simCommit(group, topic string, offset int64) *kmsg.OffsetCommitRequest {
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Version, q.Group, q.Generation = 8, group, -1
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Offset = offset
	q.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p},
	}}
	return q
}

// simProduce writes a batch, to be acknowledged by all.
func (s *simulation) simProduce(topic string, partition int32, b *record.Builder) *kmsg.ProduceRequest {
	batch, err := b.Build()
	if err != nil {
		s.t.Fatal(err)
	}
	q := kmsg.NewPtrProduceRequest()
	q.Version, q.Acks, q.TimeoutMillis = 9, -1, 1000
	q.Topics = []kmsg.ProduceRequestTopic{{
		Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}},
	}}
	return q
}

// simFetch reads a partition from an offset on.
func simFetch(topic string, partition int32, from int64) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	q.Version, q.MaxBytes, q.SessionEpoch = 11, 1<<20, -1
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes, p.CurrentLeaderEpoch = partition, from, 1<<20, -1
	q.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return q
}

// recordsIn are the records of what was fetched.
func (s *simulation) recordsIn(batches []byte) iter.Seq[record.Record] {
	return func(yield func(record.Record) bool) {
		for b, err := range record.Batches(batches) {
			if err != nil {
				s.t.Fatal(err)
			}
			for r, err := range b.Records(1 << 20) {
				if err != nil {
					s.t.Fatal(err)
				}
				if !yield(r) {
					return
				}
			}
		}
	}
}

// simBeginning asks where a partition begins.
func simBeginning(topic string, partition int32) *kmsg.ListOffsetsRequest {
	q := kmsg.NewPtrListOffsetsRequest()
	q.Version, q.ReplicaID = 5, -1
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp, p.CurrentLeaderEpoch = partition, -2, -1
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	return q
}

// simSetting makes a setting of a topic or a broker.
func simSetting(of kmsg.ConfigResourceType, name, setting, value string) *kmsg.IncrementalAlterConfigsRequest {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = of, name
	r.Configs = []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: setting, Value: &value}}
	q.Resources = append(q.Resources, r)
	return q
}

func simNewTopic(name string, partitions int32, replicas int16) *kmsg.CreateTopicsRequest {
	q := kmsg.NewPtrCreateTopicsRequest()
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, replicas
	q.Topics = append(q.Topics, t)
	return q
}

// simMove reassigns a partition to nodes, the preferred leader first. Without nodes it cancels a reassignment.
func simMove(topic string, partition int32, nodes ...int32) *kmsg.AlterPartitionAssignmentsRequest {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.Version, q.TimeoutMillis = 1, 2000
	p := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: partition, Replicas: nodes}
	q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{p},
	}}
	return q
}

// simOrdersOn makes the topic "orders", with all partitions on the same nodes, the preferred leader first.
func simOrdersOn(partitions int32, nodes ...kafka.BrokerID) *kmsg.CreateTopicsRequest {
	q := kmsg.NewPtrCreateTopicsRequest()
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = "orders", -1, -1
	for i := range partitions {
		a := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: i}
		for _, id := range nodes {
			a.Replicas = append(a.Replicas, int32(id))
		}
		t.ReplicaAssignment = append(t.ReplicaAssignment, a)
	}
	q.Topics = append(q.Topics, t)
	return q
}
