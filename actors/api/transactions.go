package api

import (
	"cmp"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/group"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/txn"
)

// errNoTransactions answers whatever belongs to a transaction, while a broker is of a version without them. It has to
// be an error after which clients give up: Java's producer and librdkafka take this one as fatal, and repeat
// COORDINATOR_NOT_AVAILABLE and its like for ever.
var errNoTransactions = kafka.Errorf(kerr.TransactionalIDAuthorizationFailed,
	"transactions are served once all brokers run a version of troupe that has them")

// checkTransactions tells whether the cluster serves transactions.
func (r *Request) checkTransactions() error {
	if r.image().Level() < metadata.TransactionLevel {
		return errNoTransactions
	}
	// An earlier version has let clients make a topic of that name, and anybody may write to that one.
	if t := r.image().Topic(metadata.TransactionsTopic); t != nil && !t.Internal {
		return kafka.Errorf(kerr.TransactionalIDAuthorizationFailed,
			"transactions are not served while %s is a topic that a client has made; delete it", t.Name)
	}
	return nil
}

// askTransaction asks the machine of a transactional id.
func (r *Request) askTransaction(id string, body any, done func(value any, err error)) {
	switch err := r.checkTransactions(); {
	case err != nil:
		done(nil, err)
	case id == "":
		done(nil, kerr.InvalidRequest)
	default:
		r.askMachine(metadata.TransactionsTopic, id, body, done)
	}
}

// transactionCode is errCode for a request that knows PRODUCER_FENCED (KIP-588) and TRANSACTION_ABORTABLE (KIP-890)
// from these versions on.
func (r *Request) transactionCode(err error, fencedSince, abortableSince int16) int16 {
	switch {
	case r.Version < fencedSince && errors.Is(err, kerr.ProducerFenced):
		err = kerr.InvalidProducerEpoch
	case r.Version < abortableSince && errors.Is(err, kerr.TransactionAbortable):
		err = kerr.InvalidTxnState
	}
	return r.errCode(err)
}

// AddPartitionsToTxn, versions 0-5. v2 PRODUCER_FENCED. v3 flexible. v4 many transactions, which may only be verified:
// that is for Kafka's brokers (KIP-890). v5 TRANSACTION_ABORTABLE.
func addPartitionsToTxn(r *Request) {
	q := r.Body.(*kmsg.AddPartitionsToTxnRequest)
	if r.Version < 4 {
		only := kmsg.AddPartitionsToTxnRequestTransaction{
			TransactionalID: q.TransactionalID, ProducerID: q.ProducerID, ProducerEpoch: q.ProducerEpoch,
		}
		for _, t := range q.Topics {
			only.Topics = append(only.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic(t))
		}
		q.Transactions = append(q.Transactions, only)
	}
	response := kmsg.NewPtrAddPartitionsToTxnResponse()
	response.Transactions = make([]kmsg.AddPartitionsToTxnResponseTransaction, len(q.Transactions))
	for i := range q.Transactions {
		addPartitions(r, &q.Transactions[i], &response.Transactions[i])
	}
	r.whenAnswered(func() {
		for i := 0; r.Version < 4 && i < len(response.Transactions[0].Topics); i++ {
			t := response.Transactions[0].Topics[i]
			old := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				old.Partitions = append(old.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition(p))
			}
			response.Topics = append(response.Topics, old)
		}
		r.respond(response)
	})
}

// addPartitions adds all partitions to one transaction, or none.
func addPartitions(
	r *Request, q *kmsg.AddPartitionsToTxnRequestTransaction, out *kmsg.AddPartitionsToTxnResponseTransaction,
) {
	join := &partition.Join{
		TransactionalID: q.TransactionalID, ProducerID: kafka.ProducerID(q.ProducerID),
		ProducerEpoch: kafka.ProducerEpoch(q.ProducerEpoch), Adds: !q.VerifyOnly,
	}
	answer := func(_ any, err error) {
		out.TransactionalID = q.TransactionalID
		for _, t := range q.Topics {
			a := kmsg.AddPartitionsToTxnResponseTransactionTopic{Topic: t.Topic}
			for _, index := range t.Partitions {
				_, own := r.participant(t.Topic, index)
				a.Partitions = append(a.Partitions, kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{
					Partition: index, ErrorCode: r.transactionCode(cmp.Or(own, err), 2, 5),
				})
			}
			out.Topics = append(out.Topics, a)
		}
	}
	for _, t := range q.Topics {
		for _, index := range t.Partitions {
			p, err := r.participant(t.Topic, index)
			if err != nil {
				answer(nil, kerr.OperationNotAttempted)
				return
			}
			join.Partitions = append(join.Partitions, p)
		}
	}
	r.askTransaction(q.TransactionalID, join, answer)
}

// participant finds a partition that a client names for a transaction. Internal logs take no markers.
func (r *Request) participant(topic string, index int32) (partition.Participant, error) {
	name := kafka.TopicPartition{Topic: topic, Partition: index}
	switch p := r.image().Partition(name); {
	case p == nil:
		return partition.Participant{}, kerr.UnknownTopicOrPartition
	case r.image().Topic(topic).Internal:
		return partition.Participant{}, kerr.TopicAuthorizationFailed
	default:
		return partition.Participant{Number: p.Number, Name: name}, nil
	}
}

// AddOffsetsToTxn, versions 0-4. v2 PRODUCER_FENCED. v3 flexible. v4 TRANSACTION_ABORTABLE (KIP-890). The topic of
// groups is made first: the transaction can't end before the group has answered.
func addOffsetsToTxn(r *Request) {
	q := r.Body.(*kmsg.AddOffsetsToTxnRequest)
	done := func(_ any, err error) {
		r.respond(&kmsg.AddOffsetsToTxnResponse{ErrorCode: r.transactionCode(err, 2, 4)})
	}
	r.withTopicOf(r.env.machineOf(groupKey), func() {
		if r.image().Topic(metadata.OffsetsTopic) == nil {
			done(nil, kerr.CoordinatorLoadInProgress)
			return
		}
		r.askTransaction(q.TransactionalID, &partition.Join{
			TransactionalID: q.TransactionalID, ProducerID: kafka.ProducerID(q.ProducerID),
			ProducerEpoch: kafka.ProducerEpoch(q.ProducerEpoch), Groups: []string{q.Group}, Adds: true,
		}, done)
	})
}

// EndTxn, versions 0-5. v2 PRODUCER_FENCED. v3 flexible. v4 TRANSACTION_ABORTABLE. v5 a new epoch for each transaction
// (KIP-890).
func endTxn(r *Request) {
	q := r.Body.(*kmsg.EndTxnRequest)
	done := func(p txn.Producer, err error) {
		r.respond(&kmsg.EndTxnResponse{
			ErrorCode: r.transactionCode(err, 2, 4), ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch),
		})
	}
	end := func(fresh kafka.ProducerID) {
		r.askForProducer(q.TransactionalID, &txn.End{
			Producer: producerOf(q.ProducerID, q.ProducerEpoch), Commit: q.Commit, RaisesEpoch: r.Version >= 5,
			FreshID: fresh,
		}, done)
	}
	if r.Version >= 5 && q.ProducerEpoch == txn.LastEpoch {
		r.freshProducerID(done, end)
		return
	}
	end(kafka.NoProducer)
}

// TxnOffsetCommit, versions 0-6. v2 leader epoch. v3 flexible; the member (KIP-447). v4 TRANSACTION_ABORTABLE. v5 adds
// the group to the transaction (KIP-890). v6 topic ids (KIP-1319). It is served as an OffsetCommit of version 9, or of
// version 10 by ids.
func txnOffsetCommit(r *Request) {
	q := r.Body.(*kmsg.TxnOffsetCommitRequest)
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Version, commit.Group = 9, q.Group
	commit.Generation, commit.MemberID, commit.InstanceID = q.Generation, q.MemberID, q.InstanceID
	if r.Version >= 6 {
		commit.Version = 10
	}
	for _, t := range q.Topics {
		a := kmsg.OffsetCommitRequestTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			a.Partitions = append(a.Partitions, kmsg.OffsetCommitRequestTopicPartition{
				Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata,
			})
		}
		commit.Topics = append(commit.Topics, a)
	}
	r.commitOffsets(commit, &group.Transaction{
		TransactionalID: q.TransactionalID, ProducerID: kafka.ProducerID(q.ProducerID),
		ProducerEpoch: kafka.ProducerEpoch(q.ProducerEpoch), Adds: r.Version >= 5,
	}, func(answers []kmsg.OffsetCommitResponseTopic) {
		response := kmsg.NewPtrTxnOffsetCommitResponse()
		for _, t := range answers {
			a := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
			for _, p := range t.Partitions {
				if p.ErrorCode == kerr.CoordinatorLoadInProgress.Code && r.Version < 2 { // KAFKA-7296
					p.ErrorCode = kerr.CoordinatorNotAvailable.Code
				}
				p.ErrorCode = r.transactionCode(kerr.ErrorForCode(p.ErrorCode), 0, 4)
				a.Partitions = append(a.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition(p))
			}
			response.Topics = append(response.Topics, a)
		}
		r.respond(response)
	})
}
