package recordlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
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

func (s *stretch) bytes() int { return int(s.places[len(s.places)-1].End() - s.places[0].Position) }

// Read returns the frames at some places, which were flushed. Their data is appended to dst, one after the other, and
// is a part of the returned slice. A frame that is not what was written is an error with ErrDamaged and its place.
func (l *Log) Read(dst []byte, places []Place) ([]byte, []Frame, error) {
	stretches, room := l.stretches(places)
	dst, frames := slices.Grow(dst, room), make([]Frame, 0, len(places))
	r := reader{log: l}
	defer r.close()
	for _, s := range stretches {
		// The frames are read behind dst with their headers, and their data then moves down to its end.
		raw, first := dst[len(dst):len(dst)+s.bytes()], s.places[0].Position
		if err := r.read(raw, s.file, first); err != nil {
			return nil, nil, err
		}
		for _, p := range s.places {
			f, ok := decode(raw[p.Position-first:p.End()-first], p.Position, s.file.seed)
			if !ok || len(f.Data) != p.DataBytes {
				return nil, nil, l.damaged(s.file, p.Position, "a checksum does not fit")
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

// A reader keeps open the file that it has read last. Files are not kept open for longer: there may be thousands, and
// to open one costs less than to read a block of it.
type reader struct {
	log  *Log
	base Position
	open vfs.File
}

func (r *reader) read(b []byte, f File, at Position) (err error) {
	if f.Base == 0 || int64(at-f.Base)+int64(len(b)) > f.Bytes {
		return fmt.Errorf("no file in %s holds position %x: %w", r.log.o.Dir, uint64(at), ErrDamaged)
	}
	if r.open == nil || r.base != f.Base {
		r.close()
		r.base = f.Base
		r.open, err = r.log.o.FS.Open(r.log.path(f.Name()))
	}
	if err == nil {
		_, err = r.open.ReadAt(b, int64(at-f.Base))
	}
	if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
		return r.log.damaged(f, at, "the file has been cut off or deleted")
	}
	return err
}

func (r *reader) close() {
	if r.open != nil {
		_ = r.open.Close() // nothing was written
		r.open = nil
	}
}
