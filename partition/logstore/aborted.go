package logstore

import (
	"iter"
	"sort"

	"github.com/cockroachdb/pebble/v2"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// The index has a row for each marker that has aborted records, which comes and goes with the marker's entry. The
// marker says all that the row has. So a replay makes the same rows, and needs to know no open transaction.

// An abort is what the marker at a raft index has aborted.
type abort struct {
	index consensus.Index
	partition.Abort
}

func (a *abort) encode() []byte {
	return appendVarints(nil, uint64(a.ProducerID), uint64(a.FirstOffset), uint64(a.Stable))
}

func decodeAbort(key, row []byte) (a partition.Abort, err error) {
	v := varints{row: row}
	a.ProducerID = kafka.ProducerID(v.unsigned())
	a.FirstOffset, a.Stable = kafka.Offset(v.unsigned()), kafka.Offset(v.unsigned())
	return a, v.check("the row of an aborted transaction", partitionOf(key))
}

// deleteAborts deletes the rows of the markers from lo to hi, both included.
func (x *index) deleteAborts(b *pebble.Batch, p kafka.PartitionNumber, lo, hi consensus.Index) error {
	rows := span{key(abortKey, p, uint64(lo)), key(abortKey, p, uint64(hi)+1)}
	return rows.each(x.db, func(key, _ []byte) error { return b.Delete(key, nil) })
}

// aborts walks over what the markers from an entry on have aborted.
func (v *view) aborts(from consensus.Index) iter.Seq[partition.Abort] {
	return func(yield func(partition.Abort) bool) {
		rows := rowsFrom(abortKey, v.partition, from)
		v.rows.SetBounds(rows.start, rows.end)
		for ok := v.rows.First(); ok; ok = v.rows.Next() {
			row, err := valueOf(v.rows)
			v.fail(err)
			a, err := decodeAbort(v.rows.Key(), row)
			if v.fail(err); v.err != nil || !yield(a) {
				return
			}
		}
		v.fail(v.rows.Error())
		recent := v.recentAborts
		for _, a := range recent[sort.Search(len(recent), func(i int) bool { return recent[i].index >= from }):] {
			if !yield(a.Abort) {
				return
			}
		}
	}
}
