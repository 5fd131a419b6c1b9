package txn

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
)

// A record of __transaction_state is Kafka's: TransactionLogKey 0 and TransactionLogValue 1. What troupe needs beyond
// that is in one tagged field, which Kafka's tools skip (KIP-482). It is the last tag that takes two bytes.
const (
	valueVersion = 1
	ownTag       = 1<<14 - 1
)

// stringMax is how long a string may be in a record, whose length takes two bytes.
const stringMax = math.MaxInt16

// A row is what is recorded of a transactional id.
type row struct {
	state    kmsg.TransactionState
	producer Producer // that the client has, or is to get
	// before is what the client had before that. It may ask for the present one, since the answer may have been lost.
	// It is NoProducer once a transaction has begun, and where another client has taken over.
	before         Producer
	timeout        time.Duration
	began, updated int64 // in milliseconds since 1970; began is -1 where the producer has had no transaction

	// Of the transaction that is under way, or was last:
	number     kafka.TransactionNumber
	partitions []partition.Participant // by number
	groups     []string
	marker     Producer // that its markers have
	isImposed  bool     // the coordinator has aborted it, and not the client
}

func (r *row) isEnding() bool { return r.state == prepareCommit || r.state == prepareAbort }

// hasEnded tells whether a transaction is decided, and neither another one nor another producer has come since.
func (r *row) hasEnded() bool { return r.state != empty && r.state != ongoing }

func (r *row) commits() bool { return r.state == prepareCommit || r.state == completeCommit }

// KeyOf returns the transactional id that a record belongs to; ok is false for a record of another kind.
func KeyOf(key []byte) (id string, ok bool) {
	var k kmsg.TxnMetadataKey
	err := k.ReadFrom(key)
	return k.TransactionalID, err == nil && k.Version == 0
}

func keyOf(id string) []byte { return (&kmsg.TxnMetadataKey{TransactionalID: id}).AppendTo(nil) }

func (r *row) encode() []byte {
	v := kmsg.NewTxnMetadataValue()
	v.Version, v.ProducerID, v.ProducerEpoch = valueVersion, int64(r.producer.ID), int16(r.producer.Epoch)
	v.State, v.TimeoutMillis = r.state, int32(r.timeout.Milliseconds())
	v.StartTimestamp, v.LastUpdateTimestamp = r.began, r.updated
	own := kbin.AppendBool(kbin.AppendVarlong(nil, int64(r.number)), r.isImposed)
	for _, p := range []Producer{r.before, r.marker} {
		own = kbin.AppendInt16(kbin.AppendVarlong(own, int64(p.ID)), int16(p.Epoch))
	}
	for _, p := range r.partitions {
		if n := len(v.Topics); n == 0 || v.Topics[n-1].Topic != p.Name.Topic {
			v.Topics = append(v.Topics, kmsg.TxnMetadataValueTopic{Topic: p.Name.Topic})
		}
		t := &v.Topics[len(v.Topics)-1]
		t.Partitions, own = append(t.Partitions, p.Name.Partition), kbin.AppendUvarint(own, uint32(p.Number))
	}
	own = kbin.AppendCompactArrayLen(own, len(r.groups))
	for _, g := range r.groups {
		own = kbin.AppendString(own, g)
	}
	v.UnknownTags.Set(ownTag, own)
	return v.AppendTo(nil)
}

func (r *row) decode(value []byte) error {
	var v kmsg.TxnMetadataValue
	if err := v.ReadFrom(value); err != nil {
		return fmt.Errorf("read the row: %w", err)
	}
	if v.Version != valueVersion || v.State < empty || v.State > completeAbort {
		return fmt.Errorf("the row has version %d and state %d, which this version does not know", v.Version, v.State)
	}
	r.producer = Producer{kafka.ProducerID(v.ProducerID), kafka.ProducerEpoch(v.ProducerEpoch)}
	r.state, r.timeout = v.State, time.Duration(v.TimeoutMillis)*time.Millisecond
	r.began, r.updated = v.StartTimestamp, v.LastUpdateTimestamp
	var own kbin.Reader
	v.UnknownTags.Each(func(tag uint32, field []byte) {
		if tag == ownTag {
			own.Src = field
		}
	})
	r.number, r.isImposed = kafka.TransactionNumber(own.Varlong()), own.Bool()
	for _, p := range []*Producer{&r.before, &r.marker} {
		*p = Producer{kafka.ProducerID(own.Varlong()), kafka.ProducerEpoch(own.Int16())}
	}
	for _, t := range v.Topics {
		for _, index := range t.Partitions {
			r.partitions = append(r.partitions, partition.Participant{
				Number: kafka.PartitionNumber(own.Uvarint()),
				Name:   kafka.TopicPartition{Topic: t.Topic, Partition: index},
			})
		}
	}
	for range own.CompactArrayLen() {
		r.groups = append(r.groups, own.String())
	}
	if !own.Ok() {
		return errors.New("the row lacks troupe's own fields")
	}
	return nil
}
