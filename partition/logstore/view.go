package logstore

import (
	"errors"
	"fmt"
	"iter"
	"sort"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// A view is one partition as the index had it at one moment. One goroutine uses it. Once it has an error it shows no
// more entries.
type view struct {
	partitionLog
	partition kafka.PartitionNumber
	records   *recordlog.Log
	rows      *pebble.Iterator
	run       run               // that was read last
	damage    *partition.Damage // before which a read has ended
	err       error
}

// view has a function look at a partition, and returns the view's error. No file that the view points to is freed
// meanwhile.
func (s *Store) view(p kafka.PartitionNumber, look func(*view)) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.users.Done()
	v := &view{partition: p, records: s.records}
	s.index.mu.RLock()
	s.index.views.Add(1)
	defer s.index.views.Done()
	if l := s.index.logs[p]; l != nil {
		v.partitionLog = *l
	}
	v.rows, v.err = s.index.db.NewIter(nil)
	s.index.mu.RUnlock()
	if v.err == nil {
		defer v.rows.Close()
		look(v)
	}
	if v.damage != nil {
		s.noteDamage(v.damage, v.locate(v.damage.Index).Position)
	}
	return s.unread(v.err)
}

// awaitViews waits until the views have ended that were taken before. It keeps nobody from taking another one. One
// goroutine calls it at a time.
func (x *index) awaitViews() {
	x.mu.Lock()
	earlier := x.views
	x.views = new(sync.WaitGroup)
	x.mu.Unlock()
	earlier.Wait()
}

// row returns a copy of a row, nil where there is none.
func (v *view) row(k []byte) []byte {
	row, err := getWith(v.rows, k)
	v.fail(err)
	return row
}

func (v *view) fail(err error) {
	if v.err == nil {
		v.err = err
	}
}

// from walks over the entries from one on, which lies after the snapshot.
func (v *view) from(first consensus.Index) iter.Seq2[consensus.Index, location] {
	return func(yield func(consensus.Index, location) bool) {
		for i := first; i <= v.last; i++ {
			if at := v.locate(i); v.err != nil || !yield(i, at) {
				return
			}
		}
	}
}

func (v *view) locate(i consensus.Index) location {
	switch recent := v.recentRun(v.partition); {
	case v.run.has(i):
	case recent.has(i):
		v.run = recent
	case i <= v.old:
		f := v.oldEntry(i)
		return locate(&f)
	default:
		var err error
		v.run, err = seekRun(v.rows, v.partition, i)
		if v.fail(err); !v.run.has(i) {
			v.fail(v.missing(i))
			return location{}
		}
	}
	return v.run.entries[i-v.run.first]
}

func (v *view) missing(i consensus.Index) error {
	return fmt.Errorf("entry %d of partition %d is missing: %w", i, v.partition, ErrDamaged)
}

// seekOffset returns the entry from which on the first batch is the first that ends after an offset. Offsets grow with
// indexes, so that no second index is needed.
func (v *view) seekOffset(o kafka.Offset) consensus.Index {
	first := v.snapshot + 1
	return first + consensus.Index(sort.Search(int(v.last-v.snapshot), func(n int) bool {
		for _, at := range v.from(first + consensus.Index(n)) {
			if at.next != 0 {
				return at.next > o
			}
		}
		return true
	}))
}

// A selection is entries of a view that are to be read, in their order.
type selection struct {
	indexes []consensus.Index
	places  []recordlog.Place
	bytes   int // of their data
}

func (s *selection) add(i consensus.Index, at location) {
	s.indexes, s.places, s.bytes = append(s.indexes, i), append(s.places, at.Place), s.bytes+at.DataBytes
}

// read returns the frames of some entries, none after an error. Their data is appended to dst. It ends before a
// damaged entry, which is an error only where it is the first.
func (v *view) read(dst []byte, s *selection) ([]byte, []recordlog.Frame) {
	var frames []recordlog.Frame
	out, old := dst, 0
	for ; old < len(s.indexes) && s.places[old].Position == 0 && v.err == nil; old++ {
		f := v.oldEntry(s.indexes[old])
		out = append(out, f.Data...)
		f.Data = out[len(out)-len(f.Data) : len(out) : len(out)]
		frames = append(frames, f)
	}
	if v.err != nil {
		return dst, nil
	}
	out, newer, err := v.records.Read(out, s.places[old:])
	if old == 0 {
		frames = newer
	} else {
		frames = append(frames, newer...)
	}
	if errors.Is(err, ErrDamaged) {
		i := s.indexes[len(frames)]
		at := v.locate(i)
		v.damage = &partition.Damage{Partition: v.partition, Index: i, Term: at.term, Next: at.next, Err: err}
		if records, ok := errors.AsType[*recordlog.RecordsError](err); ok {
			v.damage.Batch = records.Batch
		}
		if err = nil; len(frames) == 0 {
			err = v.damage
		}
	}
	if v.fail(err); v.err != nil {
		return dst, nil
	}
	for n, i := range s.indexes[:len(frames)] {
		if f := &frames[n]; !f.Kind.IsEntry() || f.Partition != v.partition || consensus.Index(f.Index) != i {
			v.fail(v.missing(i))
			return dst, nil
		}
	}
	return out, frames
}
