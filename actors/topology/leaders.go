package topology

import (
	"iter"
	"maps"

	"troupe/actors/messages"
	"troupe/partition/kafka"
)

// leadersPerPage is how many partition numbers share a page of leaders.
const leadersPerPage = 64

// leaders are who leads what, in pages of neighbouring partition numbers. A view that follows another one shares its
// pages, but for those in which something has changed: thousands of partitions that find leaders one after the other
// would have all of them copied as often.
type leaders map[kafka.PartitionNumber]*page

// A page has nil for a partition without a leader.
type page [leadersPerPage]*messages.Leader

func (l leaders) of(number kafka.PartitionNumber) (messages.Leader, bool) {
	if p := l[number/leadersPerPage]; p != nil && p[number%leadersPerPage] != nil {
		return *p[number%leadersPerPage], true
	}
	return messages.Leader{}, false
}

// all are the leaders in any order.
func (l leaders) all() iter.Seq2[kafka.PartitionNumber, messages.Leader] {
	return func(yield func(kafka.PartitionNumber, messages.Leader) bool) {
		for n, p := range l {
			for i, leader := range p {
				if leader != nil && !yield(n*leadersPerPage+kafka.PartitionNumber(i), *leader) {
					return
				}
			}
		}
	}
}

// copied returns a copy, and a function that changes it: a partition has another leader in it, or with nil none. The
// leader is kept, and must not change any more.
func (l leaders) copied() (out leaders, set func(kafka.PartitionNumber, *messages.Leader)) {
	out = make(leaders, len(l))
	maps.Copy(out, l)
	return out, func(number kafka.PartitionNumber, leader *messages.Leader) {
		n := number / leadersPerPage
		switch out[n] {
		case nil:
			out[n] = &page{}
		case l[n]:
			out[n] = new(*l[n])
		}
		if out[n][number%leadersPerPage] = leader; *out[n] == (page{}) {
			delete(out, n) // numbers are given once, and pages would stay for ever
		}
	}
}

// without returns them without those of which gone is true.
func (l leaders) without(gone func(kafka.PartitionNumber, messages.Leader) bool) leaders {
	out, set := l.copied()
	for number, leader := range l.all() {
		if gone(number, leader) {
			set(number, nil)
		}
	}
	return out
}
