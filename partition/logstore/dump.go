package logstore

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/go-kit/log/level"

	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// A dump is all rows of the index, as they were at one moment, in a file beside the record log. With it that folder
// has everything: an index that is lost is made from the dump and the writes after it. So a file of the log is freed
// only once it lies before the dump's position. The index is synced up to that position before, so an index that is
// older than its dump has lost rows.
//
// The file is in Pebble's format for logs, which has checksums. Its first and last records are the position, and those
// between are batches.
type dump struct {
	upto  recordlog.Position // the rows have all writes before it
	bytes int64              // 0 where there is no dump
}

func (d dump) exists() bool { return d.bytes > 0 }

const (
	dumpBatchBytes = 1 << 20
	positionBytes  = 8 // less than any batch has
)

// DumpFile is where a data folder has the dump of its index, without which the index can't be made anew.
const DumpFile = recordsDir + "/INDEX-DUMP"

func (s *Store) dumpFile() string { return s.path(DumpFile) }

// findDump returns the dump that is there. One whose beginning can't be read counts as none.
func (s *Store) findDump() (d dump) {
	info, err := s.o.FS.Stat(s.dumpFile())
	if err != nil {
		return dump{}
	}
	_ = s.readDump(func(first []byte) error {
		if len(first) == positionBytes {
			d = dump{recordlog.Position(binary.BigEndian.Uint64(first)), info.Size()}
		}
		return io.EOF
	})
	return d
}

// readDump hands out the dump's records, until there is an error.
func (s *Store) readDump(visit func([]byte) error) error {
	f, err := s.o.FS.Open(s.dumpFile())
	if err != nil {
		return err
	}
	defer f.Close()
	for records := record.NewReader(f, 0); ; {
		next, err := records.Next()
		if err != nil {
			return err
		}
		b, err := io.ReadAll(next)
		if err == nil {
			err = visit(b)
		}
		if err != nil {
			return err
		}
	}
}

// readBatches hands out the dump's batches. It fails unless the dump is whole.
func (s *Store) readBatches(visit func(repr []byte) error) error {
	positions := 0
	err := s.readDump(func(repr []byte) error {
		if len(repr) == positionBytes {
			positions++
			return nil
		}
		return visit(repr)
	})
	if positions < 2 {
		return fmt.Errorf("%s can't be read to its end: %w", s.dumpFile(), err)
	}
	return nil
}

// loadDump puts the dump's rows into an empty database.
func (s *Store) loadDump(db *pebble.DB) error {
	return s.readBatches(func(repr []byte) error {
		b := db.NewBatch()
		if err := b.SetRepr(repr); err != nil {
			return err
		}
		return s.commitBatch(db, b, pebble.NoSync)
	})
}

// dumpHasRowsOf tells whether the dump has some partitions as the index has saved them. Nobody else uses the index.
func (s *Store) dumpHasRowsOf(partitions []kafka.PartitionNumber) bool {
	if len(partitions) == 0 {
		return true
	}
	missing := map[string][]byte{}
	for _, p := range partitions {
		missing[string(key(logKey, p))] = s.index.logs[p].encode()
	}
	_ = s.readBatches(func(repr []byte) error { // what can't be read stays missing
		for rows := batchrepr.Read(repr); ; {
			_, k, row, ok, err := rows.Next()
			if !ok {
				return err
			}
			if bytes.Equal(missing[string(k)], row) {
				delete(missing, string(k))
			}
		}
	})
	return len(missing) == 0
}

// checkDump reads the dump through now and then, and renews one that is damaged. Where no file is freed, nothing else
// would renew it before the day on which it is needed.
func (c *cleaner) checkDump() error {
	if !c.dump.exists() || c.rounds%dumpCheckRounds != 1 {
		return nil
	}
	err := c.store.readBatches(func([]byte) error { return nil })
	if err == nil {
		return nil
	}
	level.Error(c.store.o.Logger).Log("msg", "the dump of the index is damaged", "err", err)
	if ok, err := c.renewDump(); ok || err != nil || c.isIndexDamaged {
		return err
	}
	return c.removeDump() // no file is kept for it, and the next one is written once there is room
}

// renewDump replaces the dump; false where the disk has no room for another one, or the index is damaged.
func (c *cleaner) renewDump() (ok bool, err error) {
	s := c.store
	if c.isIndexDamaged {
		return false, nil
	}
	unfinished := s.dumpFile() + ".new"
	d, err := s.writeDump(unfinished)
	if err == nil {
		err = s.o.FS.Rename(unfinished, s.dumpFile())
	}
	if c.isIndexDamaged = isDamage(err); c.isIndexDamaged {
		level.Error(s.o.Logger).Log("msg", s.adviseReindex(), "until_then", "no new files are freed", "err", err)
	}
	if errors.Is(err, syscall.ENOSPC) || c.isIndexDamaged {
		_ = s.o.FS.Remove(unfinished) // it may not have been made
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("write %s: %w", unfinished, err)
	}
	c.dump = d
	return true, recordlog.SyncDir(s.o.FS, s.path(recordsDir))
}

// removeDump leaves the folder without a dump, after a crash too.
func (c *cleaner) removeDump() error {
	s := c.store
	c.dump = dump{}
	if err := s.o.FS.Remove(s.dumpFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	level.Warn(s.o.Logger).Log("msg", "the dump of the index is deleted; a lost index can't be made anew until "+
		"there is room for the next one", "file", s.dumpFile())
	return recordlog.SyncDir(s.o.FS, s.path(recordsDir))
}

func (s *Store) writeDump(name string) (d dump, err error) {
	rows := s.index.db.NewSnapshot()
	defer rows.Close()
	if d.upto, err = savedPosition(rows); err != nil {
		return d, err
	}
	if err := s.index.sync(); err != nil {
		return d, err
	}
	f, err := s.o.FS.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return d, err
	}
	// Written out in small steps: behind all of it at once a sync of the log would wait.
	f = vfs.NewSyncingFile(f, vfs.SyncingFileOptions{BytesPerSync: dumpBatchBytes})
	defer func() { err = cmp.Or(err, f.Close()) }()
	w := record.NewWriter(f)
	write := func(b []byte) (err error) {
		if !s.room.makeRoom(int64(len(b))) { // Pebble must not be left without
			return syscall.ENOSPC
		}
		d.bytes, err = w.WriteRecord(b)
		return err
	}
	position := appendNumbers(nil, uint64(d.upto))
	if err := write(position); err != nil {
		return d, err
	}
	if err := dumpRows(rows, write); err != nil {
		return d, err
	}
	if err := write(position); err != nil {
		return d, err
	}
	return d, cmp.Or(w.Close(), f.Sync())
}

// isIndexDamaged reads all rows that a dump has.
func (s *Store) isIndexDamaged() bool {
	return isDamage(dumpRows(s.index.db, func([]byte) error { return nil }))
}

// dumpRows hands out all rows as batches, but for the entries of earlier formats.
func dumpRows(rows pebble.Reader, write func(batch []byte) error) error {
	var b pebble.Batch
	old := allRows(oldEntryKey)
	for _, some := range []span{{nil, old.start}, {old.end, nil}} {
		err := some.each(rows, func(key, row []byte) error {
			if must(b.Set(key, row, nil)); b.Len() < dumpBatchBytes {
				return nil
			}
			defer b.Reset()
			return write(b.Repr())
		})
		if err != nil {
			return err
		}
	}
	return write(b.Repr())
}
