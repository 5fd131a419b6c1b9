package partition

import (
	"iter"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

// An AbortedTransaction tells a consumer which records to leave out: those of the producer from the offset on, up to
// its next marker.
type AbortedTransaction struct {
	ProducerID  kafka.ProducerID
	FirstOffset kafka.Offset
}

// An Abort is what a tail or a store keeps of a marker that has aborted records.
type Abort struct {
	AbortedTransaction
	Stable kafka.Offset // no later marker aborts a record below it
}

// AbortOf returns what a batch has aborted; ok is false where that is nothing.
func AbortOf(b record.Batch) (a Abort, ok bool) {
	m, ok := b.Marker()
	return Abort{AbortedTransaction{m.ProducerID, m.First}, m.Stable}, ok && !m.Commit && m.First != kafka.NoOffset
}

// AbortedBelow returns what a reader has to know whose batches end at an offset. The aborts are those of the markers
// from its first batch on, in the order of the log. They are read only as far as needed, like Kafka's transaction
// index.
func AbortedBelow(end kafka.Offset, aborts iter.Seq[Abort]) (out []AbortedTransaction) {
	for a := range aborts {
		if a.Stable >= end {
			break
		}
		if a.FirstOffset < end {
			out = append(out, a.AbortedTransaction)
		}
	}
	return out
}
