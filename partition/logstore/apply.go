package logstore

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// unsavedMax is how many entries the index has in memory before they are due to be saved. So are those of a file's
// bytes, which bounds what a start has to read.
const unsavedMax = 128 << 10

// errUnapplied tells an error of the index from one of the record log.
var errUnapplied = errors.New("a write can't be applied to the index")

// apply makes a durable write part of the index, and tells whether a save is due. Writes that are replayed at a start
// come here too. All frames of a write name one partition.
func (x *index) apply(write []recordlog.Frame) (isDue bool, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	p, end := write[0].Partition, write[len(write)-1].Place().End()
	l := x.logOf(p)
	switch {
	case end <= l.saved: // the rows have it
	case l.isAppendedBy(write):
		for i := range write {
			if err := l.append(&write[i]); err != nil {
				return false, err
			}
		}
		l.isDirty, x.unsaved = true, x.unsaved+len(write)
	default:
		if err := x.rewrite(p, write); err != nil {
			return false, fmt.Errorf("%w: %w", errUnapplied, err)
		}
	}
	x.applied = end
	return x.unsaved >= unsavedMax || int64(end-x.saved) >= x.records.FileBytes(), nil
}

// logOf returns a partition, which may be new. It is called with the lock.
func (x *index) logOf(p kafka.PartitionNumber) *partitionLog {
	l := x.logs[p]
	if l == nil {
		l = &partitionLog{}
		x.logs[p] = l
	}
	return l
}

// isAppendedBy tells whether a write only adds entries after the last one, and sets the hard state. Nearly all do, and
// stay in memory until the next save.
func (l *partitionLog) isAppendedBy(write []recordlog.Frame) bool {
	first := &write[0]
	return first.Kind == recordlog.HardState || first.Kind.IsEntry() && consensus.Index(first.Index) == l.last+1
}

// append takes a hard state, or the entry after the last one.
func (l *partitionLog) append(f *recordlog.Frame) error {
	l.isIncomplete = false
	if f.Kind == recordlog.HardState {
		v := varints{row: f.Data}
		l.hard = partition.HardStateOf{HardState: readHardState(&v), Known: true}
		return v.check("a hard state", f.Partition)
	}
	l.recent, l.last = append(l.recent, locate(f)), consensus.Index(f.Index)
	if b := f.RecordBatch(); b != nil {
		if a, ok := partition.AbortOf(b); ok {
			l.recentAborts = append(l.recentAborts, abort{l.last, a})
		}
	}
	if f.Commit > 0 {
		l.hard.Commit = consensus.Index(f.Commit)
	}
	return nil
}

// rewrite applies any other write to the rows at once. What the partition has in memory goes there first.
func (x *index) rewrite(p kafka.PartitionNumber, write []recordlog.Frame) error {
	if len(x.logs[p].recent) > 0 {
		err := x.editLocked(func(b *pebble.Batch) error {
			x.putLog(b, p, write[0].Position)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return x.editLocked(func(b *pebble.Batch) error {
		for i := range write {
			if err := x.applyFrame(b, x.logs[p], &write[i]); err != nil {
				return err
			}
		}
		x.putLog(b, p, write[len(write)-1].Place().End())
		return nil
	})
}

func (x *index) applyFrame(b *pebble.Batch, l *partitionLog, f *recordlog.Frame) error {
	switch i := consensus.Index(f.Index); f.Kind {
	case recordlog.Empty, recordlog.Batch, recordlog.Command, recordlog.Reconfigure:
		if err := x.truncate(b, l, f.Partition, i-1); err != nil {
			return err
		}
		return l.append(f)
	case recordlog.HardState:
		return l.append(f)
	case recordlog.Reset:
		if err := x.truncate(b, l, f.Partition, i); err != nil {
			return err
		}
		l.setSnapshot(b, f)
	case recordlog.Snapshot:
		l.setSnapshot(b, f)
	case recordlog.Chunk:
		must(b.Set(key(chunkKey, f.Partition, l.chunks), f.Data, nil))
		l.chunks++
	case recordlog.Drop:
		x.drop(b, l, f.Partition)
	case recordlog.Identity:
		must(b.Set([]byte{metaKey}, f.Data, nil))
	case recordlog.Moved:
		return x.move(b, l, f)
	default:
		return fmt.Errorf("the frame at position %x is of kind %d, which this version does not know",
			uint64(f.Position), f.Kind)
	}
	return nil
}

// truncate takes away the entries after one.
func (x *index) truncate(b *pebble.Batch, l *partitionLog, p kafka.PartitionNumber, last consensus.Index) error {
	if last >= l.last {
		return nil
	}
	err := cmp.Or(x.cut(b, p, last+1, l.last), x.deleteAborts(b, p, last+1, l.last))
	l.last, l.old, l.swept = last, min(l.old, last), min(l.swept, last)
	return err
}

// setSnapshot replaces the snapshot, and deletes its chunks. The runs below it stay until they are swept.
func (l *partitionLog) setSnapshot(b *pebble.Batch, f *recordlog.Frame) {
	l.isIncomplete = false
	l.deleteChunks(b, f.Partition)
	must(b.Set(key(snapshotKey, f.Partition), append(appendNumbers(nil, f.Index, f.Term), f.Data...), nil))
	l.snapshot = consensus.Index(f.Index)
	l.last = max(l.last, l.snapshot)
}

// deleteChunks deletes them one by one: a range deletion for each snapshot would make every later read slower.
func (l *partitionLog) deleteChunks(b *pebble.Batch, p kafka.PartitionNumber) {
	for ; l.chunks > 0; l.chunks-- {
		must(b.Delete(key(chunkKey, p, l.chunks-1), nil))
	}
}

// drop removes a partition. Its runs may be millions, for which no write is to wait: they go unread, and the cleaner
// counts anew what is left.
func (x *index) drop(b *pebble.Batch, l *partitionLog, p kafka.PartitionNumber) {
	if l.last > 0 {
		for _, rows := range []span{rowsOf(runKey, p), rowsOf(abortKey, p)} {
			must(b.DeleteRange(rows.start, rows.end, nil))
		}
		x.isUncounted = true
	}
	l.deleteChunks(b, p)
	must(b.Delete(key(snapshotKey, p), nil))
	must(b.Delete(key(checkpointKey, p), nil))
	*l = partitionLog{}
}

// move has the index point to the copy of a run, unless the entries were replaced or dropped while they were copied.
// Whatever voids an entry voids those after it. So all are still there if the last one lies where it lay.
func (x *index) move(b *pebble.Batch, l *partitionLog, f *recordlog.Frame) error {
	moved, err := decodeRun(key(runKey, f.Partition, f.Index), f.Data)
	if err != nil {
		return err
	}
	if was, last := recordlog.Position(f.Commit), moved.last(); was != 0 {
		r, err := x.runFrom(f.Partition, last)
		if err != nil || !r.has(last) || r.entries[last-r.first].Position != was {
			return err
		}
	} else if l.old != last { // they lay in rows of an earlier format
		return nil
	}
	if err := x.cut(b, f.Partition, moved.first, moved.last()); err != nil {
		return err
	}
	l.old, l.swept = min(l.old, moved.first-1), min(l.swept, moved.first-1)
	x.putRun(b, moved)
	return nil
}

// runFrom returns the first run in the rows that ends at an entry or later; an empty one where there is none.
func (x *index) runFrom(p kafka.PartitionNumber, i consensus.Index) (run, error) {
	it, err := x.db.NewIter(nil)
	if err != nil {
		return run{}, err
	}
	defer it.Close()
	return seekRun(it, p, i)
}

func seekRun(it *pebble.Iterator, p kafka.PartitionNumber, i consensus.Index) (run, error) {
	key, row, err := rowsFrom(runKey, p, i).seek(it)
	if key == nil {
		return run{}, err
	}
	return decodeRun(key, row)
}
