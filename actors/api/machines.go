package api

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/kafka"
)

// errNoCoordinator is the answer for a key that nobody coordinates at the moment. To Kafka's brokers that is nothing
// special: another one coordinates the key. KafkaJS joins again at this error, and fails at
// COORDINATOR_NOT_AVAILABLE, which is an answer to FindCoordinator only.
var errNoCoordinator = kafka.Errorf(kerr.NotCoordinator, "there is no coordinator at the moment")

// coordinatorFor returns who coordinates a key, and can be asked now. An error is what the client is told.
func (r *Request) coordinatorFor(topic, key string) (messages.Leader, error) {
	if r.timedOut {
		return messages.Leader{}, kerr.RequestTimedOut
	}
	switch _, l, ok := r.view.CoordinatorOf(topic, key); {
	case !ok || l.Coordinator == nil:
		return l, errNoCoordinator
	case l.Broker != r.env.Broker && r.env.Single == nil:
		return l, kerr.NotCoordinator
	default:
		return l, nil
	}
}

// askMachine asks the machine of a key, of the kind that has its records in the topic (coordinator.Kind). Where nobody
// coordinates the key, or there is no answer in time, done gets an error.
func (r *Request) askMachine(topic, key string, body any, done func(value any, err error)) {
	l, err := r.coordinatorFor(topic, key)
	r.askUnless(err, l.Coordinator, func(to messages.ReplyTo) any { return r.coordinate(key, body, to) }, done)
}

// coordinate is the message that asks a machine.
func (r *Request) coordinate(key string, body any, to messages.ReplyTo) *messages.Coordinate {
	return &messages.Coordinate{
		Key: key, Body: body, ClientID: r.ClientID, ClientHost: r.ClientHost, Broker: r.env.Broker, Reply: to,
	}
}

// askAllMachines asks the machines of all keys that are coordinated here; where clients know one address for all nodes,
// of all that there are. Then a partition without a coordinator has keys that nobody else tells of, which is an error
// after which the client asks again. Each is told every answer, and done the first error.
func (r *Request) askAllMachines(topic string, body any, each func(value any), done func(error)) {
	var coordinators []messages.Leader
	if t := r.image().Topic(topic); t != nil {
		for _, p := range t.Partitions {
			switch l, ok := r.view.LeaderOf(p.Number); {
			case ok && (l.Broker == r.env.Broker || r.env.Single != nil) && l.Coordinator != nil:
				coordinators = append(coordinators, l)
			case r.env.Single != nil:
				done(kerr.CoordinatorNotAvailable)
				return
			}
		}
	}
	var first error
	for _, l := range coordinators {
		r.ask(l.Coordinator, func(to messages.ReplyTo) any {
			return &messages.CoordinateAll{Body: body, Broker: r.env.Broker, Reply: to}
		}, func(value any, err error) {
			values, _ := value.([]any)
			for _, v := range values {
				each(v)
			}
			switch {
			case first != nil:
			case !errors.Is(err, kerr.NotCoordinator):
				first = err
			case r.env.Single != nil:
				first = kerr.CoordinatorNotAvailable
			}
		})
	}
	r.whenAnswered(func() { done(first) })
}

// keysAtOnce is how many keys a request asks about before it waits for their coordinators. It may name tens of
// thousands, which need not exist: all at once they would keep every coordinator busy, and other clients would wait for
// a core.
const keysAtOnce = 1000

// A keysAsk is what a request asks about many keys. A key's place stands for it.
type keysAsk struct {
	topic  string // of their kind of machine
	keys   []string
	bodies []any // what each is asked
	// answered is told what each answers. It may not hear of those that answer nil.
	answered func(i int, value any, err error)
}

// askMachines asks the machines of many keys and calls done once all are answered. Keys with one coordinator are
// asked together. Each has its own answer, as from askMachine.
func (r *Request) askMachines(q keysAsk, done func()) {
	together := make([][]int, 1) // where there is no topic nobody coordinates any
	if t := r.image().Topic(q.topic); t != nil {
		together = make([][]int, len(t.Partitions))
	}
	for i, id := range q.keys {
		partition := topology.PartitionFor(id, len(together))
		together[partition] = append(together[partition], i)
	}
	together = slices.DeleteFunc(together, func(some []int) bool { return len(some) == 0 })
	var askSome func()
	askSome = func() {
		if len(together) == 0 {
			done()
			return
		}
		for asked := 0; len(together) > 0 && asked < keysAtOnce; together = together[1:] {
			r.askCoordinator(q, together[0])
			asked += len(together[0])
		}
		r.whenAnswered(askSome)
	}
	askSome()
}

// askCoordinator asks the machines of keys that have one coordinator. One message is enough where that is on this
// node.
func (r *Request) askCoordinator(q keysAsk, some []int) {
	l, err := r.coordinatorFor(q.topic, q.keys[some[0]])
	switch {
	case err != nil:
		for _, i := range some {
			q.answered(i, nil, err)
		}
		return
	case len(some) == 1 || l.Broker != r.env.Broker:
		for _, i := range some {
			r.askMachine(q.topic, q.keys[i], q.bodies[i], func(value any, err error) { q.answered(i, value, err) })
		}
		return
	}
	many := &messages.CoordinateMany{
		Keys: make([]string, len(some)), Bodies: make([]any, len(some)),
		Each: *r.coordinate("", nil, messages.ReplyTo{}),
	}
	for n, i := range some {
		many.Keys[n], many.Bodies[n] = q.keys[i], q.bodies[i]
	}
	r.ask(l.Coordinator, func(to messages.ReplyTo) any {
		many.Reply = to
		return many
	}, func(value any, err error) {
		replies, _ := value.([]partition.Reply)
		for n, i := range some {
			if err != nil {
				q.answered(i, nil, err)
			} else if a := &replies[n]; a.Response != nil || a.Err != nil {
				q.answered(i, a.Response, a.Err)
			}
		}
	})
}
