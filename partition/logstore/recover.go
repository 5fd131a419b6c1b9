package logstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/go-kit/log/level"

	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// recover opens the index, brings it up to the end of the record log, and resumes that log.
func (s *Store) recover() error {
	if err := s.finishReindex(); err != nil {
		return err
	}
	s.cleaner.dump = s.findDump()
	isLost := s.isIndexLost()
	if isLost && !s.cleaner.dump.exists() {
		return fmt.Errorf("%s is gone or has lost its manifest, and there is no %s to make it anew from: %w",
			s.path(indexDir), s.dumpFile(), ErrDamaged)
	}
	if err := s.loadIndex(s.o.Reindex || isLost); err != nil {
		return err
	}
	// Pebble takes damage in its own log for a torn tail. A replay from where it then is would miss freed files.
	if s.index.saved < s.cleaner.dump.upto {
		level.Error(s.o.Logger).Log("msg", "the index has lost rows that were synced", "dir", s.path(indexDir))
		older := s.index
		s.index = nil
		if err := older.db.Close(); err != nil {
			return err
		}
		if err := s.loadIndex(true); err != nil {
			return err
		}
	}
	end, err := s.index.replay(s.o.Logger, 0, true) // nothing else knows these writes
	if errors.Is(err, errUnapplied) && isDamage(err) {
		return fmt.Errorf("%s: %w", s.adviseReindex(), err)
	} else if err != nil {
		return err
	}
	if s.identity, err = readIdentity(s.index.db); err != nil {
		return err
	}
	incomplete := s.index.partitions(func(l *partitionLog) bool { return l.isIncomplete })
	s.counters.damagedReads.Add(int64(len(incomplete))) // at each start, since the metric begins anew
	if err := s.ensureDump(incomplete); err != nil {
		return err
	}
	s.writer, err = s.records.Resume(end)
	return err
}

// isIndexLost tells whether the folder has had an index, and has no manifest of it. Pebble would make a new database of
// what is left in its own log, which would pass for whole, and delete its tables.
func (s *Store) isIndexLost() bool {
	names, _ := s.o.FS.List(s.path(indexDir))
	return !slices.ContainsFunc(names, ofManifest.MatchString) &&
		(s.cleaner.dump.exists() || len(s.records.Files(0)) > 0 || slices.ContainsFunc(names, ofRows.MatchString))
}

// isOfNoIndex tells whether an error is about an index that is damaged, or lacks a file.
func isOfNoIndex(err error) bool {
	return isDamage(err) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, pebble.ErrDBNotPristine)
}

// ensureDump writes a dump where there is none, or where the dump does not know of a loss. No replay may meet that
// damage again, from the index or from the dump: it would pass over the partition's writes that are still to come. So
// such a dump is deleted where it can't be renewed.
func (s *Store) ensureDump(incomplete []kafka.PartitionNumber) error {
	c := &s.cleaner
	if len(incomplete) > 0 {
		if err := s.save(); err != nil {
			return err
		}
	}
	if c.dump.exists() && s.dumpHasRowsOf(incomplete) {
		return nil
	}
	switch ok, err := c.renewDump(); {
	case ok || err != nil || !c.dump.exists():
		return err
	case c.isIndexDamaged:
		return fmt.Errorf("%s: %w", s.adviseReindex(), ErrDamaged)
	}
	return c.removeDump()
}

// adviseReindex is what an operator is told of a damaged index.
func (s *Store) adviseReindex() string {
	return "the index is damaged; `troupe log reindex --data " + s.o.Dir + "` makes it anew while the node is stopped"
}

// loadIndex opens the index and reads its partitions. With anew it first makes it from the record log.
func (s *Store) loadIndex(anew bool) (err error) {
	if anew {
		if err := s.reindex(); err != nil {
			return fmt.Errorf("its index can't be made anew: %w", err)
		}
	}
	defer func() {
		if isOfNoIndex(err) && s.cleaner.dump.exists() {
			err = fmt.Errorf("%s: %w", s.adviseReindex(), err)
		}
	}()
	if s.index, err = s.openIndex(indexDir); err != nil {
		return err
	}
	if err := s.format(); err != nil {
		return err
	}
	return s.index.load()
}

// openIndex opens the database in a folder, or makes one.
func (s *Store) openIndex(dir string) (*index, error) {
	db, err := pebble.Open(s.path(dir), s.indexOptions())
	if err != nil {
		return nil, err
	}
	if err := recordlog.SyncDir(s.o.FS, s.o.Dir); err != nil { // Pebble syncs its folder, not that it is in ours
		return nil, errors.Join(err, db.Close())
	}
	return &index{db: db, records: s.records, commit: s.commitBatch, views: new(sync.WaitGroup)}, nil
}

// format gives a new folder its identity, and brings one that has no record log to this format.
func (s *Store) format() error {
	id, err := readIdentity(s.index.db)
	if err != nil || id.Format >= firstFormatOfRecordLog {
		return err
	}
	b := s.index.db.NewBatch()
	switch {
	case len(s.records.Files(0)) > 0 || s.cleaner.dump.exists():
		return fmt.Errorf("the index knows nothing of the files in %s: %w", s.path(recordsDir), ErrDamaged)
	case id.Format == 0:
		id = s.newIdentity()
	case s.isOfAnotherNode(&id) && (id.Replica != 0 || id.Format == 1): // a start by mistake leaves the format as it is
		return s.errOtherNode(&id)
	default:
		s.warnOfFormat(id.Format)
		if err := s.upgrade(b, &id); err != nil {
			return fmt.Errorf("read it in format %d: %w", id.Format, err)
		}
	}
	must(b.Set([]byte{metaKey}, id.encode(), nil))
	return s.commitBatch(s.index.db, b, pebble.Sync)
}

// raiseFormat brings a folder with a record log to this format. That is in the index before anything new is written,
// so an earlier version refuses the folder before it replays what it would take for damage.
func (s *Store) raiseFormat() error {
	id := s.Identity()
	if id.Format == Format {
		return nil
	}
	s.warnOfFormat(id.Format)
	id.Format = Format
	if err := s.change(id, "give it a new format"); err != nil {
		return err
	}
	return s.save()
}

func (s *Store) warnOfFormat(from int) {
	level.Warn(s.o.Logger).Log("msg", "the data folder gets a new format, which earlier versions do not read",
		"from", from, "to", Format)
}

// reindex makes an index from the dump and the writes after it, as a restart would. That takes the place of the index
// which is there only once it is whole.
func (s *Store) reindex() error {
	if !s.cleaner.dump.exists() {
		return fmt.Errorf("%s is missing or damaged; a folder of an earlier version has none yet", s.dumpFile())
	}
	level.Warn(s.o.Logger).Log("msg", "the index is made anew from the record log", "dir", s.o.Dir)
	x, err := s.openIndex(newIndexDir)
	if err != nil {
		return err
	}
	if err := errors.Join(s.rebuild(x), x.db.Close()); err != nil {
		return errors.Join(err, s.o.FS.RemoveAll(s.path(newIndexDir)))
	}
	if s.has(indexDir) {
		if err := s.o.FS.Rename(s.path(indexDir), s.path(oldIndexDir)); err != nil {
			return err
		}
	}
	return s.adoptNewIndex()
}

// adoptNewIndex puts the new index in its place, and deletes the one that was set aside.
func (s *Store) adoptNewIndex() error {
	if err := s.o.FS.Rename(s.path(newIndexDir), s.path(indexDir)); err != nil {
		return err
	}
	if err := recordlog.SyncDir(s.o.FS, s.o.Dir); err != nil {
		return err
	}
	return s.o.FS.RemoveAll(s.path(oldIndexDir))
}

// finishReindex deals with what a crash in reindex has left. Once the old index is set aside the new one is whole. It
// can't be made a second time: only the old one knew how far the log had reached.
func (s *Store) finishReindex() error {
	if !s.has(indexDir) && s.has(oldIndexDir) && s.has(newIndexDir) {
		return s.adoptNewIndex()
	}
	return cmp.Or(s.o.FS.RemoveAll(s.path(newIndexDir)), s.o.FS.RemoveAll(s.path(oldIndexDir)))
}

func (s *Store) rebuild(x *index) error {
	if err := s.loadDump(x.db); err != nil {
		return fmt.Errorf("%w; a node that still has an index writes that file anew when it starts", err)
	}
	if _, err := readIdentity(x.db); err != nil {
		return err
	}
	if err := x.load(); err != nil {
		return err
	}
	if _, err := x.replay(s.o.Logger, s.knownEnd(), s.o.AcceptLoss); err != nil {
		return err
	}
	if old := x.partitions((*partitionLog).hasOld); len(old) > 0 {
		return fmt.Errorf("records of %d partitions are not in the record log yet: an earlier version has written "+
			"them into %s", len(old), s.path(indexDir))
	}
	if err := x.save(); err != nil {
		return err
	}
	return x.sync()
}

// knownEnd returns up to where the index that is there has saved the log; 0 where it can't say.
func (s *Store) knownEnd() (saved recordlog.Position) {
	s.peek(indexDir, func(db pebble.Reader) { saved, _ = savedPosition(db) })
	return saved
}

// peek has a function read the database in a folder, where there is one that can be opened.
func (s *Store) peek(dir string, read func(pebble.Reader)) {
	if names, _ := s.o.FS.List(s.path(dir)); len(names) == 0 { // Pebble would leave its lock there
		return
	}
	o := s.indexOptions()
	o.ReadOnly = true
	if db, err := pebble.Open(s.path(dir), o); err == nil {
		read(db)
		_ = db.Close() // nothing was written
	}
}
