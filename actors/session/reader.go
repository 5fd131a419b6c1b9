package session

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"troupe/actors"
	"troupe/actors/api"
)

// lingerMax is how long a connection whose client sends nothing more stays for the answers to what it has sent.
const lingerMax = 30 * time.Second

// read is the reader's goroutine. It outlives the writer.
func (c *conn) read() {
	err := c.guard(c.readAll)
	refused, isRefused := errors.AsType[*refusal](err)
	if isRefused {
		c.note(refused.reason)
	}
	if isRefused || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // it may still read
		c.linger()
	}
	c.Close("")
	<-c.written
	c.l.o.Env.System.Root().Send(c.pid, &Closed{})
	c.l.ended(c)
}

// linger waits until what the client has asked is answered: what it sent before its last word, or before a frame that
// can't be understood, counts.
func (c *conn) linger() {
	c.l.o.Env.System.Root().Send(c.pid, &drain{})
	timer := time.NewTimer(lingerMax)
	defer timer.Stop()
	select {
	case <-c.written:
	case <-timer.C:
	}
}

func (c *conn) readAll() error {
	decoder := c.l.o.Env.NewDecoder()
	in := bufio.NewReaderSize(patient{c}, smallBytes)
	for proven := 0; ; {
		length, err := frameLength(in, c.l.o.RequestBytesMax)
		if err != nil {
			return err
		}
		if err := c.readRequest(decoder, in, length, proven); err != nil {
			return err
		}
		proven = max(proven, length)
	}
}

// mutedFor is how long the next request of a muted connection is left unread. Its consumer would ask a thousand times
// a second otherwise.
const mutedFor = 50 * time.Millisecond

// readRequest reads one request and has it served.
func (c *conn) readRequest(decoder *api.Decoder, in *bufio.Reader, length, proven int) error {
	if c.muted.Swap(false) {
		time.Sleep(mutedFor)
	}
	if !c.awaitRoom(length) {
		return net.ErrClosed
	}
	borrow := func(int) bool { return true }
	if length > smallBytes {
		borrow = func(n int) bool { return c.borrow(n, length) }
		defer c.release()
	}
	c.inFrame = true
	frame, err := readFrame(in, length, proven, borrow, decoder.WillCopy)
	c.inFrame = false
	if err != nil {
		return err
	}
	r, err := decoder.Open(frame, c.l.now())
	if err != nil {
		return &refusal{err.Error()}
	}
	if !c.admit(r) {
		return net.ErrClosed
	}
	if err := decoder.Decode(r); err != nil {
		c.dismiss(r) // its connection may stay for a while
		return &refusal{err.Error()}
	}
	if r.IsCopied {
		actors.GiveBuffer(frame)
	}
	r.ClientHost = c.host
	c.serve(r)
	return nil
}

// hurryAfter is how long a reader waits for room before the fetches that take it are answered with what there is. Until
// it reads again it does not see that its client is gone, and a fetch may ask to wait for days. So may a member of a
// group, whose connection is cut after connections.max.idle.ms.
const hurryAfter = time.Second

// awaitRoom waits until the connection has room for one more request of a length. While the node's memory is short, a
// small one waits until its connection holds little. It returns false where the connection is over.
func (c *conn) awaitRoom(length int) bool {
	alone := length <= smallBytes && c.l.requests.IsShort()
	mustWait := func() bool {
		return !c.closing && c.inFlight > 0 &&
			(c.inFlight >= requestsMax || c.cost >= bytesMax || alone && c.serving+length > smallBytes)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if mustWait() {
		defer time.AfterFunc(hurryAfter, func() { c.l.o.Env.System.Root().Send(c.pid, &hurry{}) }).Stop()
		if idle := c.l.o.IdleMax; idle > 0 {
			cut := func() { c.cut(fmt.Sprintf("its requests have left no room for the next one for %v", idle)) }
			defer time.AfterFunc(max(idle, 2*hurryAfter), cut).Stop()
		}
	}
	for mustWait() {
		c.changed.Wait()
	}
	return !c.closing
}

// stallMax is how long a client may pause in the midst of a request: until that is whole it holds a part of the node's
// memory.
const stallMax = 30 * time.Second

// patient reads from the socket as long as the connection is not idle, and no request stalls.
type patient struct{ c *conn }

func (p patient) Read(b []byte) (int, error) {
	for {
		wait := p.c.l.o.IdleMax
		if p.c.inFrame {
			wait = stallMax
		}
		deadline := time.Time{}
		if wait > 0 {
			deadline = time.Now().Add(wait)
		}
		if err := p.c.socket.SetReadDeadline(deadline); err != nil {
			return 0, err
		}
		n, err := p.c.socket.Read(b)
		p.c.came(n)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		switch {
		case p.c.inFrame:
			return 0, &refusal{fmt.Sprintf("a request was not whole after a pause of %v", stallMax)}
		case !p.c.busy():
			return 0, err
		}
	}
}
