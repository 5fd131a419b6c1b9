package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
)

// Describe asks what DescribeTransactions and ListTransactions tell of a transactional id (KIP-664). Answer:
// *Description, or nil where there is no such id.
type Describe struct{}

// A Description answers Describe.
type Description struct {
	TransactionalID string
	Producer        Producer
	State           kmsg.TransactionState
	TimeoutMillis   int32
	BeganMillis     int64 // of the last transaction, since 1970; -1 where the producer has had none
	// Partitions and Groups take part in the transaction. While it ends they are those that have not answered.
	Partitions []partition.Participant
	Groups     []string
}

// IsNothing tells whether a transactional id of which nothing is recorded answers nil.
func IsNothing(_ string, body any) bool {
	_, describes := body.(*Describe)
	return describes
}

func (m *Machine) describe() any {
	if !m.exists {
		return nil
	}
	d := &Description{m.id, m.producer, m.state, int32(m.timeout.Milliseconds()), m.began, nil, nil}
	if !m.isEnding() {
		d.Partitions, d.Groups = slices.Clone(m.partitions), slices.Clone(m.groups)
	}
	for i, hasAnswered := range m.ending.answered {
		switch {
		case hasAnswered:
		case i < len(m.partitions):
			d.Partitions = append(d.Partitions, m.partitions[i])
		default:
			d.Groups = append(d.Groups, m.groups[i-len(m.partitions)])
		}
	}
	return d
}
