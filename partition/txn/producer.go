package txn

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
)

// A Producer is the id and the epoch with which a client writes. It answers Init and End.
type Producer struct {
	ID    kafka.ProducerID
	Epoch kafka.ProducerEpoch
}

// NoProducer is what a client has before its first Init.
var NoProducer = Producer{kafka.NoProducer, -1}

// LastEpoch is the highest that a client gets. The one above is for the markers that fence it.
const LastEpoch = math.MaxInt16 - 1

// Init is an InitProducerId: a client takes the transactional id over, or has its own epoch raised (KIP-360). A
// transaction that is under way is aborted first. Answer: *Producer, once no transaction is open anywhere.
type Init struct {
	TimeoutMillis int32
	Current       Producer // that the client has, or NoProducer
	// FreshID is a producer id that nobody has. It is used for a new transactional id, and where the epochs run out.
	FreshID kafka.ProducerID
}

func (m *Machine) init(q *Init) (any, error) {
	timeout := time.Duration(q.TimeoutMillis) * time.Millisecond
	isRepeated := m.exists && q.Current != NoProducer && q.Current == m.before
	switch {
	case m.id == "" || len(m.id) > stringMax:
		return nil, kafka.Errorf(kerr.InvalidRequest, "a transactional id has 1 to %d bytes", stringMax)
	case timeout <= 0 || timeout > m.o.TimeoutMax:
		return nil, kafka.Errorf(kerr.InvalidTransactionTimeout,
			"the time-out must be 1 to %d ms (transaction.max.timeout.ms)", m.o.TimeoutMax.Milliseconds())
	case m.exists && q.Current != NoProducer && q.Current != m.producer && !isRepeated:
		return nil, kerr.ProducerFenced
	case m.state == ongoing:
		m.abort(q.Current)
		return m.init(q)
	case m.isEnding():
		return nil, errEarly
	case isRepeated: // its epoch is raised already
	case !m.exists || m.producer.Epoch >= LastEpoch:
		m.producer = Producer{ID: q.FreshID}
	default:
		m.producer.Epoch++
	}
	m.state, m.timeout, m.before, m.began = empty, timeout, q.Current, -1
	m.write()
	return m.handOut(q.FreshID), nil
}

// raiseEpoch fences the present epoch. Heir is who may ask for the next one: the present producer, or nobody.
func (m *Machine) raiseEpoch(heir Producer) {
	m.producer.Epoch++
	m.before = heir
}

// handOut returns the producer for a client. Where the epochs have run out it gets another id first.
func (m *Machine) handOut(fresh kafka.ProducerID) *Producer {
	if m.producer.Epoch > LastEpoch {
		m.producer = Producer{ID: fresh}
		m.write()
	}
	return new(m.producer)
}

// check refuses a client that is not the present producer.
func (m *Machine) check(p Producer) error {
	switch {
	case !m.exists || p.ID != m.producer.ID:
		return kerr.InvalidProducerIDMapping
	case p.Epoch != m.producer.Epoch || p.Epoch > LastEpoch:
		return kerr.ProducerFenced
	}
	return nil
}
