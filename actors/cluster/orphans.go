package cluster

import (
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log/level"

	"troupe/actors/topology"
	"troupe/partition/kafka"
)

// dropOrphans permanently deletes the data of partitions that no longer exist or no longer have a replica on this node.
// The view must be complete: a partition with a number that the image has not given out yet is new, not gone. A replica
// on which its leader may still count waits until the leader does without it. A partition of which only a lost majority
// knew stays.
func (p *partitions) dropOrphans(self *actor.PID) {
	view := p.router.View()
	image := view.Image
	stored := p.orphans
	if len(stored) == 0 {
		return
	}
	p.orphans = nil
	for _, number := range stored {
		if !view.Complete || number >= image.NextPartition() {
			level.Error(p.system.Logger()).Log("msg", "the store holds a partition that the metadata does not "+
				"know yet; it is left alone", "number", number)
			continue
		}
		if p.isWanted(number) || p.running[number] != nil || p.dropping[number] || number == kafka.MetadataPartition {
			continue
		}
		if _, known := image.NameOf(number); !known && image.IsUnheard(number) {
			const words = "the store holds a partition of a topic that only nodes knew without which the cluster " +
				"went on; it is left alone, and nobody serves it"
			level.Error(p.system.Logger()).Log("msg", words, "number", number)
			continue
		}
		if !isDispensable(view, number) {
			p.orphans = append(p.orphans, number)
			continue
		}
		level.Info(p.system.Logger()).Log(
			"msg", "removing what is left of a partition that has no replica here", "number", number)
		p.drop(self, number)
	}
}

// restartAsSuccessor stops a replica, so that it begins again with its data under its new raft id. The replica asked
// for that id while it was incomplete, and was whole after a restart. Otherwise the leader would keep the old id until
// the new one has the log, and the new one would wait for the old one to go. The old id's vote is gone from then on, so
// the other voters must be a majority without it.
func (p *partitions) restartAsSuccessor(ctx actor.Context, number kafka.PartitionNumber, r *running) {
	view := p.router.View()
	next, isWanted := replicaOn(view.Image, number, p.nodeID)
	l, _ := view.LeaderOf(number)
	isStuck := isWanted && slices.Contains(l.Voters, r.raftID) && slices.Contains(l.Learners, next.RaftID)
	if isStuck && view.Complete && !r.ended && view.IsLedWithout(number, p.nodeID) {
		r.restarting = true
		ctx.Stop(r.pid)
	}
}

// isDispensable tells whether a replica that the metadata does not name can go, with its data: the partition is gone,
// or its leader's configuration stands for good and has nobody whom the metadata does not name. What the metadata says
// alone is not enough: a leader that has not heard of it yet may have given the vote to a replica that should not have
// it, and then the others may be too few without it.
func isDispensable(view *topology.View, number kafka.PartitionNumber) bool {
	tp, ok := view.Image.NameOf(number)
	if !ok {
		return true
	}
	if !isLedForGood(view, number) {
		return false
	}
	l, _ := view.LeaderOf(number)
	named := topology.MembersOf(view.Image.Partition(tp)).Nodes // no broker has the id 0
	return !slices.ContainsFunc(slices.Concat(l.Voters, l.Learners), func(id uint64) bool { return named[id] == 0 })
}

// isLedForGood tells whether the configuration of a partition's leader stands for good. A replica that was given up may
// go then, whoever is in that configuration: the leader counts on none that holds what is of before. A member that the
// metadata does not name may be a replica of this node that was lost with its folder, and is replaced by the next.
func isLedForGood(view *topology.View, number kafka.PartitionNumber) bool {
	l, ok := view.LeaderOf(number)
	return ok && l.Settled
}
