package link

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"troupe/actors"
	"troupe/partition/kafka"
)

func TestGreetings(t *testing.T) {
	hello := Hello{"c", 3, "s", 1<<64 - 1, "host:1", 7, 5, []uint64{0, 1<<64 - 1}, true, 2, "host:2", 9, true}
	g := greeting{Hello: hello, For: "data", Wants: 2, Refused: Refused{Words: "no", BeginAnew: true}}
	var wire bytes.Buffer
	if err := writeGreeting(&wire, g); err != nil {
		t.Fatal(err)
	}
	whole := wire.Bytes()
	got, err := readGreeting(iotest.OneByteReader(bytes.NewReader(whole)))
	if err != nil || !reflect.DeepEqual(got, g) {
		t.Errorf("%+v came as %+v: %v", g, got, err)
	}
	for _, c := range []struct{ wire, words string }{
		{string(whole[:5]), "no greeting"},
		{string(whole[:len(whole)-1]), "half a greeting"},
		{"GET / HTTP/1.1\r\n", "another program"},
		{"\x15\x03\x01\x00\x02\x02\x46", "speaks TLS"},
		{magic + "\xff\xff{", "too long"},
		{magic + "\x00\x02[]", "can't be read"},
	} {
		if _, err := readGreeting(strings.NewReader(c.wire)); err == nil || !strings.Contains(err.Error(), c.words) {
			t.Errorf("%q: %v, not %q", c.wire, err, c.words)
		}
	}
}

func TestWhoFits(t *testing.T) {
	mine := Hello{Cluster: "c", Node: 1, Incarnation: 10, Address: "here:1", Level: 4, LeastLevel: 3}
	for _, c := range []struct {
		name   string
		theirs func(*Hello)
		link   string // words against it, empty where there are none
		probe  string
	}{
		{"a peer", func(*Hello) {}, "", ""},
		{"a newer one", func(h *Hello) { h.Level, h.LeastLevel = 9, 4 }, "", ""},
		{
			"one that is too new", func(h *Hello) { h.Level, h.LeastLevel = 9, 5 }, "upgrade node 1 first",
			"upgrade node 1 first",
		},
		{
			"one that is too old", func(h *Hello) { h.Level, h.LeastLevel = 2, 1 }, "upgrade node 2 first",
			"upgrade node 2 first",
		},
		{"another cluster", func(h *Hello) { h.Cluster = "d" }, "belongs to cluster d", "belongs to cluster d"},
		{"one without a cluster", func(h *Hello) { h.Cluster = "" }, "no cluster yet", ""},
		{"one without an address", func(h *Hello) { h.Address = "" }, "without the address", ""},
		{"its own id", func(h *Hello) { h.Node = 1 }, "is taken", "is taken"},
		{
			"an id that no node has", func(h *Hello) { h.Node = 0 }, "the ids of nodes begin with 1",
			"the ids of nodes begin with 1",
		},
		{"itself", func(h *Hello) { h.Node, h.Incarnation = 1, 10 }, "with itself", ""},
	} {
		theirs := Hello{Cluster: "c", Node: 2, Incarnation: 11, Address: "there:1", Level: 4, LeastLevel: 3}
		c.theirs(&theirs)
		for probe, words := range map[bool]string{false: c.link, true: c.probe} {
			err := checkHellos(mine, theirs, probe)
			if (err == nil) != (words == "") || err != nil && !strings.Contains(err.Error(), words) {
				t.Errorf("%s, probe %v: %v, not %q", c.name, probe, err, words)
			}
		}
	}
	if err := checkHellos(Hello{Node: 1}, Hello{Node: 2, Cluster: "c"}, false); err == nil {
		t.Error("a node without a cluster is linked")
	}
}

func TestRefusalsAreTold(t *testing.T) {
	a := startNode(t, nodeOptions{id: 1})
	for _, c := range []struct {
		name, words string
		b           nodeOptions
		dials       kafka.BrokerID
	}{
		{
			"another cluster", "to cluster other",
			nodeOptions{id: 2, change: func(o *Options) { o.Hello.Cluster = "other" }}, 2,
		},
		{"another node", "there is node 3, not node 2", nodeOptions{id: 3}, 2},
		{"one that does not admit it", "node id 1 is taken by store x", nodeOptions{id: 4, change: func(o *Options) {
			o.Admit = func(h Hello) error { return fmt.Errorf("node id %d is taken by store x", h.Node) }
		}}, 4},
		{"one whose cluster has given it up", "went on without node 1", nodeOptions{id: 6, change: func(o *Options) {
			o.Admit = func(h Hello) error {
				return fmt.Errorf("its store: %w",
					&Refused{Words: fmt.Sprintf("the cluster went on without node %d", h.Node), Final: true})
			}
		}}, 6},
		{"one that knows of a later run", "is an older copy", nodeOptions{id: 7, change: func(o *Options) {
			o.Admit = func(Hello) error { return &Refused{Words: "the folder is an older copy", BeginAnew: true} }
		}}, 7},
		{
			"one that is too new", "upgrade node 1 first",
			nodeOptions{id: 5, change: func(o *Options) { o.Hello.Level, o.Hello.LeastLevel = 9, 9 }}, 5,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := startNode(t, c.b)
			a.links.SetPeers(map[kafka.BrokerID]string{c.dials: b.addr()})
			met := untilEvent(a, "a refusal", func(m *Met) bool { return m.Address == b.addr() && m.Err != nil })
			if refused := (*Refused)(nil); !errors.As(met.Err, &refused) || !strings.Contains(refused.Words, c.words) {
				t.Errorf("the owner heard %v", met.Err)
			} else if refused.Final != (c.dials == 6) || refused.Passing != (c.dials == 2 && c.b.id == 3) ||
				refused.BeginAnew != (c.dials == 7) {
				t.Errorf("the owner heard %+v", refused)
			}
			a.untilLogged("level error", c.words)
			b.untilLogged(c.words)
		})
	}
}

// A refusal that has become final is told at once, though one was told and logged a moment ago.
func TestRefusalsThatBecomeFinal(t *testing.T) {
	var final atomic.Bool
	a := startNode(t, nodeOptions{id: 1})
	b := startNode(t, nodeOptions{id: 2, change: func(o *Options) {
		o.Admit = func(Hello) error { return &Refused{Words: "no", Final: final.Load()} }
	}})
	a.links.SetPeers(map[kafka.BrokerID]string{2: b.addr()})
	refusal := func(final bool) {
		untilEvent(a, fmt.Sprintf("a refusal, final: %v", final), func(m *Met) bool {
			var refused *Refused
			return errors.As(m.Err, &refused) && refused.Final == final
		})
	}
	refusal(false)
	final.Store(true)
	refusal(true)
}

// Who is sent away for good is in the log, though it was sent away for a moment just before.
func TestRefusalsAreLogged(t *testing.T) {
	var read atomic.Bool
	a := startNode(t, nodeOptions{id: 1})
	b := startNode(t, nodeOptions{id: 2, change: func(o *Options) {
		o.Admit = func(Hello) error {
			if read.Load() {
				return &Refused{Words: "its folder is an older copy", BeginAnew: true}
			}
			return refuseForNow("it still reads")
		}
	}})
	a.links.SetPeers(map[kafka.BrokerID]string{2: b.addr()})
	b.untilLogged("sent away", "still reads")
	read.Store(true)
	b.untilLogged("sent away", "an older copy")
}

// A node greets with the newest marks of its data folder. What is said of earlier ones, which were on the way when it
// got new ones, is no word about the folder: the next greeting has them.
func TestMarksAreRenewed(t *testing.T) {
	a := startNode(t, nodeOptions{id: 1, change: func(o *Options) { o.Hello.Marks = []uint64{0} }})
	var renew atomic.Bool
	b := startNode(t, nodeOptions{id: 2, change: func(o *Options) {
		o.Admit = func(h Hello) error {
			if slices.Contains(h.Marks, 7) {
				return nil
			}
			if renew.Load() {
				a.links.SetMarks([]uint64{0, 7})
			}
			return &Refused{Words: "it lacks a mark", Final: true, BeginAnew: true}
		}
	}})
	probe := func(what string, fits func(refused *Refused) bool) {
		t.Helper()
		a.mu.Lock()
		a.events = nil
		a.mu.Unlock()
		a.links.Probe(b.addr(), a.owner)
		untilEvent(a, what, func(m *Met) bool {
			var refused *Refused
			errors.As(m.Err, &refused)
			return fits(refused)
		})
	}
	probe("that it lacks a mark", func(r *Refused) bool { return r != nil && r.Final && r.BeginAnew && !r.Passing })
	renew.Store(true)
	probe("that it did", func(r *Refused) bool { return r != nil && r.Passing && !r.Final && !r.BeginAnew })
	probe("that it is admitted", func(r *Refused) bool { return r == nil })
}

func TestProbe(t *testing.T) {
	a := startNode(t, nodeOptions{id: 1, change: func(o *Options) { o.Hello.Cluster = "" }})
	b := startNode(t, nodeOptions{id: 2, change: func(o *Options) {
		o.Admit = func(h Hello) error { return fmt.Errorf("node id %d is taken", h.Node) }
	}})
	probe := func(address, what string, fits func(*Met) bool) {
		t.Helper()
		a.mu.Lock()
		a.events = nil
		a.mu.Unlock()
		a.links.Probe(address, a.owner)
		untilEvent(a, what, func(m *Met) bool { return m.Address == address && fits(m) })
	}
	probe(b.addr(), "the node",
		func(m *Met) bool {
			return m.Err == nil && reflect.DeepEqual(m.Hello, b.links.Hello()) && m.MayBe(m.Hello.Store) &&
				!m.MayBe("the one before")
		})
	probe(a.addr(), "itself", func(m *Met) bool { return m.Err == nil && reflect.DeepEqual(m.Hello, a.links.Hello()) })
	a.links.SetCluster("c")
	probe(b.addr(), "words", func(m *Met) bool {
		return m.Err != nil && m.Err.Error() == "node id 1 is taken" && m.Hello.Node == 2
	})
	a.links.SetCluster("d")
	probe(b.addr(), "words", func(m *Met) bool { return m.Err != nil && strings.Contains(m.Err.Error(), "cluster") })
	address := b.addr()
	b.close()
	probe(address, "nobody", func(m *Met) bool { return m.Err != nil && !m.MayBe("anybody's") })
}

// Nobody links with a node that has not read yet what its data folder knows of the others. It answers probes.
func TestNodeThatReads(t *testing.T) {
	a := startNode(t, nodeOptions{id: 1})
	b := startNode(t, nodeOptions{id: 2, change: func(o *Options) { o.Hello.Reading = true }})
	a.links.Probe(b.addr(), a.owner)
	untilEvent(a, "that it reads", func(m *Met) bool { return m.Err == nil && m.Hello.Reading })
	a.links.SetPeers(map[kafka.BrokerID]string{2: b.addr()})
	b.links.SetPeers(map[kafka.BrokerID]string{1: a.addr()})
	untilEvent(a, "that it is to wait", func(m *Met) bool {
		var r *Refused
		return errors.As(m.Err, &r) && r.Passing && strings.Contains(r.Words, "still reads")
	})
	for _, n := range []*testNode{a, b} {
		n.mu.Lock()
		if u := last[*Up](n); u != nil {
			t.Errorf("it is linked: %+v", u)
		}
		n.mu.Unlock()
	}
	b.links.HasRead()
	a.untilUp(b)
	b.untilUp(a)
}

func FuzzGreeting(f *testing.F) {
	var wire bytes.Buffer
	_ = writeGreeting(&wire, greeting{Hello: Hello{Cluster: "c", Node: 1}, For: "data"})
	f.Add(wire.Bytes())
	f.Add([]byte(magic + "\x00\x02{}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		g, err := readGreeting(bytes.NewReader(b))
		if err != nil {
			return
		}
		var again bytes.Buffer
		if err := writeGreeting(&again, g); err != nil {
			return // what was short as it came can be too long as it would be written
		}
		if back, err := readGreeting(&again); err != nil || !reflect.DeepEqual(back, g) {
			t.Errorf("%+v came back as %+v: %v", g, back, err)
		}
	})
}

// The owner hears of a node that is no peer on whichever lane it comes: any lane delivers what it says.
func TestStrangerIsMetOnAnyLane(t *testing.T) {
	a := startNode(t, nodeOptions{id: 1})
	c, err := net.Dial("tcp", a.addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	hello := Hello{Cluster: "c", Node: 9, Store: "nine", Incarnation: 1, Address: "127.0.0.1:7", Level: 1}
	if err := writeGreeting(c, greeting{Hello: hello, For: actors.Data.String()}); err != nil {
		t.Fatal(err)
	}
	untilEvent(a, "the stranger", func(m *Met) bool { return m.Hello.Node == 9 })
}
