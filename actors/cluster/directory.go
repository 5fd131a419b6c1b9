package cluster

import (
	"fmt"
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/coordinator"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A directory is the one that changes what the router shows: the rows of the metadata log as they are committed here,
// who leads what, and which nodes are there. What its own node leads it tells the directories of the others. It has no
// state but who waits; after a restart it has everybody say again what they said last.
type directory struct {
	system      *actors.System
	router      *topology.Router
	nodeID      kafka.BrokerID
	incarnation uint64                                 // of this node's process
	watchFull   func(tell func(full bool)) (full bool) // see logstore.Store; nil where the disk is never full
	// Those of this node who go by the view.
	membership, partitions, balance *actor.PID

	self    *actor.PID
	waiting []*waiter
	came    bool // some of them just now
	clock   clockState
}

// A waiter wants an answer.
type waiter struct {
	*topology.Await
	timer actors.Timer // nil: it waits for as long as it takes
}

// viewChanged tells membership, partitions and balance that there is a new view.
type viewChanged struct{}

// Receive handles a backlog: whatever it holds becomes one new view.
func (d *directory) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		d.self = ctx.Self()
		d.system.Alias(messages.DirectoryName, d.self)
		// After a restart: the message at which the directory panicked is lost.
		for _, to := range []*actor.PID{d.partitions, d.membership} {
			d.send(to, &messages.Announce{})
		}
		d.broadcast(d.router.View(), &messages.TellLeaders{Node: d.nodeID})
		d.watchDisk()
		d.watchClock()
	case *actor.Stopped:
		d.system.Unalias(messages.DirectoryName, d.self)
	case *actors.Batch:
		d.handle(m)
	}
}

func (d *directory) handle(batch *actors.Batch) {
	was := d.router.View()
	view := was
	var led []messages.Led
	flush := func() { // what this node leads is told as one
		if len(led) > 0 {
			view = view.WithLocalLeaders(d.system.Now(), led...)
			d.broadcast(view, d.leaders(view, led))
			led = nil
		}
	}
	for message := range batch.All() {
		switch m := message.(type) {
		case *coordinator.Committed:
			next, err := view.WithMetadata(m.Rows, m.Whole, m.Upto)
			if err != nil {
				panic(fmt.Errorf("the metadata log holds a row that can't be read: %w", err))
			}
			view = d.complete(next.WithDamaged(m.Incomplete, m.Upto))
		case *messages.Led:
			led = append(led, *m)
		case *messages.Leaders:
			if view.IsLive(m.Node) { // what comes late from a node that is gone is not true any more
				view = view.WithRemoteLeaders(d.system.Now(), m)
			}
		case *messages.TellLeaders:
			flush()
			d.tellAll(view, m.Node)
		case *messages.NodeUp:
			flush()
			view = d.meet(view, m.Node)
		case *messages.MessagesLost: // what the node has said meanwhile may be lost
			d.send(directoryOf(m.Node), &messages.TellLeaders{Node: d.nodeID})
		case *messages.NodesUp:
			flush()
			for _, node := range view.Others() {
				if !slices.Contains(m.Nodes, node) {
					view = view.WithNodeDown(d.system.Now(), node, 0)
				}
			}
			for _, node := range m.Nodes {
				view = d.meet(view, node)
			}
		case *messages.NodeDown:
			view = view.WithNodeDown(d.system.Now(), m.Node, m.Gone)
		case *messages.DiskFull:
			flush()
			view = d.disk(view, m.Full)
		default:
			d.other(message)
		}
	}
	flush()
	if view.Upto != was.Upto {
		d.broadcast(view, d.leaders(view, nil))
	}
	if view != was {
		d.knowClocks(was, view) // before anybody goes by the view, and deletes what is old
		d.router.Set(view)
		for _, to := range []*actor.PID{d.membership, d.partitions, d.balance} {
			d.send(to, &viewChanged{})
		}
	}
	if view != was || d.came {
		d.release()
	}
}

// meet takes in a node that is there: each tells the other what it leads.
func (d *directory) meet(view *topology.View, node kafka.BrokerID) *topology.View {
	view = view.WithNodeUp(node)
	d.tellAll(view, node)
	d.send(directoryOf(node), &messages.TellLeaders{Node: d.nodeID})
	return view
}

// complete notes that the image has the row with which the node has registered: everything that was committed before it
// came is there.
func (d *directory) complete(view *topology.View) *topology.View {
	if me := view.Image.Broker(d.nodeID); view.Complete || me == nil || me.Incarnation != d.incarnation {
		return view
	}
	next := *view
	next.Complete = true
	return &next
}

func directoryOf(node kafka.BrokerID) *actor.PID {
	return actors.At(messages.AddressOf(node), messages.DirectoryName)
}

// broadcast tells the directories of the other nodes that are there.
func (d *directory) broadcast(view *topology.View, message any) {
	for _, id := range view.Others() {
		d.send(directoryOf(id), message)
	}
}

// tellAll tells another node's directory all that this node leads, and all its replicas that are out of service.
func (d *directory) tellAll(view *topology.View, node kafka.BrokerID) {
	m := d.leaders(view, slices.Concat(view.LedBy(d.nodeID), view.OutOfServiceOn(d.nodeID)))
	m.Whole = true
	d.send(directoryOf(node), m)
}

func (d *directory) send(to *actor.PID, message any) { d.system.Root().Send(to, message) }

func (d *directory) other(message any) {
	switch m := message.(type) {
	case *actors.Task:
		m.Run(d)
	case *topology.Await:
		w := &waiter{Await: m}
		d.waiting, d.came = append(d.waiting, w), true
		if m.Within > 0 {
			w.timer = d.system.After(m.Within, d.self, &actors.Task{Of: d, Do: func() { d.overdue(w) }})
		}
	}
}

// overdue answers a waiter whose time is over with REQUEST_TIMED_OUT, unless its condition holds.
func (d *directory) overdue(w *waiter) {
	if i := slices.Index(d.waiting, w); i >= 0 && !w.Holds(d.router.View()) {
		d.waiting = slices.Delete(d.waiting, i, i+1)
		d.answer(w, kerr.RequestTimedOut)
	}
}

// release answers the waiters whose condition holds by now.
func (d *directory) release() {
	view := d.router.View()
	d.came = false
	d.waiting = slices.DeleteFunc(d.waiting, func(w *waiter) bool {
		if !w.Holds(view) {
			return false
		}
		d.answer(w, nil)
		return true
	})
}

// Failed answers everybody who waits, and who sent the message at which the actor panicked.
func (d *directory) Failed(_ *actors.Panic, message any) {
	if m, ok := message.(*topology.Await); ok {
		d.answer(&waiter{Await: m}, kerr.RequestTimedOut)
	}
	for _, w := range d.waiting {
		d.answer(w, kerr.RequestTimedOut)
	}
	d.waiting = nil
}

func (d *directory) answer(w *waiter, err error) {
	if w.timer != nil {
		w.timer.Stop()
	}
	d.send(w.Reply.PID, &messages.Reply{Slot: w.Reply.Slot, Err: err})
}

// isServing tells whether the controller and all partitions with a replica on a broker have leaders, but for those that
// are out of service.
func isServing(v *topology.View, broker kafka.BrokerID) bool {
	if !v.Complete {
		return false // what partitions there are is not known yet
	}
	if l, ok := v.Controller(); !ok || l.Coordinator == nil {
		return false
	}
	return !slices.ContainsFunc(Leaderless(v, broker), func(number kafka.PartitionNumber) bool {
		return !v.IsOutOfService(number, broker)
	})
}

// Leaderless returns the numbers of the partitions with a replica on a broker of which no leader is known.
func Leaderless(v *topology.View, broker kafka.BrokerID) []kafka.PartitionNumber {
	return v.Image.NumbersWhere(func(p *metadata.Partition) bool {
		_, here := p.ReplicaOn(broker)
		_, led := v.LeaderOf(p.Number)
		return here && !led
	})
}
