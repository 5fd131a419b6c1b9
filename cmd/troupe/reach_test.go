package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker that sends clients to an address that can't be reached is no riddle: each command names the address, and the
// setting. What the cluster is like can be seen all the same.
func TestUnreachableAddress(t *testing.T) {
	nowhere := freeAddresses(t, 1)[0]
	server := launch(t, anyPorts(t.TempDir(), "--set", "advertised.address="+nowhere)...)
	for command, code := range map[string]int{
		"topic create orders":          exitFailed,
		"produce orders":               exitFailed,
		"consume orders --timeout 1ms": exitFailed,
		"group list":                   exitFailed,
		"cluster unregister 2":         exitFailed,
		"cluster status":               exitOK,
	} {
		got, out, stderr := troupe(t, "x\n", append(strings.Fields(command), "-b", server.kafka)...)
		if got != code || !strings.Contains(stderr, nowhere+" (connect: connection refused)\nSet advertised.address") {
			t.Errorf("%s ends with %d: %s%s", command, got, out, stderr)
		}
		if code == exitOK && !strings.Contains(out, "1     "+nowhere+"  -     live   controller") {
			t.Errorf("%s prints %s", command, out)
		}
	}
}

// Of three nodes one has such an address. Commands that do not need it go on, and say so once.
func TestOneUnreachableAddress(t *testing.T) {
	nowhere := freeAddresses(t, 1)[0]
	c := newCluster(t, 2)
	c.start(1, 2)
	third := launch(t, anyPorts(t.TempDir(), "--node-id", "3", "--link", "127.0.0.1:0",
		"--seeds", strings.Join(c.seeds, ","), "--set", "advertised.address="+nowhere)...)
	eventually(t, "node 1 names the third", func() bool {
		a, err := askAt(t.Context(), c.kafka[0])
		return err == nil && slices.Contains(a.named, nowhere)
	})
	for _, command := range []string{"topic list", "cluster rebalance", "cluster status"} {
		code, out, stderr := troupe(t, "", append(strings.Fields(command), "-b", c.kafka[0])...)
		if code != exitOK || strings.Count(stderr, nowhere) != 1 || !strings.Contains(stderr, addressHint) {
			t.Errorf("%s ends with %d: %s%s\nthe third says: %s", command, code, out, stderr, third.log)
		}
	}
	said := &processLog{}
	b := &broker{c: &console{err: said}, bootstrap: c.kafka[:1]}
	for range 2 { // as consume does
		client, err := b.connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
	}
	host, text, _ := net.SplitHostPort(nowhere)
	port, _ := strconv.Atoi(text)
	node := kgo.BrokerMetadata{NodeID: 3, Host: host, Port: int32(port)}
	b.lookout.OnBrokerConnect(node, 0, nil, io.EOF)
	b.lookout.OnBrokerE2E(node, 0, kgo.BrokerE2E{})
	if strings.Count(said.String(), addressHint) != 1 || !strings.Contains(said.String(), nowhere+" answers again") {
		t.Errorf("two clients, of which the second reaches it in the end, say:\n%s", said)
	}
}

// A broker sends clients to an address at which another cluster answers. No command does anything there.
func TestAddressOfAnotherCluster(t *testing.T) {
	other := launch(t, anyPorts(t.TempDir())...)
	server := launch(t, anyPorts(t.TempDir(), "--set", "advertised.address="+other.kafka)...)
	if code, _, stderr := troupe(t, "", "topic", "create", "orders", "-b", other.kafka); code != exitOK {
		t.Fatal(stderr)
	}
	for _, command := range []string{
		"produce orders", "consume orders --timeout 1ms", "group list", "topic delete orders", "cluster status",
		"cluster rebalance", "cluster drain 1", "cluster unregister 2",
	} {
		code, out, stderr := troupe(t, "x\n", append(strings.Fields(command), "-b", server.kafka)...)
		if code != exitFailed || !strings.Contains(stderr, "sends clients to "+other.kafka+", where cluster ") ||
			!strings.Contains(stderr, "Set advertised.address") {
			t.Errorf("%s ends with %d: %s%s", command, code, out, stderr)
		}
	}
	if _, out, _ := troupe(t, "", "topic", "list", "-b", other.kafka); !strings.Contains(out, "orders") {
		t.Errorf("the other cluster has these topics: %s", out)
	}
	// Of several nodes only one may have such an address.
	first, err := askAt(t.Context(), server.kafka)
	if err != nil {
		t.Fatal(err)
	}
	first.named = append(first.named, first.address)
	if err := (&broker{c: &console{err: io.Discard}}).checkNamed(t.Context(), first); err == nil {
		t.Error("the other cluster is not noticed beside a node that has the right address")
	}
	// A node that is fenced is named only to those who ask all nodes.
	nodes := &clusterNodes{known: &kmsg.DescribeClusterResponse{ClusterID: "ours"}, each: map[string]*kgo.Client{}}
	defer nodes.Close()
	if _, err := nodes.askNode(t.Context(), other.kafka, time.Minute); err == nil ||
		!strings.Contains(err.Error(), "and not cluster ours") {
		t.Errorf("another cluster is asked as a node: %v", err)
	}
}

// A command goes on with the broker that has answered first: one that is frozen takes connections, and would be waited
// for.
func TestFrozenBroker(t *testing.T) {
	server := launch(t, anyPorts(t.TempDir())...)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var bootstrap []string
	for range 8 { // a client begins with any of its seeds
		frozen, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer frozen.Close()
		bootstrap = append(bootstrap, frozen.Addr().String())
		go func() {
			for asked := 0; ; asked++ {
				connection, err := frozen.Accept()
				if err != nil {
					return
				}
				defer connection.Close() // not before, as the garbage collector would
				if asked > 0 {
					cancel() // it was asked together with the others, and is asked again
				}
			}
		}()
	}
	var out, stderr bytes.Buffer
	args := []string{"topic", "create", "orders", "-b", strings.Join(append(bootstrap, server.kafka), ",")}
	if code := run(ctx, args, nil, &out, &stderr); code != exitOK || ctx.Err() != nil {
		t.Errorf("ends with %d: %s%s", code, &out, &stderr)
	}
}

// What a frozen node led is led by others, and the status says so from the first time on: not what the others took for
// true before they missed it.
func TestStatusOfFrozenNode(t *testing.T) {
	c := newCluster(t, 3)
	c.start(1, 2, 3)
	if err := c.servers[2].cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	_, out, stderr := troupe(t, "", "cluster", "status", "--json", "-b", c.kafka[0]+","+c.kafka[1])
	var status clusterStatus
	if err := json.Unmarshal([]byte(out), &status); err != nil {
		t.Fatalf("%v: %s%s", err, out, stderr)
	}
	if status.Nodes[2].State != "fenced" || stderr != "" {
		t.Errorf("node 3 is %s: %s", status.Nodes[2].State, stderr)
	}
}

// A person hears of each broker that does not answer once, until it does, and not of what nobody waits for any more.
func TestLookout(t *testing.T) {
	refused, frozen := errors.New("refused"), errors.New("frozen") // the latter takes connections
	first := "troupe: no broker answers at h:9093 (refused), where another one sends clients; it is tried again. " +
		"Unless it is down:\n" + addressHint + "\n"
	for _, test := range []struct {
		name string
		errs []error // of connections with node 3, one after the other
		want string
	}{
		{"it answers", []error{nil, nil}, ""},
		{"it never answers", []error{refused, refused}, first},
		{"it answers late", []error{refused, nil}, first + "troupe: the broker at h:9093 answers again\n"},
		{"it is there and does not answer", []error{refused, frozen}, first},
		{
			"it ends", []error{nil, refused, refused},
			"troupe: no broker answers any more at h:9093 (refused); it is tried again\n",
		},
		{"the command ends", []error{nil, fmt.Errorf("dial: %w", context.Canceled)}, ""},
	} {
		var said bytes.Buffer
		l := newLookout(&console{err: &said})
		l.OnBrokerConnect(kgo.BrokerMetadata{NodeID: -1, Host: "seed"}, 0, nil, refused)
		missed := false
		for _, err := range test.errs {
			b := kgo.BrokerMetadata{NodeID: 3, Host: "h", Port: 9093}
			if err == frozen {
				l.OnBrokerConnect(b, 0, nil, nil)
			} else {
				l.OnBrokerConnect(b, 0, nil, err)
			}
			l.OnBrokerE2E(b, 0, kgo.BrokerE2E{ReadErr: err})
			missed = err == refused || err == frozen
		}
		if got := l.misses(3); said.String() != test.want || got != missed {
			t.Errorf("%s: it is missed: %v, and is said:\n%s", test.name, got, said.String())
		}
		l.OnClientClosed(nil)
		said.Reset()
		l.OnBrokerConnect(kgo.BrokerMetadata{NodeID: 4, Host: "h"}, 0, nil, refused)
		if said.Len() > 0 {
			t.Errorf("%s: afterwards it says %s", test.name, said.String())
		}
	}
}

// The broker that has answered the command's first question ends before the client has asked it anything. Its address
// is not to blame.
func TestLookoutForTheFirstBroker(t *testing.T) {
	host, text, _ := net.SplitHostPort(launch(t, anyPorts(t.TempDir())...).kafka)
	port, _ := strconv.Atoi(text)
	said := &processLog{}
	b := &broker{c: &console{err: said}, bootstrap: []string{"localhost:" + text}} // not what it advertises
	client, err := b.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	b.lookout.OnBrokerConnect(kgo.BrokerMetadata{NodeID: 1, Host: host, Port: int32(port)}, 0, nil, io.EOF)
	if !strings.Contains(said.String(), "no broker answers any more at "+host) {
		t.Errorf("it is said:\n%s", said.String())
	}
}

// Who has nothing to ask of a broker that has ended, such as an idle producer, is told when it is back, too.
func TestLookoutForIdleClients(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	address := freeAddresses(t, 1)[0]
	host, text, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(text)
	said := &process{t: t, log: &processLog{}, ended: make(chan struct{})}
	l := newLookout(&console{err: said.log})
	defer l.OnClientClosed(nil)
	broker := kgo.BrokerMetadata{NodeID: 3, Host: host, Port: int32(port)}
	l.OnBrokerConnect(broker, 0, nil, nil)
	l.OnBrokerE2E(broker, 0, kgo.BrokerE2E{})
	l.OnBrokerDisconnect(broker, nil)
	said.awaitLog(ctx, "no broker answers any more at "+address+" (connect: connection refused); ")
	frozen, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	connection, err := frozen.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(connection, make([]byte, 4)); err != nil {
		t.Errorf("who takes the connection is not asked: %v", err)
	}
	connection.Close()
	frozen.Close()
	launch(t, "--data", t.TempDir(), "--listen", address, "--admin", "127.0.0.1:0")
	said.awaitLog(ctx, address+" answers again")
}

// A client connects again and again with a broker that does not answer, and loses each connection. All the while one
// look at it is enough.
func TestLookoutLooksOnce(t *testing.T) {
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	l := newLookout(&console{err: io.Discard})
	defer l.OnClientClosed(nil)
	broker := kgo.BrokerMetadata{NodeID: 3, Host: "127.0.0.1", Port: int32(frozen.Addr().(*net.TCPAddr).Port)}
	for range 10 {
		l.OnBrokerConnect(broker, 0, nil, nil)
		l.OnBrokerDisconnect(broker, nil)
	}
	if c, err := frozen.Accept(); err != nil {
		t.Fatal(err)
	} else {
		defer c.Close()
	}
	if err := frozen.(*net.TCPListener).SetDeadline(time.Now().Add(300 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if c, err := frozen.Accept(); err == nil {
		c.Close()
		t.Error("it is looked for twice at once")
	}
}

// A broker that is back at another address is there, though nobody answers at the one before.
func TestLookoutForMovedBrokers(t *testing.T) {
	l := newLookout(&console{err: io.Discard})
	before := kgo.BrokerMetadata{NodeID: 3, Host: "a", Port: 9092}
	moved := kgo.BrokerMetadata{NodeID: 3, Host: "b", Port: 9092}
	refused := errors.New("refused")
	l.OnBrokerConnect(before, 0, nil, nil)
	l.OnBrokerE2E(before, 0, kgo.BrokerE2E{})
	if again := l.looked(before, refused); !again || !l.misses(3) {
		t.Errorf("it has ended, and is missed: %v, and looked for: %v", l.misses(3), again)
	}
	l.OnBrokerConnect(moved, 0, nil, nil)
	l.OnBrokerE2E(moved, 0, kgo.BrokerE2E{})
	if again := l.looked(before, refused); again || l.misses(3) {
		t.Errorf("it has moved, and is missed: %v, and looked for: %v", l.misses(3), again)
	}
}

// Who waits for records is told that the broker has ended, and that it is back; nothing is missed, and silence for want
// of a broker is no end of the records.
func TestConsumeFromBrokerThatEnds(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	address := freeAddresses(t, 1)[0]
	args := []string{"--data", t.TempDir(), "--listen", address, "--admin", "127.0.0.1:0"}
	server := launch(t, args...)
	publish := func(line string) {
		t.Helper()
		if code, _, stderr := troupe(t, line, "produce", "orders", "-b", address); code != exitOK {
			t.Fatal(stderr)
		}
	}
	publish("a\n")
	c := &testCluster{t: t}
	said := &process{t: t, log: &processLog{}, ended: make(chan struct{})}
	printed := &processLog{}
	codes := make(chan int, 1)
	consume := func(more ...string) {
		codes <- run(ctx, append([]string{"consume", "orders", "--from-beginning", "-b", address}, more...), nil,
			printed, said.log)
	}
	go consume("-n", "2")
	c.until(ctx, "nothing is read", func() bool { return printed.String() == "a\n" })
	server.kill()
	said.awaitLog(ctx, "no broker answers any more at "+address)
	server = launch(t, args...)
	publish("b\n")
	if code := <-codes; code != exitOK || printed.String() != "a\nb\n" {
		t.Errorf("ends with %d, and has printed %q: %s", code, printed, said.log)
	}
	said.awaitLog(ctx, address+" answers again")

	go consume("--timeout", "3s")
	c.until(ctx, "nothing is read again", func() bool { return printed.String() == "a\nb\na\nb\n" })
	server.kill()
	if code := <-codes; code != exitFailed || !strings.Contains(said.log.String(), "there may be more records") {
		t.Errorf("ends with %d: %s", code, said.log)
	}
}

// A firstWrite is an output that calls a function before it takes anything.
type firstWrite struct {
	before func()
	once   sync.Once
	lines  int
}

func (w *firstWrite) Write(p []byte) (int, error) {
	w.once.Do(w.before)
	w.lines += bytes.Count(p, []byte("\n"))
	return len(p), nil
}

// With --timeout the command ends with 0 only where all is read: neither a slow output nor a frozen broker is silence.
func TestConsumeTimeoutIsNoEndOfRecords(t *testing.T) {
	const records = 30_000
	server := launch(t, anyPorts(t.TempDir())...)
	code, _, stderr := troupe(t, strings.Repeat("a\n", records), "produce", "orders", "-b", server.kafka)
	if code != exitOK {
		t.Fatal(stderr)
	}
	args := []string{"consume", "orders", "--from-beginning", "--timeout", "2s", "-b", server.kafka}
	slow := &firstWrite{before: func() { time.Sleep(2500 * time.Millisecond) }}
	if code := run(t.Context(), args, nil, slow, io.Discard); code != exitOK || slow.lines != records {
		t.Errorf("with a slow output it ends with %d after %d records", code, slow.lines)
	}
	freezing := &firstWrite{before: func() { _ = server.cmd.Process.Signal(syscall.SIGSTOP) }}
	defer server.kill()
	if code := run(t.Context(), args, nil, freezing, io.Discard); code != exitFailed {
		t.Errorf("with a frozen broker it ends with %d", code)
	}
}

// A member that has lost its group waits to join it again, but for what stays refused, and for a command that has to
// tell whether all is read.
func TestConsumeGroupThatIsLost(t *testing.T) {
	for _, test := range []struct {
		err     error
		timeout time.Duration
		want    bool
	}{
		{err: &kgo.ErrGroupSession{Err: syscall.ECONNREFUSED}, want: true},
		{err: &kgo.ErrGroupSession{Err: kerr.CoordinatorNotAvailable}, want: true},
		{err: &kgo.ErrGroupSession{Err: kerr.UnknownMemberID}, want: true},
		{err: &kgo.ErrGroupSession{Err: kerr.InconsistentGroupProtocol}},
		{err: &kgo.ErrGroupSession{Err: syscall.ECONNREFUSED}, timeout: time.Second},
		{err: syscall.ECONNREFUSED},
	} {
		q := &consuming{group: "billing", timeout: test.timeout}
		if got := q.joinsAgain(test.err); got != test.want {
			t.Errorf("%v with --timeout %s: %v", test.err, test.timeout, got)
		}
	}
}

// The time-out of a group's member begins with what it is assigned, however long that takes.
func TestConsumeGroupThatBeginsSlowly(t *testing.T) {
	server := launch(t, anyPorts(t.TempDir(), "--set", "group.initial.rebalance.delay.ms=1500")...)
	if code, _, stderr := troupe(t, "a\n", "produce", "orders", "-b", server.kafka); code != exitOK {
		t.Fatal(stderr)
	}
	code, out, stderr := troupe(t, "", "consume", "orders", "-g", "billing", "--from-beginning", "--timeout", "1s",
		"-b", server.kafka)
	if code != exitOK || out != "a\n" {
		t.Errorf("ends with %d, and has printed %q: %s", code, out, stderr)
	}
}

// Who waits for records is told which partitions have no leader, and that they have one again.
func TestConsumeWithoutLeader(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := newCluster(t, 2)
	c.start(1, 2)
	args := []string{"topic", "create", "orders", "-p", "16", "-r", "1", "-b", c.kafka[0]}
	if code, _, stderr := troupe(t, "", args...); code != exitOK {
		t.Fatal(stderr)
	}
	admin := kadm.NewClient(c.client())
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 0, -1)
	offsets.AddOffset("orders", 1, 0, -1)
	if err := admin.CommitAllOffsets(ctx, "billing", offsets); err != nil {
		t.Fatal(err)
	}
	c.servers[1].kill()
	said := &process{t: t, log: &processLog{}, ended: make(chan struct{})}
	code := make(chan int, 1)
	go func() { code <- run(ctx, []string{"consume", "orders", "-b", c.kafka[0]}, nil, io.Discard, said.log) }()
	said.awaitLog(ctx, "no leader, and so no records, for:")
	said.awaitLog(ctx, "  orders-")
	_, out, stderr := troupe(t, "", "group", "describe", "billing", "--json", "-b", c.kafka[0])
	if !strings.Contains(out, `"end":-1`) || !strings.Contains(out, `"end":0`) {
		t.Errorf("the end of one of the group's partitions is not known: %s%s", out, stderr)
	}
	read := 0
	for p := range 4 {
		code, _, stderr := troupe(t, "", "consume", "orders", "--partition", fmt.Sprint(p), "--offset", "0",
			"--timeout", "1s", "-b", c.kafka[0])
		if code == exitOK {
			read++
		} else if !strings.Contains(stderr, "LEADER_NOT_AVAILABLE: a partition has no leader; "+seeStatus) {
			t.Errorf("partition %d from an offset: %s", p, stderr)
		}
	}
	if read != 2 {
		t.Errorf("%d of 4 partitions can be read from an offset, and 2 have a leader", read)
	}
	if code, _, stderr := troupe(t, "", "consume", "orders", "--timeout", "1s", "-b", c.kafka[0]); code != exitFailed ||
		!strings.Contains(stderr, "has no leader that answers") {
		t.Errorf("half of the topic can't be read, and it ends with %d: %s", code, stderr)
	}
	c.start(2)
	said.awaitLog(ctx, "what is read of topic orders has a leader again")
	cancel()
	if got := <-code; got != exitOK {
		t.Errorf("ends with %d: %s", got, said.log)
	}
	for line := range strings.Lines(said.log.String()) {
		if strings.Contains(line, "orders-") && len(line) > helpColumns {
			t.Errorf("it is wider than a terminal: %s", line)
		}
	}
}

// Who watches what a cluster does is told when no node answers any more.
func TestWatchedClusterEnds(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	server := launch(t, anyPorts(t.TempDir())...)
	watching, stop := context.WithCancel(ctx)
	defer stop()
	said := &process{t: t, log: &processLog{}, ended: make(chan struct{})}
	out, code := &processLog{}, make(chan int, 1)
	go func() {
		code <- run(watching, []string{"cluster", "drain", "1", "-b", server.kafka}, nil, out, said.log)
	}()
	(&testCluster{t: t}).until(ctx, "nothing is shown", func() bool { return out.String() != "" })
	server.kill()
	said.awaitLog(ctx, "no node answers any more", server.kafka)
	stop()
	if got := <-code; got != exitFailed {
		t.Errorf("it ends with %d", got)
	}
}

// misses tells whether a broker does not answer.
func (l *lookout) misses(id int32) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.silent[id]
}
