package sim

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/actors/messages"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// simVotes are whom each replica has voted for, by the messages that have left its node. It votes once in a term,
// whatever has become of its process since.
type simVotes map[simVote]uint64

// A simVote is that of one replica in one term.
type simVote struct {
	number       kafka.PartitionNumber
	raftID, term uint64
}

// sent looks at a message of raft's that leaves a node. Who leads has voted for itself; a candidate may not have yet.
func (v simVotes) sent(n, to *simNode, step *messages.Step) {
	m := step.Message
	vote, whom := simVote{step.Partition, m.GetFrom(), m.GetTerm()}, m.GetTo()
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote:
		n.s.checks.remembers(n, step)
		return
	case pb.MsgVoteResp:
		if m.GetReject() {
			return
		}
		n.votedFor = to
		n.atVote.count()
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
		whom = m.GetFrom()
	default:
		return
	}
	if other, known := v[vote]; known && other != whom {
		n.s.errorf("replica %d of partition %d votes for replica %d in term %d, and has voted for replica %d",
			vote.raftID, vote.number, whom, vote.term, other)
	}
	v[vote] = whom
}

// remembers: a candidate names the end of its log, and has on its disk no entry behind that but such as it has
// replaced, which are of earlier terms.
func (c *simChecks) remembers(n *simNode, step *messages.Step) {
	last := consensus.Index(step.Message.GetIndex())
	entries, err := n.store.Undamaged().Entries(step.Partition, last+1, last+2, 1)
	if err == nil && entries[0].Term >= consensus.Term(step.Message.GetLogTerm()) {
		c.s.errorf("replica %d of partition %d asks for votes with a log that ends at entry %d; node %d has more "+
			"on its disk",
			step.Message.GetFrom(), step.Partition, last, n.id)
	}
}
