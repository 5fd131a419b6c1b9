package session

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors"
	"troupe/actors/api"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
)

func testListener(t *testing.T) *Listener {
	t.Helper()
	system := actors.NewSystem(actors.Options{
		Incarnation: 1, Policies: map[string]actors.Policy{kind.Name: actors.Never},
	})
	t.Cleanup(func() { system.Shutdown(time.Minute) })
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, err := Listen(nil, Options{
		Env: api.NewEnv(api.Options{
			System: system, Router: topology.NewRouter(), Answers: actors.NewCredits(1 << 30),
		}),
		Socket: socket, RequestBytesMax: 1 << 20, QueuedBytesMax: 1 << 20, IdleMax: time.Minute,
		Limits: func() (int, int) { return 1000, 1000 },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// An answer for a connection that has just ended takes nothing that nobody would give back.
func TestLateAnswer(t *testing.T) {
	l := testListener(t)
	client, server := net.Pipe()
	defer client.Close()
	defer server.Close()
	c := newConn(l, server)
	r := &api.Request{API: &api.API{Key: kmsg.Metadata}, Size: 10, Weight: 10}
	c.admit(r)
	l.ended(c)
	c.Answered(r, [][]byte{make([]byte, 50)})
	late := &api.Request{API: &api.API{Key: kmsg.Metadata}, Size: 10, Held: 10}
	c.Parked(late)
	if answers, requests := l.answers().Used(), l.requests.Used(); answers != 0 || requests != 0 {
		t.Errorf("%d bytes of answers and %d of requests are taken by nobody", answers, requests)
	}
}

// The credits of a written answer are given back, so the writer must not keep the answer while it waits for the next.
func TestIdleWriterKeepsNoAnswer(t *testing.T) {
	l := testListener(t)
	client, server := net.Pipe()
	defer client.Close()
	defer server.Close()
	synctest.Test(t, func(t *testing.T) {
		c := newConn(l, server)
		written := []answer{{pieces: [][]byte{make([]byte, 50)}}}
		go c.take(written)
		synctest.Wait()
		if written[0].pieces != nil {
			t.Error("the waiting writer keeps the written answer")
		}
		c.Send(&api.Request{API: &api.API{Key: kmsg.Metadata}}, nil) // ends the wait
	})
}

// Requests that wait for other clients take memory together. Beyond that large ones wait no more, and a connection's
// small ones still do.
func TestWaitingRequests(t *testing.T) {
	l := testListener(t) // with 1 MiB
	newOne := func() *conn {
		client, server := net.Pipe()
		t.Cleanup(func() { client.Close(); server.Close() })
		return newConn(l, server)
	}
	request := func(weight int) *api.Request {
		return &api.Request{API: &api.API{Key: kmsg.Fetch}, Size: 10, Weight: weight}
	}
	first, second := newOne(), newOne()
	large := request(3 << 20)
	if !first.Parked(large) {
		t.Error("the first does not wait")
	}
	for _, foundNothing := range []bool{false, true} {
		r := request(3 << 20)
		if second.Parked(r) {
			t.Error("a large one waits when there is no memory left")
		}
		r.FoundNothing = foundNothing
		if second.Answered(r, nil); second.muted.Load() != foundNothing {
			t.Errorf("it has found nothing: %v; its connection is muted: %v", foundNothing, !foundNothing)
		}
	}
	for range 2 {
		if !second.Parked(request(freeWeight / 2)) {
			t.Error("a small one of another connection does not wait")
		}
	}
	if second.Parked(request(freeWeight / 2)) {
		t.Error("any number of small ones of a connection wait")
	}
	large.FoundNothing = true
	if first.Answered(large, nil); first.muted.Load() {
		t.Error("a connection is muted whose fetch has waited")
	}
	l.ended(second)
	if !first.Parked(request(3 << 20)) {
		t.Error("nothing waits any more, and a large one does not")
	}
	l.ended(first)
	if n := l.waiting.Used(); n != 0 {
		t.Errorf("%d bytes are taken by nobody", n)
	}
}

func dial(t *testing.T, l *Listener) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	return c
}

// ask sends a request and waits for the answer.
func ask(t *testing.T, c net.Conn, q kmsg.Request) {
	t.Helper()
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)); err != nil {
		t.Fatal(err)
	}
	var length [4]byte
	if _, err := io.ReadFull(c, length[:]); err != nil {
		t.Fatal(err)
	}
	if _, err := io.CopyN(io.Discard, c, int64(binary.BigEndian.Uint32(length[:]))); err != nil {
		t.Fatal(err)
	}
}

// joining is a request of so many bytes, which is answered at once.
func joining(size int) kmsg.Request {
	q := kmsg.NewPtrJoinGroupRequest()
	q.Protocols = []kmsg.JoinGroupRequestProtocol{{Metadata: make([]byte, size)}}
	return q
}

// Those that hold half a request are cut all at once when others wait, and only those.
func TestStalledAreCut(t *testing.T) {
	l := testListener(t)
	short := make(chan struct{}, 100)
	l.reading.OnShort(func() { short <- struct{}{} })
	idle := dial(t, l)
	ask(t, idle, kmsg.NewPtrApiVersionsRequest())
	half := append(binary.BigEndian.AppendUint32(nil, 200_000), make([]byte, 100_000)...)
	var stalled []net.Conn
	for i := range 3 {
		c := dial(t, l)
		if _, err := c.Write(half); err != nil {
			t.Fatal(err)
		}
		stalled = append(stalled, c)
		for l.reading.Used() < int64(i+1)*200_000 {
			time.Sleep(time.Millisecond)
		}
	}
	done := make(chan struct{})
	healthy := dial(t, l)
	go func() {
		defer close(done)
		ask(t, healthy, joining(100_000))
	}()
	<-short // it waits
	ask(t, idle, kmsg.NewPtrApiVersionsRequest())
	l.mu.Lock()
	for c := range l.conns { // time goes by for those that hold something
		c.mu.Lock()
		c.slow = c.slow.Add(-2 * stalledAfter)
		c.mu.Unlock()
	}
	l.cutStalled(l.now())
	l.mu.Unlock()
	<-done
	for _, c := range stalled {
		if _, err := c.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) || err == nil {
			t.Errorf("a connection that stalls is left: %v", err)
		}
	}
	ask(t, idle, kmsg.NewPtrApiVersionsRequest())
}

// Requests that have all begun with a small buffer don't all grow at once, and each is read in the end.
func TestGrowingRequestsAreBounded(t *testing.T) {
	l := testListener(t)
	l.relieving = true // so that nobody is cut on a slow machine
	const clients, size, begun, firstBuffer = 40, 900_000, 4 + smallBytes, 4 * smallBytes
	l.reading.Give(clients * firstBuffer) // so that all can begin
	frame := kmsg.NewRequestFormatter().AppendRequest(nil, joining(size), 1)
	waits := make(chan struct{}, 2*clients)
	l.requests.OnShort(func() { waits <- struct{}{} })
	l.finishing.OnShort(func() { waits <- struct{}{} })
	l.requests.Take(1 << 20) // what is whole keeps its buffer
	var conns []net.Conn
	for range clients {
		c := dial(t, l)
		if _, err := c.Write(frame[:begun]); err != nil {
			t.Fatal(err)
		}
		conns = append(conns, c)
	}
	for l.reading.Used() < 0 {
		time.Sleep(time.Millisecond)
	}
	var answered sync.WaitGroup
	for _, c := range conns {
		answered.Go(func() {
			_, err := c.Write(frame[begun:])
			if _, read := c.Read(make([]byte, 1)); err != nil || read != nil {
				t.Errorf("a request is not answered: %v, %v", err, read)
			}
		})
	}
	for range clients {
		<-waits
	}
	if used := l.reading.Used() + l.finishing.Used(); used > l.o.QueuedBytesMax+2*size {
		t.Errorf("requests that are read take %d bytes", used)
	}
	l.requests.Give(1 << 20)
	answered.Wait()
	l.reading.Take(clients * firstBuffer)
	if used := l.reading.Used() + l.finishing.Used(); used != 0 {
		t.Errorf("%d bytes were not given back", used)
	}
}

// Requests that wait for the rest of their buffers are cut together with the one that stalls in front of them. One
// after the other each would keep all large requests waiting for as long again.
func TestUnfinishedAreCutAtOnce(t *testing.T) {
	l := testListener(t)
	l.relieving = true
	waits, over := make(chan struct{}), make(chan bool)
	l.finishing.OnShort(func() { close(waits) })
	var conns []*conn
	for range 2 {
		client, server := net.Pipe()
		defer client.Close()
		c := newConn(l, server)
		c.borrow(smallBytes, 1<<20)
		conns = append(conns, c)
	}
	l.reading.Take(1 << 20)
	conns[0].borrow(smallBytes, 1<<20)
	go func() { over <- !conns[1].borrow(smallBytes, 1<<20) }()
	<-waits
	l.reading.Give(1 << 20)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns = map[*conn]struct{}{conns[0]: {}, conns[1]: {}}
	later := l.now().Add(2 * stalledAfter)
	conns[0].progress(later)
	if l.cutStalled(later); conns[0].closing || conns[1].closing {
		t.Error("a connection is cut, though the request that it waits for makes progress")
	}
	l.cutStalled(later.Add(2 * stalledAfter))
	clear(l.conns)
	if !conns[0].closing || !conns[1].closing || !<-over {
		t.Error("a connection that holds half a request is left")
	}
}

// Who moves a few bytes now and then, of much that it holds, is not getting on.
func TestTricklesAreStalls(t *testing.T) {
	l := testListener(t)
	client, server := net.Pipe()
	defer client.Close()
	defer server.Close()
	c := newConn(l, server)
	const held = 16 << 20
	c.borrow(held, held)
	c.Answered(&api.Request{API: &api.API{Key: kmsg.Metadata}}, [][]byte{make([]byte, held)})
	for _, moved := range []struct {
		bytes int
		holds int
	}{{progressBytes, held}, {held / progressShare, 0}} {
		before := l.now().Add(-2 * stalledAfter)
		c.slow, c.slowAnswers = before, before
		c.came(moved.bytes)
		c.went(moved.bytes, l.now())
		if reading, unsent := c.stalled(l.now(), stalledAfter); reading != moved.holds || unsent != moved.holds {
			t.Errorf("%d bytes have moved: it is stalled with %d of a request and %d of answers, want %d",
				moved.bytes, reading, unsent, moved.holds)
		}
	}
	c.release()
	l.ended(c)
}

// Who has an answer, or has sent a request, before a client gives up is getting on, however thin the line: it would
// only begin again.
func TestThinLinesGetOn(t *testing.T) {
	l := testListener(t)
	client, server := net.Pipe()
	defer client.Close()
	defer server.Close()
	c := newConn(l, server)
	const held, seconds = 48 << 20, 60 // socket.timeout.ms of librdkafka
	c.borrow(held, held)
	c.Answered(&api.Request{API: &api.API{Key: kmsg.Fetch}}, [][]byte{make([]byte, held)})
	now := l.now()
	for range seconds {
		now = now.Add(time.Second)
		c.went(held/seconds, now)
		if _, unsent := c.stalled(now, stalledAfter); unsent > 0 {
			t.Fatalf("its answer is stalled after %v", time.Until(now))
		}
	}
	c.slow = l.now().Add(-2 * stalledAfter)
	c.came(held / seconds * int(stalledAfter/time.Second))
	if reading, _ := c.stalled(l.now(), stalledAfter); reading > 0 {
		t.Error("its request is stalled")
	}
	c.release()
	l.ended(c)
}

// allAnswers are pieces of as many bytes as a testListener has for answers.
var allAnswers = slices.Repeat([][]byte{make([]byte, 1<<20)}, 1<<10)

// A client may ask for more while one of its requests waits, such as for the other members of a group. The answers
// behind that take little, and cutting it off would help nobody.
func TestWhoHoldsLittleIsNotCut(t *testing.T) {
	l := testListener(t)
	var conns [2]*conn
	for i, pieces := range [][][]byte{allAnswers, {make([]byte, 100)}} {
		client, server := net.Pipe()
		defer client.Close()
		c := newConn(l, server)
		if _, err := l.enter(c); err != nil {
			t.Fatal(err)
		}
		defer l.ended(c)
		c.answered(&api.Request{API: &api.API{Key: kmsg.Heartbeat}}, bytesOf(pieces))
		c.slowAnswers = c.slowAnswers.Add(-2 * stalledAfter) // time goes by
		conns[i] = c
	}
	l.mu.Lock()
	l.cutStalled(l.now())
	l.mu.Unlock()
	if large, small := conns[0], conns[1]; !large.closing || small.closing {
		t.Errorf("who holds all is cut: %v, and who holds 100 bytes: %v", large.closing, small.closing)
	}
}

// Who reads no answers is cut when they take all the memory that there is for them, though nobody waits for it.
func TestUnreadAnswersAreCut(t *testing.T) {
	l := testListener(t)
	client, server := net.Pipe()
	defer client.Close()
	c := newConn(l, server)
	name, err := l.enter(c)
	if err != nil {
		t.Fatal(err)
	}
	l.o.Env.System.Root().Send(l.pid, &opened{c, name})
	c.Answered(&api.Request{API: &api.API{Key: kmsg.Metadata}}, allAnswers)
	c.mu.Lock()
	c.slowAnswers = c.slowAnswers.Add(-2 * stalledAfter) // time goes by
	c.mu.Unlock()
	for deadline := time.Now().Add(time.Minute); l.Count() > 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("it keeps what it holds")
		}
	}
}

// What unpacks to much waits until there is memory for it; what is small does not.
func TestLargeRequestsWait(t *testing.T) {
	l := testListener(t)
	short := make(chan struct{}, 1)
	l.requests.OnShort(func() { short <- struct{}{} })
	l.requests.Take(1 << 20)
	many := kmsg.NewPtrDescribeGroupsRequest()
	many.Groups = make([]string, 10_000) // in 20 kB
	done := make(chan struct{})
	c := dial(t, l)
	go func() {
		defer close(done)
		ask(t, c, many)
	}()
	<-short // it waits
	l.reading.Take(1 << 20)
	small := dial(t, l)
	for range 10 {
		ask(t, small, joining(60_000))
	}
	select {
	case <-done:
		t.Error("there is no memory, and a request was decoded that takes 10 MB")
	default:
	}
	l.requests.Give(1 << 20)
	<-done
}

// Small requests that name many things take no more together than their credits, however many connections there are.
// They wait only for each other, and those that name few for nobody.
func TestHeavySmallRequestsWait(t *testing.T) {
	l := testListener(t)
	heavy := kmsg.NewPtrDescribeGroupsRequest()
	heavy.Groups = make([]string, 900)
	l.requests.Take(1 << 20)
	ask(t, dial(t, l), heavy)

	short, done := make(chan struct{}, 1), make(chan struct{})
	l.heavy.OnShort(func() { short <- struct{}{} })
	l.heavy.Take(1 << 20)
	c := dial(t, l)
	go func() {
		defer close(done)
		ask(t, c, heavy)
	}()
	select {
	case <-short:
	case <-done:
		t.Error("there is no memory, and a request was decoded that takes a megabyte")
	}
	ask(t, dial(t, l), joining(60_000))
	light := newConn(l, c)
	light.admit(&api.Request{Size: smallBytes, Weight: freeWeight})
	if light.heavy != 0 {
		t.Error("a request that waits for nobody takes what others wait for, and many such would starve them")
	}
	l.heavy.Give(1 << 20)
	<-done
}

// Clients that ask much and reset their connections leave nothing behind.
func TestResets(t *testing.T) {
	l := testListener(t)
	many := bytes.Repeat(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1), 200)
	for range 200 {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write(many); err != nil {
			t.Fatal(err)
		}
		if err := c.(*net.TCPConn).SetLinger(0); err != nil {
			t.Fatal(err)
		}
		c.Close()
	}
	isBusy := func() bool { return l.Count() > 0 || l.answers().Used() != 0 || l.requests.Used() != 0 }
	for deadline := time.Now().Add(time.Minute); isBusy(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%d connections, %d bytes of answers and %d of requests are left",
				l.Count(), l.answers().Used(), l.requests.Used())
		}
	}
}

// A request takes its memory until it is answered, though its turn may come much later. One that waits for the node,
// and not for clients, takes it all that time.
func TestAnswerBeforeItsTurn(t *testing.T) {
	l := testListener(t)
	mute, err := l.o.Env.System.Spawn(nil, actors.Kind{Name: "mute"}, "mute", func() actor.Actor {
		return actor.ReceiveFunc(func(actor.Context) {})
	})
	if err != nil {
		t.Fatal(err)
	}
	controller := messages.Leader{Broker: 1, Epoch: 1, Replica: mute, Coordinator: mute}
	router := l.o.Env.Router
	router.Set(router.View().WithLocalLeaders(l.now(),
		messages.Led{Number: kafka.MetadataPartition, Leader: controller}))
	const size = 100_000
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 7, math.MaxInt32
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: string(make([]byte, size))}}
	c := dial(t, l)
	for _, q := range []kmsg.Request{create, joining(size)} {
		if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)); err != nil {
			t.Fatal(err)
		}
	}
	for deadline := time.Now().Add(time.Minute); l.answers().Used() == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("an answer that waits for its turn takes nothing")
		}
	}
	if requests := l.requests.Used(); requests < size || requests >= 2*size {
		t.Errorf("one request of %d bytes is served, and %d are taken", size, requests)
	}
}
