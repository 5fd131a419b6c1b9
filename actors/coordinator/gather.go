package coordinator

import (
	"troupe/actors/messages"
	"troupe/partition"
)

// A gather collects the answers of many keys, for who has asked them in one message.
type gather struct {
	messages.CoordinateMany
	slot  uint64            // its own
	next  int               // the first that was not asked yet
	out   []partition.Reply // by the place of the request
	parts map[uint64]int    // slots that are waited for, with the place of their answer
	value func([]partition.Reply) any
}

// collect has a gather go on with its keys.
type collect struct{ slot uint64 }

// coordinateMany asks keys that need not exist. Each has an answer of its own.
func (c *coordinator) coordinateMany(m *messages.CoordinateMany) {
	c.askKeys(&gather{CoordinateMany: *m, value: func(out []partition.Reply) any { return out }})
}

// coordinateAll asks all keys. Where one has only an error, the others answer.
func (c *coordinator) coordinateAll(m *messages.CoordinateAll) {
	asked := messages.CoordinateMany{Each: messages.Coordinate{Broker: m.Broker}, Reply: m.Reply}
	for _, o := range c.sorted() {
		asked.Keys, asked.Bodies = append(asked.Keys, o.key), append(asked.Bodies, m.Body)
	}
	c.askKeys(&gather{CoordinateMany: asked, value: func(out []partition.Reply) any {
		values := make([]any, 0, len(out))
		for _, r := range out {
			if r.Response != nil {
				values = append(values, r.Response)
			}
		}
		return values
	}})
}

func (c *coordinator) askKeys(g *gather) {
	if err := c.refusal(); err != nil {
		c.answer(answer{to: g.Reply, err: err})
		return
	}
	g.slot, g.parts, g.out = c.nextSlot(), map[uint64]int{}, make([]partition.Reply, len(g.Keys))
	c.gathers[g.slot] = g
	c.collect(g)
}

// collect asks the actors of keys, and for keys that have none a machine made from their rows. Whoever else waits for
// the coordinator has a turn after some of them.
func (c *coordinator) collect(g *gather) {
	m := g.Each
	for n := 0; g.next < len(g.Keys); g.next++ {
		if n == keysPerTurn {
			c.send(c.self, &collect{g.slot})
			return
		}
		m.Key, m.Body = g.Keys[g.next], g.Bodies[g.next]
		o := c.keys[m.Key]
		if o == nil {
			if nothing := c.o.IsNothing; nothing != nil && nothing(m.Key, m.Body) {
				continue
			}
			o = &owner{key: m.Key}
		}
		if o.failed {
			g.out[g.next].Err = c.outOfService(o)
			continue
		}
		if o.child == nil {
			n++
			if a, ok := c.answerFromRows(o, &m); ok {
				g.out[g.next] = partition.Reply{Response: a.value, Err: a.err}
				continue
			}
		}
		slot := c.nextSlot()
		g.parts[slot] = g.next
		c.gathers[slot] = g
		numbered := m
		numbered.Reply = messages.ReplyTo{PID: c.self, Slot: slot}
		c.ask(c.owner(m.Key), &numbered)
	}
	c.finish(g)
}

// gathered takes the answer of one key.
func (c *coordinator) gathered(m *messages.Reply, g *gather) {
	delete(c.gathers, m.Slot)
	g.out[g.parts[m.Slot]] = partition.Reply{Response: m.Value, Err: m.Err}
	delete(g.parts, m.Slot)
	c.finish(g)
}

func (c *coordinator) finish(g *gather) {
	if g.next == len(g.Keys) && len(g.parts) == 0 {
		delete(c.gathers, g.slot)
		c.prove(answer{to: g.Reply, value: g.value(g.out)})
	}
}
