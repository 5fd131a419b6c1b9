package cluster

import (
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log/level"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/link"
	"troupe/actors/messages"
	"troupe/actors/session"
	"troupe/actors/topology"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
	"troupe/partition/metadata"
)

// node is the top of the tree. It does what has to be done in an order until the node serves:
//
//	it belongs to a cluster (membership) ─► its replicas run ─► where it alone votes on the metadata, no other node
//	says that its folder is an older copy ─► the controller registers it, fenced ─► its view has its own registration,
//	and with it all that was committed before ─► its partitions are led ─► its listener is open ─► the controller
//	registers it as one that serves
type node struct {
	system   *actors.System
	router   *topology.Router
	identity logstore.Identity // of the data folder when the node began
	// me is the node as it registers. While it is fenced nothing says where clients find it.
	me        metadata.Broker
	network   Network // nil for a cluster of one
	admission *Admission
	store     Store // its Join, Mark and LeaveBehind may block
	endNode   func(reason error)
	dataDir   string
	waitsFor  func(what string)

	// For Kafka's clients. Listen opens their listener; nil where there is none. Advertise completes the node's row by
	// where they find it. Sessions lack the socket. Ready is called once the node serves them.
	listen    func() (net.Listener, error)
	advertise func(me *metadata.Broker, socket net.Listener) error
	sessions  session.Options
	ready     func(*session.Listener)

	// What makes its children, and two of these.
	newMembership, newDirectory, newPartitions, newBalance actor.Producer
	directory, partitions                                  *actor.PID

	self     *actor.PID
	ctx      actor.Context
	next     func(value any, err error) // with the answer that is waited for
	slot     uint64
	marks    []uint64 // of the data folder, the last one that of this registration; nil before that
	begun    bool
	serving  bool
	leaving  bool                     // it is about to end
	claims   map[kafka.BrokerID]claim // of others that its folder is not the cluster's
	asked    map[string]probe         // others that have not answered yet, by their links
	askedAt  time.Time                // when that began
	answered func()                   // what comes after that; nil where nobody is asked
	waits    wait                     // where it does not serve yet: for what
	// leaderless says that no leader of the metadata was known when the node looked last, serving clients.
	leaderless bool
}

// A probe is the newest question to another node who it is, and whether the one before it has failed.
type probe struct {
	at     time.Time
	missed bool
}

// What the top of the tree hears, beside answers.
type (
	// belongs says that the data folder is that of a cluster.
	belongs struct{}
	// leaving says that the node is about to end, and fenced by its own wish.
	leaving struct{}
)

const (
	registerWithin = 2 * time.Second
	registerPause  = 100 * time.Millisecond
	registerAgain  = 10 * time.Second
	leadersWithin  = 3 * time.Second
	// ReadWithin is how long a node that is asked may take to read what it knows. Longer it does where it can't.
	ReadWithin = 10 * time.Second
	// MarkEvery is how often a node that runs registers with a new mark. A copy of its data folder that is older than
	// that is known for what it is, though the node was not started since. Each mark costs a sync of the folder, and an
	// entry in the metadata's log. And a backup of all nodes while they run should take a small part of this time: the
	// copy of a node that has got a new mark meanwhile is older than the others know. That is why it is not a minute.
	MarkEvery = 10 * time.Minute
)

// Receive handles one message.
func (n *node) Receive(ctx actor.Context) {
	n.ctx = ctx
	switch m := ctx.Message().(type) {
	case *actor.Started:
		n.self = ctx.Self()
		n.spawn(actors.Kind{Name: "membership", Prompt: true}, "membership", n.newMembership)
	case *belongs:
		n.begin()
	case *messages.Reply:
		if next := n.next; m.Slot == n.slot && next != nil {
			n.next = nil
			next(m.Value, m.Err)
		}
	case *actors.Task:
		m.Run(n)
	case *link.Met:
		n.met(m)
	case *refusal:
		n.heed(m)
	case *leaving:
		n.leaving = true
	case *actor.Stopping:
		n.endNode(errTreeEnded)
	}
}

var (
	// errTreeEnded says that the top of the tree is gone. That is so at the end of an orderly shutdown too, when nobody
	// asks.
	errTreeEnded = errors.New("the top of the actor tree has ended; the log has its panic")
	errTooLate   = errors.New("there was no answer in time")
)

func (n *node) spawn(kind actors.Kind, name string, producer func() actor.Actor) {
	if _, err := n.system.Spawn(n.ctx, kind, name, producer); err != nil {
		panic(err)
	}
}

// expect returns where the next answer goes.
func (n *node) expect(next func(value any, err error)) messages.ReplyTo {
	n.slot++
	n.next = next
	return messages.ReplyTo{PID: n.self, Slot: n.slot}
}

// await goes on when the view is as it has to be or, with an error, when that takes too long, or the directory was
// restarted. Within 0 is for as long as it takes.
func (n *node) await(within time.Duration, holds func(*topology.View) bool, next func(error)) {
	reply := n.expect(func(_ any, err error) { next(err) })
	n.ctx.Send(n.directory, &topology.Await{Holds: holds, Within: within, Reply: reply})
}

// ask asks the controller, and goes on with its answer, or without one after registerWithin.
func (n *node) ask(leader *actor.PID, body any, next func(value any, err error)) {
	to := n.expect(next)
	n.ctx.Send(leader, &messages.Coordinate{Body: body, Broker: n.me.ID, Reply: to})
	n.system.After(registerWithin, n.self, &messages.Reply{Slot: to.Slot, Err: errTooLate})
}

func (n *node) after(d time.Duration, do func()) {
	n.system.After(d, n.self, &actors.Task{Of: n, Do: do})
}

// begin starts what a member of a cluster has.
func (n *node) begin() {
	if n.begun {
		return
	}
	n.begun = true
	n.after(ComplainFirst, n.complain)
	n.spawn(actors.Kind{Name: "directory", Batching: true}, "directory", n.newDirectory)
	n.spawn(actors.Kind{Name: "partitions"}, "partitions", n.newPartitions)
	n.spawn(actors.Kind{Name: "balance"}, "balance", n.newBalance)
	n.enlist(registerAgain, func() {
		n.system.Root().Send(n.partitions, &dropOrphans{})
		n.waits = forLeaders
		n.awaitLeaders(n.system.Now().Add(leadersWithin))
	})
}

// askOthers asks each other node, once, whether it knows of more than this one's data folder does, where this node is
// the only voter on the metadata: it is registered by itself then, whatever it has lost. Those that are not there say
// nothing, which is believed the second time: where this node has stood still meanwhile it has missed an answer. Those
// that have just started are asked again until they have read what they know. Elsewhere a majority registers it, and
// nobody who is frozen or switched off is waited for.
func (n *node) askOthers(then func()) {
	if n.asked != nil {
		then()
		return
	}
	n.asked, n.askedAt, n.answered = map[string]probe{}, n.system.Now(), then
	view := n.router.View()
	leader, _ := view.Controller()
	alone := leader.Broker == n.me.ID && len(leader.Voters) == 1
	for _, other := range view.Image.Brokers() {
		if alone && n.network != nil && other.ID != n.me.ID && other.Link != "" && !other.Lost {
			n.probe(other.Link, false)
		}
	}
	n.maybeGoOn()
}

func (n *node) probe(address string, missed bool) {
	n.asked[address] = probe{n.system.Now(), missed}
	n.network.Probe(address, n.self)
}

// met takes what another node has said, or that it is not there.
func (n *node) met(m *link.Met) {
	var refused *link.Refused
	if errors.As(m.Err, &refused) && (refused.BeginAnew || refused.Final) {
		// Words alone may be those of a stranger that has the other one's address by now
		if n.heed(&refusal{by: m.Hello, why: refused}) {
			return
		}
	}
	asked := n.asked[m.Address]
	missed := m.Err != nil && refused == nil
	// What counts is when it was asked: this node may have stood still since, and the other one have read all by now.
	reads := (m.Err == nil && m.Hello.Reading || refused != nil && refused.Passing) &&
		asked.at.Sub(n.askedAt) < ReadWithin
	if reads || missed && !asked.missed {
		n.after(registerPause, func() { n.probe(m.Address, missed) })
		return
	}
	delete(n.asked, m.Address)
	n.maybeGoOn()
}

// maybeGoOn goes on, once, when no answer is waited for any more.
func (n *node) maybeGoOn() {
	if then := n.answered; len(n.asked) == 0 && then != nil {
		n.answered = nil
		then()
	}
}

// awaitLeaders waits until the node's partitions are led. In a cluster it does not wait for long: others of their nodes
// may be down.
func (n *node) awaitLeaders(until time.Time) {
	within, alone := max(1, until.Sub(n.system.Now())), n.network == nil
	if alone {
		within = 0
	}
	n.await(within, func(v *topology.View) bool { return isServing(v, n.me.ID) }, func(err error) {
		if err != nil && (alone || n.system.Now().Before(until)) { // the directory was restarted
			n.awaitLeaders(until)
			return
		}
		if err != nil {
			n.nameLeaderless()
		}
		n.open()
	})
}

// open opens the listener: the partitions are led, or those that are not have been waited for.
func (n *node) open() {
	if n.listen == nil {
		n.listens(nil, nil)
		return
	}
	n.system.Work(n.self, func() any {
		socket, err := n.listen()
		return &actors.Task{Of: n, Do: func() { n.listens(socket, err) }}
	})
}

// listens tells the controller where clients find this node.
func (n *node) listens(socket net.Listener, err error) {
	if err != nil {
		n.endNode(fmt.Errorf("open the listener for Kafka's clients: %w", err))
		return
	}
	if err := n.advertise(&n.me, socket); err != nil {
		n.endNode(err)
		return
	}
	n.me.Fenced = false
	n.enlist(registerWithin, func() {
		n.serve(socket)
		n.watchFence()
	})
}

// enlist registers the node, and goes on when its view has that row, and with it all that was committed before. Where
// that takes long it registers again: others may have fenced it meanwhile, or who has registered it is lost for ever,
// and the cluster has gone on with a replica of the metadata that has not heard of it.
func (n *node) enlist(within time.Duration, then func()) {
	n.register(func() {
		n.waits = forRegistration
		fenced := n.me.Fenced
		isKnown := func(v *topology.View) bool { return v.Complete && n.isMe(v, fenced) }
		n.await(within, isKnown, func(err error) {
			switch {
			case err == nil:
				then()
			case !n.leaving:
				n.enlist(within, then)
			}
		})
	})
}

// watchFence has the node registered again when it was fenced, or after MarkEvery.
func (n *node) watchFence() {
	n.await(MarkEvery, func(v *topology.View) bool { return n.isMe(v, true) }, func(err error) {
		if n.leaving {
			return
		}
		if err == nil {
			const words = "this node was fenced, because others could not reach it; it registers again"
			level.Info(n.system.Logger()).Log("msg", words)
		}
		n.marks = nil
		n.enlist(registerWithin, n.watchFence)
	})
}

// isMe tells whether a view has the registration of this run of the node, fenced or not.
func (n *node) isMe(v *topology.View, fenced bool) bool {
	b := v.Image.Broker(n.me.ID)
	return b != nil && b.Incarnation == n.me.Incarnation && b.Fenced == fenced
}

// register tells the controller about this node, until it takes it. A node that is not a member of the cluster yet gets
// a raft id for its replica of the metadata.
func (n *node) register(then func()) {
	n.me.RaftID = n.store.Identity().Replica
	again := func() { n.register(then) }
	n.waits = forController
	leads := func(v *topology.View) bool { // where it is this node, the view has the others that it is to ask
		l, ok := v.Controller()
		return ok && l.Coordinator != nil && (v.Loaded || l.Broker != n.me.ID)
	}
	n.await(0, leads, func(err error) {
		l, ok := n.router.View().Controller()
		switch {
		case err != nil || !ok:
			again()
			return
		case n.marks == nil:
			// A new mark takes away the note that the folder is an older copy
			n.prove(l.Coordinator, func() { n.askOthers(func() { n.mark(again) }) }, again)
			return
		}
		q := &controller.RegisterBroker{
			Broker: n.me, Marks: n.marks, Former: n.identity.Former,
			Recovered: max(n.identity.Recovered, n.router.View().Image.RecoveredMicros()),
		}
		n.ask(l.Coordinator, q, func(value any, err error) {
			if err == nil {
				registered := value.(*controller.Registered)
				if registered.Replaced && n.identity.Former == nil {
					level.Warn(n.system.Logger()).Log("msg", anotherFolder, "data", n.dataDir)
				}
				n.hold(registered.RaftID, then)
				return
			}
			if errors.Is(err, kerr.StaleBrokerEpoch) {
				n.endNode(fmt.Errorf("%w: %w", ErrMemoryLost, err))
				return
			}
			level.Warn(n.system.Logger()).Log("msg", "the controller does not register this node yet",
				"controller", l.Broker, "err", err)
			if isRefusal(err) {
				n.endNode(notTaken(err))
				return
			}
			n.after(registerPause, again)
		})
	})
}

// hold has the data folder note the raft id of its replica of the metadata, where it had none.
func (n *node) hold(replica uint64, then func()) {
	if n.me.RaftID != 0 {
		then()
		return
	}
	n.system.Work(n.self, func() any {
		err := n.store.Join(n.store.Identity().ClusterID, replica)
		return &actors.Task{Of: n, Do: func() {
			if err != nil {
				n.endNode(err)
				return
			}
			n.system.Root().Send(n.partitions, &reconcile{}) // which begins that replica
			then()
		}}
	})
}

// prove asks the controller for an answer, which it gives only with proof that a majority still follows it. The view
// may name one that was replaced or cut off since. That is no reason to write a mark, with which a folder that has lost
// its memory is another store for good (logstore.Store, BeginAnew): until then an operator can still do something else
// with it.
func (n *node) prove(leader *actor.PID, then, otherwise func()) {
	q := &controller.FenceBroker{} // of no broker: it changes nothing
	n.ask(leader, q, func(_ any, err error) {
		if err != nil {
			n.after(registerPause, otherwise)
			return
		}
		then()
	})
}

// mark has the data folder note a registration before the controller hears of it.
func (n *node) mark(then func()) {
	n.system.Work(n.self, func() any {
		marks, err := n.store.Mark()
		return &actors.Task{Of: n, Do: func() {
			if err != nil {
				n.endNode(err)
				return
			}
			n.marks = marks
			if n.network != nil { // before the cluster has a row with the new one
				n.network.SetMarks(marks)
			}
			then()
		}}
	})
}

// isRefusal tells whether a controller's error would be the same the next time.
func isRefusal(err error) bool {
	var k *kerr.Error
	return errors.As(err, &k) && !k.Retriable && k.Code != kerr.UnknownServerError.Code
}

func (n *node) serve(socket net.Listener) {
	n.serving = true
	if socket == nil {
		n.ready(nil)
		return
	}
	n.sessions.Socket = socket
	l, err := session.Listen(n.ctx, n.sessions)
	if err != nil {
		panic(err)
	}
	n.ready(l)
}
