package session

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"troupe/actors"
)

// write is the writer's goroutine. When it ends, so does the connection.
func (c *conn) write() {
	defer close(c.written)
	defer c.cut("")
	_ = c.guard(func() error { // a client that is gone is no news
		for batch := c.take(nil); len(batch) > 0; batch = c.take(batch) {
			if err := c.writeAll(batch); err != nil {
				return err
			}
		}
		return nil
	})
}

// take counts the answers that were written as done and waits for more. There are none when the connection ends.
func (c *conn) take(written []answer) []answer {
	given := 0
	for _, a := range written {
		given += a.bytes
		for _, b := range a.buffers {
			actors.GiveBuffer(b)
		}
	}
	c.l.answers().Give(given) // at once: all connections share these credits
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unsent -= given
	for _, a := range written {
		c.inFlight--
		c.cost -= a.cost
	}
	if len(written) > 0 {
		c.changed.Broadcast()
	}
	clear(written) // before the wait: no credits count these answers any more
	for len(c.out) == 0 && !c.closing {
		c.changed.Wait()
	}
	c.nothingToWrite()
	batch := c.out
	c.out = written[:0]
	return batch
}

func (c *conn) writeAll(batch []answer) error {
	var buffers net.Buffers
	var lengths []byte
	for _, a := range batch {
		if len(a.pieces) == 0 {
			continue
		}
		start := len(lengths)
		lengths = binary.BigEndian.AppendUint32(lengths, uint32(a.bytes))
		buffers = append(buffers, lengths[start:])
		buffers = append(buffers, a.pieces...)
	}
	for len(buffers) > 0 {
		if err := c.writeSome(&buffers); err != nil {
			return err
		}
	}
	return nil
}

// writeFor is how long one attempt to write takes at most: after it the connection notes whether the client has read
// anything.
const writeFor = time.Second

// writeSome writes as much as the client takes for a while. A client that takes nothing for connections.max.idle.ms is
// gone.
func (c *conn) writeSome(buffers *net.Buffers) error {
	if err := c.socket.SetWriteDeadline(time.Now().Add(writeFor)); err != nil {
		return err
	}
	n, err := buffers.WriteTo(c.socket)
	quiet := c.went(int(n), c.l.now())
	switch {
	case !errors.Is(err, os.ErrDeadlineExceeded):
		return err
	case c.l.o.IdleMax > 0 && quiet > c.l.o.IdleMax:
		c.note(fmt.Sprintf("its client has read nothing of its answers for %v", c.l.o.IdleMax))
		return err
	}
	return nil
}
