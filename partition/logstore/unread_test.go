package logstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// stored returns a disk that holds 20 batches of a partition, with an index that lies in tables.
func stored(t *testing.T) *vfs.MemFS {
	fs := vfs.NewMem()
	s := open(t, small(fs))
	writeBatches(t, s, 1, 1, 20, 10_000)
	s.SaveCheckpoint(1, make([]byte, 10_000)) // in a blob file, which a start does not read
	if err := errors.Join(s.save(), s.index.db.Flush()); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return fs
}

// A disk that fails a read is found out by that, whatever it is that reads, and ends the store. One that has too many
// open files has not failed.
func TestFailedReadIsTheEnd(t *testing.T) {
	reads := map[string]func(s *Store) error{
		"a fetch":           func(s *Store) error { _, err := s.Read(1, 0, 20, 1<<20, nil); return err },
		"a load":            func(s *Store) error { _, err := s.Load(1); return err },
		"a follower's read": func(s *Store) error { _, err := s.Entries(1, 1, 20, 1<<20); return err },
	}
	for name, read := range reads {
		for _, failure := range []struct {
			err  error
			dies bool
		}{{syscall.EIO, true}, {syscall.EMFILE, false}} {
			t.Run(fmt.Sprint(name, " ", failure.err), func(t *testing.T) {
				var failing atomic.Bool
				fs := errorfs.Wrap(stored(t), errorfs.InjectorFunc(func(op errorfs.Op) error {
					if failing.Load() &&
						(op.Kind == errorfs.OpFileReadAt || op.Kind == errorfs.OpFileRead ||
							op.Kind == errorfs.OpOpen) {
						return failure.err
					}
					return nil
				}))
				o, died := small(fs), make(chan error, 1)
				o.OnDeath = func(err error) { died <- err }
				s := open(t, o)
				defer s.Close()
				failing.Store(true)
				if err := read(s); !errors.Is(err, failure.err) {
					t.Errorf("it is answered with %v", err)
				}
				failing.Store(false)
				select {
				case err := <-died:
					if strings.Contains(err.Error(), "in the background") {
						return // Pebble itself read at that moment, and does not stop trying
					}
					if !failure.dies || !strings.Contains(err.Error(), failure.err.Error()) {
						t.Errorf("it died of %v", err)
					}
				default:
					if failure.dies {
						t.Error("the store goes on")
					}
				}
			})
		}
	}
}

// Data that is damaged on a disk that works is an error for who reads it, each time. Everything else goes on.
func TestDamagedDataIsNotTheEnd(t *testing.T) {
	fs := stored(t)
	overwrite(t, fs, recordFiles(t, fs)[0], 5000)
	o := small(fs)
	o.OnDeath = func(err error) { t.Errorf("it died of %v", err) }
	s := open(t, o)
	defer s.Close()
	for range 2 {
		if _, err := s.Read(1, 0, 20, 1<<20, nil); !errors.Is(err, ErrDamaged) ||
			!strings.Contains(err.Error(), "go on at offset 1: data/records/0000000000000008-") {
			t.Errorf("damaged data is read with %v", err)
		}
	}
	if got, err := s.Read(1, 1, 20, 1<<20, nil); err != nil || len(got) < 19*10_000 {
		t.Errorf("of what lies behind it %d bytes are read, and %v", len(got), err)
	}
	writeBatches(t, s, 2, 1, 1, 100)
}

// damageEntry damages the frame of an entry, so many bytes after its beginning. The disk may be a copy of the store's.
func damageEntry(t *testing.T, s *Store, fs vfs.FS, p kafka.PartitionNumber, i consensus.Index, at int64) {
	t.Helper()
	var position recordlog.Position
	if err := s.view(p, func(v *view) { position = v.locate(i).Position }); err != nil {
		t.Fatal(err)
	}
	f, _ := s.records.FileOf(position)
	overwrite(t, fs, s.path(recordsDir, f.Name()), int64(position-f.Base)+at)
}

// recordFiles returns the paths of the record log's files, in the order of their positions.
func recordFiles(t *testing.T, fs vfs.FS) (paths []string) {
	t.Helper()
	names, err := fs.List("data/records")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		if path := "data/records/" + name; isOfRecordLog(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// overwrite damages four bytes of a file.
func overwrite(t *testing.T, fs vfs.FS, path string, at int64) {
	t.Helper()
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte("XXXX"), at); errors.Join(err, f.Close()) != nil {
		t.Fatal(err)
	}
}
