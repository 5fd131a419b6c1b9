package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// Produce, versions 3-13. v3 batches of magic 2. v4 KAFKA_STORAGE_ERROR. v5 log start offset. v7 zstd (KIP-110). v8
// messages (KIP-467). v9 flexible. v10 the current leader in the answer (KIP-951). v11 TRANSACTION_ABORTABLE. v12 adds
// the partition to the transaction (KIP-890). v13 topic ids (KIP-516). With acks=0 there is no answer; where such a
// request fails, the connection is closed, as in Kafka, so that the client asks for metadata again.
func produce(r *Request) {
	p := &producing{r: r, q: r.Body.(*kmsg.ProduceRequest), response: kmsg.NewPtrProduceResponse()}
	r.calls.order.requests++
	refusal := p.refuse()
	if p.q.Acks != int16(kafka.AcksNone) {
		r.setTimeout(p.q.TimeoutMillis)
	}
	n := 0
	for i := range p.q.Topics {
		t := &p.q.Topics[i]
		a := kmsg.NewProduceResponseTopic()
		a.Topic, a.TopicID = t.Topic, t.TopicID
		a.Partitions = make([]kmsg.ProduceResponseTopicPartition, len(t.Partitions))
		p.response.Topics = append(p.response.Topics, a)
		known, err := topicBy(r.image(), t.Topic, t.TopicID, r.Version >= 13)
		switch {
		case refusal != nil:
			err = refusal
		case known != nil && known.Internal && r.ClientID != adminClient:
			err = kafka.Errorf(kerr.InvalidTopicException, "%s is a topic of the cluster itself", known.Name)
		}
		for j := range t.Partitions {
			out := &a.Partitions[j]
			*out = kmsg.NewProduceResponseTopicPartition()
			out.Partition, out.BaseOffset = t.Partitions[j].Partition, -1
			p.append(known, out, r.batches[n], err)
			n++
		}
	}
	r.whenAnswered(p.finish)
}

// adminClient is the client id that may write to internal topics, as in Kafka.
const adminClient = "__admin_client"

// producing is a produce request whose partitions have not all answered.
type producing struct {
	r        *Request
	q        *kmsg.ProduceRequest
	response *kmsg.ProduceResponse
	failed   error // the last refusal, for acks=0
}

// refuse says why nothing of the request may be appended, where a batch of it is transactional. As in Kafka, such a
// request needs a transactional id.
func (p *producing) refuse() error {
	isTransactional := func(b checkedBatch) bool { return b.err == nil && b.batch.IsTransactional() }
	switch {
	case !slices.ContainsFunc(p.r.batches, isTransactional):
		return nil
	case p.q.TransactionID == nil:
		return kafka.Errorf(kerr.TransactionalIDAuthorizationFailed, "a transactional batch without a transactional id")
	case p.q.Acks == int16(kafka.AcksNone): // nothing would bound how many of them wait for their coordinators
		return kafka.Errorf(kerr.InvalidRequiredAcks, "a transactional batch can't be sent with acks=0")
	}
	return p.r.checkTransactions()
}

// append sends one batch to its leader.
func (p *producing) append(t *metadata.Topic, out *kmsg.ProduceResponseTopicPartition, b checkedBatch, err error) {
	var l messages.Leader
	if err == nil {
		l, err = p.r.leaderFor(t, out.Partition)
	}
	acks := kafka.Acks(p.q.Acks)
	if err == nil && (acks < kafka.AcksAll || acks > kafka.AcksLeader) {
		err = kerr.InvalidRequiredAcks
	}
	if err == nil {
		err = b.err
	}
	if err == nil && t.Internal && b.batch.IsTransactional() {
		err = kafka.Errorf(kerr.InvalidTopicException, "%s takes part in no transaction", t.Name)
	}
	if len(b.batch) == 0 || err != nil && !comesAgain(err) { // it takes no place in the order
		p.answer(t, out, nil, err)
		return
	}
	order, behind := p.r.calls.order, false
	sent := order.sent(t.Partitions[out.Partition].Number, b.batch)
	if err == nil {
		behind, err = order.admit(sent, l.Replica, acks)
	}
	if err != nil {
		order.refused(sent, err)
		p.answer(t, out, nil, err)
		return
	}
	question := partition.Produce{Batch: b.batch, Acks: acks, Behind: behind}
	if b.batch.IsTransactional() {
		question.TransactionalID, question.Adds = *p.q.TransactionID, p.r.Version >= 12
	}
	if acks == kafka.AcksNone {
		if p.r.view.IsFull(l.Broker) && !t.Internal { // the replica would drop it, and has nobody to tell
			p.answer(t, out, nil, kerr.KafkaStorageError)
			return
		}
		p.r.env.System.Root().Send(l.Replica, messages.Ask(question, messages.ReplyTo{}))
		return
	}
	p.r.ask(l.Replica, envelope(question), func(value any, err error) {
		order.answered(sent, err)
		produced, _ := value.(*partition.Produced)
		p.answer(t, out, produced, err)
	})
}

func (p *producing) answer(
	t *metadata.Topic, out *kmsg.ProduceResponseTopicPartition, produced *partition.Produced, err error,
) {
	if err != nil {
		p.failed = err
		out.ErrorCode = p.r.transactionCode(err, 0, 11)
		out.ErrorMessage = detail(err)
		out.ErrorRecords = blamed(err)
		if produced != nil {
			out.LogStartOffset = int64(produced.LogStartOffset)
		}
		if out.ErrorCode == kerr.NotLeaderForPartition.Code && t != nil {
			p.hint(t, out)
		}
	} else {
		out.BaseOffset, out.LogAppendTime = int64(produced.BaseOffset), produced.LogAppendTime
		out.LogStartOffset = int64(produced.LogStartOffset)
	}
}

// blamed are the records for which a batch is refused (KIP-467).
func blamed(err error) (out []kmsg.ProduceResponseTopicPartitionErrorRecord) {
	for _, e := range record.RecordErrors(err) {
		r := kmsg.NewProduceResponseTopicPartitionErrorRecord()
		r.RelativeOffset, r.ErrorMessage = e.Index, &e.Message
		out = append(out, r)
	}
	return out
}

// hint says who leads the partition now (KIP-951).
func (p *producing) hint(t *metadata.Topic, out *kmsg.ProduceResponseTopicPartition) {
	l, b := p.r.leaderNow(t, out.Partition)
	out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = int32(l.Broker), int32(l.Epoch)
	if b == nil || slices.ContainsFunc(p.response.Brokers,
		func(known kmsg.ProduceResponseBroker) bool { return known.NodeID == int32(b.ID) }) {
		return
	}
	n := kmsg.NewProduceResponseBroker()
	n.NodeID, n.Host, n.Port, n.Rack = int32(b.ID), b.Host, b.Port, rackOf(b)
	p.response.Brokers = append(p.response.Brokers, n)
}

func (p *producing) finish() {
	switch {
	case p.q.Acks != int16(kafka.AcksNone):
		p.r.respond(p.response)
	case p.failed != nil:
		p.r.finish(nil, "a produce request with acks=0 failed: "+p.failed.Error())
	default:
		p.r.finish(nil, "")
	}
}
