package group

import (
	"slices"
	"time"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
)

// An offset is how far a group has come in a partition.
type offset struct {
	topic       kafka.TopicID         // of the topic that had the name then; zero where that was not known
	number      kafka.PartitionNumber // likewise
	offset      kafka.Offset
	leaderEpoch kafka.LeaderEpoch
	metadata    string
	committed   time.Time
	expires     time.Time // where the client said so, with versions before 5 of OffsetCommit
}

// offsets are what a group has committed. They know nothing of its members.
type offsets struct {
	*turn
	committed map[kafka.TopicPartition]offset
	pending   map[kafka.TopicPartition]map[kafka.ProducerID]pendingOffset
	checkAt   time.Time // when those that have expired are looked for next
}

func (s *offsets) isEmpty() bool { return len(s.committed)+len(s.pending) == 0 }

// CommitOffsets is an OffsetCommit. Answer: *kmsg.OffsetCommitResponse.
type CommitOffsets struct {
	// Request has both the name and the id of each topic, whatever its version.
	Request *kmsg.OffsetCommitRequest
	// Numbers are those of the request's partitions, one behind the other. An earlier version of troupe sends none.
	Numbers []kafka.PartitionNumber
	// Transaction, where not nil, is the one that the offsets are in.
	Transaction *Transaction
}

// FetchOffsets asks for committed offsets of the group. Answer: *kmsg.OffsetFetchResponseGroup.
type FetchOffsets struct {
	// Topics are those that are asked about, by name and, where it is not zero, the id that the name stands for: what
	// was committed in an earlier topic of that name is none. With All they are all that the group has an offset in,
	// each with the id that was committed (but see NextPartition).
	Topics []kmsg.OffsetFetchRequestGroupTopic
	All    bool
	// NextPartition is that of the metadata on the node that the client has asked (metadata.Image); zero where it has
	// asked by id. An offset in a partition with this number or a later one is told whatever the topic's id: it is in a
	// newer topic of that name, of which the node has not heard yet. With All it is told without an id, since the node
	// takes an id that it does not know for that of an earlier topic.
	NextPartition kafka.PartitionNumber
	// RequireStable has a partition with a pending offset refused with UNSTABLE_OFFSET_COMMIT (KIP-447).
	RequireStable bool
}

// characters is how long a string is for Kafka, which counts those of Java for offset.metadata.max.bytes: units of
// UTF-16.
func characters(s string) (n int) {
	for _, r := range s {
		n += max(1, utf16.RuneLen(r))
	}
	return n
}

// offsetOf returns the offset that a request commits in a partition, unless the topic is gone, or the group has an
// offset in a later one of that name: then the node that the client has asked has not heard yet that the earlier topic
// is gone.
func (s *offsets) offsetOf(
	q *kmsg.OffsetCommitRequest, t *kmsg.OffsetCommitRequestTopic, p *kmsg.OffsetCommitRequestTopicPartition,
	number kafka.PartitionNumber, cluster partition.Cluster,
) (offset, error) {
	tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
	switch {
	case p.Metadata != nil && characters(*p.Metadata) > s.o.OffsetMetadataMaxBytes:
		return offset{}, kerr.OffsetMetadataTooLarge
	case number == 0 || number >= s.committed[tp].number && !cluster.Image.IsDeleted(number):
	case q.Version >= 10:
		return offset{}, kerr.UnknownTopicID
	default:
		return offset{}, kerr.UnknownTopicOrPartition
	}
	o := offset{
		topic: t.TopicID, number: number, offset: kafka.Offset(p.Offset), leaderEpoch: kafka.NoEpoch,
		committed: s.latest(),
	}
	if q.Version >= 6 {
		o.leaderEpoch = kafka.LeaderEpoch(p.LeaderEpoch)
	}
	if p.Metadata != nil {
		o.metadata = *p.Metadata
	}
	if q.Version <= 4 && q.RetentionTimeMillis >= 0 {
		o.expires = s.latest().Add(time.Duration(q.RetentionTimeMillis) * time.Millisecond)
	}
	return o, nil
}

// store commits an offset.
func (s *offsets) store(tp kafka.TopicPartition, o offset) {
	put(&s.committed, tp, o)
	s.write(offsetRecord(s.id, tp, o))
}

// fetch answers with committed offsets; -1 stands for none.
func (s *offsets) fetch(q *FetchOffsets) *kmsg.OffsetFetchResponseGroup {
	response := &kmsg.OffsetFetchResponseGroup{Group: s.id}
	topics := q.Topics
	if q.All {
		topics = nil
		for _, tp := range s.where(all) {
			id := s.committed[tp].topic
			if q.isNews(s.committed[tp]) {
				id = kafka.TopicID{}
			}
			if n := len(topics); n == 0 || topics[n-1].Topic != tp.Topic || topics[n-1].TopicID != id {
				topics = append(topics, kmsg.OffsetFetchRequestGroupTopic{Topic: tp.Topic, TopicID: id})
			}
			t := &topics[len(topics)-1]
			t.Partitions = append(t.Partitions, tp.Partition)
		}
	}
	for _, t := range topics {
		a := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			b := kmsg.OffsetFetchResponseGroupTopicPartition{
				Partition: p, Offset: -1, LeaderEpoch: -1, Metadata: new(string),
			}
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p}
			switch o, ok := s.committed[tp]; {
			case q.RequireStable && s.pending[tp] != nil:
				b.ErrorCode = kerr.UnstableOffsetCommit.Code
			case ok && (o.isIn(t.TopicID) || q.isNews(o)):
				b.Offset, b.LeaderEpoch, b.Metadata = int64(o.offset), int32(o.leaderEpoch), &o.metadata
			}
			a.Partitions = append(a.Partitions, b)
		}
		response.Topics = append(response.Topics, a)
	}
	return response
}

// isNews tells whether an offset is in a topic of which the node that the client has asked has not heard yet.
func (q *FetchOffsets) isNews(o offset) bool {
	return q.NextPartition != 0 && o.number >= q.NextPartition
}

// isIn tells whether an offset may be one of the topic with this id.
func (o offset) isIn(id kafka.TopicID) bool {
	return o.topic == id || o.topic == kafka.TopicID{} || id == kafka.TopicID{}
}

// where returns the partitions in which the group has an offset such as is wanted, in order.
func (s *offsets) where(wanted func(offset) bool) (out []kafka.TopicPartition) {
	for tp, o := range s.committed {
		if wanted(o) {
			out = append(out, tp)
		}
	}
	slices.SortFunc(out, byName)
	return out
}

func all(offset) bool { return true }

// forget removes the offsets that are to go, pending ones too.
func (s *offsets) forget(isToGo func(offset) bool) {
	for _, tp := range s.where(isToGo) {
		s.drop(tp)
	}
	for _, tp := range sortedPartitions(s.pending) {
		s.dropPending(tp, func(_ kafka.ProducerID, p pendingOffset) bool { return isToGo(p.offset) })
	}
}

func (s *offsets) drop(tp kafka.TopicPartition) {
	if _, ok := s.committed[tp]; ok {
		delete(s.committed, tp)
		s.write(offsetTombstone(s.id, tp))
	}
}
