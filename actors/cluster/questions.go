package cluster

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/link"
	"troupe/actors/messages"
)

// questions lets code outside of actors, such as the admin listener, ask an actor and wait for the answer.
type questions struct {
	system *actors.System
	asked  atomic.Uint64
}

// A question takes the answers to one round of messages.
type question struct {
	answers chan<- *messages.Reply
	met     uint64
}

// Receive hands an answer on. What a network has found at an address names that itself, and has no slot.
func (q *question) Receive(ctx actor.Context) {
	var answer *messages.Reply
	switch m := ctx.Message().(type) {
	case *messages.Reply:
		answer = m
	case *link.Met:
		answer = &messages.Reply{Slot: q.met, Value: m}
		q.met++
	default:
		return
	}
	select {
	case q.answers <- answer:
	default: // it was answered twice
	}
}

// ask has n messages sent, and returns the answers in their order, once all of them have come or the context ends.
// Errors are in the answers.
func (q *questions) ask(ctx context.Context, n int, send func(i int, to messages.ReplyTo)) ([]messages.Reply, error) {
	out := make([]messages.Reply, n)
	for i := range out {
		out[i].Err = errTooLate
	}
	answers := make(chan *messages.Reply, n)
	pid, err := q.system.Spawn(nil, actors.Kind{Name: "question"}, fmt.Sprintf("question-%d", q.asked.Add(1)),
		func() actor.Actor { return &question{answers: answers} })
	if err != nil {
		return nil, err
	}
	defer q.system.Root().Stop(pid)
	for i := range n {
		send(i, messages.ReplyTo{PID: pid, Slot: uint64(i)})
	}
	q.system.Let(func() bool { return len(answers) == n || ctx.Err() != nil })
	for range n {
		select {
		case m := <-answers:
			out[m.Slot] = *m
		case <-ctx.Done():
			for len(answers) > 0 {
				m := <-answers
				out[m.Slot] = *m
			}
			return out, nil
		}
	}
	return out, nil
}

// one asks one actor.
func (q *questions) one(ctx context.Context, to *actor.PID, message func(messages.ReplyTo) any) (any, error) {
	answers, err := q.ask(ctx, 1, func(_ int, reply messages.ReplyTo) { q.system.Root().Send(to, message(reply)) })
	if err != nil {
		return nil, err
	}
	return answers[0].Value, answers[0].Err
}
