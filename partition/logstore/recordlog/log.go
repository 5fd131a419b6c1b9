package recordlog

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// firstFileBytes is the size of the first files. Later ones grow with the log, so that an empty node takes little.
	firstFileBytes = 8 << 20
	sparesMax      = 2
	sparePrefix    = "spare-"
	fileName       = "%016x-%08x.log"
)

// Options is what a Log is opened with.
type Options struct {
	FS  vfs.FS
	Dir string // which exists
	// FileBytes is the size of a file, a multiple of 4 KiB. A file is larger only where a single write is.
	FileBytes int64
	// MakeRoom is called when the disk has no space for a write, which is tried again as long as it returns true.
	MakeRoom func() bool
}

// A File is one file of the log, as it was at one moment.
type File struct {
	Base  Position // of its first byte
	Bytes int64    // on the disk
	seed  uint32
}

// Name returns the name of the file in the log's folder.
func (f File) Name() string { return fmt.Sprintf(fileName, uint64(f.Base), f.seed) }

// A spare is a file that waits to be used.
type spare struct {
	name      string
	bytes     int64
	unwritten int64 // how many of its last bytes are only allocated, as far as this process knows
}

// A Log is the files in one folder. Its methods may be called from any goroutine.
type Log struct {
	o       Options
	toCache atomic.Int32 // how many more files are written through the page cache; see NoteReader

	filling sync.Mutex // held while a spare is filled or taken, and before mu
	zeros   []byte

	mu           sync.RWMutex
	files        []File // by Base
	spares       []spare
	cantAllocate bool // the file system makes no promise of space
}

// Open lists the files in a folder. It leaves alone what has none of its names.
func Open(o Options) (*Log, error) {
	names, err := o.FS.List(o.Dir)
	if err != nil {
		return nil, err
	}
	l := &Log{o: o}
	for _, name := range names {
		var f File
		_, _ = fmt.Sscanf(name, fileName, &f.Base, &f.seed) // the name is compared
		if f.Name() != name && !strings.HasPrefix(name, sparePrefix) {
			continue
		}
		info, err := o.FS.Stat(l.path(name))
		if err != nil {
			return nil, err
		}
		if f.Bytes = info.Size(); f.Name() == name {
			l.files = append(l.files, f)
		} else {
			l.spares = append(l.spares, spare{name: name, bytes: f.Bytes})
		}
	}
	slices.SortFunc(l.files, func(a, b File) int { return cmp.Compare(a.Base, b.Base) })
	return l, nil
}

func (l *Log) path(name string) string { return l.o.FS.PathJoin(l.o.Dir, name) }

// FileBytes returns Options.FileBytes.
func (l *Log) FileBytes() int64 { return l.o.FileBytes }

// Files returns the files of a generation, oldest first.
func (l *Log) Files(generation int) []File {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return slices.Clone(l.files[l.after(origin(generation)):l.after(origin(generation+1))])
}

// origin is the position before the first file of a generation.
func origin(generation int) Position { return Position(generation) << generationShift }

// after returns the number of the first file that begins after a position. It is called with the lock.
func (l *Log) after(p Position) int {
	return sort.Search(len(l.files), func(i int) bool { return l.files[i].Base > p })
}

// FileOf returns the last file that begins at or before a position, and where the next file begins. The file is the
// zero File where there is none.
func (l *Log) FileOf(p Position) (f File, next Position) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	n := l.after(p)
	if next = math.MaxUint64; n < len(l.files) {
		next = l.files[n].Base
	}
	if n > 0 {
		f = l.files[n-1]
	}
	return f, next
}

// FindNewest looks whether the newest file of generation 0 is still in the folder, where there is one.
func (l *Log) FindNewest() error {
	f, _ := l.FileOf(origin(1))
	if f.Base == 0 {
		return nil
	}
	_, err := l.o.FS.Stat(l.path(f.Name()))
	if newest, _ := l.FileOf(origin(1)); newest.Base != f.Base { // it may have been freed since
		return nil
	}
	return err
}

// resize notes how large a file is by now.
func (l *Log) resize(f File) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.files[l.after(f.Base)-1].Bytes = f.Bytes
}

// wantedBytes is the size for the next file of generation 0. It is called with the lock.
func (l *Log) wantedBytes() int64 {
	written := int64(0)
	if n := l.after(origin(1)); n > 0 {
		written = int64(l.files[n-1].Base) + l.files[n-1].Bytes
	}
	return min(l.o.FileBytes, max(firstFileBytes, roundUp(written, blockBytes)))
}

// Prepare allocates a spare where there is none, so that the next file has its space before anybody waits for it. One
// goroutine calls it at a time. After an error the next file grows as it is written.
func (l *Log) Prepare() error {
	l.mu.RLock()
	s, needless := spare{bytes: l.wantedBytes()}, len(l.spares) > 0 || l.cantAllocate
	l.mu.RUnlock()
	if needless {
		return nil
	}
	s.name, s.unwritten = spareName(), s.bytes
	f, err := l.o.FS.Create(l.path(s.name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	allocated := allocate(f, s.bytes)
	if err = cmp.Or(allocated, f.Close()); err != nil {
		_ = l.o.FS.Remove(l.path(s.name)) // else the next start finds a spare that is too small
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cantAllocate = errors.Is(allocated, errors.ErrUnsupported); l.cantAllocate {
		return nil
	}
	if err == nil {
		l.spares = append(l.spares, s)
	}
	return err
}

func spareName() string { return fmt.Sprintf("%s%08x%08x", sparePrefix, random(), random()) }

func random() uint32 {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.LittleEndian.Uint32(b[:])
}

// Free takes a file out of the log. With keep it may become a spare. Otherwise it is deleted in steps, and rest is
// called with the bytes of each. Nobody may read or write it any more. After a crash it may be there again, as it was
// or shorter.
func (l *Log) Free(f File, keep bool, rest func(bytes int64)) error {
	l.mu.Lock()
	l.files = slices.DeleteFunc(l.files, func(other File) bool { return other.Base == f.Base && other.seed == f.seed })
	keep = keep && len(l.spares) < sparesMax && !isMuchLess(f.Bytes, l.wantedBytes()) && f.Bytes <= l.o.FileBytes
	l.mu.Unlock()
	s := spare{name: spareName(), bytes: f.Bytes}
	if !keep || l.o.FS.Rename(l.path(f.Name()), l.path(s.name)) != nil { // a full disk may have no room for a name
		l.shrink(f, rest)
		if err := l.o.FS.Remove(l.path(f.Name())); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil // somebody else has deleted it
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.spares = slices.Insert(l.spares, 0, s) // before one that is only allocated
	return nil
}

// deleteStepBytes is how much of a file is given back at once. A file system that discards what is freed keeps the disk
// busy meanwhile: a whole file held up the log's syncs for 8 to 14 ms.
const deleteStepBytes = 2 << 20

// shrink truncates a file step by step, as far as the system lets it.
func (l *Log) shrink(f File, rest func(bytes int64)) {
	if f.Bytes <= deleteStepBytes {
		return
	}
	open, err := l.o.FS.OpenReadWrite(l.path(f.Name()), vfs.WriteCategoryUnspecified)
	if err != nil {
		return
	}
	defer open.Close()
	for left := f.Bytes - deleteStepBytes; left > 0 && truncate(open, left) == nil; left -= deleteStepBytes {
		rest(deleteStepBytes)
	}
}

// isMuchLess tells whether more than a 16th is missing.
func isMuchLess(bytes, than int64) bool { return bytes < than-than/16 }

// begin adds a file to the log, and opens it for writing. Limit is how much it is to take. Its name is on the disk when
// begin returns. Generation 0 gets a spare, where there is one.
func (l *Log) begin(base Position, throughCache bool) (f File, to vfs.File, limit int64, err error) {
	f, limit = File{Base: base, seed: random()}, l.o.FileBytes
	var s spare
	if base.Generation() == 0 {
		s, limit = l.takeSpare()
	}
	if f.Bytes = s.bytes; s.name != "" {
		err = l.withRoom(func() error { return l.o.FS.Rename(l.path(s.name), l.path(f.Name())) })
	}
	if err == nil {
		err = l.withRoom(func() (err error) {
			to, err = l.o.FS.OpenReadWrite(l.path(f.Name()), vfs.WriteCategoryUnspecified)
			return err
		})
	}
	if err != nil {
		return f, nil, 0, err
	}
	l.mu.Lock()
	l.files = slices.Insert(l.files, l.after(base), f)
	l.mu.Unlock()
	if err := SyncDir(l.o.FS, l.o.Dir); err != nil {
		return f, nil, 0, errors.Join(err, to.Close())
	}
	if base.Generation() == 0 && l.toCache.Load() > 0 {
		l.toCache.Add(-1)
	} else if !throughCache {
		bypassPageCache(to)
	}
	return f, to, limit, nil
}

// takeSpare returns the next spare, or the zero one, and the size of the file that is made of it.
func (l *Log) takeSpare() (s spare, limit int64) {
	l.filling.Lock()
	defer l.filling.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.spares) > 0 {
		s, l.spares = l.spares[0], l.spares[1:]
	}
	return s, cmp.Or(s.bytes, l.wantedBytes())
}

// withRoom does something that needs space.
func (l *Log) withRoom(do func() error) error {
	for {
		if err := do(); !errors.Is(err, syscall.ENOSPC) || !l.o.MakeRoom() {
			return err
		}
	}
}

// trim gives back what a file has beyond its end, where that is worth a file that is too short to be used again.
func (l *Log) trim(f File, open vfs.File, end Position) {
	used := roundUp(int64(end-f.Base), blockBytes)
	if isMuchLess(used, f.Bytes) && truncate(open, used) == nil { // else it is waste until the file is freed
		f.Bytes = used
		l.resize(f)
	}
}

// SyncDir makes the names in a folder durable.
func SyncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
