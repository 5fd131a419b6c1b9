package logstore

import (
	"errors"
	"fmt"
	randv2 "math/rand/v2"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/logstoretest"
)

func small(fs vfs.FS) Options {
	return Options{Dir: "data", FS: fs, CacheBytes: 1 << 20, FileBytes: 64 << 10, CleanEvery: -1}
}

func open(t testing.TB, o Options) *Store {
	t.Helper()
	s, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// disks are the ways in which files are written. The second is that of Linux, and the third that of all other systems.
var disks = map[string]func(t *testing.T) Options{
	"memory":     func(*testing.T) Options { return small(vfs.NewMem()) },
	"direct":     func(t *testing.T) Options { return in(t.TempDir(), vfs.Default) },
	"page cache": func(t *testing.T) Options { return in(t.TempDir(), portableFS{vfs.Default}) },
}

func in(dir string, fs vfs.FS) Options {
	o := small(fs)
	o.Dir, o.ReserveBytes = dir, -1
	return o
}

// A portableFS hides the descriptors of the record log's files, which so get no O_DIRECT and no allocation.
type portableFS struct{ vfs.FS }

type portableFile struct{ vfs.File }

func (portableFile) Fd() uintptr { return vfs.InvalidFd }

func portable(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return portableFile{f}, nil
}

func (fs portableFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return portable(fs.FS.Create(name, c))
}

func (fs portableFS) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	return portable(fs.FS.Open(name))
}

func (fs portableFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	return portable(fs.FS.OpenReadWrite(name, c))
}

// isOfRecordLog tells whether a path is that of a file of the record log.
func isOfRecordLog(path string) bool {
	return filepath.Base(filepath.Dir(path)) == recordsDir && filepath.Ext(path) == ".log"
}

func TestConformance(t *testing.T) {
	for name, disk := range disks {
		t.Run(name, func(t *testing.T) {
			logstoretest.Conformance(t, func(t *testing.T) *logstoretest.Harness { return harness(t, disk(t)) })
		})
	}
}

func harness(t *testing.T, o Options) *logstoretest.Harness {
	var failing atomic.Bool
	o.FS = errorfs.Wrap(o.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if failing.Load() && op.Kind == errorfs.OpFileSyncData && isOfRecordLog(op.Path) {
			return errors.New("injected")
		}
		return nil
	}))
	s := open(t, o)
	t.Cleanup(func() { s.Close() })
	return &logstoretest.Harness{
		Store:    s,
		Clean:    func() error { return s.Clean(t.Context()) },
		FailSync: func() { failing.Store(true) },
		Damage:   func(p kafka.PartitionNumber, i consensus.Index) { damageEntry(t, s, o.FS, p, i, 120) },
		Reopen: func() partition.Store {
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = open(t, o)
			return s
		},
	}
}

// batchAt is an entry with a batch of one record, whose offset is one less than the index.
func batchAt(t testing.TB, i consensus.Index, bytes int) consensus.Entry {
	return consensus.Entry{
		Index: i, Term: 1, Kind: consensus.Batch, Data: logstoretest.Batch(t, kafka.Offset(i-1), 1, bytes),
	}
}

// write makes a write durable.
func write(t testing.TB, s *Store, w partition.Write) {
	t.Helper()
	(&logstoretest.Harness{Store: s}).Write(t, &w)
}

// writeBatches writes the entries from lo to hi, both included, one by one.
func writeBatches(t testing.TB, s *Store, p kafka.PartitionNumber, lo, hi consensus.Index, bytes int) {
	t.Helper()
	for i := lo; i <= hi; i++ {
		write(t, s, partition.Write{
			Partition: p, Hard: &consensus.HardState{Term: 1, Commit: i - 1},
			Entries: []consensus.Entry{batchAt(t, i, bytes)},
		})
	}
}

func TestCrashes(t *testing.T) {
	seeds := 20
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		logstoretest.Crashes(t, uint64(seed), func(t *testing.T) *logstoretest.Crasher {
			return crasher(t, vfs.NewCrashableMem())
		})
	}
}

func crasher(t *testing.T, fs *vfs.MemFS) *logstoretest.Crasher {
	s := open(t, small(fs))
	return &logstoretest.Crasher{
		Store:  s,
		Settle: func() { _ = s.await() },
		Crash: func(r *randv2.Rand) (*logstoretest.Crasher, error) {
			clone := fs.CrashClone(vfs.CrashCloneCfg{
				UnsyncedDataPercent: r.IntN(101), RNG: randv2.New(randv2.NewPCG(r.Uint64(), 1)),
			})
			// What is reported after the picture was taken is not in it: the old store is let go of before its reports
			// count.
			if err := s.Close(); err != nil {
				return nil, err
			}
			return crasher(t, clone), nil
		},
	}
}

// A flush that fails is a write that fails, though no one waits for it: Pebble would repeat it for ever and stall the
// writers without a word.
func TestFailedFlushIsTheEnd(t *testing.T) {
	var failing atomic.Bool
	fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if failing.Load() && op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".sst") {
			return errors.New("injected")
		}
		return nil
	}))
	died := make(chan error, 1)
	o := small(fs)
	o.OnDeath = func(err error) { died <- err }
	s := open(t, o)
	failing.Store(true)
	deadline := time.After(20 * time.Second)
	for {
		go s.SaveCheckpoint(1, make([]byte, 32<<10)) // which may wait for ever
		select {
		case err := <-died:
			if !strings.Contains(err.Error(), "injected") {
				t.Errorf("it died of %v", err)
			}
			return
		case <-deadline:
			t.Fatal("the store goes on")
		case <-time.After(time.Millisecond):
		}
	}
}

// Whatever file it is that can't be written any more for want of space: the store dies of it, says why, and can be
// closed.
func TestDiskFull(t *testing.T) {
	in := func(dir, suffix string) func(path string) bool {
		return func(path string) bool {
			return strings.HasPrefix(path, "data/"+dir+"/") &&
				(strings.HasSuffix(path, suffix) || strings.Contains(path, suffix+"-"))
		}
	}
	for name, hit := range map[string]func(path string) bool{
		"tables of the index": in(indexDir, ".sst"), "blobs of the index": in(indexDir, ".blob"),
		"write-ahead log of the index": in(indexDir, ".log"), "manifest of the index": in(indexDir, "MANIFEST"),
		"record log": in(recordsDir, ".log"),
	} {
		t.Run(name, func(t *testing.T) {
			var full atomic.Bool
			o := small(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if full.Load() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && hit(op.Path) {
					return syscall.ENOSPC
				}
				return nil
			})))
			died := make(chan error, 1)
			o.OnDeath = func(err error) { died <- err }
			s := open(t, o)
			full.Store(true)
			stop, stopped := make(chan struct{}), make(chan struct{})
			go func() { // a replica, which may wait for ever
				data := make([]byte, 32<<10)
				for i := consensus.Index(1); ; i++ {
					select {
					case <-stop:
						close(stopped)
						return
					default:
					}
					done := make(chan error, 1)
					s.Append(&partition.Write{
						Partition: 1, Sync: true, Done: func(err error) { done <- err },
						Entries: []consensus.Entry{{Index: i, Term: 1, Kind: consensus.Command, Data: data}},
					})
					s.SaveCheckpoint(1, data)
					<-done
				}
			}()
			select {
			case err := <-died:
				if !errors.Is(err, syscall.ENOSPC) {
					t.Errorf("it died of %v", err)
				}
			case <-time.After(30 * time.Second):
				t.Fatal("the store goes on")
			}
			close(stop)
			if err := s.Close(); err != nil && !errors.Is(err, syscall.ENOSPC) {
				t.Error(err)
			}
		})
	}
}

// Writes of a partition are reported in the order in which they were handed in.
func TestReportsKeepTheOrder(t *testing.T) {
	s := open(t, small(vfs.NewMem()))
	defer s.Close()
	const n = 20_000
	var newest atomic.Int64
	var done sync.WaitGroup
	done.Add(n)
	room := make(chan struct{}, 6)
	for i := range int64(n) {
		room <- struct{}{}
		s.Append(&partition.Write{Partition: 1, Sync: true, Done: func(error) {
			runtime.Gosched()
			if before := newest.Swap(i); before > i {
				t.Errorf("write %d is reported after write %d", i, before)
			}
			<-room
			done.Done()
		},
			Entries: []consensus.Entry{
				{Index: consensus.Index(i + 1), Term: 1, Kind: consensus.Command, Data: []byte("0123456789")},
			}})
	}
	done.Wait()
}

func TestIdentity(t *testing.T) {
	fs := vfs.NewMem()
	o := small(fs)
	o.NodeID = 3
	s := open(t, o)
	id := s.Identity()
	if id.NodeID != 3 || id.ClusterID != "" || id.Replica != 0 || len(id.StoreID) != 22 {
		t.Errorf("%+v", id)
	}
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("a second process opens the folder: %v", err)
	}
	for _, j := range []struct {
		cluster string
		replica uint64
		want    string
	}{
		{"abc", 0, ""}, {"xyz", 0, "cluster abc and can't join cluster xyz"}, {"abc", 7, ""},
		{"abc", 8, "replica 7 of the metadata and can't hold replica 8"},
	} {
		if err := s.Join(j.cluster, j.replica); j.want == "" && err != nil ||
			j.want != "" && (err == nil || !strings.Contains(err.Error(), j.want)) {
			t.Errorf("join %s with replica %d: %v, want %q", j.cluster, j.replica, err, j.want)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		node kafka.BrokerID
		want string
	}{{4, "node 3, and this is node 4"}, {3, ""}, {0, ""}} {
		o.NodeID = c.node
		s, err := Open(o)
		want := Identity{
			Format: Format, StoreID: id.StoreID, ClusterID: "abc", NodeID: 3, Replica: 7, Marks: []uint64{0},
		}
		if c.want == "" && (err != nil || !reflect.DeepEqual(s.Identity(), want)) {
			t.Errorf("reopened: %v", err)
		}
		if c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%v, want %q", err, c.want)
		}
		if err == nil {
			s.Close()
		}
	}
	s = open(t, o)
	if err := s.index.db.Set([]byte{metaKey}, []byte(`{"format":99}`), pebble.Sync); err != nil {
		t.Fatal(err)
	}
	s.Close()
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "format 99") {
		t.Errorf("a newer format: %v", err)
	}
}

// A folder that no cluster has taken becomes another node's, which is told so where its id was taken, as if it were
// empty; one that a cluster has taken does not.
func TestNodeIDOfAFolderWithoutReplica(t *testing.T) {
	o := small(vfs.NewMem())
	stores := map[string]bool{}
	for _, c := range []struct {
		node    kafka.BrokerID
		cluster string // that it joins
		replica uint64
		want    string
	}{{2, "", 0, ""}, {4, "abc", 0, ""}, {5, "xyz", 7, ""}, {6, "", 0, "node 5, and this is node 6"}} {
		o.NodeID = c.node
		s, err := Open(o)
		if c.want != "" {
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("node %d: %v, want %q", c.node, err, c.want)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		id := s.Identity()
		want := Identity{Format: Format, StoreID: id.StoreID, NodeID: c.node, Marks: []uint64{0}}
		if !reflect.DeepEqual(id, want) || stores[id.StoreID] {
			t.Errorf("node %d: %+v", c.node, id)
		}
		stores[s.Identity().StoreID] = true
		if c.cluster != "" {
			if err := s.Join(c.cluster, c.replica); err != nil {
				t.Error(err)
			}
		}
		s.Close()
	}
	o.NodeID = 5
	s := open(t, o)
	if id := s.Identity(); id.NodeID != 5 || id.ClusterID != "xyz" || id.Replica != 7 || !stores[id.StoreID] {
		t.Errorf("%+v", id)
	}
	s.Close()
}

func BenchmarkAppend(b *testing.B) {
	for _, c := range []struct{ partitions, size int }{{1, 1 << 10}, {6, 64 << 10}, {100, 1 << 10}} {
		b.Run(fmt.Sprintf("%d partitions of %d B", c.partitions, c.size), func(b *testing.B) {
			s := open(b, Options{Dir: b.TempDir()})
			defer s.Close()
			data := make([]byte, c.size)
			next := make([]consensus.Index, c.partitions)
			tokens := make(chan struct{}, 2*c.partitions)
			b.SetBytes(int64(c.size))
			for i := range b.N {
				tokens <- struct{}{}
				n := i % c.partitions
				next[n]++
				s.Append(&partition.Write{
					Partition: kafka.PartitionNumber(n + 1), Sync: true,
					Entries: []consensus.Entry{{Index: next[n], Term: 1, Kind: consensus.Batch, Data: data}},
					Done: func(err error) {
						if err != nil {
							b.Error(err)
						}
						<-tokens
					},
				})
			}
			_ = s.await()
		})
	}
}
