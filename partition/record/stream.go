package record

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"sync"
	"weak"

	"github.com/klauspost/compress/gzip"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
)

// windowSize is how much of an unpacked body lies in memory at a time.
const windowSize = 64 << 10

// A stream is the body of a compressed batch, unpacked piece by piece. So what a batch takes is a window of its body,
// whatever the body unpacks to.
type stream struct {
	codec    Codec
	from     io.Reader
	window   []byte
	maxBytes int
	bytes    int   // that came so far
	err      error // why no more come, unless it is the end
	over     bool
}

// largeBytes is how much a body may unpack to that is not unpacked alone: a few small requests with larger ones would
// keep all cores of a node from everybody else. With snappy it is less, because one block may be the whole body.
const (
	largeBytes       = 16 << 20
	largeSnappyBytes = 4 << 20
)

// A body is dense where it unpacks to more than denseRatio times its size, and a window more. The others cost in
// proportion to what their clients have sent, and must not wait for those that cost a thousand times that.
const denseRatio = 16

// A body has its turn among others, among the dense ones, or alone where it is large or has a wide window. Which it is
// shows only while it is unpacked, so it may be begun up to three times. A codec holds up to zstdWindowKept of what a
// few hundred bytes unpack to, so whoever waits for a turn holds nothing.
var (
	among      = newTurns(max(8, runtime.GOMAXPROCS(0)))
	amongDense = newTurns(max(1, runtime.GOMAXPROCS(0)/2))
	alone      sync.Mutex
)

// turns are how many may do something at once. A turn that is given back belongs to the longest waiter from then
// on, so the giver can't take it again before the waiter runs.
type turns struct {
	mu   sync.Mutex
	free sync.Cond
	left int // below zero, how many wait
}

func newTurns(n int) *turns {
	t := &turns{left: n}
	t.free.L = &t.mu
	return t
}

func (t *turns) take() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.left--; t.left < 0 {
		t.free.Wait() // no loop: only the Signal of give ends the wait, and hands over the turn
	}
}

func (t *turns) give() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.left++
	t.free.Signal()
}

// next moves rest, which is the end of the window, to its front, and fills it up. What was packed wrongly is an
// INVALID_RECORD: its checksum was right, so the client would only send the same bytes again.
func (s *stream) next(rest []byte) []byte {
	runtime.Gosched() // a body may unpack to much, and whoever waits for a core meanwhile has asked for less
	n := copy(s.window, rest)
	for n < len(s.window) && !s.over {
		got, err := s.from.Read(s.window[n:])
		n, s.bytes = n+got, s.bytes+got
		switch {
		case s.bytes > s.maxBytes:
			s.fail(errTooLarge(s.maxBytes))
		case err == io.EOF:
			s.over = true
		case err != nil:
			s.fail(err)
		}
	}
	return s.window[:n]
}

func (s *stream) fail(err error) {
	if !errors.Is(err, kerr.MessageTooLarge) {
		err = invalid("%s: %v", s.codec, err)
	}
	s.err, s.over = err, true
}

func errTooLarge(maxBytes int) error {
	return kafka.Errorf(kerr.MessageTooLarge, "a batch unpacks to more than the %d bytes that are allowed", maxBytes)
}

// An unpacker reads what a codec has packed. It is used again, after close.
type unpacker interface {
	io.Reader
	open(packed []byte, maxBytes int) error
	close() // lets go of what was packed
}

var (
	streams   = sync.Pool{New: func() any { return &stream{window: make([]byte, windowSize)} }}
	unpackers = [...]sync.Pool{
		Gzip:   {New: func() any { return new(gzipUnpacker) }},
		Snappy: {New: func() any { return new(snappyUnpacker) }},
		LZ4:    {New: func() any { return new(lz4Unpacker) }},
		Zstd:   {New: func() any { return &zstdUnpacker{windowMax: zstdWindowKept} }},
	}
)

// largeUnpackers hold a large block and a wide window. New ones for each batch would be garbage faster than it is
// collected, and a sync.Pool would keep some for each processor.
type largeUnpackers struct {
	snappy snappyUnpacker
	zstd   zstdUnpacker
}

// lastLarge is guarded by alone. A collection frees them unless they are in use.
var lastLarge weak.Pointer[largeUnpackers]

// unpack calls walk with the body of a batch, which may unpack to maxBytes where it is compressed. Where walk fails it
// may be called again, with the body from its beginning.
func (b Batch) unpack(maxBytes int, walk func(*fieldReader) error) error {
	codec, packed := b.Codec(), b[HeaderSize:b.Size()]
	if codec == None {
		return walk(&fieldReader{b: packed})
	}
	if int(codec) >= len(unpackers) {
		return kafka.Errorf(kerr.UnsupportedCompressionType, "compression type %d is unknown", codec)
	}
	large := largeBytes
	if codec == Snappy {
		large = largeSnappyBytes
	}
	ordinary, dense := min(denseRatio*len(packed)+windowSize, maxBytes, large), min(maxBytes, large)
	err := among.unpack(codec, packed, ordinary, walk)
	if errors.Is(err, kerr.MessageTooLarge) && ordinary < dense {
		err = amongDense.unpack(codec, packed, dense, walk)
	}
	isWide := codec == Zstd && zstdWindow(packed) > zstdWindowKept
	switch isLarge := errors.Is(err, kerr.MessageTooLarge); {
	case err == nil, isLarge && maxBytes <= large, !isLarge && !isWide:
		return err
	}
	alone.Lock()
	defer alone.Unlock()
	u := lastLarge.Value()
	if u == nil {
		u = &largeUnpackers{zstd: zstdUnpacker{windowMax: zstdWindowMax}}
		lastLarge = weak.Make(u)
	}
	switch {
	case isWide: // it may refer back further than the others keep
		return unpackWith(&u.zstd, codec, packed, maxBytes, walk)
	case codec == Snappy:
		return unpackWith(&u.snappy, codec, packed, maxBytes, walk)
	}
	return unpackKept(codec, packed, maxBytes, walk)
}

// unpack unpacks a body in one of the turns.
func (t *turns) unpack(codec Codec, packed []byte, maxBytes int, walk func(*fieldReader) error) error {
	t.take()
	defer t.give()
	return unpackKept(codec, packed, maxBytes, walk)
}

// unpackKept unpacks with what was kept of an earlier body.
func unpackKept(codec Codec, packed []byte, maxBytes int, walk func(*fieldReader) error) error {
	u := unpackers[codec].Get().(unpacker)
	defer unpackers[codec].Put(u)
	return unpackWith(u, codec, packed, maxBytes, walk)
}

func unpackWith(u unpacker, codec Codec, packed []byte, maxBytes int, walk func(*fieldReader) error) error {
	s := streams.Get().(*stream)
	defer streams.Put(s)
	*s = stream{codec: codec, from: u, window: s.window, maxBytes: maxBytes}
	if err := u.open(packed, maxBytes); err != nil {
		s.fail(err)
	}
	defer u.close()
	return walk(&fieldReader{more: s})
}

type gzipUnpacker struct {
	gzip.Reader
	packed bytes.Reader
}

func (u *gzipUnpacker) open(packed []byte, _ int) error {
	u.packed.Reset(packed)
	return u.Reset(&u.packed)
}

func (u *gzipUnpacker) close() { u.packed.Reset(nil) }
