package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/kafka"
	"troupe/partition/txn"
)

// InitProducerId, versions 0-5. v2 flexible. v3 producer id and epoch of a producer that bumps its epoch (KIP-360). v4
// PRODUCER_FENCED (KIP-588). v5 transactions (KIP-890).
func initProducerID(r *Request) {
	q := r.Body.(*kmsg.InitProducerIDRequest)
	done := func(p txn.Producer, err error) {
		r.respond(&kmsg.InitProducerIDResponse{
			ErrorCode: r.transactionCode(err, 4, 5), ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch),
		})
	}
	current := producerOf(q.ProducerID, q.ProducerEpoch)
	switch id := q.TransactionalID; {
	case id != nil && *id == "", (current.ID == kafka.NoProducer) != (current.Epoch == -1): // KIP-360: both or none
		done(txn.NoProducer, kerr.InvalidRequest)
	case id == nil:
		r.freshProducerID(done, func(fresh kafka.ProducerID) { done(txn.Producer{ID: fresh}, nil) })
	default:
		r.freshProducerID(done, func(fresh kafka.ProducerID) {
			body := &txn.Init{TimeoutMillis: q.TransactionTimeoutMillis, Current: current, FreshID: fresh}
			r.askForProducer(*id, body, done)
		})
	}
}

func producerOf(id int64, epoch int16) txn.Producer {
	return txn.Producer{ID: kafka.ProducerID(id), Epoch: kafka.ProducerEpoch(epoch)}
}

// freshProducerID gets an id that nobody has from the controller, and calls next with it; or failed.
func (r *Request) freshProducerID(failed func(txn.Producer, error), next func(kafka.ProducerID)) {
	r.askController(kmsg.NewPtrInitProducerIDRequest(), func(value any, err error) {
		switch {
		case err == nil:
			next(kafka.ProducerID(value.(*kmsg.InitProducerIDResponse).ProducerID))
		case kafka.Code(err) == kerr.NotController.Code:
			failed(txn.NoProducer, kerr.CoordinatorLoadInProgress) // what clients repeat here
		default:
			failed(txn.NoProducer, err)
		}
	})
}

// askForProducer asks the machine of a transactional id what is answered with a producer.
func (r *Request) askForProducer(id string, body any, done func(txn.Producer, error)) {
	r.askTransaction(id, body, func(value any, err error) {
		if p, ok := value.(*txn.Producer); ok {
			done(*p, nil)
			return
		}
		done(txn.NoProducer, err)
	})
}
