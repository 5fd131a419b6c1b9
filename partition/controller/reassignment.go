package controller

import (
	"slices"

	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// originalsOf are the replicas that were there before a reassignment.
func originalsOf(p *metadata.Partition) []metadata.Replica {
	return slices.DeleteFunc(slices.Clone(p.Replicas),
		func(r metadata.Replica) bool { return slices.Contains(p.Adding, r.Broker) })
}

// reassigned returns the partition on the way to replicas on the target's brokers, the preferred leader first. A broker
// that has a replica keeps its raft id, for its data is there.
func reassigned(p metadata.Partition, target []kafka.BrokerID, free uint64) metadata.Partition {
	originals, all := originalsOf(&p), p.All()
	var replicas []metadata.Replica
	var adding, removing []kafka.BrokerID
	for _, id := range target {
		r, ok := p.ReplicaOn(id)
		if !ok {
			r = metadata.Replica{Broker: id, RaftID: giveRaftID(&p, free)}
		}
		replicas = append(replicas, r)
		if !hasBroker(originals, id) {
			adding = append(adding, id)
		}
	}
	for _, r := range originals {
		if !slices.Contains(target, r.Broker) {
			removing = append(removing, r.Broker)
		}
	}
	slices.Sort(adding)
	slices.Sort(removing)
	for _, id := range removing {
		r, _ := p.ReplicaOn(id)
		replicas = append(replicas, r)
	}
	p.Replicas, p.Adding, p.Removing, p.Leaving, p.Automatic = replicas, adding, removing, others(all, replicas), false
	return p
}

// cancelled returns the partition on the way back to where a reassignment began.
func cancelled(p metadata.Partition) metadata.Partition {
	originals, all := originalsOf(&p), p.All()
	p.Replicas, p.Adding, p.Removing, p.Leaving, p.Automatic = originals, nil, nil, others(all, originals), false
	return p
}

// finished returns the partition whose configuration is what was wished for.
func finished(p metadata.Partition) metadata.Partition {
	p.Replicas, p.Adding, p.Removing, p.Leaving, p.Automatic = p.Wish(), nil, nil, nil, false
	return p
}

func hasBroker(replicas []metadata.Replica, id kafka.BrokerID) bool {
	return slices.ContainsFunc(replicas, func(r metadata.Replica) bool { return r.Broker == id })
}

// others are the replicas that are not among the given ones.
func others(all, but []metadata.Replica) []metadata.Replica {
	return slices.DeleteFunc(slices.Clone(all), func(r metadata.Replica) bool { return slices.Contains(but, r) })
}

func equal(a, b metadata.Partition) bool {
	return a.NextRaftID == b.NextRaftID && a.Automatic == b.Automatic && slices.Equal(a.Replicas, b.Replicas) &&
		slices.Equal(a.Leaving, b.Leaving) &&
		slices.Equal(a.Adding, b.Adding) && slices.Equal(a.Removing, b.Removing)
}
