package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// partitionsPerRequest is how many partitions are too many for one request (Kafka's
// ReplicationControlManager.MAX_PARTITIONS_PER_BATCH).
const partitionsPerRequest = 10_000

func checkPartitionCount(sum int64) error {
	if sum >= partitionsPerRequest {
		return kafka.Errorf(kerr.PolicyViolation, "Excessively large number of partitions per request.")
	}
	return nil
}

// assignment returns the brokers of each partition: those that the request names, or as many as it wants. A topic grows
// where nobody has said how many it has.
func (c *Controller) assignment(q *kmsg.CreateTopicsRequestTopic, grows bool) ([][]kafka.BrokerID, error) {
	if len(q.ReplicaAssignment) > 0 {
		if q.ReplicationFactor != -1 {
			return nil, kafka.Errorf(kerr.InvalidRequest,
				"A manual partition assignment was specified, but replication factor was not set to -1.")
		}
		if q.NumPartitions != -1 {
			return nil, kafka.Errorf(kerr.InvalidRequest,
				"A manual partition assignment was specified, but numPartitions was not set to -1.")
		}
		return c.assigned(q.ReplicaAssignment)
	}
	partitions, factor := q.NumPartitions, q.ReplicationFactor
	if partitions == -1 {
		partitions = c.o.DefaultPartitions
	}
	if factor == -1 {
		factor = c.defaultFactor(c.o.DefaultReplicationFactor)
	}
	return c.place(partitions, factor, grows)
}

// factorMax is how many replicas a partition has, on so many brokers or more, where nobody has said it. On fewer it has
// one: two of them are a majority only together, so that the partition would stop with either broker.
const factorMax = 3

// defaultFactor is the number of replicas that a setting stands for.
func (c *Controller) defaultFactor(set int16) int16 {
	switch {
	case set > 0:
		return set
	case areEnough(c.image, undrained(c.image), factorMax):
		return factorMax
	}
	return 1
}

// areEnough tells whether there are enough brokers for so many replicas of a partition, most of them at work now.
// A broker that is away counts as long as it has replicas: it is waited for, where one without any may have been
// replaced.
func areEnough(i *metadata.Image, brokers []*metadata.Broker, replicas int) bool {
	there, n := 0, 0
	for _, b := range brokers {
		if !b.Fenced {
			there++
		}
		if !b.Fenced || i.HasReplicas(b.ID) {
			n++
		}
	}
	return n >= replicas && there > replicas/2
}

// place spreads new partitions over the brokers. Those of a topic that grows, and that have one replica until there are
// more brokers, stay together with the metadata's leader: the cluster needs that broker anyway, and only that one then.
func (c *Controller) place(partitions int32, factor int16, grows bool) ([][]kafka.BrokerID, error) {
	if partitions <= 0 {
		return nil, kafka.Errorf(kerr.InvalidPartitions,
			"Number of partitions was set to an invalid non-positive value.")
	}
	if factor <= 0 {
		return nil, kafka.Errorf(kerr.InvalidReplicationFactor,
			"Replication factor must be larger than 0, or -1 to use the default value.")
	}
	brokers := undrained(c.image)
	p := newPlacer(brokers, c.image.Draining)
	p.drained = len(c.image.Brokers()) - len(brokers)
	if err := p.check(int(factor)); err != nil {
		return nil, err
	}
	if grows && factor == 1 {
		home := max(0, slices.IndexFunc(p.first, func(b *metadata.Broker) bool { return b.ID == c.o.Broker }))
		p.first = p.first[home : home+1]
	}
	start := int64(c.image.NextPartition())
	out := make([][]kafka.BrokerID, partitions)
	for i := range out {
		out[i] = p.place(start+int64(i), int(factor))
	}
	return out, nil
}

// assigned checks replicas that a client chose.
func (c *Controller) assigned(want []kmsg.CreateTopicsRequestTopicReplicaAssignment) ([][]kafka.BrokerID, error) {
	out := make([][]kafka.BrokerID, len(want))
	for _, a := range want {
		if a.Partition < 0 || int(a.Partition) >= len(out) {
			return nil, kafka.Errorf(kerr.InvalidReplicaAssignment,
				"partitions should be a consecutive 0-based integer sequence")
		}
		if out[a.Partition] != nil {
			return nil, kafka.Errorf(kerr.InvalidReplicaAssignment,
				"Found multiple manual partition assignments for partition %d", a.Partition)
		}
		if err := c.checkReplicas(int(a.Partition), a.Replicas); err != nil {
			return nil, err
		}
		for _, b := range a.Replicas {
			out[a.Partition] = append(out[a.Partition], kafka.BrokerID(b))
		}
		if len(out[a.Partition]) != len(want[0].Replicas) {
			return nil, kafka.Errorf(kerr.InvalidReplicaAssignment,
				"all partitions must have as many replicas as the first")
		}
	}
	return out, nil
}

func (c *Controller) checkReplicas(partition int, brokers []int32) error {
	if err := c.checkBrokers(brokers, nil); err != nil {
		return err
	}
	if !slices.ContainsFunc(brokers, func(id int32) bool { return !c.image.Broker(kafka.BrokerID(id)).Fenced }) {
		return kafka.Errorf(kerr.InvalidReplicaAssignment,
			"All brokers specified in the manual partition assignment for partition %d are fenced or in "+
				"controlled shutdown.", partition)
	}
	return nil
}

// checkBrokers tells whether brokers can have a partition's replicas, of whom some may be away. The partition is nil
// where it is new.
func (c *Controller) checkBrokers(brokers []int32, p *metadata.Partition) error {
	if len(brokers) == 0 {
		return kafka.Errorf(kerr.InvalidReplicaAssignment,
			"The manual partition assignment includes an empty replica list.")
	}
	for i, id := range brokers {
		if c.image.Broker(kafka.BrokerID(id)) == nil {
			return kafka.Errorf(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", id)
		}
		if slices.Contains(brokers[:i], id) {
			return kafka.Errorf(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes the broker %d more than once.", id)
		}
		if c.image.Draining(kafka.BrokerID(id)) && (p == nil || !hasBroker(p.Replicas, kafka.BrokerID(id))) {
			return kafka.Errorf(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, which is being drained; to keep it, run "+
					"troupe cluster drain %d --cancel.", id, id)
		}
	}
	return nil
}

// lasting are the brokers that are not being drained, by id.
func lasting(i *metadata.Image) []*metadata.Broker {
	return slices.DeleteFunc(i.Brokers(), func(b *metadata.Broker) bool { return i.Draining(b.ID) })
}

// undrained are the brokers that new partitions may be placed on, by id: all but those whose drain has left them
// without any replica.
func undrained(i *metadata.Image) []*metadata.Broker {
	return slices.DeleteFunc(i.Brokers(),
		func(b *metadata.Broker) bool { return i.Draining(b.ID) && !i.HasReplicas(b.ID) })
}

// takers are the brokers that existing partitions may be given replicas on, by id.
func takers(i *metadata.Image) []*metadata.Broker {
	return slices.DeleteFunc(lasting(i), func(b *metadata.Broker) bool { return b.Fenced })
}

// growsByItself tells whether the topic's partitions get more replicas by themselves.
func growsByItself(t *metadata.Topic) bool {
	if t.Grows == nil {
		return t.Internal
	}
	return *t.Grows
}
