package controller

import (
	"slices"

	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// giveRaftID returns a raft id that no replica of the partition ever had. Those below free are not given any more
// (unheardRaftIDs).
func giveRaftID(p *metadata.Partition, free uint64) uint64 {
	id := max(p.NextRaftID, uint64(len(p.Founding()))+1, free)
	p.NextRaftID = id + 1
	return id
}

// renewed returns the topic with new raft ids for its replicas on a broker, but for those that are kept; nil where
// nothing is to change. A replica that leaves does not come back. The given topic is left as it was.
func renewed(
	t *metadata.Topic, id kafka.BrokerID, kept map[kafka.PartitionNumber]metadata.FormerReplica, free uint64,
) *metadata.Topic {
	var out *metadata.Topic
	for i, p := range t.Partitions {
		held, isKept := kept[p.Number]
		isKept = isKept && (held.RaftID == 0 || held.Since == p.Since)
		r, ok := p.ReplicaOn(id)
		switch {
		case isKept && held.RaftID > r.RaftID:
			adopt(&p, id, held.RaftID)
		case !ok || isKept && (held.RaftID == 0 || held.RaftID == r.RaftID):
			continue
		default:
			renew(&p, func(on kafka.BrokerID) bool { return on == id }, free)
		}
		if out == nil {
			out = copied(t)
		}
		out.Partitions[i] = p
	}
	return out
}

// renew gives the replicas on some brokers new raft ids. Those that leave go.
func renew(p *metadata.Partition, isOn func(kafka.BrokerID) bool, free uint64) {
	p.Leaving = slices.DeleteFunc(slices.Clone(p.Leaving), func(r metadata.Replica) bool { return isOn(r.Broker) })
	p.Replicas = slices.Clone(p.Replicas)
	for i := range p.Replicas {
		if isOn(p.Replicas[i].Broker) {
			p.Replicas[i].RaftID = giveRaftID(p, free)
		}
	}
}

// adopt notes a replica on a broker that a lost majority of the metadata had made: in the place of one that was there
// before, as where the broker's disk was replaced, or by a reassignment. The others may count on it. Where it is not
// wished for it goes once the partition's leader has done without it.
func adopt(p *metadata.Partition, on kafka.BrokerID, raftID uint64) {
	p.NextRaftID = max(p.NextRaftID, raftID+1)
	p.Replicas, p.Leaving = slices.Clone(p.Replicas), slices.Clone(p.Leaving)
	for _, of := range [][]metadata.Replica{p.Replicas, p.Leaving} {
		if i := slices.IndexFunc(of, func(r metadata.Replica) bool { return r.Broker == on }); i >= 0 {
			of[i].RaftID = raftID
			return
		}
	}
	p.Leaving = append(p.Leaving, metadata.Replica{Broker: on, RaftID: raftID})
}

// unheardRaftIDs returns the first raft id that no replica of any partition had had when the metadata was recovered
// last, 0 where it never was. A leader may count on a replica of which the metadata has not heard: another one with its
// raft id would have its vote, and not its records.
func unheardRaftIDs(i *metadata.Image) uint64 { return uint64(i.RecoveredMicros()) }
