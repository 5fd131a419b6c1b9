package coordinator

import (
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
)

// A proof holds back answers that tell of state until a majority has confirmed that the replica still leads. Without it
// another replica may have taken over, and have recorded what these answers don't know.
type proof struct {
	slot    uint64   // of the round that is under way; 0 where none is
	waiting []answer // for that round
	next    []answer // that came since, and share the next one
}

// prove gives answers once it is proved that the replica led when they came here.
func (c *coordinator) prove(answers ...answer) {
	for _, a := range answers {
		if a.proved || a.to.PID.Equal(c.self) { // a part of a gather is proved with the whole
			c.answer(a)
			continue
		}
		c.proof.next = append(c.proof.next, a)
	}
	c.beginProof()
}

// beginProof begins a round for everybody who waits for the next one, unless one is under way.
func (c *coordinator) beginProof() {
	p := &c.proof
	if p.slot != 0 || len(p.next) == 0 {
		return
	}
	p.slot, p.waiting, p.next = c.nextSlot(), p.next, nil
	// The replica tells where its log ends only with such a proof.
	c.send(c.replica, messages.Ask(
		partition.ListOffsets{Timestamp: partition.Latest, LeaderEpoch: kafka.NoEpoch},
		messages.ReplyTo{PID: c.self, Slot: p.slot},
	))
}

// endProof takes the replica's word that it led when the round began, or that it does not lead.
func (c *coordinator) endProof(err error) {
	waiting := c.proof.waiting
	c.proof.slot, c.proof.waiting = 0, nil
	if err != nil {
		c.refuse(waiting, c.o.NotServing)
	} else {
		for _, a := range waiting {
			c.answer(a)
		}
	}
	c.beginProof()
}

// failProof sends everybody away who waits for a proof.
func (c *coordinator) failProof(err error) {
	p := c.proof
	c.proof = proof{}
	c.refuse(p.waiting, err)
	c.refuse(p.next, err)
}
