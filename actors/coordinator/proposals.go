package coordinator

import (
	"time"

	"github.com/go-kit/log/level"

	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/record"
)

// A proposal is a batch that is on its way, and the answers that wait for it.
type proposal struct {
	slot   uint64
	owner  *owner
	parked []answer
}

// propose proposes what a machine wants recorded.
func (c *coordinator) propose(m *records) {
	o := c.ownerOf(m.from)
	if o == nil {
		return // the machine was replaced: its records are dropped, and park refuses its answers
	}
	slot := c.nextSlot()
	c.proposals = append(c.proposals, &proposal{slot: slot, owner: o})
	o.inFlight++
	c.send(c.replica, messages.Ask(
		partition.AppendRows{Batch: BatchOf(m.rows, c.o.System.Now()), Epoch: c.leads},
		messages.ReplyTo{PID: c.self, Slot: slot},
	))
}

// park gives the answer of a machine once all that the machine had proposed by then is applied.
func (c *coordinator) park(a answer) {
	o := c.ownerOf(a.from)
	if o == nil {
		c.answer(answer{to: a.to, err: c.o.NotServing})
		return
	}
	for i := len(c.proposals) - 1; i >= 0 && o.inFlight > 0; i-- {
		if p := c.proposals[i]; p.owner == o {
			p.parked = append(p.parked, a)
			return
		}
	}
	c.prove(a)
}

// ownerOf returns the key of a machine; nil where another one has taken its place, or the replica does not lead.
func (c *coordinator) ownerOf(m machineID) *owner {
	if o := c.keys[m.key]; c.leads != 0 && o != nil && o.machineNumber == m.machineNumber {
		return o
	}
	return nil
}

func (c *coordinator) nextSlot() uint64 {
	*c.slots++
	return *c.slots
}

// BatchOf returns rows as records of one batch.
func BatchOf(rows []record.KeyValue, now time.Time) record.Batch {
	var b record.Builder
	for _, kv := range rows {
		b.Add(record.Record{Timestamp: now.UnixMilli(), Key: kv.Key, Value: kv.Value})
	}
	batch, err := b.Build()
	if err != nil {
		panic(err) // no codec, no limit: it can't fail
	}
	return batch
}

// settle ends a proposal.
func (c *coordinator) settle(p *proposal, err error) {
	o := p.owner
	o.inFlight--
	if err != nil {
		level.Warn(c.o.System.Logger()).Log(
			"msg", "a coordinator's records were not appended", "partition", c.o.Number, "key", o.key, "err", err,
		)
		c.refuse(p.parked, c.o.NotServing)
		if o.child != nil {
			o.machineNumber = 0 // what its machine has in mind never happened
			c.send(o.child, &forget{})
		}
	} else {
		c.prove(p.parked...)
	}
	if o.wants && o.inFlight == 0 {
		c.sendRows(o)
	}
}
