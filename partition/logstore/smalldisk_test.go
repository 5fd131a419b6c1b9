package logstore

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"troupe/partition"
	"troupe/partition/consensus"
)

// A smallDisk has so many bytes. Files take what was written or preallocated, until they are deleted.
type smallDisk struct {
	*vfs.MemFS
	total int64

	mu     sync.Mutex
	free   int64
	files  map[string]*smallFile
	greedy bool // others take at once whatever becomes free by a ballast
	stuck  bool // no table can be created
	moves  *sync.Cond
}

type smallFile struct{ took int64 }

func newSmallDisk(mem *vfs.MemFS, total, free int64) *smallDisk {
	d := &smallDisk{MemFS: mem, total: total, free: free, files: map[string]*smallFile{}}
	d.moves = sync.NewCond(&d.mu)
	return d
}

// killed returns the disk as a process that is killed now leaves it. What the process writes later is not on it.
func (d *smallDisk) killed() *smallDisk {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))}
	next := newSmallDisk(d.CrashClone(all), d.total, d.free)
	for name, f := range d.files {
		next.files[name] = new(*f)
	}
	return next
}

// set changes the disk.
func (d *smallDisk) set(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
	d.moves.Broadcast()
}

// await waits until there is a file for which space is set aside.
func (d *smallDisk) await(t *testing.T, name string) {
	t.Helper()
	late := false
	timer := time.AfterFunc(10*time.Second, func() { d.set(func() { late = true }) })
	defer timer.Stop()
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.files[name] == nil || d.files[name].took == 0 {
		if late {
			t.Fatalf("there is no %s", name)
		}
		d.moves.Wait()
	}
}

func (d *smallDisk) take(f *smallFile, upto int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	more := max(0, upto-f.took)
	if more > d.free {
		return syscall.ENOSPC
	}
	d.free -= more
	f.took += more
	return nil
}

func (d *smallDisk) drop(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for file, f := range d.files {
		if file != name && !strings.HasPrefix(file, name+"/") {
			continue
		}
		if !d.greedy || filepath.Base(file) != "BALLAST" {
			d.free += f.took
		}
		delete(d.files, file)
	}
}

func (d *smallDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return vfs.DiskUsage{TotalBytes: uint64(d.total), AvailBytes: uint64(d.free)}, nil
}

func (d *smallDisk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	d.mu.Lock()
	for d.stuck && strings.HasSuffix(name, ".sst") {
		d.moves.Wait()
	}
	d.mu.Unlock()
	d.drop(name)
	f, err := d.MemFS.Create(name, c)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files[name] = &smallFile{}
	return &openFile{File: f, disk: d, of: d.files[name]}, nil
}

func (d *smallDisk) Remove(name string) error {
	err := d.MemFS.Remove(name)
	if err == nil {
		d.drop(name)
	}
	return err
}

func (d *smallDisk) RemoveAll(name string) error {
	d.drop(name)
	return d.MemFS.RemoveAll(name)
}

func (d *smallDisk) Rename(from, to string) error {
	err := d.MemFS.Rename(from, to)
	if err == nil {
		d.drop(to)
		d.mu.Lock()
		defer d.mu.Unlock()
		d.files[to] = d.files[from]
		delete(d.files, from)
	}
	return err
}

func (d *smallDisk) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.MemFS.ReuseForWrite(from, to, c)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files[to] = d.files[from]
	delete(d.files, from)
	return &openFile{File: f, disk: d, of: d.files[to]}, nil
}

func (d *smallDisk) OpenReadWrite(name string, c vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	f, err := d.MemFS.OpenReadWrite(name, c)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.files[name] == nil {
		d.files[name] = &smallFile{}
	}
	return &openFile{File: f, disk: d, of: d.files[name]}, nil
}

// An openFile is written from its start on.
type openFile struct {
	vfs.File
	disk *smallDisk
	of   *smallFile
	size int64
}

func (f *openFile) Write(b []byte) (int, error) {
	if err := f.disk.take(f.of, f.size+int64(len(b))); err != nil {
		return 0, err
	}
	n, err := f.File.Write(b)
	f.size += int64(n)
	return n, err
}

func (f *openFile) WriteAt(b []byte, at int64) (int, error) {
	if err := f.disk.take(f.of, at+int64(len(b))); err != nil {
		return 0, err
	}
	return f.File.WriteAt(b, at)
}

func (f *openFile) Preallocate(offset, length int64) error {
	defer f.disk.moves.Broadcast()
	return f.disk.take(f.of, offset+length)
}

// Fd has Pebble preallocate its write-ahead logs, as on a disk.
func (f *openFile) Fd() uintptr { return 1 << 20 }

// stalled tells when the store can't write on, because its memtables are full.
type stalled chan struct{}

func (s stalled) Log(keyvals ...any) error {
	for _, v := range keyvals {
		if words, ok := v.(string); ok && strings.Contains(words, "can't write as fast") {
			wake(s)
		}
	}
	return nil
}

// Others fill the disk while all memtables are full, and take what a ballast gives to a write as well. Wherever the
// process is killed then, the next one starts. It sets a part of the disk aside again for the one after it.
func TestStartOnAFullDiskWithFullMemtables(t *testing.T) {
	d := newSmallDisk(vfs.NewCrashableMem(), 64<<20, 64<<20)
	full, dead := make(stalled, 1), make(chan error, 1)
	o := sized(d)
	o.Logger, o.OnDeath = full, func(err error) { dead <- err }
	s := open(t, o)
	s.room.look()
	d.set(func() { d.stuck = true })
	acknowledged := writeUntil(t, s, full)
	d.set(func() { d.free, d.greedy = 0, true })
	unspent := d.killed()
	d.set(func() { d.stuck = false })
	select {
	case <-dead:
	case <-time.After(10 * time.Second):
		t.Fatal("the store goes on without space")
	}
	spent := d.killed()
	s.Close()

	start := func(what string, d *smallDisk) *Store {
		t.Helper()
		s, err := Open(sized(d))
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		if held, err := s.Load(1); err != nil || held.Last < acknowledged {
			t.Errorf("%s: it holds %+v, %v, and %d entries were acknowledged", what, held, err, acknowledged)
		}
		return s
	}
	start("a write has spent its ballast", spent).Close()
	s = start("no write has found the disk full", unspent)
	unspent.await(t, "data/BALLAST-START")
	again := unspent.killed()
	s.Close()
	again.set(func() { again.free = 0 })
	start("others have filled the disk again", again).Close()
}

// writeUntil writes entries, each with a snapshot for the index, until the memtables are full,
// and returns the index of the last one that is acknowledged.
func writeUntil(t *testing.T, s *Store, full stalled) (acknowledged consensus.Index) {
	t.Helper()
	done := make(chan error, 1)
	for i := consensus.Index(1); ; i++ {
		e := consensus.Entry{Index: i, Term: 1, Kind: consensus.Command, Data: make([]byte, 100)}
		s.Append(&partition.Write{
			Partition: 1, Sync: true, Entries: []consensus.Entry{e}, Done: func(err error) { done <- err },
			Snapshot: &partition.Snapshot{Index: i - 1, Term: 1, State: make([]byte, 50<<10)},
		})
		select {
		case err := <-done:
			if err != nil {
				t.Fatal(err)
			}
			acknowledged = i
		case <-full:
			return acknowledged
		}
	}
}

// Others have taken every byte of the disk. The cleaner empties files all the same, with the space of the ballast.
func TestCleaningOnAFullDisk(t *testing.T) {
	d := newSmallDisk(vfs.NewMem(), 64<<20, 64<<20)
	o := sized(d)
	o.OnDeath = func(err error) { t.Errorf("the store has died: %v", err) }
	s := open(t, o)
	defer s.Close()
	for i := consensus.Index(1); i <= 400; i++ {
		writeBatches(t, s, 1, i, i, 20<<10)
		writeBatches(t, s, 2, i, i, 30<<10)
	}
	letGo(t, s, 1, 400)
	d.await(t, "data/BALLAST")
	d.set(func() { d.free = 0 })
	s.room.look()
	if err := s.Clean(t.Context()); err != nil {
		t.Fatal(err)
	}
	if free, _ := s.Disk(); free < 6<<20 {
		t.Errorf("%d bytes are free after 8 MiB were let go", free)
	}
	expectBatches(t, s, 2, 1, 400)
}

// A full disk gets back what retention has let go, though that is a small share of each file.
func TestFullDiskWithLittleWaste(t *testing.T) {
	s := open(t, sized(newSmallDisk(vfs.NewMem(), 64<<20, 64<<20)))
	defer s.Close()
	last := consensus.Index(0)
	for ; !s.room.isFull(); s.room.look() {
		last++
		writeBatches(t, s, 1, last, last, 10_000)
		writeBatches(t, s, 2, last, last, 90_000)
	}
	letGo(t, s, 1, last)
	clean(t, s)
	if s.room.look(); s.room.isFull() {
		t.Errorf("the disk is still full: %+v", s.Stats())
	}
	expectBatches(t, s, 2, 1, last)
}

// A disk that has no room for another dump of the index gets its space back, and the dump once there is room.
func TestDumpGivesWayOnAFullDisk(t *testing.T) {
	d := newSmallDisk(vfs.NewMem(), 64<<20, 64<<20)
	s := open(t, sized(d))
	defer s.Close()
	chunks := slices.Repeat([][]byte{make([]byte, 100<<10)}, 50)
	write(t, s, partition.Write{Partition: 2, Snapshot: &partition.Snapshot{Index: 1, Term: 1}, Chunks: chunks})
	writeBatches(t, s, 1, 1, 250, 100<<10)
	letGo(t, s, 1, 250)
	if err := s.index.db.Flush(); err != nil {
		t.Fatal(err)
	}
	d.await(t, "data/BALLAST")
	d.set(func() { d.free = 0 })
	for _, want := range []bool{false, true} {
		if err := s.Clean(t.Context()); err != nil {
			t.Fatal(err)
		}
		free, _ := s.Disk()
		if _, err := d.Stat(s.dumpFile()); (err == nil) != want || free < 15<<20 {
			t.Fatalf("%d bytes are free, and the dump: %v", free, err)
		}
	}
}

// The dump does not give way where the index is damaged: nothing else can mend that.
func TestDumpOfADamagedIndexStays(t *testing.T) {
	d := newSmallDisk(vfs.NewMem(), 64<<20, 64<<20)
	s := open(t, sized(d))
	defer s.Close()
	chunks := [][]byte{make([]byte, 20_000)}
	write(t, s, partition.Write{Partition: 2, Snapshot: &partition.Snapshot{Index: 1, Term: 1}, Chunks: chunks})
	writeBatches(t, s, 1, 1, 30, 100<<10)
	letGo(t, s, 1, 30)
	if err := s.index.db.Flush(); err != nil {
		t.Fatal(err)
	}
	damageBlobs(t, d)
	d.await(t, "data/BALLAST")
	d.set(func() { d.free, d.greedy = 100<<10, true })
	clean(t, s)
	if _, err := d.Stat(s.dumpFile()); err != nil {
		t.Error(err)
	}
}
