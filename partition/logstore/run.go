package logstore

import (
	"encoding/binary"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// A run ends at so many entries, or once it has so many bytes. It is the unit of the index and of copying, and what a
// search by time has to read beside the record that it wants.
const (
	runEntriesMax = 64
	runBytesMax   = 1 << 20
)

// A location is what the index knows of one entry.
type location struct {
	recordlog.Place // with position 0 for an entry in a row of an earlier format
	term            consensus.Term
	next            kafka.Offset // after the entry's last record; 0 where it is no batch
	timestamp       int64        // no record of the entry has a later one
}

func locate(f *recordlog.Frame) location {
	at := location{Place: f.Place(), term: consensus.Term(f.Term), timestamp: -1}
	if b := f.RecordBatch(); b != nil {
		at.next, at.timestamp = b.NextOffset(), b.MaxTimestamp()
	}
	return at
}

// A run is consecutive entries of a partition that lie in one file, in their order. Other frames may lie between them.
type run struct {
	partition kafka.PartitionNumber
	first     consensus.Index
	entries   []location
}

func (r *run) last() consensus.Index { return r.first + consensus.Index(len(r.entries)) - 1 }

func (r *run) key() []byte { return key(runKey, r.partition, uint64(r.last())) }

// has tells whether an entry is one of the run.
func (r *run) has(i consensus.Index) bool { return len(r.entries) > 0 && r.first <= i && i <= r.last() }

// part returns what the run has of the entries from lo to hi, both included. It may be empty.
func (r *run) part(lo, hi consensus.Index) run {
	if lo, hi = max(lo, r.first), min(hi, r.last()); lo > hi {
		return run{}
	}
	return run{r.partition, lo, r.entries[lo-r.first : hi-r.first+1]}
}

// bytes is how much of their file the entries take.
func (r *run) bytes() (n int64) {
	for i := range r.entries {
		n += r.entries[i].Bytes()
	}
	return n
}

// The low bits of an entry's length in a run's row.
const (
	isBatch = 1 << iota
	hasNewTerm
	lengthShift = iota
)

// encode returns the run's row, which takes about 5 bytes an entry: the latest timestamp of all, then varints for each
// entry. These are the gap after the frame before, the length of the data with two bits, the term where it is new and,
// for a batch, its next offset less that of the batch before.
func (r *run) encode() []byte {
	latest := int64(-1)
	for i := range r.entries {
		latest = max(latest, r.entries[i].timestamp)
	}
	row := binary.AppendVarint(make([]byte, 0, 24+6*len(r.entries)), latest)
	end, term, next := recordlog.Position(0), consensus.Term(0), kafka.Offset(0)
	for _, e := range r.entries {
		length := uint64(e.DataBytes) << lengthShift
		if e.next != 0 {
			length |= isBatch
		}
		if e.term != term {
			length |= hasNewTerm
		}
		row, end = appendVarints(row, uint64(e.Position-end), length), e.End()
		if e.term != term {
			row, term = binary.AppendUvarint(row, uint64(e.term)), e.term
		}
		if e.next != 0 {
			row, next = binary.AppendVarint(row, int64(e.next-next)), e.next
		}
	}
	return row
}

// decodeRun reads a run's row. Each entry has the latest timestamp of all.
func decodeRun(key, row []byte) (run, error) {
	v := varints{row: row}
	r := run{partition: partitionOf(key), entries: make([]location, 0, min(len(row)/3, runEntriesMax))}
	latest, end, term, next := v.signed(), recordlog.Position(0), consensus.Term(0), kafka.Offset(0)
	for more := true; more; more = len(v.row) > 0 {
		e := location{Place: recordlog.Place{Position: end + recordlog.Position(v.unsigned())}, timestamp: latest}
		length := v.unsigned()
		if length&hasNewTerm != 0 {
			term = consensus.Term(v.unsigned())
		}
		if e.DataBytes, e.term = int(length>>lengthShift), term; length&isBatch != 0 {
			next += kafka.Offset(v.signed())
			e.next = next
		}
		r.entries, end = append(r.entries, e), e.End()
	}
	r.first = consensus.Index(numberOf(key)) - consensus.Index(len(r.entries)) + 1
	return r, v.check("a row of the index", r.partition)
}
