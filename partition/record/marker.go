package record

import (
	"encoding/binary"

	"troupe/partition/kafka"
)

// A Marker ends a producer's transaction in one partition (KIP-98). It is the one record of a control batch.
//
// Its key is Kafka's: version i16, type i16. So is the beginning of its value: version i16, coordinator epoch i32.
// Behind that stand Number, First and Stable, 8 bytes each, which no client reads. With them a store can index aborted
// transactions from the markers alone.
type Marker struct {
	ProducerID       kafka.ProducerID
	ProducerEpoch    kafka.ProducerEpoch
	Commit           bool
	CoordinatorEpoch int32
	// Number is that of the transaction; 0 in an operator's marker.
	Number kafka.TransactionNumber
	// First is the offset of the transaction's first record; kafka.NoOffset where it has none in this partition.
	First kafka.Offset
	// Stable is an offset below which all transactions had ended before this marker.
	Stable kafka.Offset
}

const (
	markerKeyBytes   = 4
	markerValueBytes = 30
)

// Batch returns the marker as a control batch, with a timestamp in milliseconds since 1970.
func (m *Marker) Batch(timestamp int64) Batch {
	be := binary.BigEndian
	key, value := make([]byte, markerKeyBytes), make([]byte, 2, markerValueBytes)
	if m.Commit {
		key[3] = 1
	}
	value = be.AppendUint32(value, uint32(m.CoordinatorEpoch))
	value = be.AppendUint64(value, uint64(m.Number))
	value = be.AppendUint64(value, uint64(m.First))
	value = be.AppendUint64(value, uint64(m.Stable))
	b := Builder{Transactional: true, Control: true, Producer: &Producer{m.ProducerID, m.ProducerEpoch, -1}}
	b.Add(Record{Timestamp: timestamp, Key: key, Value: value})
	batch, _ := b.Build() // only a codec can fail
	return batch
}

// Marker returns the marker in a batch; ok is false where it holds none that Marker.Batch has written.
func (b Batch) Marker() (m Marker, ok bool) {
	if !b.IsControl() || b.Codec() != None {
		return m, false
	}
	var r Record
	err := r.read(&fieldReader{b: b[HeaderSize:]}, b)
	if err != nil || len(r.Key) != markerKeyBytes || len(r.Value) < markerValueBytes {
		return m, false
	}
	be := binary.BigEndian
	return Marker{
		ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch(), Commit: r.Key[3] == 1,
		CoordinatorEpoch: int32(be.Uint32(r.Value[2:])), Number: kafka.TransactionNumber(be.Uint64(r.Value[6:])),
		First: kafka.Offset(be.Uint64(r.Value[14:])), Stable: kafka.Offset(be.Uint64(r.Value[22:])),
	}, true
}
