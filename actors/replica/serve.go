package replica

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors/messages"
	"troupe/partition"
)

var errNotLeader = kerr.NotLeaderForPartition

// serve hands a message to the partition.
func (r *replica) serve(message any) {
	switch m := message.(type) {
	case *messages.Question:
		r.ask(m)
	case *messages.ReadCold: // of a session on another node
		r.o.Reader.Read(r.self, m)
	case *messages.FetchEnd:
		if number, ok := r.tickets.withdraw(m.Reply); ok {
			r.p.EndFetch(number)
		}
	case *messages.Step:
		r.step(m)
	case *messages.Rest:
		r.p.Rest(m.Rest)
	case *messages.Resigned:
		r.gone(m.Leader)
	case *messages.SnapshotPart:
		r.part(m)
	case *messages.SnapshotAck:
		r.acknowledged(m)
	case *messages.MessagesLost:
		r.lost(m.Node)
	case *messages.HandOver:
		if !r.leaving {
			r.leaving = true
			r.handOver()
		}
	case *messages.Announce:
		r.announce()
	case *messages.Attach:
		r.asked = true
		r.attach()
	case *messages.Snapshot:
		r.p.Compact(m.Chunks, m.Upto)
	case *messages.Shrink:
		r.p.Shrink()
	}
}

// ask hands a question to the partition.
func (r *replica) ask(m *messages.Question) {
	wait := false
	if fetch, ok := m.Body.(*partition.Fetch); ok {
		r.quiet, wait = false, fetch.Wait
	} else if r.o.Partition.Config.LogAppendTime {
		r.p.SetSkew(r.o.System.Clocks().Skew())
	}
	var who partition.Ticket
	if m.Reply.PID != nil {
		who = r.tickets.issue(m.Reply, wait)
	}
	r.p.Ask(r.o.System.Now(), m.Body, who)
}

// refuse answers what comes before the partition is loaded, and the message at which the replica has panicked. Whoever
// asks whether the partition is lost is told to ask again.
func (r *replica) refuse(message any) {
	switch m := message.(type) {
	case *messages.Question:
		if _, ok := m.Body.(*partition.SurveyReplica); ok {
			r.answer(m.Reply, nil, r.notLoaded())
			return
		}
		r.o.System.Undelivered(m)
	case *messages.ReadCold:
		r.o.System.Undelivered(m)
	case *messages.RecoverReplica:
		r.answer(m.Reply, nil, r.notLoaded())
	case *messages.Attach:
		r.asked = true
	}
}

// attach tells a coordinator that asked for it what is applied by now; it gets the rest batch by batch.
func (r *replica) attach() {
	if !r.asked {
		return
	}
	r.attached = true
	r.send(r.coordinator, &messages.Attached{To: r.p.Position(), Incomplete: r.isIncomplete()})
	if r.leads {
		r.tellLeading()
	}
}

// tellLeading tells the coordinator whether this replica leads.
func (r *replica) tellLeading() {
	m := &messages.Leading{}
	if r.leads {
		m.Epoch, m.LogEnd = r.led.Leader.Epoch, r.p.LogEnd()
	}
	r.send(r.coordinator, m)
}
