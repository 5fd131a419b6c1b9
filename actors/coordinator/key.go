package coordinator

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log/level"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/record"
)

// idleFor is how long a key has nothing to do before its actor goes.
const idleFor = time.Minute

// A key is one incarnation of the actor around the machine of one key.
type key struct {
	o           Options
	self        *actor.PID
	coordinator *actor.PID
	key         string

	machine       partition.Machine                     // nil until the rows are there
	machineNumber uint64                                // as the coordinator has given it
	queue         []*request                            // what came before
	open          map[partition.Ticket]messages.ReplyTo // who asked, and has no answer yet
	newest        partition.Ticket                      // of the requests

	asks     map[uint64]*ask // by the slot of the answer
	lastSlot uint64

	alarm    actors.Timer
	alarmAt  time.Time
	retiring bool
}

// What a key hears from its coordinator.
type (
	rows struct {
		list          []record.KeyValue
		machineNumber uint64
		newest        partition.Ticket // of the requests that came before
	}
	forget struct{}
)

// An ask is a question of the machine that is not answered yet.
type ask struct {
	partition.Ask
	timer actors.Timer // nil while it waits for what the machine has recorded
}

// askFor is how long a machine waits for an answer.
const askFor = 10 * time.Second

// Receive handles one message.
func (k *key) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		k.self = ctx.Self()
		k.open, k.asks = map[partition.Ticket]messages.ReplyTo{}, map[uint64]*ask{}
		// What an earlier incarnation has asked is not answered to this one.
		k.lastSlot = uint64(k.o.System.Rand(1<<31)) << 32
		k.send(&wantRows{k.key})
	case *actor.Stopping:
		k.dismiss()
		k.machine, k.open = nil, nil // protoactor's set of children may hold on to what stood in it
	case *rows:
		if k.machine != nil {
			k.dismiss() // who waits for it would wait for ever
		}
		k.machineNumber, k.newest = m.machineNumber, m.newest
		k.restore(m.list)
	case *forget:
		k.dismiss()
		k.machine = nil
		k.send(&wantRows{k.key})
	case *request:
		k.open[m.ticket], k.newest = m.Reply, m.ticket
		if k.machine == nil {
			k.queue = append(k.queue, m)
			return
		}
		k.handle(m)
	case *messages.Reply:
		if a := k.asks[m.Slot]; a != nil {
			k.answered(a, m)
		}
	case *messages.MetadataChanged:
		if k.machine != nil {
			k.metadataChanged()
		}
	case *actors.Task:
		m.Run(k)
	}
}

// Failed sends everybody away who waits, and who sent the message at which the actor panicked.
func (k *key) Failed(_ *actors.Panic, message any) {
	if m, ok := message.(*request); ok {
		k.open[m.ticket] = m.Reply
	}
	k.dismiss()
}

func (k *key) restore(list []record.KeyValue) {
	machine := k.o.New(k.key)
	out, err := k.o.dated(machine).Restore(k.o.System.Now(), list)
	var unreadable partition.UnreadableRows
	switch {
	case errors.As(err, &unreadable):
		level.Error(k.o.System.Logger()).Log(
			"msg", "rows that can't be read are left out", "partition", k.o.Number, "kind", k.o.Kind.Name, "err", err,
		)
	case err != nil:
		panic(fmt.Errorf("restore %s %q: %w", k.o.Kind.Name, k.key, err))
	}
	k.machine = machine
	k.emit(out)
	k.metadataChanged()
	queue := k.queue
	k.queue = nil
	for _, m := range queue {
		k.handle(m)
	}
}

func (k *key) handle(m *request) {
	k.emit(k.o.dated(k.machine).Handle(k.o.System.Now(), k.o.request(m.ticket, m.Coordinate)))
}

// request is what a machine sees of a question.
func (o *Options) request(ticket partition.Ticket, m *messages.Coordinate) *partition.Request {
	return &partition.Request{
		Ticket: ticket, Body: m.Body, ClientID: m.ClientID, ClientHost: m.ClientHost, Nonce: o.System.Nonce(),
		Broker: m.Broker, Cluster: o.Router.View().Cluster,
	}
}

func (k *key) metadataChanged() {
	k.emit(k.o.dated(k.machine).MetadataChanged(k.o.System.Now(), k.o.Router.View().Cluster))
}

// emit hands an outcome to the coordinator, but for answers that may leave at once, and looks at when the machine wants
// to be called again.
func (k *key) emit(out partition.Outcome) {
	me := machineID{k.key, k.machineNumber}
	if len(out.Records) > 0 {
		k.send(&records{me, out.Records})
	}
	for _, r := range out.Replies {
		to, ok := k.open[r.Ticket]
		delete(k.open, r.Ticket)
		switch {
		case !ok:
		case r.AtOnce:
			k.answer(to, r.Response, r.Err)
		default: // the commit of its own records is proof enough
			k.send(&answer{me, to, r.Response, r.Err, len(out.Records) > 0})
		}
	}
	for _, a := range out.Asks {
		k.lastSlot++
		k.asks[k.lastSlot] = &ask{Ask: a}
		// Like an answer, to the key itself, it waits until what the machine has recorded is applied.
		k.send(&answer{me, messages.ReplyTo{PID: k.self, Slot: k.lastSlot}, nil, nil, len(out.Records) > 0})
	}
	k.setAlarm(k.machine.Deadline())
	if k.isIdle() {
		k.retireLater()
	}
}

// answered takes the coordinator's word that a question may leave, and then the answer.
func (k *key) answered(a *ask, m *messages.Reply) {
	if a.timer == nil && m.Err == nil {
		a.timer = k.o.System.After(askFor, k.self, &messages.Reply{Slot: m.Slot, Err: kerr.RequestTimedOut})
		k.put(a, messages.ReplyTo{PID: k.self, Slot: m.Slot})
		return
	}
	k.endAsk(m.Slot)
	k.emit(k.o.dated(k.machine).Answered(k.o.System.Now(), a.ID, m.Value, m.Err))
}

// put puts a question to who leads the partition, or has the machine.
func (k *key) put(a *ask, to messages.ReplyTo) {
	view := k.o.Router.View()
	l, ok := view.LeaderOf(a.Partition)
	q, isForPartition := a.Body.(partition.Question)
	if !isForPartition {
		_, l, ok = view.CoordinatorOf(a.Topic, a.Key)
	}
	switch {
	case !ok || !isForPartition && l.Coordinator == nil:
		k.answer(to, nil, kerr.NotLeaderForPartition)
	case isForPartition:
		k.o.System.Root().Send(l.Replica, &messages.Question{Body: q, Reply: to})
	default:
		m := &messages.Coordinate{Key: a.Key, Body: a.Body, Broker: k.o.Broker, Reply: to}
		k.o.System.Root().Send(l.Coordinator, m)
	}
}

func (k *key) endAsk(slot uint64) {
	if t := k.asks[slot].timer; t != nil {
		t.Stop()
	}
	delete(k.asks, slot)
}

func (k *key) retireLater() {
	if !k.retiring {
		k.retiring = true
		k.o.System.After(idleFor, k.self, &actors.Task{Of: k, Do: k.retire})
	}
}

// retire has the coordinator let the key go, if it has had nothing to do.
func (k *key) retire() {
	k.retiring = false
	if k.isIdle() {
		k.send(&retire{machineID{k.key, k.machineNumber}, k.newest})
		k.retireLater() // in case the coordinator can't let it go yet
	}
}

func (k *key) isIdle() bool {
	return k.machine != nil && len(k.open)+len(k.asks) == 0 && k.machine.Idle()
}

func (k *key) setAlarm(at time.Time) {
	if at.Equal(k.alarmAt) {
		return
	}
	if k.alarm != nil {
		k.alarm.Stop()
	}
	k.alarm, k.alarmAt = nil, at
	if !at.IsZero() {
		k.alarm = k.o.System.After(max(0, at.Sub(k.o.System.Now())), k.self, &actors.Task{
			Of: k, Do: func() { k.tick(at) },
		})
	}
}

// tick calls the machine at the time that it has asked for, if it still does.
func (k *key) tick(at time.Time) {
	if k.machine != nil && at.Equal(k.alarmAt) {
		k.alarmAt = time.Time{}
		k.emit(k.o.dated(k.machine).Tick(k.o.System.Now()))
	}
}

// dismiss ends what the machine waits for, and sends everybody away who waits for an answer. They find the coordinator
// again, or another one.
func (k *key) dismiss() {
	k.setAlarm(time.Time{})
	for _, slot := range slices.Sorted(maps.Keys(k.asks)) {
		k.endAsk(slot)
	}
	for _, t := range slices.Sorted(maps.Keys(k.open)) {
		k.answer(k.open[t], nil, k.o.NotServing)
	}
	clear(k.open)
	k.queue = nil
}

func (k *key) answer(to messages.ReplyTo, value any, err error) {
	k.o.System.Root().Send(to.PID, &messages.Reply{Slot: to.Slot, Value: value, Err: err})
}

func (k *key) send(message any) { k.o.System.Root().Send(k.coordinator, message) }
