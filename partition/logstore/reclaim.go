package logstore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/go-kit/log/level"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// garbage is what of a partition may go.
type garbage struct {
	below   consensus.Index // entries before it
	dropped bool            // there was a replica of it whose rows are deleted, and take up space
}

func (s *Store) addGarbage(p kafka.PartitionNumber, g garbage) {
	s.reclaimMu.Lock()
	defer s.reclaimMu.Unlock()
	old := s.garbage[p]
	s.garbage[p] = garbage{max(old.below, g.below), old.dropped || g.dropped}
}

// noteDrop forgets what of a partition may go: its rows are gone, and those that come from now on are of another
// replica, which may be given the same entries again.
func (s *Store) noteDrop(p kafka.PartitionNumber) {
	s.deleting.Lock() // what was noted of the replica that is gone is deleted by now, or never
	defer s.deleting.Unlock()
	s.reclaimMu.Lock()
	defer s.reclaimMu.Unlock()
	s.garbage[p] = garbage{dropped: true}
}

// note remembers what a durable write lets go.
func (s *Store) note(w *partition.Write) {
	if w.Snapshot != nil {
		s.addGarbage(w.Partition, garbage{below: w.Snapshot.Index + 1})
	}
}

func (s *Store) reclaim(ctx context.Context) {
	defer s.running.Done()
	if s.o.ReclaimEvery < 0 {
		return
	}
	ticker := time.NewTicker(s.o.ReclaimEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-s.room.hunger: // the disk is full
		}
		if err := s.Reclaim(ctx); err != nil && ctx.Err() == nil {
			level.Warn(s.o.Logger).Log("msg", "space could not be given back", "err", err)
		}
	}
}

// Reclaim deletes what may go and gives its space back. A range deletion alone gives nothing back; the compaction over
// what it covers costs little, because blob files that nothing refers to any more are dropped whole. What an error
// keeps it from is done by the next one.
func (s *Store) Reclaim(ctx context.Context) error {
	s.reclaiming.Lock()
	defer s.reclaiming.Unlock()
	if err := s.Err(); err != nil {
		return err
	}
	if err := s.deleteGarbage(); err != nil {
		return err
	}
	for len(s.deleted) > 0 {
		if err := s.log.Compact(ctx, s.deleted[0].start, s.deleted[0].end, false); err != nil {
			return err
		}
		s.deleted = s.deleted[1:]
	}
	return nil
}

// deleteGarbage deletes what may go.
func (s *Store) deleteGarbage() (err error) {
	s.deleting.Lock()
	defer s.deleting.Unlock()
	s.reclaimMu.Lock()
	all := s.garbage
	s.garbage = map[kafka.PartitionNumber]garbage{}
	s.reclaimMu.Unlock()
	defer func() {
		if err != nil {
			for p, g := range all {
				s.addGarbage(p, g)
			}
		}
	}()
	if len(all) == 0 {
		return nil
	}
	entries := s.log.NewBatch()
	defer entries.Close()
	var spans []span
	for _, p := range slices.Sorted(maps.Keys(all)) {
		g := all[p]
		below := span{key(entryKey, p), entryAt(p, g.below)}
		some, err := below.any(s.log)
		if err != nil {
			return err
		}
		if some {
			must(entries.DeleteRange(below.start, below.end, nil))
		}
		switch {
		case g.dropped:
			spans = rowsOf(entryKey, p).merge(spans)
		case some:
			spans = below.merge(spans)
		}
	}
	if err := s.log.Apply(entries, pebble.NoSync); err != nil {
		return err
	}
	s.deleted = append(s.deleted, spans...)
	return nil
}

// merge adds the span to the list, or to the last of the list where they touch.
func (sp span) merge(list []span) []span {
	if n := len(list); n > 0 && slices.Compare(list[n-1].end, sp.start) >= 0 {
		list[n-1].end = sp.end
		return list
	}
	return append(list, sp)
}
