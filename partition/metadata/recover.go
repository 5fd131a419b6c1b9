package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A Recovery is one of the metadata: the cluster went on without most of its voters.
type Recovery struct {
	Micros int64 // when it was, since 1970
	// Unheard and End are the partition numbers that the lost majority may have given without the replica that went on
	// having heard of it: from Unheard on, below End.
	Unheard, End kafka.PartitionNumber
}

// Recoveries returns all recoveries of the metadata, oldest first.
func (i *Image) Recoveries() (out []Recovery) {
	for name, end := range i.counters {
		r, err := Recovery{End: kafka.PartitionNumber(end)}, error(nil)
		switch {
		case strings.HasPrefix(name, recoveryPrefix):
			_, err = fmt.Sscanf(name, recoveryPrefix+"%d/%d", &r.Micros, &r.Unheard)
		case strings.HasPrefix(name, unheardPrefix):
			r.Micros = i.counter(recoveredAt, 0)
			_, err = fmt.Sscanf(name, unheardPrefix+"%d", &r.Unheard)
		default:
			continue
		}
		if err == nil {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(a, b Recovery) int { return cmp.Compare(a.Micros, b.Micros) })
	return out
}

// IsUnheard tells whether a lost majority may have given the number to a partition of which nobody who was left had
// heard. What a broker that comes back has of it is nowhere else.
func (i *Image) IsUnheard(number kafka.PartitionNumber) bool {
	return slices.ContainsFunc(i.Recoveries(), func(r Recovery) bool { return r.Unheard <= number && number < r.End })
}

// Numbers that were given to whatever nobody who was left had heard of are not given again. Most of them go on with the
// time of the recovery in microseconds: none is given as often as that. Those that have no room for it leave out what
// the lost majority may have come to: of partitions, and, for each partition, of terms that recoveries had left out.
// Others may have gone on without this recovery: nodes have heard of their partitions, and clients of their epochs. So
// random numbers more are left out, below partitionsApart and termsApart.
const (
	partitionsGivenMax = 10_000
	partitionsApart    = 10_000_000
	termsGivenMax      = 50 * consensus.RecoveredTerms
	termsApart         = 25 * consensus.RecoveredTerms
)

// ApartMicros is how long two recoveries of the metadata are apart at least, as their times say.
const ApartMicros = 1_000_000_000

// UnheardTerms returns the first term that no partition had had when the metadata was recovered last, 0 where it never
// was. A lost majority may have recovered partitions, and clients have seen the epochs. The random part is that of the
// partitions' numbers.
func (i *Image) UnheardTerms() consensus.Term {
	all := i.Recoveries()
	if len(all) == 0 {
		return 0
	}
	last := all[len(all)-1]
	return consensus.Term(len(all))*(termsGivenMax+termsApart) + consensus.Term((last.End-last.Unheard)%termsApart)
}

// recordsMax bounds what one batch of the metadata log unpacks to. They are not compressed.
const recordsMax = 64 << 20

// Read returns the image after batches of the metadata log.
func (i *Image) Read(batches []record.Batch) (*Image, error) {
	var rows []record.KeyValue
	for _, b := range batches {
		for r, err := range b.Records(recordsMax) {
			if err != nil {
				return nil, err
			}
			rows = append(rows, record.KeyValue{Key: r.Key, Value: r.Value})
		}
	}
	return i.Apply(rows)
}

// RecoveredMicros is when the metadata was recovered last, in microseconds since 1970; 0 where it never was. A node
// tells others, which know by that whether it has gone its own way (CheckFork).
func (i *Image) RecoveredMicros() int64 {
	if all := i.Recoveries(); len(all) > 0 {
		return all[len(all)-1].Micros
	}
	return 0
}

// CheckFork refuses a broker whose newest recovery of the metadata is not among this cluster's: two nodes have gone on
// without each other, each on an operator's word. What the broker knows, and holds of any partition, may have the same
// ids as something else here.
//
// An image that is behind may lack a recovery of the cluster's own. So only the controller refuses one that is later
// than all that its image has.
func (i *Image) CheckFork(id kafka.BrokerID, recovered int64) error {
	if recovered <= i.counter(recoveredAt, 0) || // an earlier version has kept only the last time
		slices.ContainsFunc(i.Recoveries(), func(r Recovery) bool { return r.Micros == recovered }) {
		return nil
	}
	return kafka.Errorf(kerr.InvalidRegistration,
		"The cluster's metadata was recovered twice, each time on a node that did not know of the other one, and "+
			"broker %d has gone on with one that is not the cluster's: keep a copy of its data folder, and start it "+
			"with an empty one.", id)
}

// GiveUp returns the rows in which brokers are lost: the metadata's majority was lost with them, and the cluster went
// on without, which was at a time in microseconds since 1970. They belong into the log of the one replica that went on.
//
// The clock may be behind that of the last recovery, after which others have given numbers of which nobody here has
// heard, or have gone on as well. So the recovery counts as one of a while after the last one at least, by a random
// part. That is drawn for it, below ApartMicros.
func (i *Image) GiveUp(ids []kafka.BrokerID, micros, random int64) (rows []record.KeyValue) {
	if last := i.RecoveredMicros(); last != 0 {
		micros = max(micros, last+ApartMicros+random)
	}
	first := int64(i.NextPartition())
	end := first + partitionsGivenMax + random%partitionsApart
	rows = append(rows, counterRow(fmt.Sprintf("%s%d/%d", recoveryPrefix, micros, first), end),
		counterRow(nextPartition, end))
	for _, name := range []string{nextProducer, nextReplica} {
		rows = append(rows, counterRow(name, max(micros, i.counter(name, 0))))
	}
	for _, id := range ids {
		b := i.Broker(id)
		if b == nil {
			continue
		}
		lost := *b
		lost.Lost, lost.Fenced, lost.RaftID = true, true, 0
		rows = append(rows, BrokerRow(&lost))
	}
	return rows
}

// Refusal is why a broker that comes with a store is not taken: the cluster went on without both. It is nil where the
// broker may be taken. It holds until the broker comes with another store, which the same data folder becomes once the
// broker has been told.
func (b *Broker) Refusal(storeID string) error {
	if b == nil || !b.Lost || b.StoreID != storeID {
		return nil
	}
	return kafka.Errorf(kerr.StaleBrokerEpoch,
		"the cluster went on without broker %d, whose data folder (store %s) was given up", b.ID, storeID)
}
