package partition

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partition/consensus"
	"troupe/partition/record"
)

// Step takes a message from another replica of the partition. A message that no replica would send is dropped;
// snapshots come with Install.
func (p *Partition) Step(m *pb.Message) {
	switch {
	case m.GetType() == pb.MsgSnap || m.GetTo() != p.o.RaftID: // that may be for an earlier replica of this node
		return
	case isWakeUp(m):
		p.takeWakeUp(m)
		return
	}
	for _, e := range m.GetEntries() {
		if e.GetType() == pb.EntryNormal && len(e.GetData()) > 0 && !applicable(e.GetData()) {
			return
		}
	}
	if p.leavesOut(m) {
		return
	}
	if f := p.followers[m.GetFrom()]; f != nil {
		f.contact, f.heard, f.answered = p.now, true, true
	}
	if p.isSpared(m) {
		return
	}
	if p.wakes(m) { // one that is awake, too: before it falls asleep it says something
		p.Wake()
	}
	p.wakeLeader(m)
	p.release(m)
	p.replica.Step(m)
}

// release tells a candidate that this replica has lost its vote, where the candidate may not know that the entry which
// took it away is committed, and this replica has more of the log and so can't vote for it. Nobody else could lead
// where the candidate needs this vote.
func (p *Partition) release(m *pb.Message) {
	if m.GetType() != pb.MsgPreVote {
		return
	}
	c, last := &p.state.configuration, p.replica.Last()
	term, termOfLast := consensus.Term(m.GetLogTerm()), p.replica.Terms().Of(last)
	hasMore := termOfLast > term || termOfLast == term && last > consensus.Index(m.GetIndex())
	if hasMore && !slices.Contains(c.All(), p.o.RaftID) && c.Index <= p.state.applied {
		p.out.Messages = append(p.out.Messages, p.replica.CommittedFor(m, c.Index))
	}
}

// applicable tells whether an entry's data has the form that applying it relies on: a whole batch, or a command.
func applicable(data []byte) bool {
	if len(data) < commandHeader {
		return false
	}
	if consensus.KindOf(data) == consensus.Command {
		return (len(data)-commandHeader)%8 == 0
	}
	b := record.Batch(data)
	return len(data) >= record.HeaderSize && b.Size() == len(data) && b.LastOffsetDelta() >= 0
}

// Campaign makes the replica try to lead without waiting for an election timeout. The only voter of a partition does so
// at its start, and the followers of a leader whose node is dead do so after ForgetLeader and a random delay. On a
// learner, and on a replica that was removed, it does nothing.
func (p *Partition) Campaign() {
	p.Wake()
	p.replica.Campaign()
}

// ForgetLeader makes a follower forget its leader, whose node is dead.
func (p *Partition) ForgetLeader() {
	p.Wake()
	p.replica.ForgetLeader()
}

// Unreachable says that messages to another replica may have been lost.
func (p *Partition) Unreachable(raftID uint64) {
	if p.replica.IsLeader() {
		p.Wake()
	}
	p.replica.Unreachable(raftID)
}

// HandOver hands leadership, where this replica has it, to the voter that is there and has most of the log.
func (p *Partition) HandOver() {
	if to := p.successor(); p.serving && to != 0 {
		p.transfer(to)
	}
}

// Transfer asks a partition's leader to hand leadership to another voter. Answer: nil, when that has begun; whether it
// succeeds is seen by who leads then.
type Transfer struct {
	To uint64 // raft id
}

func (q *Transfer) ask(p *Partition, _ time.Time, who Ticket) {
	if !p.serving {
		p.answer(who, nil, errNotLeader)
		return
	}
	p.transfer(q.To)
	p.answer(who, nil, nil)
}

// transfer hands leadership over to another voter, once that has the whole log. Appends wait meanwhile. Where it does
// not succeed within an election timeout this replica goes on leading.
func (p *Partition) transfer(to uint64) {
	p.Wake()
	p.replica.Transfer(to)
}
