package coordinator

import (
	"troupe/actors/messages"
	"troupe/partition"
)

// keysPerTurn is how many keys are looked at before whoever else waits for the coordinator has a turn.
const keysPerTurn = 100

// answerFromRows asks a machine that is made for this one question from the rows of a key without an actor. It is not
// ok where more than an answer comes of it: records, questions, something to wait for, or a panic. Then nothing has
// happened, and the key is to have an actor, which comes to the same.
func (c *coordinator) answerFromRows(o *owner, m *messages.Coordinate) (a answer, ok bool) {
	if o.child != nil || o.inFlight > 0 {
		return answer{}, false
	}
	defer func() {
		if recover() != nil {
			a, ok = answer{}, false
		}
	}()
	now := c.o.System.Now()
	machine := c.o.dated(c.o.New(o.key))
	out, err := machine.Restore(now, sortedRows(o.rows))
	if err != nil || !isNothing(out) || !isNothing(machine.MetadataChanged(now, c.o.Router.View().Cluster)) ||
		!machine.Idle() {
		return answer{}, false
	}
	if m == nil {
		return answer{}, true
	}
	out = machine.Handle(now, c.o.request(1, m))
	if !isNothing(out) || len(out.Replies) != 1 || !machine.Idle() {
		return answer{}, false
	}
	r := out.Replies[0]
	return answer{to: m.Reply, value: r.Response, err: r.Err, proved: r.AtOnce}, true
}

// isNothing tells whether nothing comes of what a machine did, but for answers.
func isNothing(out partition.Outcome) bool { return len(out.Records)+len(out.Asks) == 0 }

// sweep is a round over all keys, or the rest of one.
type sweep struct {
	round uint64
	keys  []string
}

// wakeDueKeys sweeps keys without an actor, all where none are named, and gives one to those that have something to do.
// Other actors know their time by themselves.
func (c *coordinator) wakeDueKeys(keys []string) {
	if keys == nil {
		c.sweeping, c.deleted = true, c.o.Router.View().Image.DeletedPartitions()
		for _, o := range c.sorted() {
			keys = append(keys, o.key)
		}
	}
	for n, key := range keys {
		if n == keysPerTurn {
			c.send(c.self, &sweep{c.round, keys[n:]})
			return
		}
		if o := c.keys[key]; o != nil {
			c.lookAt(o)
		}
	}
	c.sweeping = false
	c.o.System.After(c.o.SweepEvery, c.self, &sweep{round: c.round})
	c.sweepForDeleted()
}

// sweepForDeleted begins a round in place of the next one where partitions have gone since the last one began.
func (c *coordinator) sweepForDeleted() {
	if c.o.SweepEvery > 0 && !c.sweeping && c.deleted != c.o.Router.View().Image.DeletedPartitions() {
		c.round = c.nextSlot()
		c.wakeDueKeys(nil)
	}
}

// metadataChanged tells the machines that have an actor. The others have to do with it only where partitions are gone.
func (c *coordinator) metadataChanged(m *messages.MetadataChanged) {
	if !c.begun {
		return // everything is looked at then
	}
	for _, o := range c.sorted() {
		if o.child != nil && !o.ending {
			c.send(o.child, m)
		}
	}
	c.sweepForDeleted()
}

// lookAt gives a key an actor where it has none and something to do. One whose last actor has not ended yet is looked
// at when it has.
func (c *coordinator) lookAt(o *owner) {
	o.overlooked = o.ending
	if o.failed || o.child != nil {
		return
	}
	if _, ok := c.answerFromRows(o, nil); !ok {
		c.child(o)
	}
}
