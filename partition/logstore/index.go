package logstore

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// An index is what the durable writes of the record log amount to: which partitions there are, and where their entries
// lie. It has the newest appends in memory, and all else in rows of Pebble.
//
// Whatever a crash leaves of the rows is consistent. Pebble keeps a beginning of its batches, and each batch takes one
// partition from one position of the log to a later one.
type index struct {
	db      *pebble.DB
	records *recordlog.Log
	// commit applies a batch. After an error the store is dead.
	commit func(*pebble.DB, *pebble.Batch, *pebble.WriteOptions) error

	mu   sync.RWMutex // held while rows change too, but for checkpoints and the rows of earlier formats
	logs map[kafka.PartitionNumber]*partitionLog
	// Applied is the end of the last write that was applied. The rows of all partitions have the writes before saved.
	// Invariant: saved <= applied.
	applied, saved recordlog.Position
	unsaved        int // entries that were applied since the last save began
	// live is how many bytes of each file the runs in the rows take. It is exact unless isUncounted, which is set at
	// the start and by a drop, and cleared by recount.
	live        map[recordlog.Position]int64
	isUncounted bool
	views       *sync.WaitGroup // that were taken since the last awaitViews
}

// A partitionLog is what the index knows of one partition. Its entries are those in (snapshot, last]. The ones up to
// old lie in rows of an earlier format, the last ones are in recent, and all others are in runs.
type partitionLog struct {
	hard           partition.HardStateOf
	snapshot, last consensus.Index
	chunks         uint64 // how many the snapshot has
	old            consensus.Index
	isIncomplete   bool // see partition.Stored
	// saved is the position up to which the rows have the partition's writes. A start passes over those before it. So
	// a partition that is dropped keeps its row, until index.saved has passed the drop.
	saved recordlog.Position

	// The rest is in memory only.
	recent       []location      // only ever appended to, or replaced: readers keep it without the lock
	recentAborts []abort         // of the markers in recent; likewise
	isDirty      bool            // a write was applied that the rows lack
	swept        consensus.Index // no run has an entry up to here. Invariant: swept <= snapshot
	// sweptFile is the base of the file in which the entry lay that was swept last; 0 before the first.
	sweptFile recordlog.Position
}

func (l *partitionLog) isEmpty() bool {
	return !l.hard.Known && l.last == 0 && l.chunks == 0 && !l.isIncomplete
}

// hasOld tells whether entries of the log lie in rows of an earlier format.
func (l *partitionLog) hasOld() bool { return l.old > l.snapshot }

func (l *partitionLog) recentRun(p kafka.PartitionNumber) run {
	return run{p, l.last - consensus.Index(len(l.recent)) + 1, l.recent}
}

// encode returns the partition's row: varints, of which those of the hard state are left out where there is none.
func (l *partitionLog) encode() []byte {
	incomplete := uint64(0)
	if l.isIncomplete {
		incomplete = 1
	}
	row := appendVarints(make([]byte, 0, 48),
		uint64(l.saved), uint64(l.snapshot), uint64(l.last), l.chunks, uint64(l.old), incomplete)
	if l.hard.Known {
		row = appendHardState(row, &l.hard.HardState)
	}
	return row
}

func decodePartitionLog(p kafka.PartitionNumber, row []byte) (*partitionLog, error) {
	v := varints{row: row}
	l := &partitionLog{
		saved: recordlog.Position(v.unsigned()), snapshot: consensus.Index(v.unsigned()),
		last:   consensus.Index(v.unsigned()),
		chunks: v.unsigned(), old: consensus.Index(v.unsigned()), isIncomplete: v.unsigned() == 1,
	}
	if len(v.row) > 0 {
		l.hard = partition.HardStateOf{HardState: readHardState(&v), Known: true}
	}
	return l, v.check("the row", p)
}

// load reads the rows of all partitions.
func (x *index) load() (err error) {
	x.logs, x.live, x.isUncounted = map[kafka.PartitionNumber]*partitionLog{}, map[recordlog.Position]int64{}, true
	if x.saved, err = savedPosition(x.db); err != nil {
		return err
	}
	x.applied = x.saved
	return allRows(logKey).each(x.db, func(key, row []byte) (err error) {
		x.logs[partitionOf(key)], err = decodePartitionLog(partitionOf(key), row)
		return err
	})
}

// savedPosition returns the position before which the rows have all writes.
func savedPosition(db pebble.Reader) (recordlog.Position, error) {
	row, err := get(db, []byte{savedKey}, 8)
	if row == nil {
		return 0, err
	}
	return recordlog.Position(binary.BigEndian.Uint64(row)), nil
}

// savedAtOnce is how many partitions are saved while writes wait.
const savedAtOnce = 128

// save puts into rows everything that was applied before it was called. Writes go on meanwhile. One goroutine calls it
// at a time.
func (x *index) save() error {
	x.mu.Lock()
	upto, numbers := x.applied, x.where(func(l *partitionLog) bool { return l.isDirty || l.isEmpty() })
	isSaved := upto == x.saved && len(numbers) == 0
	x.unsaved = 0
	x.mu.Unlock()
	if isSaved {
		return nil
	}
	for some := range slices.Chunk(numbers, savedAtOnce) {
		err := x.edit(func(b *pebble.Batch) error {
			for _, p := range some {
				if x.logs[p].isDirty {
					x.putLog(b, p, x.applied)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return x.edit(func(b *pebble.Batch) error {
		for _, p := range numbers {
			if l := x.logs[p]; l.isEmpty() && l.saved <= upto {
				delete(x.logs, p)
				must(b.Delete(key(logKey, p), nil))
			}
		}
		x.saved = upto
		return b.Set([]byte{savedKey}, appendNumbers(nil, uint64(upto)), nil)
	})
}

// savedUpto returns the position before which the rows have all writes.
func (x *index) savedUpto() recordlog.Position {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.saved
}

// appliedUpto returns the end of the last write that was applied.
func (x *index) appliedUpto() recordlog.Position {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.applied
}

// sync makes the rows durable.
func (x *index) sync() error {
	b := x.db.NewBatch()
	must(b.LogData(nil, nil))
	return x.commit(x.db, b, pebble.Sync)
}

// where returns the numbers of some partitions, in ascending order. It is called with the lock.
func (x *index) where(is func(*partitionLog) bool) []kafka.PartitionNumber {
	numbers := slices.DeleteFunc(slices.Collect(maps.Keys(x.logs)),
		func(p kafka.PartitionNumber) bool { return !is(x.logs[p]) })
	slices.Sort(numbers)
	return numbers
}

// partitions is where for whoever does not hold the lock.
func (x *index) partitions(is func(*partitionLog) bool) []kafka.PartitionNumber {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.where(is)
}

// edit takes the lock, and changes rows by one batch.
func (x *index) edit(change func(*pebble.Batch) error) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.editLocked(change)
}

func (x *index) editLocked(change func(*pebble.Batch) error) error {
	b := x.db.NewBatch()
	if err := change(b); err != nil {
		return err
	}
	return x.commit(x.db, b, pebble.NoSync)
}

// putLog saves a partition, all of whose writes before a position were applied, and no later one.
func (x *index) putLog(b *pebble.Batch, p kafka.PartitionNumber, upto recordlog.Position) {
	l := x.logs[p]
	for rest := l.recentRun(p); len(rest.entries) > 0; {
		_, nextFile := x.records.FileOf(rest.entries[0].Position)
		n, bytes := 0, int64(0)
		for ; n < min(len(rest.entries), runEntriesMax) && bytes < runBytesMax; n++ {
			if rest.entries[n].Position >= nextFile {
				break
			}
			bytes += rest.entries[n].Bytes()
		}
		x.putRun(b, run{p, rest.first, rest.entries[:n]})
		rest = rest.part(rest.first+consensus.Index(n), l.last)
	}
	for _, a := range l.recentAborts {
		must(b.Set(key(abortKey, p, uint64(a.index)), a.encode(), nil))
	}
	l.recent, l.recentAborts, l.isDirty, l.saved = nil, nil, false, upto
	must(b.Set(key(logKey, p), l.encode(), nil))
}

// putRun adds a run, unless it is empty.
func (x *index) putRun(b *pebble.Batch, r run) {
	if len(r.entries) == 0 {
		return
	}
	file, k := x.fileOf(&r), r.key()
	x.live[file] += r.bytes()
	must(b.Set(k, r.encode(), nil))
	must(b.Set(append(rowsOfFile(file).start, k[1:]...), nil, nil))
}

func (x *index) fileOf(r *run) recordlog.Position {
	f, _ := x.records.FileOf(r.entries[0].Position)
	return f.Base
}

// cut takes the entries from lo to hi, both included, out of a partition's runs. It does not see what b has put.
func (x *index) cut(b *pebble.Batch, p kafka.PartitionNumber, lo, hi consensus.Index) error {
	// The run that has hi ends less than runEntriesMax later.
	upto := key(runKey, p, uint64(hi)+runEntriesMax)
	return span{key(runKey, p, uint64(lo)), upto}.each(x.db, func(key, row []byte) error {
		r, err := decodeRun(key, row)
		if err != nil || r.first > hi {
			return err
		}
		x.live[x.fileOf(&r)] -= r.bytes()
		must(b.Delete(key, nil))
		x.putRun(b, r.part(r.first, lo-1))
		x.putRun(b, r.part(hi+1, r.last()))
		return nil
	})
}
