package replica

import (
	"maps"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
)

// peers are the other replicas of the partition, and the nodes that they are on.
type peers struct {
	own    kafka.BrokerID
	number kafka.PartitionNumber
	name   string
	nodes  map[uint64]kafka.BrokerID // by raft id; of one that the metadata does not name yet, from where it has sent
	seen   topology.Nodes            // at the last look
	pids   map[uint64]*actor.PID     // what was sent to
}

func newPeers(o *Options) peers {
	p := peers{
		own: o.Broker, number: o.Partition.Number, name: messages.ReplicaName(o.Partition.Number),
		nodes: map[uint64]kafka.BrokerID{}, seen: o.Router.View().Nodes, pids: map[uint64]*actor.PID{},
	}
	p.set(o.Members)
	return p
}

// set takes over where the metadata says that replicas are.
func (p *peers) set(m *topology.Members) {
	for id, node := range m.Nodes {
		p.heard(id, node)
	}
}

// heard notes where a replica is.
func (p *peers) heard(id uint64, node kafka.BrokerID) {
	if p.nodes[id] != node {
		p.nodes[id] = node
		delete(p.pids, id)
	}
}

// pid returns the actor of a replica, nil where nobody knows where it is.
func (p *peers) pid(id uint64) *actor.PID {
	if pid := p.pids[id]; pid != nil {
		return pid
	}
	node, ok := p.nodes[id]
	if !ok || node == p.own {
		return nil
	}
	pid := actors.At(messages.AddressOf(node), p.name)
	p.pids[id] = pid
	return pid
}

// where returns the replicas that are so, by id.
func (p *peers) where(is func(id uint64, node kafka.BrokerID) bool) (ids []uint64) {
	for _, id := range slices.Sorted(maps.Keys(p.nodes)) {
		if is(id, p.nodes[id]) {
			ids = append(ids, id)
		}
	}
	return ids
}

// on returns the replicas on a node.
func (p *peers) on(node kafka.BrokerID) []uint64 {
	return p.where(func(_ uint64, at kafka.BrokerID) bool { return at == node })
}

// isOutOfService tells whether a replica has failed for good or is incomplete. Its node may be there all the same.
func (p *peers) isOutOfService(id uint64) bool {
	node, ok := p.nodes[id]
	return ok && p.seen.IsOutOfService(p.number, node)
}

// liveReplicas are those of other nodes that are there, and not out of service. Where a node has had several it is the
// last one: the others were lost with their disk, or removed.
func (p *peers) liveReplicas() []uint64 {
	last := map[kafka.BrokerID]uint64{}
	for id, node := range p.nodes {
		last[node] = max(last[node], id)
	}
	return p.where(func(id uint64, node kafka.BrokerID) bool {
		return p.seen.IsLive(node) && id == last[node] && !p.isOutOfService(id)
	})
}

// fullReplicas are those on nodes with full disks, that of this node among them.
func (p *peers) fullReplicas(own uint64) []uint64 {
	ids := p.where(func(id uint64, node kafka.BrokerID) bool { return id != own && p.seen.IsFull(node) })
	if p.seen.IsFull(p.own) {
		ids = append(ids, own)
	}
	return ids
}

// brokers are the nodes of replicas, in ascending order.
func (p *peers) brokers(ids []uint64) (out []kafka.BrokerID) {
	for _, id := range ids {
		if node, ok := p.nodes[id]; ok && !slices.Contains(out, node) {
			out = append(out, node)
		}
	}
	slices.Sort(out)
	return out
}

// areOthers tells whether any other node has a replica.
func (p *peers) areOthers() bool {
	for _, node := range p.nodes {
		if node != p.own {
			return true
		}
	}
	return false
}
