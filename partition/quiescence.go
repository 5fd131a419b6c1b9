package partition

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partition/consensus"
)

// A Rest is what a leader says to the other replicas when it falls asleep: they all have the log up to Last, and all of
// that is committed. A follower that finds that true sleeps too.
type Rest struct {
	Leader uint64 // raft id
	Term   consensus.Term
	Last   consensus.Index
}

// A quiescence is whether a replica sleeps: it needs no ticks, and says nothing to the others. Nodes find out about
// each other's death without it. A leader sleeps when there is nothing that it could say to a replica on a live node,
// the others when it has told them. Whatever may lead to something wakes it.
//
// A sleeping leader sends nothing, and so would not find out that it was replaced. But it sleeps only while it has
// links with a majority, and a candidate needs the votes of a majority: some replica is in both. That replica wakes the
// leader when it is asked for its vote (wakeLeader), and answers the next heartbeat with its own term.
//
// A leader that was frozen or cut off may have missed the wake-up. Then only the answers to its heartbeats tell it of
// the later term. So a leader that was woken does not sleep again before every replica on a live node has answered
// (follower.answered). Where no majority answers, raft has the leader step down (CheckQuorum).
type quiescence struct {
	asleep bool
	woken  bool // since the last Ready
	calm   int  // ticks for which a leader might have slept
	// unused says that the leader has nothing but the partition's first entry. It sleeps as soon as the others have
	// that: thousands of new partitions would keep a node busy with their ticks. Its election sets it, and Wake clears
	// it.
	unused bool
	// leaderRest is the leader's Rest of this turn. Rest sets it, Wake clears it, and Ready acts on it after applying.
	leaderRest *Rest
}

// IsAsleep tells whether the replica needs no ticks.
func (p *Partition) IsAsleep() bool { return p.asleep }

// Wake has the replica need ticks again: what would have woken it may be lost.
func (p *Partition) Wake() {
	for _, f := range p.followers {
		f.answered = false
	}
	p.woken = p.woken || p.asleep
	p.asleep, p.calm, p.unused, p.leaderRest = false, 0, false, nil
}

// AwaitFirst has a replica of a new partition sleep until it is asked for its vote by the first one, which does so as
// soon as it has begun. Thousands that begin at once would otherwise not wait long enough for that, and ask each other.
// The first one may have asked before this one was there. So it gets a wake-up, which counts as a pre-vote.
func (p *Partition) AwaitFirst() {
	p.asleep = true
	p.sendWakeUp(p.o.Founding[0])
}

// Tick advances raft's logical clock. The only voter of a partition without learners needs no ticks, and neither does
// who sleeps.
func (p *Partition) Tick(now time.Time) {
	p.now = now
	if p.asleep {
		return
	}
	p.observing = true
	p.calm++
	isDue := p.calm > p.o.HeartbeatTicks // a heartbeat has told the others what is committed
	switch {
	case !p.mayRest(isDue):
		p.calm = 0
	case isDue:
		p.beginRest()
		return
	}
	p.replica.Tick()
}

// beginRest has a leader sleep, and tell the others.
func (p *Partition) beginRest() {
	p.asleep, p.unused, p.observing = true, false, true
	p.out.Rest = &Rest{p.o.RaftID, p.replica.Term(), p.replica.Last()}
}

// mayRest tells whether a leader has nothing to say and waits for nothing. Once it is due to sleep the others must have
// answered.
func (p *Partition) mayRest(isDue bool) bool {
	w, c := &p.waiting, &p.state.configuration
	switch {
	case !p.serving || p.reconfiguring || c.Joint() || p.replica.Transferring():
		return false
	case p.replica.Last() != p.state.applied || p.unapplied > 0 ||
		len(w.appends)+len(w.commits)+len(w.replicas)+len(w.disk)+len(w.moves)+len(w.reads) > 0:
		return false
	case 2*p.liveVoters() <= len(c.Voters):
		return false // it has to find out that it does not lead any more
	case p.full[p.o.RaftID] && p.withRoom() != 0:
		return false // it is about to hand over
	}
	change, transfer := p.nextChange()
	rests := change.Empty() && !transfer
	p.replica.Progress(func(q consensus.Progress) {
		own, f := q.ID == p.o.RaftID, p.followers[q.ID]
		hasAll := q.Match == p.state.applied && (own || f != nil && f.heard && (f.answered || !isDue))
		rests = rests && (hasAll || !own && !p.live[q.ID])
	})
	return rests
}

// Rest notes that the leader sleeps. The next Ready puts this follower to sleep if it has applied the leader's whole
// log.
func (p *Partition) Rest(m Rest) { p.leaderRest = &m }

// maybeSleep puts to sleep a follower whose leader sleeps, or the leader of an unused partition.
func (p *Partition) maybeSleep() {
	if m := p.leaderRest; m != nil && p.live[m.Leader] && p.replica.Leader() == m.Leader && !p.replica.IsLeader() &&
		p.replica.Term() == m.Term && p.replica.Last() == m.Last && p.state.applied == m.Last && p.installing == 0 {
		p.asleep = true
	}
	p.leaderRest = nil
	if p.replica.IsLeader() && p.told.Leader != p.o.RaftID { // it is elected in this turn
		p.unused = p.replica.Last() == 1 && len(p.state.configuration.Voters) > 1
	}
	if p.unused && p.mayRest(true) {
		p.beginRest()
	}
}

// wakes tells whether a message is one that has something to say to who sleeps. Heartbeats may have been on their way
// when the replica fell asleep, and so may answers. What a leader of an earlier term says needs an answer at most.
func (p *Partition) wakes(m *pb.Message) bool {
	term, own := consensus.Term(m.GetTerm()), p.replica.Term()
	if term > own {
		return true
	}
	switch m.GetType() {
	case pb.MsgHeartbeat:
		return term == own && (m.GetFrom() != p.replica.Leader() || consensus.Index(m.GetCommit()) > p.state.applied)
	case pb.MsgHeartbeatResp, pb.MsgPreVoteResp, pb.MsgVoteResp:
		return false
	case pb.MsgAppResp:
		return m.GetReject()
	case pb.MsgApp:
		return term == own && (len(m.GetEntries()) > 0 || consensus.Index(m.GetIndex()) != p.state.applied)
	}
	return true
}

// wakeLeader sends a wake-up to the other voters when a candidate asks this replica for its vote. The leader may be cut
// off from the candidate alone. Asleep it would not find out that it is replaced, and would not keep up the lease by
// which its followers refuse their votes. In a partition's first election nobody is woken: a candidate with an empty
// log can't replace a leader that sleeps, which has committed an entry.
func (p *Partition) wakeLeader(m *pb.Message) {
	isFounding := m.GetLogTerm() == 0 && p.replica.Leader() == 0
	if t := m.GetType(); t != pb.MsgPreVote && t != pb.MsgVote || p.replica.IsLeader() || isFounding {
		return
	}
	for _, id := range p.state.configuration.Voters {
		if id != p.o.RaftID && id != m.GetFrom() {
			p.sendWakeUp(id)
		}
	}
}

func (p *Partition) sendWakeUp(to uint64) {
	p.out.Messages = append(p.out.Messages, &pb.Message{
		Type: pb.MsgHeartbeatResp.Enum(), To: &to, From: &p.o.RaftID, Reject: new(true),
	})
}

// isWakeUp tells whether a message is one of sendWakeUp. Raft has none that says no to a heartbeat, and never sees it.
func isWakeUp(m *pb.Message) bool { return m.GetType() == pb.MsgHeartbeatResp && m.GetReject() }

// takeWakeUp wakes the leader. A follower that is woken would miss its leader, which sleeps. The first replica of a new
// partition counts a wake-up as a granted pre-vote for term 1. That is safe: a pre-vote binds nobody.
func (p *Partition) takeWakeUp(m *pb.Message) {
	switch {
	case p.replica.IsLeader():
		p.Wake()
	case p.IsNew() && slices.Index(p.o.Founding, p.o.RaftID) == 0:
		p.replica.Step(&pb.Message{Type: pb.MsgPreVoteResp.Enum(), To: m.To, From: m.From, Term: new(uint64(1))})
	}
}

// observeAfterWake keeps the time for which a leader slept from counting as its followers' lag: all replicas on live
// nodes had everything, and nothing came since.
func (p *Partition) observeAfterWake(now time.Time) {
	if p.woken {
		p.woken = false
		p.observe(now)
	}
}
