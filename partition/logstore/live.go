package logstore

import (
	"cmp"
	"maps"

	"github.com/cockroachdb/pebble/v2"

	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// This file has what the index tells the cleaner: what is still needed of each file. Only the cleaner calls it.

// sweptAtOnce is how many entries are swept while writes wait.
const sweptAtOnce = 16 << 10

// sweep takes the entries that snapshots stand for out of the runs.
func (x *index) sweep() error {
	for _, p := range x.partitions(func(l *partitionLog) bool { return l.swept < l.snapshot }) {
		for more := true; more; {
			err := x.edit(func(b *pebble.Batch) (err error) {
				more, err = x.sweepSome(b, p)
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (x *index) sweepSome(b *pebble.Batch, p kafka.PartitionNumber) (more bool, err error) {
	l := x.logs[p]
	if l == nil { // it was dropped meanwhile
		return false, nil
	}
	r, err := x.runFrom(p, l.swept+1)
	if err != nil {
		return false, err
	}
	if len(r.entries) == 0 || r.first > l.snapshot {
		l.swept = l.snapshot
		return false, nil
	}
	upto := min(l.snapshot, r.first+sweptAtOnce)
	if last, err := x.runFrom(p, upto); err != nil {
		return false, err
	} else if last.has(upto) {
		l.sweptFile = x.fileOf(&last)
	}
	if err := cmp.Or(x.cut(b, p, r.first, upto), x.deleteAborts(b, p, r.first, upto)); err != nil {
		return false, err
	}
	l.swept = upto
	return upto < l.snapshot, nil
}

// recount adds up the live bytes of all files where they are not known, and returns what they were taken to be before;
// nil where they were known. Writes go on meanwhile: what they change is added to what the rows had at the beginning.
func (x *index) recount() (before map[recordlog.Position]int64, err error) {
	x.mu.Lock()
	if !x.isUncounted {
		x.mu.Unlock()
		return nil, nil
	}
	rows := x.db.NewSnapshot()
	defer rows.Close()
	before, x.live, x.isUncounted = x.live, map[recordlog.Position]int64{}, false
	x.mu.Unlock()

	counted := map[recordlog.Position]int64{}
	err = allRows(runKey).each(rows, func(key, row []byte) error {
		r, err := decodeRun(key, row)
		counted[x.fileOf(&r)] += r.bytes()
		return err
	})
	x.mu.Lock()
	defer x.mu.Unlock()
	for file, bytes := range counted {
		x.live[file] += bytes
	}
	x.isUncounted = x.isUncounted || err != nil
	return before, err
}

// liveBytes returns how much is needed of each file, by its base. After a drop that may be too much.
func (x *index) liveBytes() map[recordlog.Position]int64 {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return maps.Clone(x.live)
}

// endsIn tells whether the newest entry that a partition has let go lay in a file. The rest there is next to go.
func (x *index) endsIn(p kafka.PartitionNumber, f recordlog.File) bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	l := x.logs[p]
	return l != nil && l.sweptFile == f.Base
}

// runsIn returns the runs that lie in a file, by partition and index.
func (x *index) runsIn(f recordlog.File) (runs []run, err error) {
	of := rowsOfFile(f.Base)
	err = of.each(x.db, func(k, _ []byte) error {
		k = append([]byte{runKey}, k[len(of.start):]...)
		row, err := get(x.db, k, 0)
		if row == nil {
			return err
		}
		r, err := decodeRun(k, row)
		if x.fileOf(&r) == f.Base {
			runs = append(runs, r)
		}
		return err
	})
	return runs, err
}

// forget removes what the index has of a file in which nothing is needed; false where something is. The count of its
// bytes and its rows have to agree on that, so that a fault in one of them loses no record.
func (x *index) forget(f recordlog.File) (isEmpty bool, err error) {
	runs, err := x.runsIn(f)
	if err != nil || len(runs) > 0 {
		return false, err
	}
	err = x.edit(func(b *pebble.Batch) error {
		if isEmpty = x.live[f.Base] == 0; !isEmpty {
			return nil
		}
		delete(x.live, f.Base)
		rows := rowsOfFile(f.Base)
		return b.DeleteRange(rows.start, rows.end, nil)
	})
	return isEmpty && err == nil, err
}
