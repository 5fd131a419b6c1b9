package logstore

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/logstore/logstoretest"
)

// A testDisk is a disk whose free space a test decides. While it is dry, writes of the store find no space as long as
// the ballast is there.
type testDisk struct {
	vfs.FS
	mem  *vfs.MemFS
	free atomic.Int64
	dry  atomic.Bool
}

// On this disk a file of the record log has 16 MiB, and the reserve 128.
const (
	testDiskBytes = 1 << 30
	testForWrites = 24 // MiB of ballast
	testForStart  = 16
	testBallast   = testForWrites + testForStart
)

// sized are options that leave the sizes to the store.
func sized(fs vfs.FS) Options {
	o := small(fs)
	o.FileBytes = 0
	return o
}

func newTestDisk(free int64) *testDisk {
	d := &testDisk{mem: vfs.NewMem()}
	d.free.Store(free)
	d.FS = errorfs.Wrap(d.mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		ours := strings.HasPrefix(op.Path, "data/log/") || isOfRecordLog(op.Path)
		if ours && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose && d.dry.Load() &&
			d.holdsBallast() {
			return syscall.ENOSPC
		}
		return nil
	}))
	return d
}

func (d *testDisk) holdsBallast() bool { return d.holds("BALLAST") }

func (d *testDisk) holds(file string) bool {
	_, err := d.mem.Stat("data/" + file)
	return err == nil
}

// GetDiskUsage tells what the test says, less the ballasts.
func (d *testDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	free := d.free.Load()
	if d.holdsBallast() {
		free -= testForWrites << 20
	}
	if d.holds("BALLAST-START") {
		free -= testForStart << 20
	}
	return vfs.DiskUsage{TotalBytes: testDiskBytes, AvailBytes: uint64(max(0, free))}, nil
}

// watch returns what the store tells about itself.
func watch(s *Store) (now bool, news chan bool) {
	news = make(chan bool, 16)
	return s.WatchFull(func(full bool) { news <- full }), news
}

func expect(t *testing.T, news chan bool, want bool) {
	t.Helper()
	select {
	case full := <-news:
		if full != want {
			t.Fatalf("the store says that it is full: %v", full)
		}
	case <-time.After(10 * time.Second):
		t.Fatalf("the store does not say that it is full: %v", want)
	}
}

// The store is full below the reserve, and has room again with a quarter more than that.
func TestReserve(t *testing.T) {
	d := newTestDisk(512 << 20)
	s := open(t, sized(d))
	defer s.Close()
	full, news := watch(s)
	if full {
		t.Fatal("the store is full from the start")
	}
	look := func(free int64) (full bool) {
		t.Helper()
		d.free.Store(free << 20)
		s.room.look()
		s.room.announce()
		_, full = s.Disk()
		return full
	}
	if look(512); !d.holdsBallast() {
		t.Error("there is no ballast")
	}
	if look(testBallast+128) || look(testBallast+160) {
		t.Error("the store is full with all of its reserve")
	}
	if !look(testBallast + 127) {
		t.Error("the store is not full without its reserve")
	}
	expect(t, news, true)
	if !look(testBallast+128) || !look(testBallast+159) {
		t.Error("the store has room again too soon")
	}
	if look(testBallast + 160) {
		t.Error("the store is full for ever")
	}
	expect(t, news, false)
	if len(news) > 0 {
		t.Error("it says more than that")
	}
}

// A reserve can be chosen, and done without.
func TestReserveOfOnesOwn(t *testing.T) {
	for _, c := range []struct {
		reserve, free int64
		full          bool
	}{
		{0, testBallast + 127, true}, {0, testBallast + 128, false}, {10, testBallast + 9, true},
		{10, testBallast + 10, false}, {-1, 0, false},
	} {
		o := sized(newTestDisk(c.free << 20))
		if o.ReserveBytes = c.reserve; c.reserve > 0 {
			o.ReserveBytes <<= 20
		}
		s := open(t, o)
		if full, _ := watch(s); full != c.full {
			t.Errorf("reserve %d, free %d: full %v", c.reserve, c.free, full)
		}
		s.Close()
	}
}

// A write that finds no space has that of the ballast, and the store is full; when there is room again the ballast is
// made again.
func TestBallastForAWrite(t *testing.T) {
	d := newTestDisk(512 << 20)
	o := sized(d)
	o.OnDeath = func(err error) { t.Errorf("the store has died: %v", err) }
	s := open(t, o)
	defer s.Close()
	_, news := watch(s)
	s.room.look()
	d.free.Store(0)
	d.dry.Store(true)
	writeBatches(t, s, 1, 1, 3, 100<<10)
	expect(t, news, true)
	if d.holdsBallast() {
		t.Error("the ballast is still there")
	}
	d.dry.Store(false)
	d.free.Store(512 << 20)
	expect(t, news, false)
	if !d.holdsBallast() {
		t.Error("the ballast is not made again")
	}
}

// A store is opened on a full disk, and says that it is full.
func TestStartOnAFullDisk(t *testing.T) {
	d := newTestDisk(512 << 20)
	s := open(t, sized(d))
	h := &logstoretest.Harness{Store: s}
	h.Write(t,
		&partition.Write{
			Partition: 1, Sync: true,
			Entries: []consensus.Entry{{Index: 1, Term: 1, Kind: consensus.Command, Data: make([]byte, 1000)}},
		})
	s.room.look()
	if err := s.Close(); err != nil || !d.holdsBallast() {
		t.Fatal(err, d.holdsBallast())
	}
	d.free.Store(0)
	d.dry.Store(true)
	s = open(t, sized(d))
	defer s.Close()
	if full, _ := watch(s); !full {
		t.Error("the store does not say that it is full")
	}
	if held, err := s.Load(1); err != nil || held.Last != 1 {
		t.Errorf("after the start it holds %+v, %v", held, err)
	}
}

// A start on a full disk that is refused leaves its room to the next one, and not to whoever has filled the disk.
func TestRefusedStartLeavesBallast(t *testing.T) {
	d := newTestDisk(512 << 20)
	s := open(t, sized(d))
	write(t, s, partition.Write{Partition: 1, Hard: &consensus.HardState{Term: 1}})
	s.room.look()
	s.Close()
	d.free.Store(testForStart<<20 - 4096) // a start takes a little
	o := sized(d)
	o.NodeID = 7
	if _, err := Open(o); err == nil || !d.holds("BALLAST-START") {
		t.Errorf("no ballast is left, after %v", err)
	}
}

// What is kept free suits the disk.
func TestSizes(t *testing.T) {
	for _, c := range []struct{ disk, file, memtable, reserve int64 }{
		{32 << 20, 1 << 20, 256 << 10, 8 << 20},
		{128 << 20, 2 << 20, 256 << 10, 16 << 20},
		{1 << 30, 16 << 20, 2 << 20, 128 << 20},
		{4 << 30, 64 << 20, 4 << 20, 256 << 20},
		{16 << 30, 96 << 20, 4 << 20, 16 << 30 / 20},
		{1 << 40, 96 << 20, 4 << 20, 1 << 30},
	} {
		fs := vfs.NewMem()
		fs.TestingSetDiskUsage(vfs.DiskUsage{TotalBytes: uint64(c.disk), AvailBytes: uint64(c.disk)})
		r := newRoom(Options{FS: fs})
		if r.size(); r.file != c.file || r.memtable != c.memtable || r.reserve != c.reserve {
			t.Errorf("disk %d: file %d, memtable %d, reserve %d", c.disk, r.file, r.memtable, r.reserve)
		}
	}
}
