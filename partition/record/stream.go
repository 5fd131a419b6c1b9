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
	codec     Codec
	from      io.Reader
	window    []byte
	maxBytes  int
	denseFrom int   // after how many bytes it gives way (errDense); 0 for never
	bytes     int   // that came so far
	err       error // why no more come, unless it is the end
	over      bool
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

// errDense ends a dense body that has its turn among others, once somebody waits for one.
var errDense = errors.New("a dense body gives way")

// A body has its turn among others, among the dense ones that gave way, or alone where it is large or has a wide
// window. Which it is shows only while it is unpacked, so it may be begun up to three times. A codec holds up to
// zstdWindowKept of what a few hundred bytes unpack to, so whoever waits for a turn holds nothing.
var (
	among      = newTurns(max(8, runtime.GOMAXPROCS(0)))
	amongDense = newTurns(runtime.GOMAXPROCS(0))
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

func (t *turns) hasWaiters() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.left < 0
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
		case 0 < s.denseFrom && s.denseFrom < s.bytes && among.hasWaiters():
			s.err, s.over = errDense, true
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
	u := unpacking{codec: codec, packed: packed, maxBytes: min(maxBytes, large), walk: walk}
	u.denseFrom = denseRatio*len(packed) + windowSize
	err := u.inTurn(among)
	if u.denseFrom = 0; err == errDense {
		err = u.inTurn(amongDense)
	}
	isWide := codec == Zstd && zstdWindow(packed) > zstdWindowKept
	switch isLarge := errors.Is(err, kerr.MessageTooLarge); {
	case err == nil, isLarge && maxBytes <= large, !isLarge && !isWide:
		return err
	}
	alone.Lock()
	defer alone.Unlock()
	kept := lastLarge.Value()
	if kept == nil {
		kept = &largeUnpackers{zstd: zstdUnpacker{windowMax: zstdWindowMax}}
		lastLarge = weak.Make(kept)
	}
	switch u.maxBytes = maxBytes; {
	case isWide: // it may refer back further than the others keep
		return u.with(&kept.zstd)
	case codec == Snappy:
		return u.with(&kept.snappy)
	}
	return u.withPooled()
}

// An unpacking is one attempt at a body. Its fields are those of Batch.unpack and of a stream.
type unpacking struct {
	codec               Codec
	packed              []byte
	maxBytes, denseFrom int
	walk                func(*fieldReader) error
}

func (u *unpacking) inTurn(of *turns) error {
	of.take()
	defer of.give()
	return u.withPooled()
}

// withPooled unpacks with what was kept of an earlier body.
func (u *unpacking) withPooled() error {
	from := unpackers[u.codec].Get().(unpacker)
	defer unpackers[u.codec].Put(from)
	return u.with(from)
}

func (u *unpacking) with(from unpacker) error {
	s := streams.Get().(*stream)
	defer streams.Put(s)
	*s = stream{codec: u.codec, from: from, window: s.window, maxBytes: u.maxBytes, denseFrom: u.denseFrom}
	if err := from.open(u.packed, u.maxBytes); err != nil {
		s.fail(err)
	}
	defer from.close()
	err := u.walk(&fieldReader{more: s})
	if err != nil && s.err == errDense { // whatever the walk has made of it
		return errDense
	}
	return err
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
