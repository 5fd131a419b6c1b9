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

// Mend puts copies in the place of entries; see partition.Mender. It waits for the cleaner's round to end.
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
		return nil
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
