package recordlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"troupe/partition/record"
)

// Frames are read with one call where no more than gapBytesMax lie between them, up to stretchBytesMax.
const (
	gapBytesMax     = 1 << 10
	stretchBytesMax = 256 << 10
)

// A stretch is frames that lie close together in one file.
type stretch struct {
	file   File
	places []Place
}

func (s *stretch) end() Position { return s.places[len(s.places)-1].End() }

func (s *stretch) bytes() int { return int(s.end() - s.places[0].Position) }

// A RecordsError is the error about a batch whose header is whole, and whose records are not.
type RecordsError struct {
	Batch record.Batch
	err   error
}

// Error names the place.
func (e *RecordsError) Error() string { return e.err.Error() }

// Unwrap returns an error with ErrDamaged.
func (e *RecordsError) Unwrap() error { return e.err }

// Read returns the frames at some places, which were flushed. Their data is appended to dst, one after the other, and
// is a part of the returned slice. A frame that is not what was written is an error with ErrDamaged and its place.
// The frames before it are returned with the error.
func (l *Log) Read(dst []byte, places []Place) ([]byte, []Frame, error) {
	stretches, room := l.stretches(places)
	dst, frames := slices.Grow(dst, room), make([]Frame, 0, len(places))
	r := reader{log: l}
	defer r.close()
	for i, s := range stretches {
		if r.open == nil || r.file.Base != s.file.Base {
			if err := r.use(s.file, s.places[0].Position); err != nil {
				return dst, frames, err
			}
			r.readAhead(stretches[i:])
		}
		// The frames are read behind dst with their headers, and their data then moves down to its end.
		raw, first := dst[len(dst):len(dst)+s.bytes()], s.places[0].Position
		if err := r.read(raw, first); err != nil {
			return dst, frames, err
		}
		for _, p := range s.places {
			f, ok := decode(raw[p.Position-first:p.End()-first], p.Position, s.file.seed)
			if !ok || len(f.Data) != p.DataBytes {
				return dst, frames, l.damaged(s.file, p.Position, "a checksum does not fit")
			}
			if f.HasDamagedRecords() {
				err := l.damaged(s.file, p.Position, "the checksum of a batch's records does not fit")
				return dst, frames, &RecordsError{slices.Clone(f.Data), err}
			}
			dst = append(dst, f.Data...)
			f.Data = slices.Clip(dst[len(dst)-p.DataBytes:])
			frames = append(frames, f)
		}
	}
	return dst, frames, nil
}

// stretches groups places, and returns how much room it takes to read one stretch after the other.
func (l *Log) stretches(places []Place) (out []stretch, room int) {
	for data := 0; len(places) > 0; {
		file, next := l.FileOf(places[0].Position)
		n, end := 1, min(next, places[0].Position+stretchBytesMax)
		for n < len(places) && places[n].End() <= end && places[n].Position-places[n-1].End() <= gapBytesMax {
			n++
		}
		s := stretch{file, places[:n]}
		out, room, places = append(out, s), max(room, data+s.bytes()), places[n:]
		for _, p := range s.places {
			data += p.DataBytes
		}
	}
	return out, room
}

func (l *Log) damaged(f File, at Position, what string) error {
	return fmt.Errorf("%s, byte %d: %s: %w", l.path(f.Name()), at-f.Base, what, ErrDamaged)
}

func (l *Log) missing(at Position) error {
	return fmt.Errorf("no file in %s holds position %x: %w", l.o.Dir, uint64(at), ErrDamaged)
}

// A reader keeps open the file that it has read last. Files are not kept open for longer: there may be thousands, and
// to open one costs less than to read a block of it.
type reader struct {
	log  *Log
	file File
	open vfs.File
}

// use opens a file, in which a position is to be read.
func (r *reader) use(f File, at Position) (err error) {
	r.close()
	if r.file = f; f.Base == 0 {
		return r.log.missing(at)
	}
	if r.open, err = r.log.o.FS.Open(r.log.path(f.Name())); errors.Is(err, fs.ErrNotExist) {
		return r.log.damaged(f, at, "the file has been deleted")
	}
	return err
}

func (r *reader) read(b []byte, at Position) error {
	_, err := r.open.ReadAt(b, int64(at-r.file.Base))
	if errors.Is(err, io.EOF) {
		return r.log.missing(at)
	}
	return err
}

// readAhead has the disk begin with all stretches of the open file, which it would otherwise be asked for one after the
// other. Where they are dense it reads what lies between them too: that is most often wanted next, by the readers of
// other partitions. Six partitions of 16 KiB batches are so read at 1,370 MB/s, and at 870 without; eight of a hundred
// at 880 and 330 (BenchmarkColdRead). A dense span is not asked for where both its ends are in the page
// cache: the calls would take a ninth of a fetch's CPU there. The ends of a sparse one say nothing of its middle.
func (r *reader) readAhead(stretches []stretch) {
	n, wanted := 0, int64(0)
	for ; n < len(stretches) && stretches[n].file.Base == r.file.Base; n++ {
		wanted += int64(stretches[n].bytes())
	}
	switch from, to := stretches[0].places[0].Position, stretches[n-1].end(); {
	case n == 1:
	case from < to && IsDense(wanted, int64(to-from)):
		if !isCached(r.open, int64(from-r.file.Base)) || !isCached(r.open, int64(to-1-r.file.Base)) {
			r.prefetch(from, to)
		}
	default:
		for _, s := range stretches[:n] {
			r.prefetch(s.places[0].Position, s.end())
		}
	}
}

// IsDense tells whether so many bytes are enough of a span to read it whole.
func IsDense(wanted, span int64) bool { return 16*wanted >= span }

// prefetchBytes is what Linux reads ahead for one call at least, with its smallest usual setting.
const prefetchBytes = 128 << 10

func (r *reader) prefetch(from, to Position) {
	for at := from; at < to; at += prefetchBytes {
		_ = r.open.Prefetch(int64(at-r.file.Base), int64(min(prefetchBytes, to-at))) // the read finds any error
	}
}

// nearFiles is how many files a reader may be behind for the page cache to be of use to it.
const nearFiles = 8

// NoteReader says that somebody has come to a position, and reads on from there. Where that is near the end of
// the log, the next files are written through the page cache: the reader will want them soon, and need not get them
// from the disk that is being written. One file would not do, since a slow reader may come back only after several.
func (l *Log) NoteReader(at Position) {
	newest, _ := l.FileOf(origin(1))
	if at != 0 && at.Generation() == 0 && at+Position(nearFiles*l.o.FileBytes) >= newest.Base {
		l.toCache.Store(nearFiles)
	}
}

func (r *reader) close() {
	if r.open != nil {
		_ = r.open.Close() // nothing was written
		r.open = nil
	}
}
