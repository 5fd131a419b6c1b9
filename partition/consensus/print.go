package consensus

import (
	"encoding/binary"
	"hash/crc32"
)

// A Print tells a log that ends with an entry from others that end with one of the same index and term; 0 where it is
// not known. A leader sends that of the entry before those of a message along, in a field that raft leaves empty there
// (RejectHint), where it has the entry in memory, or the follower has not taken any from it yet. Older versions neither
// send it nor look at it.
type Print uint64

const (
	// acknowledged takes the place of a print that the leader does not have: the follower has acknowledged that entry
	// to it. A follower that was restarted since does not know that any more.
	acknowledged Print = 1
	// printBytes is as much of an entry as tells it from others: a record batch has its checksum in there.
	printBytes = 64
	// printEntries is how many entries that are no batches a print may be of: such as begin a term look the same in all
	// logs. Where there are more the print is not known.
	printEntries = 64
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func printOf(data []byte) Print {
	return 1<<32 | Print(crc32.Checksum(data[:min(len(data), printBytes)], castagnoli))
}

// printFor is what this replica, which leads, shows another one of the entry before those of a message.
func (r *Replica) printFor(id uint64, previous Index, term Term) Print {
	s := r.storage
	if _, ok := s.tail.at(previous, term); ok || previous == s.trimmed || r.match(id) == 0 {
		if p := s.print(previous, term); p != 0 {
			return p
		}
	}
	if previous <= r.match(id) {
		return acknowledged
	}
	return 0
}

// print is that of the log up to an entry: of the entry alone where it is a batch, else together with the print of what
// is before it. What has left memory is read once, if at all.
func (s *storage) print(i Index, term Term) Print {
	if p, ok := s.printWithin(printEntries, i, term); ok {
		return p
	}
	return 0
}

// printWithin returns a print that is of at most so many entries that are no batches. That before entry 1 is 0.
func (s *storage) printWithin(entries int, i Index, term Term) (p Print, ok bool) {
	switch {
	case i < s.first:
		return s.snapshotPrint, i+1 == s.first && s.terms.Of(i) == term && (s.snapshotPrint != 0 || i == 0)
	case i == s.trimmed && s.terms.Of(i) == term:
		return s.trimmedPrint, s.trimmedPrint != 0
	}
	e, ok := s.entry(i, term)
	if ok && i+1 == s.tail.first() { // after a restart
		entries = printEntries
		defer func() { s.trimmed, s.trimmedPrint = i, p }()
	}
	if !ok || entries == 0 {
		return 0, false
	}
	own := printOf(e.Data)
	if e.Kind == Batch {
		return own, true
	}
	if p, ok = s.printWithin(entries-1, i-1, s.terms.Of(i-1)); !ok {
		return 0, false
	}
	return printOf(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(p)), uint64(own))), true
}
