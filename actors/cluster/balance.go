package cluster

import (
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/controller"
	"troupe/partition/kafka"
)

// balance does for the cluster what no replica does by itself: it tells the controller which reassignments are done,
// which are needed, and which brokers are silent, and has leaders hand over to those that should lead. The node that
// leads the metadata does it for all that it reaches. Where a leader is cut off from that node, each node asks for what
// it is to take over itself. It has no state but what it is waiting for, and since when brokers are silent or don't
// serve.
type balance struct {
	system *actors.System
	router *topology.Router
	nodeID kafka.BrokerID
	// autoRebalance is auto.leader.rebalance.enable; imbalanceCheckInterval is leader.imbalance.check.interval.seconds.
	autoRebalance          bool
	imbalanceCheckInterval time.Duration

	self *actor.PID
	slot uint64
	// reported is the view by which the controller was told of finished reassignments, nil once it has answered.
	reported *topology.View
	// looking says that the view was looked at less than lookAtViewEvery ago, changed that it has changed since.
	looking, changed bool
	silent           map[kafka.BrokerID]time.Time // since when a broker is not there
	unserving        map[kafka.BrokerID]time.Time // since when a broker leads and does not serve clients
	// moves are partitions that are to be led by others, moving says that some are moved each second.
	moves  []kafka.PartitionNumber
	moving bool
}

const (
	// lookAtViewEvery bounds how often all of the view is looked at while it changes.
	lookAtViewEvery = 500 * time.Millisecond
	// reachedMax bounds what the controller is told at once: the rows of so many topics are one batch.
	reachedMax = 100
)

// Receive handles one message.
func (p *balance) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		p.self, p.silent = ctx.Self(), map[kafka.BrokerID]time.Time{}
		p.after(ReviewEvery, p.reviewReassignments)
		p.after(p.imbalanceCheckInterval, p.reviewLeaders)
	case *viewChanged:
		p.reportReassigned()
		p.lookSoon()
	case *actors.Task:
		m.Run(p)
	case *messages.Reply:
		p.reportAnswered(m)
	}
}

func (p *balance) after(d time.Duration, do func()) {
	p.system.After(d, p.self, &actors.Task{Of: p, Do: do})
}

// controller is that of the cluster, where this node has it.
func (p *balance) controller() *actor.PID {
	if l, ok := p.router.View().Controller(); ok && l.Broker == p.nodeID {
		return l.Coordinator
	}
	return nil
}

// ask asks the controller; nobody waits for the answer to slot 0.
func (p *balance) ask(leader *actor.PID, body any, slot uint64) {
	p.send(leader, &messages.Coordinate{
		Body: body, Broker: p.nodeID, Reply: messages.ReplyTo{PID: p.self, Slot: slot},
	})
}

// lookSoon has the view looked at, at once where it has not been for a while.
func (p *balance) lookSoon() {
	if p.changed = p.looking; p.changed {
		return
	}
	p.looking = true
	p.look()
	p.after(lookAtViewEvery, func() {
		if p.looking = false; p.changed {
			p.lookSoon()
		}
	})
}

// reviewReassignments looks now and then for what the controller was not told, though nothing changes any more.
func (p *balance) reviewReassignments() {
	p.reported = nil // the answer may be lost
	p.reportReassigned()
	p.lookSoon()
	p.after(ReviewEvery, p.reviewReassignments)
}

// reportReassigned tells the controller which reassignments are done.
func (p *balance) reportReassigned() {
	view, leader := p.router.View(), p.controller()
	if leader == nil || p.reported != nil {
		return
	}
	done := reached(view, p.nodeID, reachedMax)
	if len(done) == 0 {
		return
	}
	p.reported = view
	p.slot++
	p.ask(leader, &controller.ReassignmentsDone{Reached: done}, p.slot)
}

// reportAnswered goes on with what has come to pass since the controller was told. It may know better than the view by
// which it was told, so that is not told again.
func (p *balance) reportAnswered(m *messages.Reply) {
	if m.Slot != p.slot || p.reported == nil {
		return
	}
	reported := p.reported
	p.reported = nil
	if p.router.View() != reported {
		p.reportReassigned()
	}
}

// look does what the view asks for.
func (p *balance) look() {
	view := p.router.View()
	p.watchSilent(view)
	p.watchUnserving(view)
	p.relieve(view)
	leader := p.controller()
	if leader == nil {
		return
	}
	for _, q := range p.toFence(view) {
		p.ask(leader, q, 0)
	}
	if q := whatMoves(view, p.nodeID); len(controller.Moves(view.Image, q)) > 0 {
		p.ask(leader, q, 0)
	}
}

func (p *balance) send(to *actor.PID, message any) { p.system.Root().Send(to, message) }
