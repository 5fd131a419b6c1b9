package messages

import (
	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition"
	"troupe/partition/consensus"
)

// A Question asks a partition, which owns the body from then on. Answer: as the comment of the body's type says. Ask
// makes one.
type Question struct {
	Body  partition.Question
	Reply ReplyTo // nobody only where a produce wants no answer
}

// A QuestionOf is the pointer to a type that is a question.
type QuestionOf[B any] interface {
	*B
	partition.Question
}

// Ask puts a question into its envelope. Both are one piece of memory, since every produce and every fetch needs them.
func Ask[B any, Q QuestionOf[B]](body B, reply ReplyTo) *Question {
	m := &struct {
		Question
		body B
	}{Question{Reply: reply}, body}
	m.Body = Q(&m.body)
	return &m.Question
}

// Undelivered refuses the question: the cluster is not as the sender thinks, which clients look into.
func (m *Question) Undelivered() (*actor.PID, any) {
	return m.Reply.refusal(kerr.NotLeaderForPartition)
}

// ReadCold asks for the stretch of the log with which a replica has answered a fetch (partition.Fetched), or for less
// of it. On the replica's own node a reader is asked instead. Answer: *partition.Fetched, of which only the batches
// and the aborted transactions count.
type ReadCold struct {
	partition.ColdRead
	Reply ReplyTo
}

// Undelivered refuses the read like a question.
func (m *ReadCold) Undelivered() (*actor.PID, any) {
	return m.Reply.refusal(kerr.NotLeaderForPartition)
}

// ReadEntries asks another replica for an entry that is damaged here, and for some after it. The replica answers from
// its store, in whatever state it is. Answer: *Entries.
type ReadEntries struct {
	Index consensus.Index
	Term  consensus.Term
	Reply ReplyTo
}

// Undelivered refuses the read like a question.
func (m *ReadEntries) Undelivered() (*actor.PID, any) {
	return m.Reply.refusal(kerr.NotLeaderForPartition)
}

// Entries are consecutive entries of a log, from the Index that was asked for; none where the log lacks that entry.
type Entries struct {
	Index   consensus.Index
	Entries []consensus.Entry
}

// FetchEnd withdraws the wait of a partition.Fetch that carried the same ReplyTo.
type FetchEnd struct{ Reply ReplyTo }
