package recordlog

import (
	"cmp"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"troupe/partition/kafka"
)

// scanBytes is how much of a file Scan reads at once.
const scanBytes = 1 << 20

// A Loss is a write that was synced, and of which a frame can't be read any more.
type Loss struct {
	Position  Position // where the write begins
	Partition kafka.PartitionNumber
	// IsAnonymous says that no roster tells whose it was. Then more may be lost, up to the next sync point or roster.
	IsAnonymous bool
	Err         error // names the place, with ErrDamaged
}

// Scan hands the writes of generation 0 from a position on to apply, and those that are lost to lose, in their order.
// It returns where the log ends. From is 0 or the end of a write, and the log is known to be synced up to synced. The
// frames live until apply returns. A torn tail is left out. A batch of which only the records are damaged is handed
// out: that is an error for whoever reads it. Everything that is handed out is durable by then.
func (l *Log) Scan(
	from, synced Position, apply func(write []Frame) error, lose func(Loss) error,
) (end Position, err error) {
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
		s := scanner{log: l, file: f, at: max(from, f.Base), synced: synced, apply: apply, lose: lose}
		if i+1 < len(files) {
			s.end = files[i+1].Base - alignment
		}
		if end, err = s.scan(); err != nil {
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
	// As in Scan.
	synced Position
	apply  func([]Frame) error
	lose   func(Loss) error
	// window has the bytes of the file from windowAt on, which is a multiple of blockBytes.
	window   []byte
	windowAt int64
}

// scan hands out whole writes, and returns the position after the last one.
func (s *scanner) scan() (whole Position, err error) {
	if s.open, err = s.log.o.FS.Open(s.log.path(s.file.Name())); err != nil {
		return 0, err
	}
	defer s.open.Close()
	bypassPageCache(s.open) // most of what is read is never needed again
	var write []Frame
	for whole = s.at; whole != s.end; {
		f, last, err := s.next()
		if err != nil {
			return 0, err
		}
		if f.Kind == 0 || f.HasDamagedRecords() {
			if isSynced, err := s.wasSynced(); !isSynced {
				return whole, err
			}
		}
		if f.Kind == 0 {
			if whole, err = s.skip(whole); err != nil || whole == s.fileEnd() {
				return whole, err
			}
			s.at, write = whole, nil
			continue
		}
		if f.Kind != syncPoint && f.Kind != roster {
			write = append(write, f)
		}
		if s.at = f.Place().End(); !last {
			continue
		}
		if whole = s.at; len(write) > 0 {
			if err := s.apply(write); err != nil {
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
		f.Data = slices.Clone(f.Data) // the window moves on
		return f, isLast(b), nil
	}
	return Frame{}, false, nil
}

// wasSynced tells whether the frame at the scanner's position had been synced: a later file or a sync point says so. A
// bad frame is damage then, and otherwise the beginning of a torn tail.
func (s *scanner) wasSynced() (bool, error) {
	if s.end != 0 || s.at < s.synced {
		return true, nil
	}
	f, err := s.find(syncPoint, 0, func(f *Frame) bool { return Position(f.Index) > s.at })
	return f.Kind != 0, err
}

// skip reports the write that has a bad frame at the scanner's position, and returns where the next one begins. No
// write is lost where the frame was a sync point or a roster.
func (s *scanner) skip(write Position) (next Position, err error) {
	loss := Loss{Position: write, Err: s.log.damaged(s.file, s.at, "no valid frame lies here, though one was synced")}
	f, err := s.find(roster, rosterBytesMax, func(*Frame) bool { return true })
	if err != nil {
		return 0, err
	}
	if loss.IsAnonymous = f.Kind == 0 || Position(f.Index) > write; loss.IsAnonymous {
		next = cmp.Or(f.Position, s.fileEnd())
		if f, err = s.find(syncPoint, 0, func(*Frame) bool { return true }); err != nil {
			return 0, err
		}
		return min(next, cmp.Or(f.Position, next)), s.lose(loss)
	}
	for _, w := range readRoster(&f) {
		if w.position > write {
			return w.position, err
		}
		if w.position == write {
			loss.Partition = w.partition
			err = s.lose(loss)
		}
	}
	return f.Position, err
}

// fileEnd is a position at or after the end of the file's last frame, and before the next file.
func (s *scanner) fileEnd() Position {
	return cmp.Or(s.end, s.file.Base+Position(s.file.Bytes/blockBytes*blockBytes))
}

// find returns the first wanted frame of a kind after the scanner's position, and the zero Frame where there is none.
// It tries every position, since the frames before may be bad. The bound on the data's length bounds what each try
// costs: a client's records may look like headers. The frame's data lives until the next peek.
func (s *scanner) find(kind Kind, dataBytesMax int, isWanted func(*Frame) bool) (Frame, error) {
	for at := s.at + alignment; ; at += alignment {
		b, err := s.peek(at, headerBytes)
		if b == nil {
			return Frame{}, err
		}
		for len(b) >= headerBytes+alignment && Kind(b[12]) != kind {
			b, at = b[alignment:], at+alignment
		}
		if n := dataBytes(b); Kind(b[12]) != kind || n < 0 || n > dataBytesMax {
			continue
		} else if b, err = s.peek(at, headerBytes+int64(n)); err != nil {
			return Frame{}, err
		}
		if b == nil {
			continue
		}
		if f, ok := decode(b, at, s.file.seed); ok && f.Place().End() <= s.fileEnd() && isWanted(&f) {
			return f, nil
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
