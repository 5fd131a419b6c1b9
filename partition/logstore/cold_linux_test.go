package logstore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// BenchmarkColdRead reads partitions that were written side by side, none of which is in the page cache, eight at once.
func BenchmarkColdRead(b *testing.B) {
	const logBytes = 600 << 20
	for _, c := range []struct {
		partitions, batchBytes, read int
		sort                         bool
	}{
		{6, 1 << 20, 6, false}, {6, 16 << 10, 6, false}, {6, 16 << 10, 1, false}, {100, 16 << 10, 8, false},
		{10_000, 1 << 10, 400, false}, {10_000, 1 << 10, 400, true},
	} {
		name := fmt.Sprintf("%d of %d partitions, %d B, sorted %v", c.read, c.partitions, c.batchBytes, c.sort)
		b.Run(name, func(b *testing.B) {
			s := open(b, Options{Dir: b.TempDir(), CleanEvery: -1})
			defer s.Close()
			writeMixed(b, s, c.partitions, logBytes/c.partitions/c.batchBytes, c.batchBytes)
			if c.sort {
				readPartitions(b, s, 100)
				if err := s.Clean(b.Context()); err != nil {
					b.Fatal(err)
				}
			}
			for b.Loop() {
				b.StopTimer()
				evict(b, s)
				b.StartTimer()
				b.SetBytes(readPartitions(b, s, c.read))
			}
		})
	}
}

func readPartitions(b *testing.B, s *Store, n int) int64 {
	var next, bytes atomic.Int64
	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() {
			for p := next.Add(1); p <= int64(n); p = next.Add(1) {
				bytes.Add(int64(fetchAll(b, s, kafka.PartitionNumber(p))))
			}
		})
	}
	readers.Wait()
	return bytes.Load()
}

// evict takes the record log out of the page cache.
func evict(b *testing.B, s *Store) {
	names, _ := filepath.Glob(s.path(recordsDir, "*.log"))
	for _, name := range names {
		f, err := os.Open(name)
		if err != nil {
			b.Fatal(err)
		}
		if err := errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()); err != nil {
			b.Fatal(err)
		}
	}
}

// A directFS notes of each file of the record log whether it is written with O_DIRECT.
type directFS struct {
	vfs.FS
	isDirect *sync.Map
}

type directFile struct {
	vfs.File
	note func(isDirect bool)
}

func (fs directFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.OpenReadWrite(name, c)
	if err != nil {
		return nil, err
	}
	return directFile{f, func(is bool) { fs.isDirect.Store(filepath.Base(name), is) }}, nil
}

func (fs directFS) isNewestDirect(s *Store) bool {
	files := s.records.Files(0)
	is, _ := fs.isDirect.Load(files[len(files)-1].Name())
	return is.(bool)
}

func (f directFile) WriteAt(b []byte, at int64) (int, error) {
	flags, _ := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	f.note(flags&unix.O_DIRECT != 0)
	return f.File.WriteAt(b, at)
}

// The eight files after a read near the end of the log go through the page cache, and no others.
func TestPageCacheFileByFile(t *testing.T) {
	fs := directFS{vfs.Default, &sync.Map{}}
	s := open(t, in(t.TempDir(), fs))
	defer s.Close()
	isNewestDirect := func() bool { return fs.isNewestDirect(s) }
	const bytes = 60_000 // a file each
	if writeBatches(t, s, 1, 1, 20, bytes); !isNewestDirect() {
		t.Skip("skipped: this file system has no O_DIRECT")
	}
	expectBatches(t, s, 1, 1, 2)
	if writeBatches(t, s, 1, 21, 21, bytes); !isNewestDirect() {
		t.Error("the page cache is filled for a reader that is far behind")
	}
	expectBatches(t, s, 1, 18, 19)
	for i := consensus.Index(22); i < 30; i++ {
		if writeBatches(t, s, 1, i, i, bytes); isNewestDirect() {
			t.Errorf("a reader near the end gets entry %d from the disk", i)
		}
	}
	if writeBatches(t, s, 1, 30, 30, bytes); !isNewestDirect() {
		t.Error("the page cache is filled though nobody reads any more")
	}
}

// Files go through the page cache while more than a quarter of what comes is to be read late, in large groups.
func TestPageCacheForLateReaders(t *testing.T) {
	fs := directFS{vfs.Default, &sync.Map{}}
	o := in(t.TempDir(), fs)
	o.FileBytes = 4 << 20
	s := open(t, o)
	defer s.Close()
	index := consensus.Index(0)
	for _, c := range []struct {
		name         string
		bytes, every int // of a write; which of them are read late
		isDirect     bool
	}{
		{"a fifth", smallGroupBytes, 5, true}, {"a third", smallGroupBytes, 3, false},
		{"all, in small groups", smallGroupBytes / 2, 1, true},
	} {
		for i := range 6 << 20 / c.bytes {
			index++
			e := consensus.Entry{Index: index, Term: 1, Kind: consensus.Command, Data: make([]byte, c.bytes)}
			w := &partition.Write{Partition: 1, Entries: []consensus.Entry{e}, ReadLate: i%c.every == 0}
			if err := s.awaitRequest(request{write: w}); err != nil {
				t.Fatal(err)
			}
			if index == 1 && !fs.isNewestDirect(s) {
				t.Skip("skipped: this file system has no O_DIRECT")
			}
		}
		if got := fs.isNewestDirect(s); got != c.isDirect {
			t.Errorf("%s: O_DIRECT is used: %v", c.name, got)
		}
	}
}
