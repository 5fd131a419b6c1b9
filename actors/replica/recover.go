package replica

import (
	"github.com/go-kit/log/level"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// goOnAlone makes this replica the only voter of its partition, where that is lost. Its replacement takes over within
// the same actor, made from the log as after a panic, which it is not. Whoever waits is told to try again.
func (r *replica) goOnAlone(m *messages.RecoverReplica) {
	if r.p == nil {
		r.answer(m.Reply, nil, r.notLoaded())
		return
	}
	r.turn() // what it has to write comes before
	extra := consensus.Term(r.o.System.Rand(consensus.RecoveredTerms / 2))
	w, err := r.p.Recover(m.Reachable, r.o.Members.Since, extra, m.ExtraBatches)
	if err != nil {
		r.answer(m.Reply, nil, err)
		return
	}
	s := r.p.Survey()
	level.Warn(r.o.System.Logger()).Log(
		"msg", "a replica goes on alone, on an operator's word: all others are given up",
		"partition", r.o.Partition.Name, "given_up", len(s.Gone(nil)),
		"high_watermark", s.HighWatermark, "log_end", s.LogEnd,
	)
	w.Done = func(error) {} // the replacement reads the log behind it, and a store that can't write has told the node
	r.o.Store.Append(&w.Write)
	r.dismiss()
	r.p = nil
	r.replace().recoveryReply = &m.Reply
	r.replacement.load()
}

// replace returns the incarnation that takes over within the same actor. It has not loaded its log yet.
func (r *replica) replace() *replica {
	r.replacement = &replica{
		o: *r.shared, shared: r.shared, self: r.self, parent: r.parent, coordinator: r.coordinator, asked: r.asked,
		peers: r.peers, high: r.high,
	}
	return r.replacement
}

// isGivenUp tells whether the replica has what was given up: another one went on without it. It may be another replica
// of this node whose data that is. A replica that is incomplete is given up as soon as the metadata names it no more.
func (r *replica) isGivenUp() bool {
	m, id := r.o.Members, r.o.Partition.RaftID
	return m.IsGivenUp(id, r.p.Since()) || r.isIncomplete() && m.ReplicaOn(r.o.Broker) != id
}

func (r *replica) isIncomplete() bool { return r.p != nil && r.p.IsIncomplete() }

// takesPart tells whether the replica is one of its raft group. Otherwise it stands by.
func (r *replica) takesPart() bool { return !r.givenUp && !r.isIncomplete() }

// giveUp has the replica take no part any more, at once: with the others that were given up it might be a majority of
// what was. Its data stays until the partition is led for good without it. Where the one that went on is lost for ever
// before that, the data may be all that is left. So a replacement stands by as the replica that the node is to have: it
// says what it holds, and can go on alone (goOnAlone).
func (r *replica) giveUp() {
	s := r.p.Survey()
	const message = "the partition went on without this replica, which was given up on an operator's word: " +
		"it takes no part any more"
	if r.takesPart() {
		level.Warn(r.o.System.Logger()).Log(
			"msg", message, "partition", r.o.Partition.Name,
			"epoch", r.p.Epoch(), "high_watermark", s.HighWatermark, "log_end", s.LogEnd,
		)
	}
	if r.attached && r.leads {
		r.send(r.coordinator, &messages.Leading{})
	}
	r.dismiss()
	r.p = nil
	r.replaceGivenUp()
	if r.parent != nil {
		r.send(r.parent, &messages.GivenUp{Number: r.o.Partition.Number, Replica: r.self})
	}
}

// replaceGivenUp has a replacement stand by as the replica that the node is to have. Where it is to have none the
// replacement has no raft id, and waits for its end.
func (r *replica) replaceGivenUp() {
	next := r.replace()
	next.givenUp, next.o.Partition.RaftID = true, r.o.Members.ReplicaOn(r.o.Broker)
	if next.o.Partition.RaftID != 0 {
		r.shared.Partition.RaftID = next.o.Partition.RaftID
		next.load()
	}
}

// isGivenUpAndNamed tells whether the replica was given up, and is the one that the node is to have.
func (r *replica) isGivenUpAndNamed() bool {
	return r.givenUp && r.o.Partition.RaftID == r.o.Members.ReplicaOn(r.o.Broker)
}

// standBy answers what the replica holds, and nothing else. An incomplete one tells its coordinator, too: without the
// rows of the metadata a node knows neither the other nodes nor what an operator could recover.
func (r *replica) standBy(message any) {
	if m, ok := message.(*messages.Question); ok {
		if _, ok := m.Body.(*partition.SurveyReplica); ok {
			r.answer(m.Reply, r.p.Survey(), nil)
			return
		}
	}
	r.refuse(message)
	if _, ok := message.(*messages.Attach); ok && !r.givenUp {
		r.attach()
	}
}

// current is the incarnation that is at work.
func (r *replica) current() *replica {
	for r.replacement != nil {
		r = r.replacement
	}
	return r
}

// wentOn tells who has asked for it that the replica is there again, with all that its log holds.
func (r *replica) wentOn() {
	r.p.Campaign()
	r.answer(*r.recoveryReply, r.p.Survey(), nil)
	r.recoveryReply = nil
}

func (r *replica) notLoaded() error {
	if r.givenUp && r.o.Partition.RaftID == 0 {
		return kafka.Errorf(kerr.ReplicaNotAvailable, "%v went on without this replica.", r.o.Partition.Name)
	}
	return kafka.Errorf(
		kerr.CoordinatorLoadInProgress, "%v is being loaded; try again in a moment.", r.o.Partition.Name,
	)
}
