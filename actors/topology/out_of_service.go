package topology

import (
	"maps"
	"slices"

	"troupe/actors/messages"
	"troupe/partition/kafka"
)

// OutOfService are the partitions that have replicas out of service (messages.Leader) on nodes that are there, and
// these nodes, by id. It is not to be changed.
func (n *Nodes) OutOfService() map[kafka.PartitionNumber][]kafka.BrokerID { return n.outOfService }

// IsOutOfService tells whether a partition's replica on a node is out of service.
func (n *Nodes) IsOutOfService(number kafka.PartitionNumber, node kafka.BrokerID) bool {
	return slices.Contains(n.outOfService[number], node)
}

// OutOfServiceOn returns what a node tells others of its replicas that are out of service, in the order of the numbers.
func (v *View) OutOfServiceOn(node kafka.BrokerID) (out []messages.Led) {
	for _, number := range slices.Sorted(maps.Keys(v.outOfService)) {
		if v.IsOutOfService(number, node) {
			out = append(out, *messages.InService(number, node, false))
		}
	}
	return out
}

// note takes in which replicas are out of service. One of which anything else is told is in service again.
func (v *View) note(news []messages.Led) {
	v.outOfService = maps.Clone(v.outOfService)
	for _, m := range news {
		node := m.Leader.Broker
		nodes := slices.DeleteFunc(slices.Clone(v.outOfService[m.Number]),
			func(id kafka.BrokerID) bool { return id == node })
		if m.Leader.OutOfService {
			nodes = append(nodes, node)
			slices.Sort(nodes)
		}
		if v.outOfService[m.Number] = nodes; len(nodes) == 0 {
			delete(v.outOfService, m.Number)
		}
	}
}

// forgetOutOfService forgets which replicas of a node are out of service: it has ended, or says anew which.
func (v *View) forgetOutOfService(node kafka.BrokerID) {
	var back []messages.Led
	for _, l := range v.OutOfServiceOn(node) {
		back = append(back, *messages.InService(l.Number, node, true))
	}
	v.note(back)
}
