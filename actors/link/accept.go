package link

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/go-kit/log/level"

	"troupe/actors"
	"troupe/partition/kafka"
)

const (
	halfOpenMax = 64 // connections whose other side has not greeted
	acceptAgain = 50 * time.Millisecond
)

type arrivalKey struct {
	node kafka.BrokerID
	lane actors.Lane
}

// An arrival is an accepted connection in which a peer talks.
type arrival struct {
	incarnation uint64
	socket      net.Conn
	done        chan struct{} // closed when nothing more of it is delivered
}

// greeted tells the parent of all peers that a node has come, and arrivedAgain that it talks on a new connection: what
// it said on the one before may be lost.
type (
	greeted      struct{ hello Hello }
	arrivedAgain struct{ hello Hello }
)

func (l *Links) accept() {
	for {
		socket, err := l.o.Socket.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			l.complain("accept", level.Error, "a node's connection can't be accepted", "err", err)
			time.Sleep(acceptAgain)
			continue
		}
		if l.track(socket) && !l.spawn(func() { l.welcome(socket) }) {
			l.close(socket)
		}
	}
}

// welcome hears who has come, and then what it says.
func (l *Links) welcome(raw net.Conn) {
	defer l.close(raw)
	l.await(raw)
	_ = raw.SetDeadline(time.Now().Add(handshakeMax)) // where it fails, so does what follows
	socket, theirs, err := l.answer(raw)
	l.awaited(raw)
	host := hostOf(raw)
	switch {
	case errors.Is(err, net.ErrClosed):
		return
	case err != nil:
		key := fmt.Sprint("welcome ", host, " ", theirs.Node) // nodes on one machine are told apart
		if r, ok := errors.AsType[*Refused](err); ok && r.Passing {
			key += " for now" // what follows may be for good, and is news
		}
		l.complain(key, level.Warn, "somebody at the link's port was sent away", "from", raw.RemoteAddr(), "err", err)
		return
	}
	lane, ok := laneFor(theirs.For)
	if !ok || raw.SetDeadline(time.Time{}) != nil {
		return // a probe has its answer
	}
	a := &arrival{theirs.Incarnation, raw, make(chan struct{})}
	defer close(a.done)
	key := arrivalKey{theirs.Node, lane}
	if l.replace(key, a) {
		l.o.System.Root().Send(l.pid, &arrivedAgain{theirs.Hello})
	}
	if lane == actors.Control || l.peers()[theirs.Node] != theirs.Address { // a stranger may use any lane alone
		l.o.System.Root().Send(l.pid, &greeted{theirs.Hello})
	}
	if err := l.receive(socket, theirs.Hello); err != nil {
		l.complain("receive "+host, level.Warn, "a node's connection was closed", "node", theirs.Node, "lane", lane,
			"err", err)
	}
}

// await counts a connection as half open. Where there are too many, one is closed: the oldest of the host that has most
// of them, or of all where none has more than a node, which connects with all lanes at once. So a stranger keeps nobody
// out, whether it says nothing or calls again and again.
func (l *Links) await(socket net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.halfOpen) >= halfOpenMax {
		hosts := map[string]int{}
		most := 0
		for _, s := range l.halfOpen {
			hosts[hostOf(s)]++
			most = max(most, hosts[hostOf(s)])
		}
		i := 0
		if most > actors.Lanes {
			i = slices.IndexFunc(l.halfOpen, func(s net.Conn) bool { return hosts[hostOf(s)] == most })
		}
		l.halfOpen[i].Close()
		l.halfOpen = slices.Delete(l.halfOpen, i, i+1)
	}
	l.halfOpen = append(l.halfOpen, socket)
}

func hostOf(socket net.Conn) string {
	host, _, _ := net.SplitHostPort(socket.RemoteAddr().String())
	return host
}

func (l *Links) awaited(socket net.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.halfOpen = slices.DeleteFunc(l.halfOpen, func(s net.Conn) bool { return s == socket })
}

// answer reads a greeting and answers it. A caller that does not greet first hears nothing. A caller without the
// certificate of a node hears no more than why it is refused.
func (l *Links) answer(socket net.Conn) (net.Conn, greeting, error) {
	if l.o.TLS != nil {
		var err error
		if socket, err = l.o.TLS.accepted(socket); err != nil {
			return nil, greeting{}, err
		}
	}
	theirs, err := readGreeting(socket)
	if err != nil {
		return nil, theirs, err
	}
	if _, ok := laneFor(theirs.For); ok {
		l.awaitRead()
	}
	var mine greeting
	var refusal error
	if l.o.TLS != nil {
		certificate := socket.(*tls.Conn).ConnectionState().PeerCertificates[0]
		refusal = l.o.TLS.checkHost(certificate, theirs.Address, l.peers()[theirs.Node] == theirs.Address)
	}
	if refusal == nil {
		mine.Hello = l.Hello()
		refusal = l.admit(mine.Hello, theirs)
	}
	if refusal != nil {
		if r, ok := errors.AsType[*Refused](refusal); ok {
			mine.Refused = *r
		}
		mine.Words = refusal.Error()
	}
	err = writeGreeting(socket, mine)
	if refusal != nil {
		err = refusal
	}
	return socket, theirs, err
}

// awaitRead waits until the node has read what its data folder knows of the others, which takes a moment, but not for
// as long as a handshake may take.
func (l *Links) awaitRead() {
	enough := time.NewTimer(handshakeMax / 2)
	defer enough.Stop()
	select {
	case <-l.hasRead:
	case <-enough.C:
	}
}

func (l *Links) admit(mine Hello, theirs greeting) error {
	_, isLane := laneFor(theirs.For)
	switch {
	case isLane && mine.Reading: // it could not tell an older copy of the other's data folder
		return refuseForNow("node %d still reads what its data folder knows of the cluster", mine.Node)
	case !isLane && theirs.For != forProbe:
		return refuse("node %d does not know what a connection for %q is", mine.Node, theirs.For)
	case theirs.Wants != 0 && theirs.Wants != mine.Node:
		return refuseForNow("at %s there is node %d, not node %d", mine.Address, mine.Node, theirs.Wants)
	}
	if err := checkHellos(mine, theirs.Hello, !isLane); err != nil {
		return err
	}
	if l.o.Admit == nil || theirs.Cluster == "" || theirs.Cluster != mine.Cluster || theirs.Node == mine.Node {
		return nil
	}
	return l.o.Admit(theirs.Hello)
}

// replace makes a connection the one of its lane, once nothing more of an earlier one is delivered, and tells whether
// there was one of the same incarnation. Those of others are closed.
func (l *Links) replace(key arrivalKey, a *arrival) (again bool) {
	l.mu.Lock()
	before := l.arrivals[key]
	l.arrivals[key] = a
	for other, b := range l.arrivals {
		if other.node == key.node && b.incarnation != a.incarnation {
			b.socket.Close()
		}
	}
	l.mu.Unlock()
	if before == nil {
		return false
	}
	before.socket.Close()
	<-before.done
	return before.incarnation == a.incarnation
}
