package recordlog

import (
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// scanBytes is how much of a file Scan reads at once.
const scanBytes = 1 << 20

// Scan hands out the writes of generation 0 from a position on, in their order, and returns where the log ends. From
// is 0 or the end of a write. The frames live until apply returns. A torn tail is left out; whatever else is missing or
// not what was written is an error with ErrDamaged. Everything that is handed out is durable by then.
func (l *Log) Scan(from Position, apply func(write []Frame) error) (end Position, err error) {
	files := l.Files(0)
	for len(files) > 1 && files[1].Base <= from {
		files = files[1:]
	}
	switch {
	case len(files) == 0 && from == 0:
		return 0, nil
	case len(files) == 0 || files[0].Base > max(from, alignment) || from > files[0].Base+Position(files[0].Bytes):
		return 0, l.missing(from)
	}
	// The process before may have been killed before it synced what is found here.
	if err := l.withNewest(func(_ File, open vfs.File) error { return open.Sync() }); err != nil {
		return 0, err
	}
	if err := SyncDir(l.o.FS, l.o.Dir); err != nil {
		return 0, err
	}
	for i, f := range files {
		s := scanner{log: l, file: f, at: max(from, f.Base)}
		if i+1 < len(files) {
			s.end = files[i+1].Base - alignment
		}
		if end, err = s.scan(apply); err != nil {
			return 0, err
		}
	}
	return end, nil
}

// Resume returns the writer of generation 0, whose first file begins after the end that Scan has returned.
func (l *Log) Resume(end Position) (*Writer, error) {
	return l.writer(end), l.withNewest(func(f File, open vfs.File) error {
		l.trim(f, open, end)
		return nil
	})
}

// withNewest opens the newest file of generation 0, where there is one.
func (l *Log) withNewest(do func(File, vfs.File) error) error {
	f, _ := l.FileOf(origin(1))
	if f.Base == 0 {
		return nil
	}
	open, err := l.o.FS.OpenReadWrite(l.path(f.Name()), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return errors.Join(do(f, open), open.Close())
}

// A scanner reads the frames of one file in their order.
type scanner struct {
	log  *Log
	file File
	at   Position // of the next frame
	end  Position // where the file is known to end; 0 for the newest one
	open vfs.File
	// window has the bytes of the file from windowAt on, which is a multiple of blockBytes.
	window   []byte
	windowAt int64
}

// scan hands out whole writes, and returns the position after the last one.
func (s *scanner) scan(apply func([]Frame) error) (whole Position, err error) {
	if s.open, err = s.log.o.FS.Open(s.log.path(s.file.Name())); err != nil {
		return 0, err
	}
	defer s.open.Close()
	bypassPageCache(s.open) // most of what is read is never needed again
	var write []Frame
	for whole = s.at; whole != s.end; {
		f, last, err := s.next()
		switch {
		case err != nil:
			return 0, err
		case f.Kind == 0 && s.end == 0:
			return whole, s.checkTorn()
		case f.Kind == 0:
			return 0, s.log.damaged(s.file, s.at, "no valid frame lies here, before the next file begins")
		case f.Kind != mark:
			f.Data = slices.Clone(f.Data) // the window moves on
			write = append(write, f)
		}
		if s.at = f.Place().End(); !last {
			continue
		}
		if whole = s.at; len(write) > 0 {
			if err := apply(write); err != nil {
				return 0, err
			}
		}
		write = write[:0]
	}
	return whole, nil
}

// next returns the frame at the scanner's position, and the zero Frame where no valid one is there.
func (s *scanner) next() (f Frame, last bool, err error) {
	b, err := s.peek(s.at, headerBytes)
	if b != nil {
		b, err = s.peek(s.at, headerBytes+int64(dataBytes(b)))
	}
	if b == nil {
		return Frame{}, false, err
	}
	if f, ok := decode(b, s.at, s.file.seed); ok {
		return f, isLast(b), nil
	}
	return Frame{}, false, nil
}

// checkTorn looks behind a bad frame for a mark which says that the frame had been synced.
func (s *scanner) checkTorn() error {
	for at := s.at + alignment; ; {
		b, err := s.peek(at, headerBytes)
		if b == nil {
			return err
		}
		for ; len(b) >= headerBytes; b, at = b[alignment:], at+alignment {
			if Kind(b[12]) != mark || dataBytes(b) != 0 {
				continue
			}
			if f, ok := decode(b, at, s.file.seed); ok && Position(f.Index) > s.at {
				return s.log.damaged(s.file, s.at, "no valid frame lies here, though the file was synced beyond it")
			}
		}
	}
}

// peek returns at least n bytes from a position on, which live until the next call; nil where the file ends before.
// Files are written in whole blocks, so that a part of a block at the end was never synced.
func (s *scanner) peek(at Position, n int64) ([]byte, error) {
	offset, size := int64(at-s.file.Base), s.file.Bytes/blockBytes*blockBytes
	if n < 0 || offset+n > size {
		return nil, nil
	}
	if offset < s.windowAt || offset+n > s.windowAt+int64(len(s.window)) {
		s.windowAt = offset / blockBytes * blockBytes
		bytes := int(min(size-s.windowAt, roundUp(offset-s.windowAt+n+scanBytes, blockBytes)))
		if bytes > cap(s.window) {
			s.window = alignedBuffer(bytes + scanBytes)
		}
		s.window = s.window[:bytes]
		if _, err := s.open.ReadAt(s.window, s.windowAt); err != nil {
			return nil, err
		}
	}
	return s.window[offset-s.windowAt:], nil
}
