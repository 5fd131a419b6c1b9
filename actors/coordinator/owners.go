package coordinator

import (
	"cmp"
	"maps"
	"net/url"
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// An owner is a key with its rows, and its actor where it has one.
type owner struct {
	key           string
	rows          map[string][]byte
	child         *actor.PID
	ending        bool             // its actor was told to stop
	failed        bool             // its actor has panicked too often: there is none any more
	newest        partition.Ticket // of the requests
	waiting       []*request       // for the next actor, while this one ends
	inFlight      int              // of its proposals
	machineNumber uint64           // 0 while it has no machine
	wants         bool             // its actor waits for the rows
	// overlooked says that a sweep came while the key's actor was ending. The key is looked at when that has ended.
	overlooked bool
}

func (c *coordinator) owner(key string) *owner {
	o := c.keys[key]
	if o == nil {
		o = &owner{key: key, rows: map[string][]byte{}}
		c.keys[key] = o
	}
	return o
}

// sorted returns the owners by key, so that what is done to all of them is done in an order.
func (c *coordinator) sorted() []*owner {
	return slices.SortedFunc(maps.Values(c.keys), func(a, b *owner) int { return cmp.Compare(a.key, b.key) })
}

// child returns the actor of a key, which is made if need be.
func (c *coordinator) child(o *owner) *actor.PID {
	if o.child != nil {
		return o.child
	}
	name := c.o.Kind.Name
	if o.key != "" {
		name += ":" + url.PathEscape(o.key)
	}
	pid, err := c.o.System.Spawn(c.ctx, actors.Kind{Name: c.o.Kind.Name}, name, func() actor.Actor {
		return &key{o: c.o, coordinator: c.self, key: o.key}
	})
	if err != nil {
		panic(err)
	}
	o.child, o.wants = pid, false
	c.children[pid.Id] = o
	return pid
}

// A request is on its way to the actor of a key, which answers it, or sends who asked away when it ends.
type request struct {
	*messages.Coordinate
	ticket     partition.Ticket
	notServing *kerr.Error
}

// Undelivered refuses the request, where the actor has ended.
func (m *request) Undelivered() (*actor.PID, any) {
	return m.Reply.PID, &messages.Reply{Slot: m.Reply.Slot, Err: m.notServing}
}

// ask has the actor of a key serve a request.
func (c *coordinator) ask(o *owner, m *messages.Coordinate) {
	o.newest = partition.Ticket(c.nextSlot())
	numbered := &request{m, o.newest, c.o.NotServing}
	if o.ending {
		o.waiting = append(o.waiting, numbered)
		return
	}
	c.send(c.child(o), numbered)
}

// stopChild ends the actor of a key. Its name is free, and its place may be taken, when it has ended.
func (c *coordinator) stopChild(o *owner) {
	if o.child != nil && !o.ending {
		c.ctx.Stop(o.child)
		o.ending, o.wants, o.machineNumber = true, false, 0
	}
	c.forgetIfEmpty(o)
}

// ended is told of every actor that is no more. An actor that nobody has stopped has panicked too often: whoever waits
// for it, and whoever asks later, is told so, because another one would panic as well.
func (c *coordinator) ended(who *actor.PID) {
	o := c.children[who.Id]
	if o == nil {
		return
	}
	delete(c.children, who.Id)
	o.failed = !o.ending
	o.child, o.ending, o.wants, o.machineNumber = nil, false, false, 0
	if o.failed || c.stopping {
		return
	}
	waiting := o.waiting
	o.waiting = nil
	for _, m := range waiting {
		c.send(c.child(o), m)
	}
	if o.overlooked && c.begun {
		c.lookAt(o)
	}
	c.forgetIfEmpty(o)
}

// outOfService is not an error after which clients look for the coordinator again: they would do so for ever.
func (c *coordinator) outOfService(o *owner) error {
	const message = "the %s %q has failed on broker %d and is out of service there"
	return kafka.Errorf(kerr.UnknownServerError, message, c.o.Kind.Name, o.key, c.o.Broker)
}

func (c *coordinator) forgetIfEmpty(o *owner) {
	if o.child == nil && !o.failed && len(o.rows) == 0 && o.inFlight == 0 && c.keys[o.key] == o {
		delete(c.keys, o.key)
	}
}

// wantRows gives a child the rows of its key, once all that it or an earlier incarnation proposed is settled.
func (c *coordinator) wantRows(m *wantRows) {
	o := c.keys[m.key]
	if o == nil || o.child == nil || o.ending {
		return
	}
	o.wants = true
	if o.inFlight == 0 {
		c.sendRows(o)
	}
}

// sendRows gives a child the rows of its key. A child that wants them is there, and was not told to stop.
func (c *coordinator) sendRows(o *owner) {
	c.machineNumber++
	o.wants, o.machineNumber = false, c.machineNumber
	c.send(o.child, &rows{sortedRows(o.rows), o.machineNumber, o.newest})
}

func sortedRows(m map[string][]byte) []record.KeyValue {
	out := make([]record.KeyValue, 0, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		out = append(out, record.KeyValue{Key: []byte(k), Value: m[k]})
	}
	return out
}

// retire lets an idle child go, unless it was asked for something meanwhile.
func (c *coordinator) retire(m *retire) {
	if o := c.ownerOf(m.from); o != nil && o.newest == m.newest && o.inFlight == 0 {
		c.stopChild(o)
	}
}
