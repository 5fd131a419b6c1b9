package api

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
)

// await calls done once the topics' partitions have leaders and those that are gone are unknown here, or the time is
// over.
func (r *Request) await(topics, gone []kafka.TopicID, timeoutMillis int32, done func(err error)) {
	isDone := func(v *topology.View) bool { return areLed(v, topics) && areGone(v, gone) }
	r.awaitView(everywhere(len(topics)+len(gone) > 0, isDone), timeoutMillis, done)
}

// awaitAny is await where any topic is named; else done is called at once.
func (r *Request) awaitAny(topics, gone []kafka.TopicID, timeoutMillis int32, done func(err error)) {
	if len(topics)+len(gone) == 0 {
		done(nil)
		return
	}
	r.await(topics, gone, timeoutMillis, done)
}

// respondWhenSeen responds once this node shows what the controller has answered: the directory heard of the rows
// before the answer was sent.
func (r *Request) respondWhenSeen(response kmsg.Response) {
	r.await(nil, nil, createWithin, func(error) { r.respond(response) })
}

// awaitView calls done once a condition holds for this node's view, or the time is over. The request sees the cluster
// as it is then.
func (r *Request) awaitView(holds func(*topology.View) bool, timeoutMillis int32, done func(err error)) {
	within := max(1, time.Duration(timeoutMillis)*time.Millisecond)
	r.setDeadline(r.env.System.Now().Add(within+time.Second), nil) // the directory is on this node, and answers first
	r.ask(r.env.Directory, func(to messages.ReplyTo) any {
		return &topology.Await{Holds: holds, Within: within, Reply: to}
	}, func(_ any, err error) {
		r.view = r.env.Router.View()
		done(err)
	})
}

// everywhere is the condition that holds once another does here and, where that is asked for, what it was seen by has
// reached all nodes that are there: a client that is told that a topic exists may ask any of them.
func everywhere(all bool, here func(*topology.View) bool) func(*topology.View) bool {
	seen := kafka.NoOffset
	return func(v *topology.View) bool {
		if !here(v) {
			return false
		}
		if seen == kafka.NoOffset {
			seen = v.Upto
		}
		return !all || v.AllHave(seen)
	}
}

// areLed tells whether all partitions of the topics have leaders. A topic that is gone is not waited for.
func areLed(v *topology.View, topics []kafka.TopicID) bool {
	for _, id := range slices.Backward(topics) { // to fail early: the last ones get their leaders last
		t := v.Image.TopicByID(id)
		if t == nil {
			continue
		}
		for _, p := range slices.Backward(t.Partitions) {
			if _, ok := v.LeaderOf(p.Number); !ok {
				return false
			}
		}
	}
	return true
}

func areGone(v *topology.View, topics []kafka.TopicID) bool {
	return !slices.ContainsFunc(topics, func(id kafka.TopicID) bool { return v.Image.TopicByID(id) != nil })
}
