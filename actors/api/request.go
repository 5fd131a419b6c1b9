package api

import (
	"errors"
	"hash/maphash"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A Request is one request of a client. After Decode it belongs to its session's actor.
type Request struct {
	API        *API
	Version    int16
	ClientID   string
	ClientHost string // the address that the connection came from, as Kafka shows it: /127.0.0.1
	Received   time.Time
	Size       int // of its frame, in bytes
	// About how many bytes it takes of the node's memory until it is answered, as is known before it is decoded
	Weight int
	Held   int // credits that it holds until it is answered or waits; they are its connection's business
	Waits  int // likewise, those that it holds while it waits for other clients
	Body   kmsg.Request
	// IsCopied is set by Decode where the request refers to no byte of its frame any more.
	IsCopied bool
	// CouldNotWait is set by its connection, where there were no credits to wait. FoundNothing is set by a fetch that
	// is answered without records.
	CouldNotWait, FoundNothing bool
	// Buffers hold parts of its response. The connection gives them back once that is written (actors.GiveBuffer).
	Buffers [][]byte

	// Done, which the session sets, is called once, when the request is over. The response is the pieces of a frame
	// without its length, to be written one behind the other; nil where the client expects none. A reason, where not
	// empty, is why the connection must be closed.
	Done func(response [][]byte, reason string)

	env         *Env
	calls       *Calls
	correlation uint32
	undecoded   []byte // the body, between Open and Decode
	batches     []checkedBatch
	view        *topology.View
	open        []uint64 // the slots of its questions, answered ones too
	unanswered  int      // questions of ask
	answered    func()   // see whenAnswered
	deadline    time.Time
	expired     func()
	timedOut    bool   // its questions were answered for it
	hurry       func() // where not nil, ends a wait for records
	code        int16  // the first error that was answered
	over        bool
}

// Cost is about how many bytes the request and its answer may take, as far as is known before it is served. Where the
// answer does not depend on how much is asked, such as for all topics, it may be as large as fetch.max.bytes: a client
// that reads none would get any number of them for a few bytes each. So may that to a fetch, whatever its max.bytes: it
// gets one batch however large, and has several times the size of small ones while it is made.
func (r *Request) Cost() int {
	switch r.Body.(type) {
	case *kmsg.FetchRequest,
		*kmsg.MetadataRequest, *kmsg.DescribeConfigsRequest, *kmsg.ListConfigResourcesRequest,
		*kmsg.DescribeTopicPartitionsRequest, *kmsg.DescribeLogDirsRequest, *kmsg.ListPartitionReassignmentsRequest,
		*kmsg.ListGroupsRequest, *kmsg.DescribeGroupsRequest, *kmsg.OffsetFetchRequest, *kmsg.JoinGroupRequest,
		*kmsg.SyncGroupRequest, *kmsg.ListTransactionsRequest, *kmsg.DescribeTransactionsRequest,
		*kmsg.DescribeProducersRequest:
		return r.Weight + r.env.FetchBytesMax
	}
	return r.Weight
}

// image is the cluster's metadata as the request sees it.
func (r *Request) image() *metadata.Image { return r.view.Image }

// Hurry has the request answered with what there is, where it waits for records. It is called by the session's actor.
func (r *Request) Hurry() {
	if r.hurry != nil {
		r.hurry()
	}
}

// errCode returns an error's code, and remembers the first that is not zero.
func (r *Request) errCode(err error) int16 { return r.noteCode(kafka.Code(err)) }

func (r *Request) noteCode(code int16) int16 {
	if r.code == 0 {
		r.code = code
	}
	return code
}

// respond answers the request. What it still asks of others is forgotten.
func (r *Request) respond(response kmsg.Response) {
	response.SetVersion(r.Version)
	r.finish(r.encode(response), "")
}

// refuse responds with an error for the whole, whose code stands in the response.
func (r *Request) refuse(response kmsg.Response, code *int16, err error) {
	*code = r.errCode(err)
	r.respond(response)
}

// finish ends the request, as Done says.
func (r *Request) finish(pieces [][]byte, reason string) {
	if r.over {
		return
	}
	r.over = true
	r.calls.forget(r)
	if r.env.Observe != nil {
		r.env.Observe(r.API.Name(), r.code, r.env.System.Now().Sub(r.Received))
	}
	r.Done(pieces, reason)
}

// ask sends a question to another actor; done is called with the answer. The message is made by build, which is told
// where the answer goes. build returns nil where it has sent the question itself.
func (r *Request) ask(to *actor.PID, build func(messages.ReplyTo) any, done func(value any, err error)) {
	r.unanswered++
	r.calls.ask(r, to, build, func(value any, err error) {
		done(value, err)
		r.unanswered--
		r.goOn()
	}, false)
}

// askUnless is ask where nothing is against it; else done is called with that error.
func (r *Request) askUnless(
	refusal error, to *actor.PID, build func(messages.ReplyTo) any, done func(value any, err error),
) {
	if refusal != nil {
		done(nil, refusal)
		return
	}
	r.ask(to, build, done)
}

// envelope builds the message that asks a partition.
func envelope[B any, Q messages.QuestionOf[B]](question B) func(messages.ReplyTo) any {
	return func(to messages.ReplyTo) any { return messages.Ask[B, Q](question, to) }
}

// whenAnswered calls next once everything that was asked is answered, at once where nothing is open.
func (r *Request) whenAnswered(next func()) {
	r.answered = next
	r.goOn()
}

func (r *Request) goOn() {
	if next := r.answered; next != nil && r.unanswered == 0 {
		r.answered = nil
		next()
	}
}

// subscribe is ask for questions that may be answered more than once: done is called until drop is.
func (r *Request) subscribe(
	to *actor.PID, build func(messages.ReplyTo) any, done func(value any, err error),
) messages.ReplyTo {
	return r.calls.ask(r, to, build, done, true)
}

func (r *Request) drop(to messages.ReplyTo) { delete(r.calls.open, to.Slot) }

// setDeadline sets until when the request may take, and what is done then: with nil every open question is answered
// with REQUEST_TIMED_OUT.
func (r *Request) setDeadline(deadline time.Time, expired func()) {
	r.deadline, r.expired = deadline, expired
	r.calls.arm(deadline)
}

func (r *Request) expire() {
	if r.expired != nil {
		r.expired()
		return
	}
	r.calls.timeOut(r)
}

// patience is how long a request waits for other actors where it does not say so itself.
const patience = 30 * time.Second

// setTimeout sets a time-out that a client gave, in milliseconds.
func (r *Request) setTimeout(millis int32) {
	r.setDeadline(r.Received.Add(time.Duration(max(0, millis))*time.Millisecond), nil)
}

// partition finds a partition that a client named, and who leads it. An error is what the client is told.
func (r *Request) partition(t *metadata.Topic, index int32) (*metadata.Partition, messages.Leader, error) {
	if t == nil || index < 0 || int(index) >= len(t.Partitions) {
		return nil, messages.Leader{Broker: kafka.NoBroker, Epoch: kafka.NoEpoch}, kerr.UnknownTopicOrPartition
	}
	p := &t.Partitions[index]
	l, ok := r.view.LeaderOf(p.Number)
	if !ok {
		return p, messages.Leader{Broker: kafka.NoBroker, Epoch: kafka.NoEpoch}, kerr.NotLeaderForPartition
	}
	return p, l, nil
}

// isLive tells whether a node is there; this one is.
func (r *Request) isLive(node kafka.BrokerID) bool {
	return node == r.env.Broker || r.view.IsLive(node)
}

// topicBy finds a topic by its name or, where byID, by its id. An error is what the client is told.
func topicBy(image *metadata.Image, name string, id kafka.TopicID, byID bool) (*metadata.Topic, error) {
	if byID {
		if t := image.TopicByID(id); t != nil {
			return t, nil
		}
		return nil, kerr.UnknownTopicID
	}
	if t := image.Topic(name); t != nil {
		return t, nil
	}
	return nil, kerr.UnknownTopicOrPartition
}

// askController asks the machine of the cluster's metadata. Where nobody leads it, or it does not answer in time, done
// gets an error.
func (r *Request) askController(body any, done func(value any, err error)) {
	l, ok := r.view.Controller()
	if !ok || l.Coordinator == nil {
		done(nil, kerr.NotController)
		return
	}
	r.ask(l.Coordinator, func(to messages.ReplyTo) any {
		return r.coordinate("", body, to)
	}, func(value any, err error) {
		if kafka.Code(err) == kerr.NotCoordinator.Code { // it has ended, or its node has
			err = kerr.NotController
		}
		done(value, err)
	})
}

// leaderNow returns who leads a partition at this moment, which may be later than what the request saw, and the broker
// that it is; nil where nobody is known to lead.
func (r *Request) leaderNow(t *metadata.Topic, index int32) (messages.Leader, *metadata.Broker) {
	view := r.env.Router.View()
	if p := view.Image.Partition(kafka.TopicPartition{Topic: t.Name, Partition: index}); p != nil {
		if l, ok := view.LeaderOf(p.Number); ok {
			b := r.advertised(view.Image, l.Broker)
			if l.Broker = kafka.NoBroker; b != nil {
				l.Broker = b.ID
			}
			return l, b
		}
	}
	return messages.Leader{Broker: kafka.NoBroker, Epoch: kafka.NoEpoch}, nil
}

func rackOf(b *metadata.Broker) *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}

// detail is the words that go with an error, where there are any beyond its name.
func detail(err error) *string {
	if d, ok := errors.AsType[*kafka.DetailedError](err); ok {
		return &d.Message
	}
	return nil
}

// onlyOnce leaves out what a request names again: a few bytes may have a large answer, and would have it as often as
// they are repeated. Null, which means all, stays null.
//
// It has a table in place of a map, which took a fifth of the time of a request with 60,000 names. The table's
// seed is random, so no client can choose names that collide.
func onlyOnce[T any, K comparable](named []T, key func(T) K) []T {
	if len(named) < 2 {
		return named
	}
	seed, out := maphash.MakeSeed(), named[:0]
	table := make([]int32, 2*len(named)) // open addressing; 1 + a place in out, or 0 where it is free
	for _, t := range named {
		k := key(t)
		at := int(maphash.Comparable(seed, k) % uint64(len(table)))
		for table[at] != 0 && key(out[table[at]-1]) != k {
			at = (at + 1) % len(table)
		}
		if table[at] == 0 {
			out = append(out, t)
			table[at] = int32(len(out))
		}
	}
	return out
}

func itself(name string) string { return name }
