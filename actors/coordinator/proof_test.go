package coordinator

import (
	"testing"
	"time"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
)

// A coordinator is asked while its replica, which votes alone, takes in others that are not there.
func TestAskedWhileAbsentReplicasAreAdded(t *testing.T) {
	g := newRig(t, 1)
	g.start(1)
	g.ask(1, "a=1")
	g.members = &topology.Members{
		Nodes: map[uint64]kafka.BrokerID{1: 1, 2: 2, 3: 3}, Voters: []uint64{1}, Learners: []uint64{2, 3},
	}
	g.sys.Root().Send(g.led.Leader.Replica, &messages.Look{})
	const asked = 60
	for slot := uint64(2); slot < asked; slot++ {
		g.send(slot, "count")
		g.pass(100 * time.Microsecond)
	}
	g.pass(time.Minute)
	for slot := uint64(2); slot < asked; slot++ {
		if g.replies[slot] == nil {
			t.Fatalf("request %d has no answer, and neither has any after it (%d answers)", slot, len(g.replies))
		}
	}
}

// That a majority still followed the replica when it was asked proves nothing for who has come since: another one may
// have taken over in between.
func TestAnswersWaitForAProofThatBeganAfterThem(t *testing.T) {
	b := newBench(t, nil, "a/x")
	b.doubts = true
	first := b.ask("a", "count")
	b.pass(time.Second)
	second := b.ask("a", "count")
	b.pass(time.Second)
	for i, slot := range []uint64{first, second} {
		b.expect(slot, "nothing")
		if len(b.proofs) != i+1 {
			t.Fatalf("the replica was asked %d times whether it leads, want %d", len(b.proofs), i+1)
		}
		b.system.Root().Send(b.coordinator, &messages.Reply{Slot: b.proofs[i]})
		b.pass(time.Second)
		b.expect(slot, "a:1")
	}
}

// That a key has no rows may be old news too, though no actor is made to say so.
func TestAnswerFromRowsWaitsForAProof(t *testing.T) {
	b := newBench(t, nil)
	b.doubts = true
	slot := b.ask("a", "count")
	b.pass(time.Second)
	b.expect(slot, "nothing")
	b.system.Root().Send(b.coordinator, &messages.Reply{Slot: b.proofs[0]})
	b.pass(time.Second)
	b.expect(slot, "a:0")
}
