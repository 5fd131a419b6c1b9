package group

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// The records of __consumer_offsets, as Kafka has them: a key begins with its version, which says what the record is
// about.
//
//	0, 1  OffsetCommitKey{group, topic, partition}  OffsetCommitValue
//	2     GroupMetadataKey{group}                    GroupMetadataValue
//
// A pending offset is a kind of troupe's own, which Kafka's tools skip. Its key is an OffsetCommitKey and the
// producer's id, an int64.
const (
	pendingKeyVersion  = 1<<14 - 1
	offsetKeyVersion   = 1
	groupKeyVersion    = 2
	groupValueVersion  = 3
	offsetValueVersion = 4
)

// Tagged fields of troupe's own in an OffsetCommitValue. Kafka's tools and earlier versions of troupe skip a tag that
// they don't know (KIP-482). Kafka numbers its tags from 0 on without gaps (StructSpec in its message generator refuses
// others), and uses only 0 here, for the topic's id. So the last ones that take two bytes stay free.
const (
	// numberTag is the number of the partition, a uint32. By it a node can tell whether the topic is gone. By the
	// topic's name and id it can't, because a topic that it does not know may be new.
	numberTag = 1<<14 - 1
	// expiresTag is when the offset expires, an int64 like ExpireTimestamp. That one is only in version 1, where Kafka
	// writes it, and which has no room for the topic's id.
	expiresTag = numberTag - 1
	// pendingTag is a pending offset's transaction and rank, a uint64 each.
	pendingTag = numberTag - 2
)

// stringMax is how long a string may be in a record, whose length takes two bytes. Requests know longer ones: what goes
// into a record is looked at before the request is accepted.
const stringMax = math.MaxInt16

// KeyOf returns the group that a record belongs to; ok is false for a record of another kind.
func KeyOf(key []byte) (group string, ok bool) {
	if len(key) < 4 {
		return "", false
	}
	if version := binary.BigEndian.Uint16(key); version > groupKeyVersion && version != pendingKeyVersion {
		return "", false
	}
	n := int(int16(binary.BigEndian.Uint16(key[2:])))
	if n < 0 || n > len(key)-4 {
		return "", false
	}
	return string(key[4 : 4+n]), true
}

// A Committed is what a record of a committed offset says.
type Committed struct {
	Group     string
	Partition kafka.TopicPartition
	Topic     kafka.TopicID         // zero where an old record does not say
	Number    kafka.PartitionNumber // likewise
	Offset    kafka.Offset          // -1 for one that was removed
}

// CommittedOffset reads a record of a committed offset; ok is false for a record of another kind.
func CommittedOffset(kv record.KeyValue) (c Committed, ok bool) {
	if len(kv.Key) < 2 || binary.BigEndian.Uint16(kv.Key) > offsetKeyVersion {
		return Committed{}, false
	}
	var k kmsg.OffsetCommitKey
	if k.ReadFrom(kv.Key) != nil {
		return Committed{}, false
	}
	c = Committed{
		Group: k.Group, Partition: kafka.TopicPartition{Topic: k.Topic, Partition: k.Partition}, Offset: kafka.NoOffset,
	}
	if kv.Value == nil {
		return c, true
	}
	v, err := readOffset(kv.Value)
	if err != nil {
		return Committed{}, false
	}
	c.Topic, c.Offset = v.TopicID, kafka.Offset(v.Offset)
	c.Number, _ = ownFields(&v)
	return c, true
}

func readOffset(b []byte) (v kmsg.OffsetCommitValue, err error) {
	if err = v.ReadFrom(b); err == nil && v.Version > offsetValueVersion {
		err = fmt.Errorf("version %d of OffsetCommitValue is not known", v.Version)
	}
	return v, err
}

// ownFields returns the partition's number and when the offset expires; zero where the record does not say.
func ownFields(v *kmsg.OffsetCommitValue) (number kafka.PartitionNumber, expires time.Time) {
	if v.Version == 1 && v.ExpireTimestamp >= 0 {
		expires = time.UnixMilli(v.ExpireTimestamp)
	}
	v.UnknownTags.Each(func(tag uint32, value []byte) {
		switch {
		case tag == numberTag && len(value) == 4:
			number = kafka.PartitionNumber(binary.BigEndian.Uint32(value))
		case tag == expiresTag && len(value) == 8:
			expires = time.UnixMilli(int64(binary.BigEndian.Uint64(value)))
		}
	})
	return number, expires
}

func offsetKey(group string, tp kafka.TopicPartition) []byte {
	k := kmsg.OffsetCommitKey{Version: offsetKeyVersion, Group: group, Topic: tp.Topic, Partition: tp.Partition}
	return k.AppendTo(nil)
}

func offsetRecord(group string, tp kafka.TopicPartition, o offset) record.KeyValue {
	return record.KeyValue{Key: offsetKey(group, tp), Value: o.value().AppendTo(nil)}
}

func pendingRecord(group string, tp kafka.TopicPartition, producer kafka.ProducerID, p pendingOffset) record.KeyValue {
	v := p.value()
	v.UnknownTags.Set(pendingTag, kbin.AppendInt64(kbin.AppendInt64(nil, int64(p.transaction)), int64(p.rank)))
	kv := pendingTombstone(group, tp, producer)
	kv.Value = v.AppendTo(nil)
	return kv
}

func pendingTombstone(group string, tp kafka.TopicPartition, producer kafka.ProducerID) record.KeyValue {
	k := kmsg.OffsetCommitKey{Version: pendingKeyVersion, Group: group, Topic: tp.Topic, Partition: tp.Partition}
	return record.KeyValue{Key: kbin.AppendInt64(k.AppendTo(nil), int64(producer))}
}

func (o offset) value() *kmsg.OffsetCommitValue {
	v := &kmsg.OffsetCommitValue{
		Version: offsetValueVersion, Offset: int64(o.offset), LeaderEpoch: int32(o.leaderEpoch), Metadata: o.metadata,
		CommitTimestamp: o.committed.UnixMilli(), TopicID: o.topic,
	}
	if o.number != 0 {
		v.UnknownTags.Set(numberTag, binary.BigEndian.AppendUint32(nil, uint32(o.number)))
	}
	if !o.expires.IsZero() {
		v.UnknownTags.Set(expiresTag, binary.BigEndian.AppendUint64(nil, uint64(o.expires.UnixMilli())))
	}
	return v
}

func offsetTombstone(group string, tp kafka.TopicPartition) record.KeyValue {
	return record.KeyValue{Key: offsetKey(group, tp)}
}

func groupKey(group string) []byte {
	k := kmsg.GroupMetadataKey{Version: groupKeyVersion, Group: group}
	return k.AppendTo(nil)
}

func groupTombstone(group string) record.KeyValue {
	return record.KeyValue{Key: groupKey(group)}
}

// writeGroup writes down the group with its members and their assignments.
func (g *membership) writeGroup() {
	v := kmsg.GroupMetadataValue{
		Version: groupValueVersion, ProtocolType: g.protocolType, Generation: int32(g.generation),
		CurrentStateTimestamp: g.since.UnixMilli(),
	}
	if g.protocol != "" {
		v.Protocol = &g.protocol
	}
	if g.leader != "" {
		v.Leader = &g.leader
	}
	for _, m := range g.inOrder() {
		subscription, _ := m.protocol(g.protocol)
		v.Members = append(v.Members, kmsg.GroupMetadataValueMember{
			MemberID: m.id, InstanceID: m.instance, ClientID: m.client, ClientHost: m.host,
			RebalanceTimeoutMillis: int32(m.rebalanceTimeout.Milliseconds()),
			SessionTimeoutMillis:   int32(m.sessionTimeout.Milliseconds()),
			Subscription:           subscription, Assignment: m.assignment,
		})
	}
	g.recorded = true
	g.write(record.KeyValue{Key: groupKey(g.id), Value: v.AppendTo(nil)})
}

// Restore takes over what the records say. A group goes on without a record that can't be read: its members join again,
// and its other offsets are still good.
func (g *Group) Restore(now time.Time, rows []record.KeyValue) (partition.Outcome, error) {
	g.now = now
	var unreadable partition.UnreadableRows
	for _, kv := range rows {
		if err := g.restore(kv); err != nil {
			unreadable = append(unreadable, fmt.Errorf("group %q: %w", g.id, err))
		}
	}
	g.expireOffsets()
	if len(g.members) > g.o.MaxSize {
		g.prepareRebalance()
	}
	if len(unreadable) > 0 {
		return g.outcome(), unreadable
	}
	return g.outcome(), nil
}

func (g *Group) restore(kv record.KeyValue) error {
	if binary.BigEndian.Uint16(kv.Key) == groupKeyVersion {
		g.recorded = true
		var v kmsg.GroupMetadataValue
		err := v.ReadFrom(kv.Value)
		if err == nil && v.Version > groupValueVersion {
			err = fmt.Errorf("version %d of GroupMetadataValue is not known", v.Version)
		}
		if err != nil {
			return fmt.Errorf("read the record of the group: %w", err)
		}
		g.restoreGroup(&v)
		return nil
	}
	var k kmsg.OffsetCommitKey
	if err := k.ReadFrom(kv.Key); err != nil {
		return fmt.Errorf("read the key of an offset: %w", err)
	}
	v, err := readOffset(kv.Value)
	if err != nil {
		return fmt.Errorf("read the offset of %s-%d: %w", k.Topic, k.Partition, err)
	}
	o := offset{
		topic: v.TopicID, offset: kafka.Offset(v.Offset), leaderEpoch: kafka.NoEpoch, metadata: v.Metadata,
		committed: time.UnixMilli(v.CommitTimestamp),
	}
	o.number, o.expires = ownFields(&v)
	if v.Version >= 3 {
		o.leaderEpoch = kafka.LeaderEpoch(v.LeaderEpoch)
	}
	tp := kafka.TopicPartition{Topic: k.Topic, Partition: k.Partition}
	if k.Version != pendingKeyVersion {
		put(&g.offsets.committed, tp, o)
		return nil
	}
	var own kbin.Reader
	v.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == pendingTag {
			own.Src = value
		}
	})
	p := pendingOffset{o, kafka.TransactionNumber(own.Int64()), uint64(own.Int64())}
	if !own.Ok() {
		return fmt.Errorf("the pending offset of %s names no transaction", tp)
	}
	g.offsets.notePending(tp, kafka.ProducerID(binary.BigEndian.Uint64(kv.Key[len(kv.Key)-8:])), p)
	return nil
}

func (g *membership) restoreGroup(v *kmsg.GroupMetadataValue) {
	g.protocolType, g.generation = v.ProtocolType, kafka.GenerationID(v.Generation)
	if v.Protocol != nil {
		g.protocol = *v.Protocol
	}
	if v.Version >= 2 && v.CurrentStateTimestamp >= 0 {
		g.since = time.UnixMilli(v.CurrentStateTimestamp)
	}
	for _, w := range v.Members {
		m := &member{
			id: w.MemberID, instance: w.InstanceID, client: w.ClientID, host: w.ClientHost, assignment: w.Assignment,
			rebalanceTimeout: time.Duration(w.RebalanceTimeoutMillis) * time.Millisecond,
			sessionTimeout:   time.Duration(w.SessionTimeoutMillis) * time.Millisecond,
			protocols:        []kmsg.JoinGroupRequestProtocol{{Name: g.protocol, Metadata: w.Subscription}},
		}
		g.add(m)
		g.heard(m)
	}
	if len(v.Members) > 0 {
		g.state = stable
		if v.Leader != nil && g.members[*v.Leader] != nil {
			g.leader = *v.Leader
		}
	}
}
