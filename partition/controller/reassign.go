package controller

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A reassignment (KIP-455) is a wish in a partition's row: which brokers are to have its replicas. The partition's
// leader works toward it, and when its configuration is the wish somebody tells the controller, with ReassignmentsDone.
// Only then the replicas that are removed stand in the row no more, and their nodes drop the data.

// alterReassignments serves AlterPartitionReassignments (Kafka's ReplicationControlManager). A reassignment that
// replaces another one begins anew from the replicas that were there before both, as KIP-455 has it; Kafka's controller
// takes those that the first one was adding for there before.
func (c *Controller) alterReassignments(
	out *partition.Outcome, r *kmsg.AlterPartitionAssignmentsRequest,
) *kmsg.AlterPartitionAssignmentsResponse {
	response := &kmsg.AlterPartitionAssignmentsResponse{AllowReplicationFactorChange: r.AllowReplicationFactorChange}
	// What becomes of the topics. Each is copied once, and its row written once, however often it is named.
	changed := map[string]*metadata.Topic{}
	for i := range r.Topics {
		q := &r.Topics[i]
		a := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: q.Topic}
		if old := c.image.Topic(q.Topic); old != nil && changed[q.Topic] == nil {
			changed[q.Topic] = copied(old)
		}
		for _, p := range q.Partitions {
			err := c.reassign(changed[q.Topic], q.Topic, p, r.AllowReplicationFactorChange)
			a.Partitions = append(a.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: kafka.Code(err), ErrorMessage: kafka.Message(err),
			})
		}
		response.Topics = append(response.Topics, a)
	}
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		t, old := changed[name], c.image.Topic(name)
		if growsByItself(t) != growsByItself(old) || !slices.EqualFunc(t.Partitions, old.Partitions, equal) {
			c.write(out, metadata.TopicRow(t))
		}
	}
	return response
}

// reassign changes one partition of a topic that is being changed, or cancels its reassignment.
func (c *Controller) reassign(
	t *metadata.Topic, name string, q kmsg.AlterPartitionAssignmentsRequestTopicPartition, factorMayChange bool,
) error {
	if t == nil {
		return kafka.Errorf(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", name)
	}
	if q.Partition < 0 || int(q.Partition) >= len(t.Partitions) {
		return kafka.Errorf(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", name, q.Partition)
	}
	p := &t.Partitions[q.Partition]
	if q.Replicas == nil {
		if !p.Reassigning() {
			return kerr.NoReassignmentInProgress
		}
		growth := p.Automatic
		*p = cancelled(*p)
		if growth {
			c.keepSmall(t, len(p.Replicas))
		}
		return nil
	}
	if err := c.checkBrokers(q.Replicas, p); err != nil {
		return err
	}
	if now := len(p.Wish()); !factorMayChange && now != len(q.Replicas) {
		return kafka.Errorf(kerr.InvalidReplicationFactor, "The replication factor is changed from %d to %d", now,
			len(q.Replicas))
	}
	target := make([]kafka.BrokerID, len(q.Replicas))
	for i, id := range q.Replicas {
		target[i] = kafka.BrokerID(id)
	}
	*p = reassigned(*p, target, unheardRaftIDs(c.image))
	if factorMayChange { // who does not want to change the number of replicas has not said it either
		c.keepSmall(t, len(target))
	}
	return nil
}

// keepSmall has a topic grow no more where somebody wants fewer replicas for a partition than the topic would grow to:
// the partition would get them again at once. While one of three brokers is being drained it would not. The topic still
// grows then, when there are three again.
func (c *Controller) keepSmall(t *metadata.Topic, replicas int) {
	if growsByItself(t) && replicas < factorMax && areEnough(c.image, lasting(c.image), factorMax) {
		t.Grows = new(bool)
	}
}

// listReassignments serves ListPartitionReassignments.
func (c *Controller) listReassignments(
	r *kmsg.ListPartitionReassignmentsRequest,
) *kmsg.ListPartitionReassignmentsResponse {
	response := kmsg.NewPtrListPartitionReassignmentsResponse()
	list := func(t *metadata.Topic, asked func(index int32) bool) {
		a := kmsg.ListPartitionReassignmentsResponseTopic{Topic: t.Name}
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Reassigning() && asked(int32(i)) {
				a.Partitions = append(a.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{
					Partition: int32(i), Replicas: numbers(brokersOf(p.Replicas)),
					AddingReplicas: numbers(p.Adding), RemovingReplicas: numbers(p.Removing),
				})
			}
		}
		if len(a.Partitions) > 0 {
			response.Topics = append(response.Topics, a)
		}
	}
	if r.Topics == nil {
		for _, t := range c.image.Topics() {
			list(t, func(int32) bool { return true })
		}
	}
	for _, q := range r.Topics {
		if t := c.image.Topic(q.Topic); t != nil {
			list(t, func(index int32) bool { return slices.Contains(q.Partitions, index) })
		}
	}
	return response
}

func numbers(ids []kafka.BrokerID) []int32 {
	out := make([]int32, len(ids))
	for i, id := range ids {
		out[i] = int32(id)
	}
	return out
}

// ReassignmentsDone says that the leaders of partitions have reached configurations. Where one is what the partition's
// row wishes for by now, the replicas that were to go are gone. Its answer is nil.
type ReassignmentsDone struct{ Reached []Reached }

// Reached is the configuration of a partition that has no learners and no replica that is being replaced.
type Reached struct {
	Number kafka.PartitionNumber
	Voters []uint64 // in ascending order
}

func (c *Controller) reassignmentsDone(out *partition.Outcome, m *ReassignmentsDone) {
	e := newEdit(c.image)
	for _, reached := range m.Reached {
		tp, _ := c.image.NameOf(reached.Number)
		p := c.image.Partition(tp) // nil where it is gone
		if p != nil && p.Unfinished() && slices.Equal(p.WishedVoters(), reached.Voters) {
			*e.partition(tp) = finished(*p)
		}
	}
	c.write(out, e.rows()...)
}
