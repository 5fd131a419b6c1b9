package controller

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A placer chooses the brokers of new partitions. It has Kafka's aims (KIP-36 and its StripedReplicaPlacer): no broker
// twice in a partition, racks as far apart as there are racks, preferred leaders on all brokers in turn, and other
// brokers beside the same leader each time around. Where Kafka draws lots it goes by the partition's number. Brokers
// without a rack stand in one of that name.
//
// Replicas go to brokers that are at work and stay. Only where these are too few do they go to others as well: to those
// that are being drained, then to fenced ones, such as a broker that is being restarted, as long as most of a
// partition's replicas can be at work at once: a log without a majority would take no record.
type placer struct {
	first      []*metadata.Broker   // of each rack one in turn; preferred leaders are among them
	others     [][]*metadata.Broker // those that come next, likewise
	registered int                  // how many there are of both
	atWork     int                  // how many of them are not fenced
	drained    int                  // how many more there are, which have no replicas any more and get none
}

func newPlacer(brokers []*metadata.Broker, draining func(kafka.BrokerID) bool) *placer {
	// Those that are not fenced, and of these the draining ones last; then the fenced ones likewise.
	ranks := make([][]*metadata.Broker, 4)
	for _, b := range brokers {
		rank := 0
		if b.Fenced {
			rank = 2
		}
		if draining(b.ID) {
			rank++
		}
		ranks[rank] = append(ranks[rank], b)
	}
	p := &placer{registered: len(brokers), atWork: len(ranks[0]) + len(ranks[1])}
	for i := range ranks {
		ranks[i] = alternating(ranks[i])
	}
	if len(ranks[0]) == 0 { // all that are at work are being drained
		ranks = ranks[1:]
	}
	p.first, p.others = ranks[0], ranks[1:]
	return p
}

// alternating orders brokers, which are given by id, so that each is of another rack than the last one, as long as
// there are others.
func alternating(brokers []*metadata.Broker) []*metadata.Broker {
	place := map[*metadata.Broker]int{} // in its rack
	size := map[string]int{}
	for _, b := range brokers {
		place[b] = size[b.Rack]
		size[b.Rack]++
	}
	out := slices.Clone(brokers)
	slices.SortStableFunc(out, func(a, b *metadata.Broker) int {
		return cmp.Or(cmp.Compare(place[a], place[b]), cmp.Compare(a.Rack, b.Rack))
	})
	return out
}

// check tells whether partitions can have so many replicas, in the words of Kafka where it refuses it too.
func (p *placer) check(factor int) error {
	refuse := func(format string, args ...any) error {
		if p.drained > 0 {
			format += fmt.Sprintf(" %d broker(s) that have been drained don't count.", p.drained)
		}
		return kafka.Errorf(kerr.InvalidReplicationFactor, "Unable to replicate the partition %d time(s): "+format,
			append([]any{factor}, args...)...)
	}
	switch {
	case p.atWork == 0:
		return refuse("All brokers are currently fenced.")
	case factor > p.registered:
		return refuse("The target replication factor of %d cannot be reached because only %d broker(s) are registered.",
			factor, p.registered)
	case factor/2+1 > p.atWork:
		return refuse("%d of its replicas must be on brokers that are not fenced, and there are only %d.",
			factor/2+1, p.atWork)
	}
	return nil
}

// place returns the brokers of a partition, its preferred leader first.
func (p *placer) place(number int64, factor int) []kafka.BrokerID {
	n := int64(len(p.first))
	left := slices.Concat(p.first[number%n:], p.first[:number%n])
	if others := left[1:]; len(others) > 0 { // once around with the same neighbours, then with the next ones
		shift := number / n % int64(len(others))
		left = slices.Concat(left[:1], others[shift:], others[:shift])
	}
	inRack := map[string]int{}
	var out []kafka.BrokerID
	for _, rank := range append([][]*metadata.Broker{left}, p.others...) {
		from := slices.Clone(rank)
		for len(from) > 0 && len(out) < factor {
			i := 0
			for j, b := range from {
				if inRack[b.Rack] < inRack[from[i].Rack] {
					i = j
				}
			}
			out = append(out, from[i].ID)
			inRack[from[i].Rack]++
			from = slices.Delete(from, i, i+1)
		}
	}
	return out
}
