package logstore

import (
	"fmt"
	"slices"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// WatchDamage has a function told of damaged entries; see partition.Mender.
func (s *Store) WatchDamage(tell func(*partition.Damage)) { s.onDamage.Store(&tell) }

// noteDamage is told of a damaged entry, and where that lies.
func (s *Store) noteDamage(d *partition.Damage, at recordlog.Position) {
	s.counters.damagedReads.Add(1)
	if at.Generation() == 0 && at > recordlog.Position(s.cleaner.damagedAt.Load()) {
		s.cleaner.damagedAt.Store(uint64(at))
	}
	if tell := s.onDamage.Load(); tell != nil {
		(*tell)(d)
	}
}

// dumpPastDamage renews the dump where a replay from it would meet damage that is known. The index knows the writes
// there, which such a replay would lose.
func (c *cleaner) dumpPastDamage() error {
	if at := recordlog.Position(c.damagedAt.Load()); at == 0 || at < c.dump.upto || !c.dump.exists() {
		return nil
	}
	if err := c.store.save(); err != nil {
		return err
	}
	_, err := c.renewDump()
	return err
}

// Mend puts copies in the place of entries; see partition.Mender. It waits while the cleaner empties a file.
func (s *Store) Mend(p kafka.PartitionNumber, copies []consensus.Entry) error {
	return s.withCleaner(func(c *cleaner) error {
		for some := range slices.Chunk(copies, runEntriesMax) {
			frames, was, err := s.framesInPlace(p, some)
			if err == nil && len(frames) > 0 {
				if err = c.put(frames, was, 1); err == nil {
					err = c.commitMoves()
				}
				err = c.settle(err)
			}
			if err != nil {
				return err
			}
		}
		clear(c.damaged)
		s.counters.mends.Add(1)
		return c.settle(c.dumpPastDamage()) // nobody reads that frame again
	})
}

// framesInPlace returns the frames of those copies that the log has, and where the last of them lies.
func (s *Store) framesInPlace(
	p kafka.PartitionNumber, copies []consensus.Entry,
) (frames []recordlog.Frame, was recordlog.Position, err error) {
	var mismatch error
	err = s.view(p, func(v *view) {
		for _, e := range copies {
			if e.Index <= max(v.snapshot, v.old) {
				continue
			}
			if e.Index > v.last {
				return
			}
			f, at := frameOf(p, e), v.locate(e.Index)
			if at.term != e.Term {
				return
			}
			isNext := len(frames) == 0 || frames[len(frames)-1].Index+1 == f.Index
			if !isNext || !f.Kind.IsEntry() || f.HasDamagedRecords() || len(f.Data) != at.DataBytes ||
				locate(&f).next != at.next {
				mismatch = fmt.Errorf("entry %d of partition %d is not the same as its copy", e.Index, p)
				return
			}
			frames, was = append(frames, f), at.Position
		}
	})
	if err == nil {
		err = mismatch
	}
	return frames, was, err
}
