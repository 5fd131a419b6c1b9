package recordlog

import (
	"encoding/binary"
	"slices"

	"troupe/partition/kafka"
)

const (
	// rosterEveryBytes is how much is written between two rosters, at least. Damage of at most this length spares one
	// of the two rosters that list a write.
	rosterEveryBytes = 16 << 10
	// rosterBytesMax is more than a roster's data has.
	rosterBytesMax  = 2 * (rosterEveryBytes/headerBytes + 1) * listingBytesMax
	listingBytesMax = 2 * binary.MaxVarintLen32
)

// A listing is one write in a roster.
type listing struct {
	position  Position
	partition kafka.PartitionNumber
}

// A rosterKeeper knows the writes of the open file that the next roster lists: all since the last roster but one.
type rosterKeeper struct {
	writes     []listing
	from, last Position // of these two rosters, or the file's base
	isListed   bool     // the last write stands in a roster
}

func (k *rosterKeeper) add(at Position, p kafka.PartitionNumber) {
	if at.Generation() == 0 { // no other is scanned
		k.writes, k.isListed = append(k.writes, listing{at, p}), false
	}
}

// bytesMax is what a roster takes at most, also after one more write.
func (k *rosterKeeper) bytesMax() int64 {
	return Place{DataBytes: (len(k.writes) + 1) * listingBytesMax}.Bytes()
}

// isDue tells whether a roster is to stand before a write at a position.
func (k *rosterKeeper) isDue(at Position) bool { return at-k.last >= rosterEveryBytes }

// next returns the next roster; ok is false where it would say nothing new. Its data is two varints for each write: how
// far that lies behind the one before, and its partition.
func (k *rosterKeeper) next() (f Frame, ok bool) {
	if len(k.writes) == 0 || k.isListed {
		return f, false
	}
	k.isListed = true
	f, at := Frame{Kind: roster, Index: uint64(k.from), Data: make([]byte, 0, 4*len(k.writes))}, k.from
	for _, w := range k.writes {
		f.Data = binary.AppendUvarint(binary.AppendUvarint(f.Data, uint64(w.position-at)), uint64(w.partition))
		at = w.position
	}
	return f, true
}

// forgetOlder is called with the position of a roster that was due.
func (k *rosterKeeper) forgetOlder(at Position) {
	k.from, k.last = k.last, at
	k.writes = slices.DeleteFunc(k.writes, func(w listing) bool { return w.position < k.from })
}

// readRoster returns the writes in a roster whose checksum fits.
func readRoster(f *Frame) (writes []listing) {
	for at, data := Position(f.Index), f.Data; len(data) > 0; {
		gap, n := binary.Uvarint(data)
		partition, m := binary.Uvarint(data[n:])
		at, data = at+Position(gap), data[n+m:]
		writes = append(writes, listing{at, kafka.PartitionNumber(partition)})
	}
	return writes
}
