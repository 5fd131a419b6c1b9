package recordlog

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FillSpare writes so many more zeros into the spare that is used next, where that is only allocated. Bytes is a
// multiple of 4 KiB. The first write to an allocated block changes the file's extents, and its sync has to wait for the
// file system's journal. Zeros that come before take that wait from the log's own writes.
func (l *Log) FillSpare(bytes int64) error {
	l.filling.Lock()
	defer l.filling.Unlock()
	l.mu.Lock()
	var s spare
	if len(l.spares) > 0 {
		s = l.spares[0]
		l.spares[0].unwritten -= min(bytes, s.unwritten)
	}
	l.mu.Unlock()
	if s.unwritten == 0 {
		return nil
	}
	f, err := l.o.FS.OpenReadWrite(l.path(s.name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if int64(len(l.zeros)) < bytes {
		l.zeros = alignedBuffer(int(bytes))
	}
	bypassPageCache(f)
	_, err = f.WriteAt(l.zeros[:min(bytes, s.unwritten)], s.bytes-s.unwritten)
	return errors.Join(err, f.Close())
}

// hasQuickSpare tells whether a small write to the next file would be synced as fast as it can be: all blocks of that
// file were written before, and it is to bypass the page cache.
func (l *Log) hasQuickSpare() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return len(l.spares) > 0 && l.spares[0].unwritten == 0 && l.toCache.Load() == 0
}

// ExpectSmall says whether only small writes are to come. Then a file is left before it is full, where they are synced
// faster in the next one.
func (w *Writer) ExpectSmall(is bool) { w.expectsSmall = is }

func (w *Writer) isNextQuick() bool { return !w.cachesNext && w.log.hasQuickSpare() }
