package cluster

import (
	"cmp"
	"sort"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
)

// A substitute answers in the names of replicas that can't begin yet. Whoever asks whether a partition is lost must not
// take them for gone: it is told to ask again, as by a replica that is being loaded. All else is as if nobody were
// there, raft's messages above all, of which there may be many.
type substitute struct{ system *actors.System }

var errWaits = kafka.Errorf(kerr.CoordinatorLoadInProgress,
	"the replica waits until others have found a leader; try again in a moment.")

// spawnSubstitute starts the one of a node.
func spawnSubstitute(parent actor.Context, system *actors.System) *actor.PID {
	pid, err := system.Spawn(parent, actors.Kind{Name: "substitute", Batching: true, Prompt: true}, "substitute",
		func() actor.Actor { return &substitute{system} })
	if err != nil {
		panic(err)
	}
	return pid
}

// Receive handles a backlog.
func (s *substitute) Receive(ctx actor.Context) {
	b, ok := ctx.Message().(*actors.Batch)
	if !ok {
		return
	}
	for message := range b.All() {
		if m, ok := message.(*messages.Question); ok {
			if _, ok := m.Body.(*partition.SurveyReplica); ok {
				ctx.Send(m.Reply.PID, &messages.Reply{Slot: m.Reply.Slot, Err: errWaits})
				continue
			}
		}
		s.system.Undelivered(message)
	}
}

// setWaiting takes over which replicas have to wait.
func (p *partitions) setWaiting(waiting []wantedPartition) {
	for _, w := range waiting {
		if !isAmong(p.waiting, w.row.Number) {
			p.system.Alias(messages.ReplicaName(w.row.Number), p.substitute)
		}
	}
	for _, w := range p.waiting {
		if !isAmong(waiting, w.row.Number) {
			p.dismissSubstitute(w.row.Number)
		}
	}
	p.waiting = waiting
}

// dismissSubstitute is for a replica that waits no more. One that was started takes its name by itself.
func (p *partitions) dismissSubstitute(number kafka.PartitionNumber) {
	if p.running[number] == nil {
		p.system.Unalias(messages.ReplicaName(number), p.substitute)
	}
}

// isAmong looks for a partition among replicas that are in the order of their numbers.
func isAmong(due []wantedPartition, number kafka.PartitionNumber) bool {
	_, is := sort.Find(len(due), func(i int) int { return cmp.Compare(number, due[i].row.Number) })
	return is
}
