package session

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"

	"troupe/actors"
)

// provenMax bounds what a client that has sent a large frame is believed of the next: a buffer that grows is cleared
// and copied again and again.
const provenMax = 2 << 20

// readFrame reads the frame that begins with the given length. Its buffer is as large as what the client has shown that
// it sends, or a few times what has arrived, so that one that announces much and sends little costs little. It borrows
// what its buffer takes before it makes it, and makes none while the reader's own buffer has room. The buffer is a
// pooled one where isPooled says so of the frame's first bytes, and it need not grow.
func readFrame(
	from *bufio.Reader, length, proven int, borrow func(n int) bool, isPooled func(first []byte) bool,
) ([]byte, error) {
	first, err := from.Peek(min(length, from.Size()))
	if err != nil {
		return nil, errEnded(length, len(first), err)
	}
	size := min(length, max(4*from.Buffered(), min(proven, provenMax)))
	pooled := actors.BufferBytes(length)
	if size < length || pooled > 0 && !isPooled(first) {
		pooled = 0
	}
	var b []byte
	for ; ; size = min(length, 4*size) {
		if !borrow(max(size, pooled) - len(b)) {
			return nil, net.ErrClosed
		}
		read := len(b)
		if pooled > 0 {
			b = actors.TakeBuffer(length)[:length]
		} else {
			grown := make([]byte, size)
			copy(grown, b)
			b = grown
		}
		if n, err := io.ReadFull(from, b[read:]); err != nil {
			return nil, errEnded(length, read+n, err)
		}
		if size == length {
			return b, nil
		}
	}
}

func errEnded(length, read int, err error) error {
	return fmt.Errorf("a request of %d bytes ended after %d: %w", length, read, err)
}

// frameLength reads the length in front of a frame.
func frameLength(from io.Reader, lengthMax int) (int, error) {
	var b [4]byte
	if _, err := io.ReadFull(from, b[:]); err != nil {
		return 0, err
	}
	n := int(int32(binary.BigEndian.Uint32(b[:])))
	switch {
	case n < 0:
		return 0, &refusal{fmt.Sprintf("a request can't have %d bytes; is this a client of Kafka's protocol?", n)}
	case n > lengthMax:
		return 0, &refusal{fmt.Sprintf("a request has %d bytes; socket.request.max.bytes allows %d", n, lengthMax)}
	}
	return n, nil
}

// A refusal is why a connection is closed, for the log.
type refusal struct{ reason string }

func (e *refusal) Error() string { return e.reason }
