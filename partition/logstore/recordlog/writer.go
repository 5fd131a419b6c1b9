package recordlog

import (
	"cmp"
	"errors"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// blockBytes is what addresses, offsets and lengths of O_DIRECT are multiples of.
	blockBytes     = 4096
	bufferBytesMax = 4 << 20
)

var errClosed = errors.New("the file was closed before it was synced")

// A Writer appends to one generation of a log. One goroutine calls its methods, but Sync may be called by another one
// at the same time. After an error it is only closed.
type Writer struct {
	log          *Log
	file         File
	limit        int64    // how many bytes the file is to take
	end          Position // after the last frame
	written      Position // after the last write
	told         Position // what the last sync point says
	roster       rosterKeeper
	cachesNext   bool // see CacheNext
	expectsSmall bool // see ExpectSmall
	isQuick      bool // the file was a quick spare; see hasQuickSpare
	// buffer[:filled] are the bytes of the file from start on. Invariant: start is a multiple of blockBytes, and
	// file.Base + start + filled == end.
	buffer []byte
	start  int64
	filled int
	header [headerBytes]byte // of the frame that is being put; the checksum would move a local one to the heap

	// Invariant: synced <= flushed <= end.
	flushed, synced atomic.Uint64

	syncing sync.Mutex // held during a sync, and while open changes
	open    vfs.File   // nil before the first write, and between two files
	failed  error      // the first failed sync: a later one may succeed without having written anything
}

// Copier returns a writer for a generation above 0. There is one for each at a time.
func (l *Log) Copier(generation int) *Writer {
	end := origin(generation)
	for _, f := range l.Files(generation) {
		end = max(end, f.Base+Position(roundUp(f.Bytes, alignment)))
	}
	return l.writer(end)
}

func (l *Log) writer(end Position) *Writer {
	w := &Writer{log: l, end: end, buffer: alignedBuffer(int(min(bufferBytesMax, l.o.FileBytes)))}
	w.flushed.Store(uint64(end))
	w.synced.Store(uint64(end))
	return w
}

func alignedBuffer(n int) []byte {
	b := make([]byte, n+blockBytes)
	skip := int(-uintptr(unsafe.Pointer(unsafe.SliceData(b))) % blockBytes)
	return b[skip : skip+n : skip+n]
}

// Append adds one write, whose frames all name one partition, and sets their positions. It keeps none of their data.
func (w *Writer) Append(frames []Frame) error {
	bytes := 2 * (headerBytes + w.roster.bytesMax()) // for a sync point and a roster, before the write and behind it
	for i := range frames {
		bytes += frames[i].Place().Bytes()
	}
	if w.open == nil || int64(w.end-w.file.Base)+bytes > w.limit || w.expectsSmall && !w.isQuick && w.isNextQuick() {
		if err := w.roll(); err != nil {
			return err
		}
	}
	if err := w.putSyncPoint(); err != nil {
		return err
	}
	if at := w.end; w.roster.isDue(at) {
		if err := w.list(); err != nil {
			return err
		}
		w.roster.forgetOlder(at)
	}
	w.roster.add(w.end, frames[0].Partition)
	for i := range frames {
		if err := w.put(&frames[i], i == len(frames)-1); err != nil {
			return err
		}
	}
	w.written = w.end
	return nil
}

// list appends a roster, where a write stands in none yet.
func (w *Writer) list() error {
	f, ok := w.roster.next()
	if !ok {
		return nil
	}
	return w.put(&f, true)
}

// Seal appends a sync point and a roster for the last write, where that is synced and has none yet. Until then damage
// in it passes for a torn tail. It is for a log that gets no more writes for a while; the next one brings a sync point
// by itself.
func (w *Writer) Seal() error {
	if w.told >= w.written || !w.IsSynced(w.written) {
		return nil
	}
	if err := w.putSyncPoint(); err != nil {
		return err
	}
	return w.list()
}

// putSyncPoint says how far the file is synced, where that is news to Scan.
func (w *Writer) putSyncPoint() error {
	synced := Position(w.synced.Load())
	if synced <= max(w.told, w.file.Base) || synced.Generation() > 0 {
		return nil
	}
	w.told = synced
	return w.put(&Frame{Kind: syncPoint, Index: uint64(synced)}, true)
}

func (w *Writer) put(f *Frame, isLast bool) error {
	var padding [alignment]byte
	f.Position = w.end
	w.end = f.Place().End()
	f.encode(&w.header, w.file.seed, isLast)
	for _, b := range [][]byte{w.header[:], f.Data, padding[:-len(f.Data)&(alignment-1)]} {
		for len(b) > 0 {
			n := copy(w.buffer[w.filled:], b)
			if b, w.filled = b[n:], w.filled+n; w.filled < len(w.buffer) {
				continue
			}
			if err := w.writeBuffer(); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeBuffer writes whole blocks, the last one filled up with zeros. That one stays in the buffer, unless it is full.
func (w *Writer) writeBuffer() error {
	blocks := w.buffer[:roundUp(int64(w.filled), blockBytes)]
	clear(blocks[w.filled:])
	err := w.log.withRoom(func() error {
		_, err := w.open.WriteAt(blocks, w.start)
		return err
	})
	if upto := w.start + int64(len(blocks)); upto > w.file.Bytes { // after an error, too: a part may be written
		w.file.Bytes = upto
		w.log.resize(w.file)
	}
	full := w.filled / blockBytes * blockBytes
	w.start, w.filled = w.start+int64(full), copy(w.buffer, w.buffer[full:w.filled])
	return err
}

// Flush hands what was appended to the disk, and returns the position after it.
func (w *Writer) Flush() (Position, error) {
	if Position(w.flushed.Load()) != w.end {
		if err := w.writeBuffer(); err != nil {
			return 0, err
		}
		w.flushed.Store(uint64(w.end))
	}
	return w.end, nil
}

// IsSynced tells whether everything before a position is durable.
func (w *Writer) IsSynced(upto Position) bool { return upto <= Position(w.synced.Load()) }

// Sync makes everything durable that was flushed before it was called.
func (w *Writer) Sync() error {
	w.syncing.Lock()
	defer w.syncing.Unlock()
	if flushed := w.flushed.Load(); w.failed == nil && flushed != w.synced.Load() {
		if w.failed = w.open.SyncData(); w.failed == nil {
			w.synced.Store(flushed)
		}
	}
	return w.failed
}

// Commit flushes and syncs.
func (w *Writer) Commit() error {
	if _, err := w.Flush(); err != nil {
		return err
	}
	return w.Sync()
}

// End returns the position after the last frame that was appended.
func (w *Writer) End() Position { return w.end }

// Writes tells whether a file is the one that the writer has open.
func (w *Writer) Writes(f File) bool { return w.open != nil && w.file.Base == f.Base }

// CacheNext says whether the next files are to be written through the page cache, though no reader has come yet.
func (w *Writer) CacheNext(is bool) { w.cachesNext = is }

// roll begins the next file, when all of the present one is durable.
func (w *Writer) roll() error {
	if err := w.list(); err != nil {
		return err
	}
	if err := w.Commit(); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	w.isQuick = w.isNextQuick()
	file, open, limit, err := w.log.begin(w.end+alignment, w.cachesNext)
	if err != nil {
		return err
	}
	w.syncing.Lock()
	defer w.syncing.Unlock()
	w.file, w.open, w.limit = file, open, limit
	w.end, w.start, w.filled = file.Base, 0, 0
	w.roster = rosterKeeper{from: file.Base, last: file.Base}
	return nil
}

// Close closes the writer's file. What was not synced may be lost.
func (w *Writer) Close() error {
	w.syncing.Lock()
	defer w.syncing.Unlock()
	if w.open == nil {
		return nil
	}
	open := w.open
	w.open = nil
	if w.IsSynced(w.end) {
		w.log.trim(w.file, open, w.end)
	} else {
		w.failed = cmp.Or(w.failed, errClosed)
	}
	return open.Close()
}
