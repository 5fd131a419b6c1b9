package cluster

import (
	"slices"

	"troupe/actors/topology"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// whatMoves is what the metadata needs to know to tell which replicas should move, as a node's view has it.
func whatMoves(view *topology.View, own kafka.BrokerID) *controller.MoveReplicas {
	q := &controller.MoveReplicas{Live: append(view.Others(), own)}
	q.Live = slices.DeleteFunc(q.Live, view.IsFull) // where nothing can be written
	q.Leaderless = view.Image.NumbersWhere(func(p *metadata.Partition) bool {
		_, led := view.LeaderOf(p.Number)
		return !led
	})
	return q
}

// reached returns the partitions whose reassignment is done, as far as a view tells: their leaders' configurations are
// what their rows wish for, and stand for good. They are no more than most.
//
// After a move is cancelled, the wish is what the leader had before it heard of the move. The leader may have begun it
// since, and not yet said so. So replicas that leave are forgotten only once the leader's node has heard of the row.
func reached(view *topology.View, own kafka.BrokerID, most int) (out []controller.Reached) {
	for _, number := range view.Image.Unfinished() {
		l, ok := view.LeaderOf(number)
		if !ok || !l.Settled || len(l.Learners) > 0 || len(out) == most {
			continue
		}
		tp, _ := view.Image.NameOf(number)
		row := view.Image.Partition(tp)
		hasHeard := len(row.Leaving) == 0 || l.Broker == own || view.Has(l.Broker, view.Upto)
		if wish := row.WishedVoters(); hasHeard && slices.Equal(l.Voters, wish) {
			out = append(out, controller.Reached{Number: number, Voters: wish})
		}
	}
	return out
}
