package replica

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/metadata"
)

// joinWithin is how long a batch waits for its transaction's coordinator, which may itself wait a second for the
// transaction before. The producer then sends it again.
const joinWithin = 3 * time.Second

// A join is a question to a transaction's coordinator that is not answered yet.
type join struct {
	question *partition.Join
	timer    actors.Timer
}

// askToJoin asks a transaction's coordinator for the partition.
func (r *replica) askToJoin(q *partition.Join) {
	if r.joins == nil {
		// An answer to an earlier incarnation is none to this one. The slots of mend.go are nodes, and lower.
		r.joins, r.lastSlot = map[uint64]join{}, uint64(1+r.o.System.Rand(1<<31))<<32
	}
	r.lastSlot++
	timer := r.o.System.After(joinWithin, r.self, &messages.Reply{Slot: r.lastSlot, Err: kerr.RequestTimedOut})
	r.joins[r.lastSlot] = join{q, timer}
	to := messages.ReplyTo{PID: r.self, Slot: r.lastSlot}
	_, l, _ := r.o.Router.View().CoordinatorOf(metadata.TransactionsTopic, q.TransactionalID)
	if l.Coordinator == nil {
		r.answer(to, nil, kerr.CoordinatorNotAvailable)
		return
	}
	r.send(l.Coordinator, &messages.Coordinate{Key: q.TransactionalID, Body: q, Broker: r.o.Broker, Reply: to})
}

// joined hands the coordinator's answer to the partition. It tells whether the reply is one.
func (r *replica) joined(m *messages.Reply) bool {
	j, ok := r.joins[m.Slot]
	if ok {
		delete(r.joins, m.Slot)
		j.timer.Stop()
		answer, _ := m.Value.(*partition.Joined)
		r.p.Joined(j.question, answer, m.Err)
	}
	return ok
}
