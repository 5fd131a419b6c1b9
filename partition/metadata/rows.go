package metadata

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

// The rows of the metadata log. A row without a value deletes what the key names.
//
//	key                 value
//	cluster             {"id": cluster id}
//	topic/NAME          Topic
//	broker/ID           Broker
//	config/KIND/NAME    {setting: value}; KIND is topic, broker or group
//	counter/NAME        a number: the next that has not been given (partition, producer, replica: a raft id of the
//	                    metadata partition)
//	counter/feature/NAME
//	                    the level at which a feature is finalized; counter/features is the epoch of all (features.go)
//	counter/recovered/TIME/N
//	                    the metadata was recovered, in microseconds since 1970; the value is the end of the partition
//	                    numbers from N on that the lost majority may have given (Image.GiveUp)
//	counter/unheard/N   the same in the rows of an earlier version, which has only the last of the times, in
//	                    counter/recovered
const (
	clusterKey     = "cluster"
	topicPrefix    = "topic/"
	brokerPrefix   = "broker/"
	configPrefix   = "config/"
	counterPrefix  = "counter/"
	nextPartition  = "partition"
	nextProducer   = "producer"
	nextReplica    = "replica"
	recoveryPrefix = "recovered/"
	unheardPrefix  = "unheard/"
	recoveredAt    = "recovered"
	firstPartition = int64(kafka.MetadataPartition) + 1
)

type clusterValue struct {
	ID string `json:"id"`
}

var kindNames = map[ResourceKind]string{TopicResource: "topic", BrokerResource: "broker", GroupResource: "group"}

func row(key string, value any) record.KeyValue {
	v, err := json.Marshal(value)
	if err != nil {
		panic(err) // rows hold nothing that JSON has no form for
	}
	return record.KeyValue{Key: []byte(key), Value: v}
}

func tombstone(key string) record.KeyValue { return record.KeyValue{Key: []byte(key)} }

// ClusterRow is the row that gives the cluster its id.
func ClusterRow(id string) record.KeyValue { return row(clusterKey, clusterValue{id}) }

// TopicRow is the row of a topic and all its partitions.
func TopicRow(t *Topic) record.KeyValue { return row(topicPrefix+t.Name, t) }

// TopicTombstones are the rows that delete a topic and its settings.
func TopicTombstones(name string) []record.KeyValue {
	return []record.KeyValue{tombstone(topicPrefix + name), ConfigRow(Resource{TopicResource, name}, nil)}
}

// BrokerRow is the row of a broker.
func BrokerRow(b *Broker) record.KeyValue { return row(brokerKey(b.ID), b) }

// BrokerTombstones are the rows that delete a broker and its settings.
func BrokerTombstones(id kafka.BrokerID) []record.KeyValue {
	return []record.KeyValue{tombstone(brokerKey(id)), ConfigRow(brokerResource(id), nil)}
}

// NextPartitionRow is the row that sets Image.NextPartition.
func NextPartitionRow(next kafka.PartitionNumber) record.KeyValue {
	return counterRow(nextPartition, int64(next))
}

// NextProducerIDRow is the row that sets Image.NextProducerID.
func NextProducerIDRow(next int64) record.KeyValue { return counterRow(nextProducer, next) }

// NextRaftIDRow is the row that sets Image.NextRaftID.
func NextRaftIDRow(next int64) record.KeyValue { return counterRow(nextReplica, next) }

func counterRow(name string, next int64) record.KeyValue { return row(counterPrefix+name, next) }

func brokerKey(id kafka.BrokerID) string { return brokerPrefix + strconv.Itoa(int(id)) }

func configKey(r Resource) string { return configPrefix + kindNames[r.Kind] + "/" + r.Name }

// ConfigRow is the row of all settings that were made for a resource.
func ConfigRow(r Resource, values map[string]string) record.KeyValue {
	if len(values) == 0 {
		return tombstone(configKey(r))
	}
	return row(configKey(r), values)
}

// apply changes the image, whose maps nobody else has yet, by one row.
func (i *Image) apply(kv record.KeyValue) error {
	key := string(kv.Key)
	kind, name, _ := strings.Cut(key, "/")
	read := func(into any) error {
		if err := json.Unmarshal(kv.Value, into); err != nil {
			return fmt.Errorf("metadata row %q: %w", key, err)
		}
		return nil
	}
	switch kind + "/" {
	case clusterKey + "/":
		var c clusterValue
		if err := read(&c); err != nil {
			return err
		}
		i.clusterID = c.ID
	case topicPrefix:
		i.removeTopic(name)
		if kv.Value == nil {
			return nil
		}
		t := &Topic{Name: name}
		if err := read(t); err != nil {
			return err
		}
		i.addTopic(t)
	case brokerPrefix:
		id, err := strconv.ParseInt(name, 10, 32)
		if err != nil {
			return fmt.Errorf("metadata row %q: %w", key, err)
		}
		if kv.Value == nil {
			delete(i.brokers, kafka.BrokerID(id))
			return nil
		}
		b := &Broker{ID: kafka.BrokerID(id)}
		if err := read(b); err != nil {
			return err
		}
		i.brokers[b.ID] = b
	case configPrefix:
		return i.applyConfig(key, name, kv.Value, read)
	case counterPrefix:
		var next int64
		if err := read(&next); err != nil {
			return err
		}
		i.counters[name] = next
	default:
		return fmt.Errorf("metadata row %q: this version knows no such row; it was written by a newer one", key)
	}
	return nil
}

func (i *Image) applyConfig(key, name string, value []byte, read func(any) error) error {
	kindName, name, _ := strings.Cut(name, "/")
	for kind, n := range kindNames {
		if n != kindName {
			continue
		}
		r := Resource{Kind: kind, Name: name}
		if value == nil {
			delete(i.configs, r)
			return nil
		}
		values := map[string]string{}
		if err := read(&values); err != nil {
			return err
		}
		i.configs[r] = values
		return nil
	}
	return fmt.Errorf("metadata row %q: unknown kind of resource", key)
}

func (i *Image) removeTopic(name string) {
	old := i.topics[name]
	if old == nil {
		return
	}
	delete(i.topics, name)
	delete(i.byID, old.ID)
	for _, p := range old.Partitions {
		delete(i.byNumber, p.Number)
		delete(i.unfinished, p.Number)
		delete(i.recovered, p.Number)
	}
}

func (i *Image) addTopic(t *Topic) {
	i.topics[t.Name] = t
	i.byID[t.ID] = t
	for index, p := range t.Partitions {
		i.byNumber[p.Number] = kafka.TopicPartition{Topic: t.Name, Partition: int32(index)}
		if p.Unfinished() {
			i.unfinished[p.Number] = true
		}
		if p.Since != 0 {
			i.recovered[p.Number] = true
		}
	}
}

func (i *Image) counter(name string, first int64) int64 { return cmp.Or(i.counters[name], first) }
