package logstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/go-kit/log/level"
)

const (
	// memtablesMax is how many memtables may be full before writes to the index wait.
	memtablesMax = 4
	openFilesMax = 20_000
)

// indexOptions are for small rows, which come in bursts. The chunks of large snapshots lie in blob files, as the
// entries of earlier formats do: compactions move their keys, and leave the bytes where they are.
func (s *Store) indexOptions() *pebble.Options {
	o := &pebble.Options{
		FS:                          vfs.OnDiskFull(s.o.FS, s.diskFull),
		CacheSize:                   s.o.CacheBytes,
		FormatMajorVersion:          pebble.FormatValueSeparation, // the default would write no blobs, without a word
		Logger:                      pebbleLogger{s},
		MaxOpenFiles:                min(cmp.Or(s.o.OpenFilesMax, openFilesMax), openFilesMax),
		MemTableSize:                uint64(s.room.memtable),
		MemTableStopWritesThreshold: memtablesMax,
		L0StopWritesThreshold:       1000,
	}
	o.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		return pebble.ValueSeparationPolicy{
			Enabled: true, MinimumSize: 4 << 10, MaxBlobReferenceDepth: 1 << 20, RewriteMinimumAge: 5 * time.Minute,
			TargetGarbageRatio: 0.4,
		}
	}
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	o.EventListener = &pebble.EventListener{
		BackgroundError: s.backgroundFailed,
		WriteStallBegin: func(i pebble.WriteStallBeginInfo) {
			level.Warn(s.o.Logger).Log("msg", "the store can't write as fast as it is asked to", "reason", i.Reason)
		},
		DataCorruption: func(i pebble.DataCorruptionInfo) {
			s.counters.damagedReads.Add(1)
			level.Error(s.o.Logger).Log("msg", s.adviseReindex(), "file", i.Path, "err", i.Details)
		},
	}
	return o
}

// commitBatch applies a batch to the index, and closes it. An error ends the store. So does the panic with which Pebble
// answers a write after an unsynced one has failed.
func (s *Store) commitBatch(db *pebble.DB, b *pebble.Batch, o *pebble.WriteOptions) (err error) {
	if err := s.Err(); err != nil {
		return err
	}
	defer func() {
		if p := recover(); p != nil {
			err = s.die(fmt.Errorf("write to the index: %v", p))
		}
	}()
	if !o.Sync {
		return s.dieOf(cmp.Or(b.Commit(o), b.Close()))
	}
	// Commit would call a failed sync fatal.
	if err := db.ApplyNoSyncWait(b, o); err != nil {
		return s.die(err)
	}
	return s.dieOf(cmp.Or(b.SyncWait(), b.Close()))
}

// diskFull is called when a write of Pebble's finds no space, and keeps all of them waiting. With the ballast gone the
// write is tried once more. Where there is none the store dies: Pebble repeats some writes for ever, and ends the
// process at others, so none of them is to know.
func (s *Store) diskFull() {
	if s.room.release() {
		return
	}
	s.die(syscall.ENOSPC) //nolint:errcheck // everybody is told
	select {}
}

// backgroundFailed ends the store when a flush or a compaction has failed, which Pebble repeats for ever and without a
// pause: what the disk holds then is as unknown as after a failed sync. Damaged data that was found is an error for who
// reads it.
func (s *Store) backgroundFailed(err error) {
	level.Error(s.o.Logger).Log("msg", "background work of the store failed", "err", err)
	if !errors.Is(err, context.Canceled) && !pebble.IsCorruptionError(err) {
		s.die(fmt.Errorf("in the background: %w", err)) //nolint:errcheck // everybody is told
	}
}

// pebbleLogger lets Pebble's errors through. What Pebble calls fatal ends the store instead of the process: whoever
// opened it decides what that means. Fatalf must not return, so its goroutine stays there.
type pebbleLogger struct{ s *Store }

func (pebbleLogger) Infof(string, ...any) {}
func (l pebbleLogger) Errorf(format string, args ...any) {
	level.Error(l.s.o.Logger).Log("msg", fmt.Sprintf(format, args...), "from", "pebble")
}
func (l pebbleLogger) Fatalf(format string, args ...any) {
	l.s.die(fmt.Errorf(format, args...)) //nolint:errcheck // it is the same error
	select {}
}
