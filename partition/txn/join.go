package txn

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition"
	"troupe/partition/kafka"
)

// The groups of a transaction are bounded, since its row names them. Kafka's row names only partitions of
// __consumer_offsets.
const (
	groupsMax      = 1000
	groupsBytesMax = 256 << 10
)

// join adds partitions and groups to the transaction, or confirms that they are in it.
func (m *Machine) join(q *partition.Join) (any, error) {
	if err := m.check(Producer{q.ProducerID, q.ProducerEpoch}); err != nil {
		return nil, err
	}
	partitions, groups := m.lacking(q)
	switch {
	case m.state == ongoing && len(partitions)+len(groups) == 0:
		return &partition.Joined{Number: m.number}, nil
	case !q.Adds: // at once: after a wait, what is late for one transaction could get into the next
		return nil, partition.ErrNotInTransaction
	case m.isEnding():
		return nil, errEarly
	}
	groups = slices.Concat(m.groups, groups)
	if err := checkGroups(groups); err != nil {
		return nil, err
	}
	if m.state != ongoing { // and the client has got its epoch, so nobody asks for that any more
		m.state, m.number, m.began, m.before = ongoing, m.number+1, m.date(), NoProducer
		m.due = m.now.Add(m.timeout)
	}
	m.partitions, m.groups = append(m.partitions, partitions...), groups
	slices.SortFunc(m.partitions, byNumber)
	m.write()
	return &partition.Joined{Number: m.number}, nil
}

// lacking returns what a Join names, once each, and the transaction does not have.
func (m *Machine) lacking(q *partition.Join) (partitions []partition.Participant, groups []string) {
	partitions = slices.Compact(slices.SortedFunc(slices.Values(q.Partitions), byNumber))
	partitions = slices.DeleteFunc(partitions, func(p partition.Participant) bool {
		_, has := slices.BinarySearchFunc(m.partitions, p, byNumber)
		return has
	})
	groups = slices.Compact(slices.Sorted(slices.Values(q.Groups)))
	return partitions, slices.DeleteFunc(groups, func(g string) bool { return slices.Contains(m.groups, g) })
}

func byNumber(a, b partition.Participant) int { return cmp.Compare(a.Number, b.Number) }

// checkGroups refuses groups that do not fit into the row, or that could never answer.
func checkGroups(groups []string) error {
	bytes := 0
	for _, g := range groups {
		if bytes += len(g); len(g) > stringMax {
			return kerr.InvalidGroupID
		}
	}
	if len(groups) > groupsMax || bytes > groupsBytesMax {
		return kafka.Errorf(kerr.InvalidRequest,
			"a transaction has at most %d groups, with ids of %d bytes together", groupsMax, groupsBytesMax)
	}
	return nil
}
