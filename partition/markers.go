package partition

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

// An Ending says how a transaction ends. Its coordinator tells each participant, and again until that has answered.
type Ending struct {
	ProducerID    kafka.ProducerID
	ProducerEpoch kafka.ProducerEpoch // the producer's lower epochs are fenced from then on
	Number        kafka.TransactionNumber
	Commit        bool
}

// EndTransaction asks a partition's leader for a transaction's marker. Answer: nil, once the marker is applied: whoever
// takes the transactional id over then reads up to the last stable offset. A number ends only once here, since a second
// marker could end the producer's next transaction.
//
// Only a replica that does not lead refuses it. The decision stands, whatever min.insync.replicas or a full disk say.
type EndTransaction struct{ Ending }

func (q *EndTransaction) ask(p *Partition, now time.Time, who Ticket) {
	switch {
	case !p.serving:
		p.answer(who, nil, errNotLeader)
	case !p.producer(q.ProducerID).hasEnded(q.Number):
		p.appendMarker(now, q.Ending, 0, who)
	case p.state.producers[q.ProducerID].hasEnded(q.Number):
		p.answer(who, nil, nil)
	default: // the marker is on its way
		p.waiting.markers = insert(p.waiting.markers, waiting{p.logEnd, who, nil})
	}
}

// WriteMarker asks a partition's leader to end whatever a producer has open there. It is an operator's means against a
// transaction that hangs (WriteTxnMarkers, KIP-664). Answer: nil, once the marker is applied.
type WriteMarker struct {
	ProducerID       kafka.ProducerID
	ProducerEpoch    kafka.ProducerEpoch
	Commit           bool
	CoordinatorEpoch int32
	// RaisesEpoch says that the marker's epoch has to be above that of the open transaction (KIP-1228).
	RaisesEpoch bool
}

// ask makes the checks of Kafka's ProducerAppendInfo.appendEndTxnMarker.
func (q *WriteMarker) ask(p *Partition, now time.Time, who Ticket) {
	switch known := p.producer(q.ProducerID); {
	case !p.serving:
		p.answer(who, nil, errNotLeader)
	case known != nil && q.ProducerEpoch < known.epoch,
		known != nil && q.ProducerEpoch == known.epoch && q.RaisesEpoch && known.isOpen:
		p.answer(who, nil, kerr.InvalidProducerEpoch)
	case known != nil && known.hasMarker && q.CoordinatorEpoch < known.coordinatorEpoch:
		p.answer(who, nil, kerr.TransactionCoordinatorFenced)
	default:
		e := Ending{ProducerID: q.ProducerID, ProducerEpoch: q.ProducerEpoch, Commit: q.Commit}
		p.appendMarker(now, e, q.CoordinatorEpoch, who)
	}
}

// appendMarker appends a marker in front of all batches that wait: these may wait for it. Neither of its epochs is
// below what the producer has had here.
func (p *Partition) appendMarker(now time.Time, e Ending, coordinatorEpoch int32, who Ticket) {
	m := record.Marker{
		ProducerID: e.ProducerID, ProducerEpoch: e.ProducerEpoch, Commit: e.Commit, CoordinatorEpoch: coordinatorEpoch,
		Number: e.Number, First: kafka.NoOffset, Stable: p.state.firstOpen(),
	}
	if known := p.producer(e.ProducerID); known != nil {
		m.ProducerEpoch = max(m.ProducerEpoch, known.epoch)
		if known.hasMarker {
			m.CoordinatorEpoch = max(m.CoordinatorEpoch, known.coordinatorEpoch)
		}
		if known.isOpen {
			m.First = known.opened
		}
	}
	if p.proposeBatch(m.Batch(now.UnixMilli())) != nil {
		p.answer(who, nil, errNotLeader)
		return
	}
	p.waiting.markers = insert(p.waiting.markers, waiting{p.logEnd, who, nil})
}

// DescribeProducers asks a partition's leader what it knows of producers (KIP-664). Answer: *Producers.
type DescribeProducers struct{}

// Producers answers DescribeProducers, in the order of the ids.
type Producers struct{ Active []ActiveProducer }

// An ActiveProducer is what is applied of one producer. A number that it does not have is -1.
type ActiveProducer struct {
	ID               kafka.ProducerID
	Epoch            kafka.ProducerEpoch
	LastSequence     kafka.Sequence
	LastTimestamp    int64        // of its last batch or marker, in milliseconds since 1970
	CoordinatorEpoch int32        // of its last marker
	OpenedAt         kafka.Offset // where its open transaction begins
}

func (q *DescribeProducers) ask(p *Partition, _ time.Time, who Ticket) {
	p.confirm(kafka.NoEpoch, q, who)
}

func (*DescribeProducers) answerProven(p *Partition, who Ticket) {
	out := &Producers{}
	for _, id := range slices.Sorted(maps.Keys(p.state.producers)) {
		known := p.state.producers[id]
		a := ActiveProducer{id, known.epoch, -1, known.lastTimestamp, -1, kafka.NoOffset}
		if n := len(known.batches); n > 0 {
			a.LastSequence = known.batches[n-1].last
		}
		if known.hasMarker {
			a.CoordinatorEpoch = known.coordinatorEpoch
		}
		if known.isOpen {
			a.OpenedAt = known.opened
		}
		out.Active = append(out.Active, a)
	}
	p.answer(who, out, nil)
}
