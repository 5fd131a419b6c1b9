package partition

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A follower that has not heard that all of its log is committed does not sleep with its leader: nobody would tell it,
// and who reads from it (KIP-392) would wait for the next record.
func TestFollowerWithoutTheLastCommitStaysAwake(t *testing.T) {
	seedElections(t, 1)
	c := newCluster(t, 3, 3)
	leader, follower := c.node(1), c.node(3)
	leader.p.Campaign()
	c.settle()
	leader.append(t, 10)
	leader.sync()
	c.deliver()
	follower.sync()
	r := Rest{Leader: 1, Term: follower.p.replica.Term(), Last: follower.p.replica.Last()}
	if follower.p.state.applied != r.Last-1 {
		t.Fatalf("it has applied entry %d of %d", follower.p.state.applied, r.Last)
	}
	sleeps := func() bool {
		follower.p.Rest(r)
		follower.turn()
		return follower.p.IsAsleep()
	}
	if sleeps() {
		t.Error("it sleeps, and lacks the last record")
	}
	c.settle()
	if !sleeps() {
		t.Error("it does not sleep once it has everything")
	}
	follower.p.Rest(r)
	follower.p.Wake()
	if follower.turn(); follower.p.IsAsleep() {
		t.Error("it sleeps, though it was woken after the leader's word")
	}
	if follower.p.SetLive([]uint64{2}); sleeps() {
		t.Error("it sleeps by the word of a leader whose node is dead")
	}
}

// A leader stands still. Others elect the next one, and a replica is moved to another node. When the first leader goes
// on, it reaches nobody who knows of that: it must find out by itself that it leads no more.
func TestThawedLeaderIsReplaced(t *testing.T) {
	for name, sleeps := range map[string]bool{"asleep": true, "awake": false} {
		seedElections(t, 1)
		c := newCluster(t, 3, 4)
		pass := func(ticks int, ids ...uint64) {
			for range ticks {
				for _, id := range ids {
					h := c.node(id)
					h.now = h.now.Add(100 * time.Millisecond)
					h.p.Tick(h.now)
				}
				c.settle()
			}
		}
		cut := func(to uint64) { c.cuts[[2]uint64{1, to}], c.cuts[[2]uint64{to, 1}] = true, true }
		c.node(1).p.Campaign()
		c.settle()
		pass(5, 1, 2, 3)
		if !sleeps {
			c.node(1).append(t, 10)
			c.settle()
		}
		if c.node(1).p.IsAsleep() != sleeps {
			t.Fatalf("%s: it is not", name)
		}
		for _, id := range []uint64{2, 3, 4} {
			cut(id)
		}
		for _, id := range []uint64{2, 3} {
			c.node(id).p.SetLive([]uint64{5 - id, 4})
			c.node(id).p.ForgetLeader()
		}
		c.node(2).p.Campaign()
		c.settle()
		c.node(2).p.Want([]uint64{1, 2, 4}, nil, 0)
		c.settle()
		pass(5, 2, 3, 4)
		c.node(3).p = nil
		clear(c.cuts)
		cut(2)
		c.node(1).p.SetLive([]uint64{3})
		c.node(1).p.Unreachable(3)
		pass(30, 1, 2, 4)
		if !c.node(2).p.serving || c.node(1).p.serving {
			t.Errorf("%s: after 3 s replica 1 leads epoch %d, and replica 2 epoch %d", name, c.node(1).p.Epoch(),
				c.node(2).p.Epoch())
		}
	}
}

// A vote wakes the leader as a pre-vote does: it may have fallen asleep again between the two.
func TestVoteWakesTheLeader(t *testing.T) {
	c := newCluster(t, 3, 3)
	h := c.node(1)
	h.p.Campaign()
	c.settle()
	for range 5 {
		h.p.Tick(h.now)
		c.settle()
	}
	if !h.p.IsAsleep() {
		t.Fatal("the leader does not fall asleep")
	}
	c.give(&pb.Message{
		Type: pb.MsgVote.Enum(), From: new(uint64(2)), To: new(uint64(3)), Term: new(uint64(h.p.Epoch() + 1)),
		LogTerm: new(uint64(h.p.Epoch())), Index: new(uint64(h.p.replica.Last())),
	})
	if c.settle(); h.p.IsAsleep() {
		t.Error("the leader sleeps on")
	}
}

// The first replica of a new partition has asked for votes before the others were there. It leads as soon as one is,
// without a tick.
func TestLateReplicaWakesTheFirst(t *testing.T) {
	c := newCluster(t, 3, 3)
	first := c.node(1)
	first.p.Campaign()
	first.waiting = first.p.Ready(first.now).Writes // the messages are lost
	c.node(2).p.AwaitFirst()
	if c.settle(); !first.p.serving {
		t.Error("nobody leads")
	}
}

// The leader of a new partition sleeps without a tick, but not once it was woken. The answers that come then may be
// older than the cause, and only a heartbeat would tell it that it is replaced.
func TestWokenLeaderOfNewPartitionNeedsTicks(t *testing.T) {
	c := newCluster(t, 3, 3)
	first := c.node(1)
	first.p.Campaign()
	for !first.p.serving {
		c.deliver()
		for _, id := range []uint64{2, 3, 1} {
			c.node(id).sync()
		}
	}
	first.p.Wake()
	if c.settle(); first.p.IsAsleep() {
		t.Error("it sleeps")
	}
}

// The same holds where it is told of lost messages after its election, and before it serves.
func TestLeaderIsWokenBeforeItServes(t *testing.T) {
	c := newCluster(t, 3, 3)
	first := c.node(1)
	first.p.Campaign()
	for !first.p.replica.IsLeader() {
		c.deliver()
		for _, id := range []uint64{2, 3, 1} {
			c.node(id).sync()
		}
	}
	first.p.Unreachable(2)
	if c.settle(); !first.p.serving || first.p.IsAsleep() {
		t.Errorf("it serves: %t; it sleeps: %t", first.p.serving, first.p.IsAsleep())
	}
}
