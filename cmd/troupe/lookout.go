package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// patientFor is how long a client may try again without a word before a person is told.
const patientFor = 2 * time.Second

// lookOften calls look until the context ends, so often that it sees in time what lasts for patientFor.
func lookOften(ctx context.Context, look func(now time.Time)) {
	ticker := time.NewTicker(patientFor / 2)
	defer ticker.Stop()
	for {
		select {
		case now := <-ticker.C:
			look(now)
		case <-ctx.Done():
			return
		}
	}
}

// A lookout tells a person which brokers don't answer. A client by itself tries them again without a word, and one that
// waits for records does so for ever. It is a hook of the client.
type lookout struct {
	c     *console
	tried map[string]error // answer.tried: what a person knows from before the client was made

	mu     sync.Mutex
	silent map[int32]bool   // whether the newest connection with a broker failed, by the broker's id
	at     map[int32]string // the address of that
	closed bool             // the client is, or is about to be; the command may have ended
	hushed bool             // see hush
	// looking has the addresses at which it is found out whether a broker is there, and whether another connection with
	// it has ended meanwhile.
	looking map[string]bool
}

func newLookout(c *console) *lookout {
	return &lookout{c: c, silent: map[int32]bool{}, at: map[int32]string{}, looking: map[string]bool{}}
}

// OnBrokerConnect is called for each connection, also for one that did not come about. An open connection is no answer:
// the system takes it for a process that is frozen, too.
func (l *lookout) OnBrokerConnect(m kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.at[m.NodeID] = addressOf(m.Host, m.Port)
	if err != nil {
		l.note(m, unreached(l.at[m.NodeID], err))
	}
}

// OnBrokerE2E is called for each request, once it has its answer or has failed.
func (l *lookout) OnBrokerE2E(m kgo.BrokerMetadata, _ int16, e kgo.BrokerE2E) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Err() == nil {
		l.note(m, nil)
	}
}

// note takes down whether a broker answers; an error names its address.
func (l *lookout) note(m kgo.BrokerMetadata, err error) {
	if m.NodeID < 0 { // a seed, whose broker has an id as well
		return
	}
	silent, known := l.silent[m.NodeID]
	if why, ok := l.tried[addressOf(m.Host, m.Port)]; ok && !known {
		silent, known = why != nil, true
		l.silent[m.NodeID] = silent
	}
	switch {
	case known && silent == (err != nil): // no news
		return
	case l.closed, l.hushed, errors.Is(err, context.Canceled), errors.Is(err, kgo.ErrClientClosed): // the command ends
		return
	}
	l.silent[m.NodeID] = err != nil
	switch {
	case err == nil && known:
		fmt.Fprintf(l.c.err, "troupe: the broker at %s answers again\n", addressOf(m.Host, m.Port))
	case err != nil && known:
		fmt.Fprintf(l.c.err, "troupe: no broker answers any more at %v; it is tried again\n", err)
	case err != nil:
		fmt.Fprintf(l.c.err,
			"troupe: no broker answers at %v, where another one sends clients; it is tried again. Unless it is "+
				"down:\n%s\n",
			err, addressHint)
	}
}

// OnBrokerDisconnect is called when a connection ends. A client that has nothing to ask does not look whether its
// broker is still there, or there again. A client with requests loses connection after connection with a broker that
// takes them and does not answer: however many end, there is one look at a time.
func (l *lookout) OnBrokerDisconnect(m kgo.BrokerMetadata, _ net.Conn) {
	if m.NodeID < 0 { // a seed, whose broker has an id as well
		return
	}
	address := addressOf(m.Host, m.Port)
	l.mu.Lock()
	defer l.mu.Unlock()
	_, isLooking := l.looking[address]
	l.looking[address] = isLooking
	if isLooking {
		return
	}
	go func() {
		for again := true; again; {
			ctx, cancel := context.WithTimeout(context.Background(), reachWithin)
			_, err := askAt(ctx, address)
			cancel()
			if again = l.looked(m, err); again {
				time.Sleep(patientFor / 2)
			}
		}
	}()
}

// looked notes whether a broker was there, and tells whether to look again: somebody is to be told when it is, or it
// may have ended since. Where the client has met it at another address meanwhile, the one before tells nothing.
func (l *lookout) looked(m kgo.BrokerMetadata, err error) (again bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	address := addressOf(m.Host, m.Port)
	if l.at[m.NodeID] == address {
		l.note(m, err)
		again = (l.silent[m.NodeID] || l.looking[address]) && !l.closed
	}
	if l.looking[address] = false; !again {
		delete(l.looking, address)
	}
	return again
}

// say tells a person what else goes wrong, unless a broker does not answer, which was said.
func (l *lookout) say(format string, args ...any) {
	l.mu.Lock()
	silent := slices.Contains(slices.Collect(maps.Values(l.silent)), true)
	l.mu.Unlock()
	if !silent {
		l.tell(format, args...)
	}
}

// tell tells a person something, unless the client is closed.
func (l *lookout) tell(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed && !l.hushed {
		fmt.Fprintf(l.c.err, "troupe: "+format+"\n", args...)
	}
}

// OnClientClosed is called when the client is closed. Connections that it had begun may still fail.
func (l *lookout) OnClientClosed(*kgo.Client) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
}

// hush has it tell nothing for a while, or ends that.
func (l *lookout) hush(is bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hushed = is
}
