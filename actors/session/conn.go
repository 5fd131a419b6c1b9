package session

import (
	"fmt"
	"net"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log/level"

	"troupe/actors"
	"troupe/actors/api"
)

// What one connection may have in flight before its reader stops reading.
const (
	requestsMax = 128
	bytesMax    = 64 << 20
)

// A request is small where it has at most smallBytes, and weighs at most smallWeight: about a thousand things. It never
// waits for the memory of larger ones. Up to freeWeight it waits for no memory at all. That is only twice a reader's
// buffer, because each connection may take as much.
const (
	smallBytes  = 64 << 10
	smallWeight = 2 << 20
	freeWeight  = 128 << 10
)

func isSmall(r *api.Request) bool { return r.Size <= smallBytes && r.Weight <= smallWeight }
func isFree(r *api.Request) bool  { return isSmall(r) && r.Weight <= freeWeight }

// A conn is a connection with its two goroutines.
type conn struct {
	l      *Listener
	socket net.Conn
	host   string // as Kafka shows it: /127.0.0.1
	pid    *actor.PID

	inFrame bool          // the reader has begun with a request
	fresh   int           // bytes of it that have come since slow
	queued  atomic.Bool   // the reader waits for finishing credits
	muted   atomic.Bool   // a fetch has found nothing and could not wait; see mutedFor
	written chan struct{} // closed when the writer has ended
	ended   chan struct{} // closed when closing is set

	mu       sync.Mutex
	changed  sync.Cond // the writer has work, or the reader has room
	out      []answer
	inFlight int
	cost     int
	closing  bool // after what is in out
	over     bool // nothing is counted any more
	reason   string
	// What it holds of the node's memory: credits of both kinds for the request that is read, of both kinds for
	// those that are served, for those that wait for other clients, and for answers that are not written.
	reading, finishing, serving, heavy, waiting, unsent int
	// Since when the request that is read, and the answers, have made no progress, and how much of the latter was
	// written since. And since when no byte of them was.
	slow, slowAnswers time.Time
	taken             int
	wrote             time.Time
}

type answer struct {
	pieces  [][]byte
	bytes   int
	cost    int      // of the request
	buffers [][]byte // of the request; given back once the answer is written
}

func newConn(l *Listener, socket net.Conn) *conn {
	c := &conn{
		l: l, socket: socket, host: "/" + hostOf(socket.RemoteAddr()), written: make(chan struct{}),
		ended: make(chan struct{}),
	}
	c.changed.L = &c.mu
	return c
}

// start begins to serve the connection, as the session with that PID.
func (c *conn) start(session *actor.PID) {
	c.pid = session
	go c.write()
	go c.read()
}

// Answered is called by the session's actor.
func (c *conn) Answered(r *api.Request, pieces [][]byte) {
	c.answered(r, bytesOf(pieces))
	if c.l.answers().IsShort() {
		c.l.relieveSoon()
	}
}

func (c *conn) answered(r *api.Request, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over {
		return
	}
	c.giveBack(r)
	if r.CouldNotWait && r.FoundNothing {
		c.muted.Store(true)
	}
	if c.unsent == 0 {
		c.nothingToWrite()
	}
	c.unsent += n
	c.l.answers().Take(n)
	c.changed.Broadcast()
}

// Send is called by the session's actor.
func (c *conn) Send(r *api.Request, pieces [][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = append(c.out, answer{pieces, bytesOf(pieces), r.Cost(), r.Buffers})
	c.changed.Broadcast()
}

func bytesOf(pieces [][]byte) (n int) {
	for _, p := range pieces {
		n += len(p)
	}
	return n
}

// Parked is called by the session's actor. As much as freeWeight may always wait on a connection.
func (c *conn) Parked(r *api.Request) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over {
		return true
	}
	c.giveBack(r)
	c.changed.Broadcast()
	waits := r.Weight / 2 // the rest was garbage
	if c.waiting+waits > freeWeight/2 && c.l.waiting.IsShort() {
		r.CouldNotWait = true
		return false
	}
	r.Waits = waits
	c.waiting += waits
	c.l.waiting.Take(waits)
	return true
}

// dismiss gives back what a request holds that is not served.
func (c *conn) dismiss(r *api.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over {
		c.giveBack(r)
	}
}

func (c *conn) giveBack(r *api.Request) {
	credits, held := c.creditsFor(r)
	*held -= r.Held
	c.waiting -= r.Waits
	credits.Give(r.Held)
	c.l.waiting.Give(r.Waits)
	r.Held, r.Waits = 0, 0
}

// creditsFor returns the credits with which a request is served, and how many of them the connection holds.
func (c *conn) creditsFor(r *api.Request) (*actors.Credits, *int) {
	if isSmall(r) && !isFree(r) {
		return c.l.heavy, &c.heavy
	}
	return c.l.requests, &c.serving
}

// Close may be called by anyone, any number of times; the first reason counts.
func (c *conn) Close(reason string) {
	c.note(reason)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closing {
		c.closing = true
		close(c.ended)
		c.changed.Broadcast()
	}
}

// cut ends the connection at once, whatever is still to be written.
func (c *conn) cut(reason string) {
	c.Close(reason)
	c.socket.Close()
}

// note keeps the first reason why the connection ends.
func (c *conn) note(reason string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reason == "" {
		c.reason = reason
	}
}

// admit waits until the node has memory for a request to be decoded and served, and gives back what was borrowed to
// read it. It returns false where the connection is over.
func (c *conn) admit(r *api.Request) bool {
	credits, held := c.creditsFor(r)
	if isFree(r) {
		credits.Take(r.Weight)
	} else {
		c.progress(time.Time{}) // it waits for others now
		if !credits.Await(r.Weight, c.ended) {
			return false
		}
		c.release()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r.Held = r.Weight
	*held += r.Held
	return true
}

// serve hands a request to the session.
func (c *conn) serve(r *api.Request) {
	c.mu.Lock()
	c.inFlight++
	c.cost += r.Cost()
	c.mu.Unlock()
	c.l.o.Env.System.Root().Send(c.pid, &Arrived{r})
}

func (c *conn) busy() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.inFlight > 0
}

// guard keeps a panic of one of the connection's goroutines to the connection.
func (c *conn) guard(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			level.Error(c.l.o.Env.System.Logger()).Log("msg", "panic at a connection", "client", c.socket.RemoteAddr(),
				"panic", p, "stack", string(debug.Stack()))
			err = fmt.Errorf("panic: %v", p)
			c.note(err.Error())
		}
	}()
	return f()
}

// borrow takes memory for n more bytes of the request that is read, which has length bytes in all. Half a request must
// not wait for another half. So a request waits for reading credits only while it has none. Where these run out later
// it waits for finishing credits, for all that it still lacks. It returns false where the connection is over.
func (c *conn) borrow(n, length int) bool {
	held := &c.reading
	switch {
	case c.finishing > 0:
		return true
	case c.reading == 0:
		if !c.l.reading.Await(n, c.ended) {
			return false
		}
		c.progress(c.l.now())
	case !c.l.reading.TryTake(n):
		c.queued.Store(true)
		defer c.queued.Store(false)
		held, n = &c.finishing, length-c.reading
		if !c.l.finishing.Await(n, c.ended) {
			return false
		}
		c.progress(c.l.now())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	*held += n
	return true
}

// release gives back what was borrowed.
func (c *conn) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.l.reading.Give(c.reading)
	c.l.finishing.Give(c.finishing)
	c.reading, c.finishing = 0, 0
}

// A client makes progress where one part in progressShare of what it holds moves within stalledAfter, and of a request
// progressBytes at least. A client that moved a few bytes now and then could hold all there is for hours. Whoever needs
// more than 80 s for all of it gives up by itself: librdkafka after 60 s (socket.timeout.ms), Java's clients after 30
// (request.timeout.ms).
const (
	progressShare = 16
	progressBytes = 64 << 10
)

// came notes that bytes of a request were read.
func (c *conn) came(n int) {
	held := c.reading + c.finishing // which change in this goroutine alone
	if c.fresh += n; c.fresh >= max(progressBytes, held/progressShare) {
		c.progress(c.l.now())
	}
}

// progress notes since when the request that is read is slow; zero says that it is not.
func (c *conn) progress(slow time.Time) {
	c.fresh = 0
	c.mu.Lock()
	defer c.mu.Unlock()
	c.slow = slow
}

// nothingToWrite notes that until now the client could read nothing.
func (c *conn) nothingToWrite() {
	c.wrote = c.l.now()
	c.slowAnswers, c.taken = c.wrote, 0
}

// went notes that bytes of the answers were written by now, and returns for how long none were.
func (c *conn) went(n int, now time.Time) (quiet time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n == 0 {
		return now.Sub(c.wrote)
	}
	c.wrote = now
	if c.taken += n; c.taken >= c.unsent/progressShare {
		c.slowAnswers, c.taken = now, 0
	}
	return 0
}

// stalled is how many bytes of the node's memory the connection holds without progress: of half a request, and of
// answers that its client does not read.
func (c *conn) stalled(now time.Time, patience time.Duration) (reading, unsent int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.slow.IsZero() && now.Sub(c.slow) > patience {
		reading = c.reading + c.finishing
	}
	if now.Sub(c.slowAnswers) > patience {
		unsent = c.unsent
	}
	return reading, unsent
}
