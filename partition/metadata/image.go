package metadata

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"troupe/partition/config"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// An Image is the cluster's metadata at one offset of its log. It never changes, but for a draft; what its
// methods return is shared and read only, and stays as it is.
type Image struct {
	clusterID string
	topics    map[string]*Topic
	byID      map[kafka.TopicID]*Topic
	byNumber  map[kafka.PartitionNumber]kafka.TopicPartition
	brokers   map[kafka.BrokerID]*Broker
	configs   map[Resource]map[string]string
	counters  map[string]int64
	// unfinished are the partitions whose rows have replicas that are to come or to go.
	unfinished map[kafka.PartitionNumber]bool
	// recovered are the partitions of which all replicas but one were given up.
	recovered map[kafka.PartitionNumber]bool
}

// A Topic is a topic as the metadata log has it.
type Topic struct {
	Name       string        `json:"-"`
	ID         kafka.TopicID `json:"id"`
	Partitions []Partition   `json:"partitions"`         // by index
	Internal   bool          `json:"internal,omitempty"` // one of troupe's own, such as __consumer_offsets
	// Grows says that its partitions get more replicas by themselves when brokers join, because nobody has said how
	// many they should have. In rows of a time when clusters had one node it is nil: troupe's own topics grow, and
	// those of users stay as they are.
	Grows *bool `json:"grows,omitempty"`
}

// A Resource is what settings belong to.
type Resource struct {
	Kind ResourceKind
	Name string // of the topic or group, or a broker's id; empty for the default of all brokers
}

// A ResourceKind says what a Resource is, in the numbers of the protocol (kmsg.ConfigResourceType).
type ResourceKind int8

// The kinds of resources that have settings.
const (
	TopicResource  ResourceKind = 2
	BrokerResource ResourceKind = 4
	GroupResource  ResourceKind = 32
)

func brokerResource(id kafka.BrokerID) Resource {
	return Resource{BrokerResource, strconv.Itoa(int(id))}
}

// NewImage returns the image of an empty log.
func NewImage() *Image {
	return &Image{
		topics:   map[string]*Topic{},
		byID:     map[kafka.TopicID]*Topic{},
		byNumber: map[kafka.PartitionNumber]kafka.TopicPartition{},
		brokers:  map[kafka.BrokerID]*Broker{},
		configs:  map[Resource]map[string]string{},
		counters: map[string]int64{},

		unfinished: map[kafka.PartitionNumber]bool{},
		recovered:  map[kafka.PartitionNumber]bool{},
	}
}

// NewDraft returns the image of an empty log, and a function that applies rows to it in place. It is for the
// controller, which may make thousands of topics for one request, and must not hand the image to anybody else.
func NewDraft() (draft *Image, apply func([]record.KeyValue) error) {
	draft = NewImage()
	return draft, draft.applyAll
}

// ClusterID returns the cluster's id, 22 characters as Kafka writes them; empty before the first row.
func (i *Image) ClusterID() string { return i.clusterID }

// Topic returns the topic of that name, nil where there is none.
func (i *Image) Topic(name string) *Topic { return i.topics[name] }

// TopicByID returns the topic of that id, nil where there is none.
func (i *Image) TopicByID(id kafka.TopicID) *Topic { return i.byID[id] }

// Topics returns all topics by name.
func (i *Image) Topics() []*Topic {
	return slices.SortedFunc(maps.Values(i.topics), func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
}

// Partition returns the partition, nil where the topic or the index does not exist.
func (i *Image) Partition(tp kafka.TopicPartition) *Partition {
	t := i.topics[tp.Topic]
	if t == nil || tp.Partition < 0 || int(tp.Partition) >= len(t.Partitions) {
		return nil
	}
	return &t.Partitions[tp.Partition]
}

// NameOf returns the topic and index of a partition number; ok is false where no such partition exists.
func (i *Image) NameOf(number kafka.PartitionNumber) (tp kafka.TopicPartition, ok bool) {
	tp, ok = i.byNumber[number]
	return tp, ok
}

// Unfinished returns the numbers of the partitions whose rows have replicas that are to come or to go, in ascending
// order.
func (i *Image) Unfinished() []kafka.PartitionNumber { return slices.Sorted(maps.Keys(i.unfinished)) }

// Recovered returns the numbers of the partitions of which all replicas but one were given up once, in ascending order.
func (i *Image) Recovered() []kafka.PartitionNumber { return slices.Sorted(maps.Keys(i.recovered)) }

// NextPartition is the first partition number that has not been given to any partition, of those that are gone too.
func (i *Image) NextPartition() kafka.PartitionNumber {
	return kafka.PartitionNumber(i.counter(nextPartition, firstPartition))
}

// NextProducerID is the first producer id that no controller has set aside.
func (i *Image) NextProducerID() int64 { return i.counter(nextProducer, 0) }

// NextRaftID is the first raft id that no replica of the metadata partition has had; 0 before the founder registers.
func (i *Image) NextRaftID() int64 { return i.counter(nextReplica, 0) }

// IsDeleted tells whether the partition that had the number is gone for ever. A partition that the image does not have
// may be new; it is gone where its number had been given by then, because none is given twice.
func (i *Image) IsDeleted(number kafka.PartitionNumber) bool {
	_, exists := i.byNumber[number]
	return !exists && number > kafka.MetadataPartition && number < i.NextPartition()
}

// PartitionCount is how many partitions all topics have together.
func (i *Image) PartitionCount() int { return len(i.byNumber) }

// DeletedPartitions is how many partitions are gone for ever.
func (i *Image) DeletedPartitions() int {
	return int(i.counter(nextPartition, firstPartition)-firstPartition) - i.PartitionCount()
}

// DeletedSince returns the ids of the topics that an earlier image has and this one has not any more, in no order.
func (i *Image) DeletedSince(earlier *Image) (ids []kafka.TopicID) {
	for id := range earlier.byID {
		if i.byID[id] == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// Config returns the settings that were made for a resource; nil where there are none.
func (i *Image) Config(r Resource) map[string]string { return i.configs[r] }

// Apply returns the image after the rows. The receiver is left as it was.
func (i *Image) Apply(rows []record.KeyValue) (*Image, error) {
	next := &Image{
		clusterID: i.clusterID,
		topics:    maps.Clone(i.topics),
		byID:      maps.Clone(i.byID),
		byNumber:  maps.Clone(i.byNumber),
		brokers:   maps.Clone(i.brokers),
		configs:   maps.Clone(i.configs),
		counters:  maps.Clone(i.counters),

		unfinished: maps.Clone(i.unfinished),
		recovered:  maps.Clone(i.recovered),
	}
	if err := next.applyAll(rows); err != nil {
		return nil, err
	}
	return next, nil
}

func (i *Image) applyAll(rows []record.KeyValue) error {
	for _, kv := range rows {
		if err := i.apply(kv); err != nil {
			return err
		}
	}
	return nil
}

// TopicConfig returns what a topic's settings come to on a broker, which was started with the given ones. For a topic
// that does not exist they are those that it would have.
func (i *Image) TopicConfig(topic string, broker kafka.BrokerID, static map[string]string) config.Topic {
	l := i.BrokerConfig(broker, static)
	return config.ResolveTopic(i.Config(Resource{TopicResource, topic}), l.Broker, l.DefaultBroker, l.Static)
}

// BrokerConfig returns the settings of a broker, which was started with the given ones.
func (i *Image) BrokerConfig(broker kafka.BrokerID, static map[string]string) config.Layers {
	return config.Layers{
		Broker:        i.Config(brokerResource(broker)),
		DefaultBroker: i.Config(Resource{BrokerResource, ""}),
		Static:        static,
	}
}

// NumbersWhere returns the numbers of the partitions that are so, of all topics, in the order of their names.
func (i *Image) NumbersWhere(is func(*Partition) bool) (out []kafka.PartitionNumber) {
	for _, t := range i.Topics() {
		for n := range t.Partitions {
			if is(&t.Partitions[n]) {
				out = append(out, t.Partitions[n].Number)
			}
		}
	}
	return out
}
