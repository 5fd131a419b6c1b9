package api

import (
	"cmp"
	"maps"
	"regexp"
	"regexp/syntax"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/txn"
)

// transactionStates are the states of transactions, by the names that Kafka's tools use (KIP-664).
var transactionStates = []string{
	"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence",
}

// ListTransactions, versions 0-2 (KIP-664). v1 a least duration (KIP-994). v2 a pattern of transactional ids
// (KIP-1152).
func listTransactions(r *Request) {
	q := r.Body.(*kmsg.ListTransactionsRequest)
	response := kmsg.NewPtrListTransactionsResponse()
	pattern, ok := compile(q.TransactionalIDPattern)
	if !ok {
		r.refuse(response, &response.ErrorCode, kerr.InvalidRegularExpression)
		return
	}
	q.StateFilters = onlyOnce(q.StateFilters, itself)
	for _, state := range q.StateFilters {
		if !slices.Contains(transactionStates, state) {
			response.UnknownStateFilters = append(response.UnknownStateFilters, state)
		}
	}
	slices.Sort(q.StateFilters)
	slices.Sort(q.ProducerIDFilters)
	var listed []kmsg.ListTransactionsResponseTransactionState
	now := r.env.System.Now().UnixMilli()
	r.askAllMachines(metadata.TransactionsTopic, &txn.Describe{}, func(value any) {
		d := value.(*txn.Description)
		state := transactionStates[d.State]
		if passes(q.StateFilters, state) && passes(q.ProducerIDFilters, int64(d.Producer.ID)) &&
			(q.DurationFilterMillis < 0 || now-d.BeganMillis > q.DurationFilterMillis) &&
			(pattern == nil || pattern.MatchString(d.TransactionalID)) {
			listed = append(listed, kmsg.ListTransactionsResponseTransactionState{
				TransactionalID: d.TransactionalID, ProducerID: int64(d.Producer.ID), TransactionState: state,
			})
		}
	}, func(err error) {
		slices.SortFunc(listed, func(a, b kmsg.ListTransactionsResponseTransactionState) int {
			return cmp.Compare(a.TransactionalID, b.TransactionalID)
		})
		response.TransactionStates = listed
		r.refuse(response, &response.ErrorCode, err)
	})
}

// passes tells whether a sorted filter has a value, or is empty.
func passes[T cmp.Ordered](filter []T, value T) bool {
	_, has := slices.BinarySearch(filter, value)
	return has || len(filter) == 0
}

// A regular expression is bounded, in its text and in its instructions. Kafka has no bound; but three bytes, such as
// \pL, are parsed to kilobytes, and x{1000} is compiled to 170 kB.
const (
	patternBytesMax        = 255
	patternInstructionsMax = 2000
)

// compile returns a regular expression of RE2 that has to match a whole text; nil where there is none.
func compile(text *string) (pattern *regexp.Regexp, ok bool) {
	if text == nil || *text == "" {
		return nil, true
	}
	if len(*text) > patternBytesMax {
		return nil, false
	}
	parsed, err := syntax.Parse(*text, syntax.Perl)
	if err != nil || instructions(parsed) > patternInstructionsMax {
		return nil, false
	}
	pattern, err = regexp.Compile("^(?:" + parsed.String() + ")$")
	return pattern, err == nil
}

// instructions is about how many a regular expression is compiled to.
func instructions(e *syntax.Regexp) int {
	n := 1
	if e.Op == syntax.OpLiteral {
		n = len(e.Rune)
	}
	for _, sub := range e.Sub {
		n += instructions(sub) * max(1, e.Min, e.Max)
	}
	return n
}

// DescribeTransactions, version 0 (KIP-664).
func describeTransactions(r *Request) {
	ids := onlyOnce(r.Body.(*kmsg.DescribeTransactionsRequest).TransactionalIDs, itself)
	states := make([]kmsg.DescribeTransactionsResponseTransactionState, len(ids))
	for i, id := range ids {
		states[i].TransactionalID, states[i].ErrorCode = id, kerr.TransactionalIDNotFound.Code
	}
	same := slices.Repeat([]any{&txn.Describe{}}, len(ids))
	r.askMachines(keysAsk{metadata.TransactionsTopic, ids, same, func(i int, value any, err error) {
		if d, ok := value.(*txn.Description); ok {
			states[i] = r.described(d)
		} else if err != nil {
			states[i].ErrorCode = r.errCode(err)
		}
	}}, func() { r.respond(&kmsg.DescribeTransactionsResponse{TransactionStates: states}) })
}

// described is what a client is told of a transactional id. As in Kafka, a group stands there as its partition of
// __consumer_offsets.
func (r *Request) described(d *txn.Description) kmsg.DescribeTransactionsResponseTransactionState {
	out := kmsg.DescribeTransactionsResponseTransactionState{
		TransactionalID: d.TransactionalID, State: transactionStates[d.State], TimeoutMillis: d.TimeoutMillis,
		StartTimestamp: d.BeganMillis, ProducerID: int64(d.Producer.ID), ProducerEpoch: int16(d.Producer.Epoch),
	}
	byTopic := map[string][]int32{}
	for _, p := range d.Partitions {
		byTopic[p.Name.Topic] = append(byTopic[p.Name.Topic], p.Name.Partition)
	}
	if t := r.image().Topic(metadata.OffsetsTopic); t != nil {
		for _, g := range d.Groups {
			byTopic[t.Name] = append(byTopic[t.Name], topology.PartitionFor(g, len(t.Partitions)))
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		slices.Sort(byTopic[topic])
		out.Topics = append(out.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{
			Topic: topic, Partitions: slices.Compact(byTopic[topic]),
		})
	}
	return out
}

// DescribeProducers, version 0 (KIP-664).
func describeProducers(r *Request) {
	response := kmsg.NewPtrDescribeProducersResponse()
	question := envelope(partition.DescribeProducers{})
	asked, unserved := map[kafka.TopicPartition]bool{}, r.checkTransactions()
	for _, t := range r.Body.(*kmsg.DescribeProducersRequest).Topics {
		t.Partitions = slices.DeleteFunc(t.Partitions, func(index int32) (again bool) { // an answer may be large
			name := kafka.TopicPartition{Topic: t.Topic, Partition: index}
			again, asked[name] = asked[name], true
			return again
		})
		a := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		a.Partitions = make([]kmsg.DescribeProducersResponseTopicPartition, len(t.Partitions))
		response.Topics = append(response.Topics, a)
		for i, index := range t.Partitions {
			out := &a.Partitions[i]
			l, err := r.leaderFor(r.image().Topic(t.Topic), index)
			r.askUnless(cmp.Or(unserved, err), l.Replica, question, func(value any, err error) {
				out.Partition, out.ErrorCode, out.ErrorMessage = index, r.errCode(err), detail(err)
				if producers, ok := value.(*partition.Producers); ok {
					out.ActiveProducers = activeProducers(producers)
				}
			})
		}
	}
	r.whenAnswered(func() { r.respond(response) })
}

func activeProducers(of *partition.Producers) (out []kmsg.DescribeProducersResponseTopicPartitionActiveProducer) {
	for _, p := range of.Active {
		out = append(out, kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
			ProducerID: int64(p.ID), ProducerEpoch: int32(p.Epoch), LastSequence: int32(p.LastSequence),
			LastTimestamp: p.LastTimestamp, CoordinatorEpoch: p.CoordinatorEpoch,
			CurrentTxnStartOffset: int64(p.OpenedAt),
		})
	}
	return out
}

// WriteTxnMarkers, versions 1-2. v2 the transaction version (KIP-1228). Here it is only an operator's: Kafka's
// Admin.abortTransaction sends it.
func writeTxnMarkers(r *Request) {
	response := kmsg.NewPtrWriteTxnMarkersResponse()
	unserved := r.checkTransactions()
	for _, m := range r.Body.(*kmsg.WriteTxnMarkersRequest).Markers {
		question := partition.WriteMarker{
			ProducerID: kafka.ProducerID(m.ProducerID), ProducerEpoch: kafka.ProducerEpoch(m.ProducerEpoch),
			Commit: m.Committed, CoordinatorEpoch: m.CoordinatorEpoch, RaisesEpoch: m.TransactionVersion >= 2,
		}
		marker := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
		for _, t := range m.Topics {
			a := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
			a.Partitions = make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(t.Partitions))
			marker.Topics = append(marker.Topics, a)
			topic := r.image().Topic(t.Topic)
			for i, index := range t.Partitions {
				l, err := r.leaderFor(topic, index)
				switch {
				case topic != nil && topic.Internal:
					err = kerr.InvalidTopicException
				case m.ProducerID < 0 || m.ProducerEpoch < 0:
					err = kerr.InvalidRequest
				}
				r.askUnless(cmp.Or(unserved, err), l.Replica, envelope(question), func(_ any, err error) {
					a.Partitions[i].Partition, a.Partitions[i].ErrorCode = index, r.errCode(err)
				})
			}
		}
		response.Markers = append(response.Markers, marker)
	}
	r.whenAnswered(func() { r.respond(response) })
}
