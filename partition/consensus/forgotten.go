package consensus

import (
	"fmt"
	"math"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft does not know that a replica may lose what it has acknowledged, as with an older copy of its disk. What follows
// is for the replica that has lost it, and for a leader that was elected by such replicas.

// hasForgotten tells whether this replica lacks what it has acknowledged, as with an older copy of its disk. A
// heartbeat's commit index proves that: a leader names no entry that the replica has not acknowledged in the leader's
// term, and an entry that is committed is never replaced. Raft would panic. From then on the replica takes no part: it
// may have voted in terms of which it knows nothing.
func (r *Replica) hasForgotten(m *pb.Message) bool {
	proved := m.GetType() == pb.MsgHeartbeat && Term(m.GetTerm()) >= r.term && Index(m.GetCommit()) > r.Last()
	if proved && !r.forgotten {
		r.forgotten = true
		r.out.Forgotten = fmt.Errorf("this replica has acknowledged entry %d, and its log ends with entry %d",
			m.GetCommit(), r.Last())
	}
	return r.forgotten
}

// refuses tells whether a message may not reach raft, since its sender has another log than this replica.
//
// A candidate whose log was found to differ gets no vote. Otherwise replicas would elect leaders whom they don't
// follow, one after the other. A candidate that has entries of a later term than that in which it was found does get
// one: one of the two may have taken the other's log since, with a snapshot.
func (r *Replica) refuses(m *pb.Message) bool {
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote:
		found, apart := r.apart[m.GetFrom()]
		return apart && Term(m.GetLogTerm()) <= found
	case pb.MsgApp, pb.MsgSnap:
		return Term(m.GetTerm()) >= r.term && !r.follows(m)
	}
	return false
}

// follows tells whether this replica can take what a leader sends. Raft does not look at what is committed here, and
// would have a leader take this replica's entries for its own. They are others where an entry that is committed here
// has another term there, or where entries of the same index and term differ: replicas that have forgotten their votes
// have elected a second leader of that term. The leader gets an answer that every version ignores, or understands
// (isAhead). That is said once in a term.
func (r *Replica) follows(m *pb.Message) bool {
	if l := leadershipOf(m); r.shown.leadership != l {
		r.shown = shown{leadership: l}
	} else if beginsTerm(m) {
		r.shown.upto = min(r.shown.upto, Index(m.GetIndex()))
	}
	if r.lacksSome(m) {
		r.out.Messages = append(r.out.Messages, &pb.Message{
			Type: pb.MsgAppResp.Enum(), To: m.From, From: &r.id, Term: m.Term, Index: m.Index,
			Reject: new(true), RejectHint: new(uint64(r.shown.upto)),
		})
		return false
	}
	if !r.differs(m) {
		return true
	}
	r.out.Messages = append(r.out.Messages, &pb.Message{
		Type: pb.MsgAppResp.Enum(), To: m.From, From: &r.id, Term: m.Term,
		Index: new(uint64(beyondAll)), Commit: new(uint64(r.hard.Commit)),
	})
	if from, term := m.GetFrom(), Term(m.GetTerm()); r.apart[from] != term {
		r.apart[from] = term
		r.logger.Warningf(
			"replica %d, which leads in term %d, lacks some of what this replica has, which was committed up to "+
				"entry %d: the replicas that have elected it have lost their memory, as with older copies of their "+
				"data folders. This replica can't follow; `troupe manual failures` says what to do",
			from, term, r.hard.Commit)
	}
	return false
}

// isEarly tells whether a message is the first of a new leader, and comes in a turn in which there is more: as long as
// Ready has not put that into the log, nothing can be compared with it.
func (r *Replica) isEarly(m *pb.Message) bool {
	t, l := m.GetType(), leadershipOf(m)
	return (t == pb.MsgApp || t == pb.MsgSnap) && l.term >= r.term && l != r.shown.leadership && r.node.HasReady()
}

// A leadership is that of one replica in one term. Where votes were forgotten a term may have two.
type leadership struct {
	term Term
	id   uint64
}

func leadershipOf(m *pb.Message) leadership { return leadership{Term(m.GetTerm()), m.GetFrom()} }

// beginsTerm tells whether a message holds the first entry of its leader's term. That may be sent again, or the leader
// may have been elected a second time in that term, from an older copy of its disk: each time it shows its log anew.
func beginsTerm(m *pb.Message) bool {
	n := len(m.GetEntries())
	return n > 0 && m.GetLogTerm() < m.GetTerm() && m.GetEntries()[n-1].GetTerm() == m.GetTerm()
}

// shown is what a leader has shown of its log.
type shown struct {
	leadership
	upto Index // so far this replica has the same log
}

// differs compares the log of a leader with the one here: the entries of a message, and the one before them, as far as
// this replica has them too. Of a snapshot that is its last entry.
func (r *Replica) differs(m *pb.Message) bool {
	previous, before := Index(m.GetIndex()), Term(m.GetLogTerm())
	if of := m.GetSnapshot().GetMetadata(); m.GetType() == pb.MsgSnap {
		previous, before = Index(of.GetIndex()), Term(of.GetTerm())
	} else if r.apart[m.GetFrom()] == Term(m.GetTerm()) {
		return true
	}
	if previous <= r.hard.Commit && r.storage.hasOther(previous, before) {
		return true
	}
	if print := Print(m.GetRejectHint()); print > acknowledged {
		if own := r.storage.print(previous, before); own != 0 && own != print {
			return true
		}
	}
	last := r.Last()
	for _, e := range m.GetEntries() {
		i, term := Index(e.GetIndex()), Term(e.GetTerm())
		if i > last {
			break
		}
		if i <= r.hard.Commit && r.storage.hasOther(i, term) {
			return true
		}
		if own, ok := r.storage.entry(i, term); ok && printOf(own.Data) != printOf(e.GetData()) {
			return true
		}
	}
	if previous > r.shown.upto && (previous > last || r.storage.hasOther(previous, before)) {
		return false // raft tells the leader that this replica lacks that entry
	}
	r.shown.upto = max(r.shown.upto, previous+Index(len(m.GetEntries())))
	return false
}

// lacksSome tells whether a message has got lost that would have shown the leader's log up to where this one begins.
// Raft does not miss it where this replica has entries there. A leader of an older version never shows what was before
// a message, and sets no RejectHint: nothing is missed from it.
func (r *Replica) lacksSome(m *pb.Message) bool {
	previous := Index(m.GetIndex())
	return m.GetType() == pb.MsgApp && m.RejectHint != nil && m.GetRejectHint() == 0 && r.shown.upto > 0 &&
		previous > r.shown.upto && previous <= r.Last()
}

// acknowledge has an answer to a leader name no entry that the leader has not shown. Raft names all that is committed
// here, where a message is about less.
func (r *Replica) acknowledge(m *pb.Message) {
	if m.GetType() == pb.MsgAppResp && !m.GetReject() && Index(m.GetIndex()) > r.shown.upto &&
		r.shown.leadership == (leadership{Term(m.GetTerm()), m.GetTo()}) {
		m.Index = new(uint64(r.shown.upto))
	}
}

// beyondAll is the index of an answer to a leader that lacks what the replica has: no log reaches it.
const beyondAll = math.MaxInt64

// isAhead tells whether a message is from a follower that has what this replica, which leads, lacks. Such a follower
// answers entries with an index that the leader's log does not reach, which is said once in a term. From then on raft
// hears none of its answers: once the leader has as many entries, others than the follower, they would pass for those
// of a replica that has them. So the follower is sent heartbeats only, and a leader without a majority of others stops
// leading.
func (r *Replica) isAhead(m *pb.Message) bool {
	switch t := m.GetType(); {
	case !r.isLeader || Term(m.GetTerm()) != r.term || t != pb.MsgAppResp && t != pb.MsgHeartbeatResp:
		return false // what comes for a leader that was restarted since may be ahead of its disk
	case r.apart[m.GetFrom()] == r.term:
		return true
	case t != pb.MsgAppResp || m.GetReject() || Index(m.GetIndex()) <= r.Last():
		return false
	}
	r.apart[m.GetFrom()] = r.term
	has := m.GetIndex()
	if has == beyondAll {
		has = m.GetCommit()
	}
	r.logger.Warningf("replica %d has what was committed up to entry %d, and this one, which leads, lacks some of it: "+
		"the replicas that have elected it have lost their memory, as with older copies of their data folders. What "+
		"only replica %d has is not served, and it can't follow; `troupe manual failures` says what to do",
		m.GetFrom(), has, m.GetFrom())
	return true
}
