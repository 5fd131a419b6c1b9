package sim

import (
	"cmp"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"troupe/actors/messages"
)

// A simFault is one thing that happens in a simulation. What is left to chance about it is drawn before the simulation
// begins, so that it is the same where others are left out.
type simFault struct {
	number      int           // from 1 on; SIM_FAULTS names faults by it
	at          time.Duration // since the simulation began
	kind        *simFaultKind
	node, other int             // whom it hits, as indexes; other is another one
	nth         int             // at which write or message; for some kinds another number, as their text says
	lasts       []time.Duration // on each node
}

// A simFaultKind is what faults of a kind have in common. A new one is a row of simFaultKinds.
type simFaultKind struct {
	often int // in comparison with others; 0 for never
	alone int // the same for a simulation of one node
	// says tells of a fault: %[1]v and %[2]v are the nodes, %[3]v is nth, %[4]v and %[5]v are how long it lasts on
	// them.
	says string
	most int // of nth
	// least and long are how long it lasts, at least and beyond that at most.
	least, long time.Duration
	does        func(s *simulation, f *simFault, n, other *simNode)
}

// simAway is how long a process is away at most. In half of all cases it is back at once.
const simAway = 3 * time.Second

var simFaultKinds = []simFaultKind{
	{often: 3, alone: 4, most: 20, long: simAway,
		says: "node %[1]v crashes at its write %[3]v, for %[4]v",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			n.atWrite = simCountdown{f.nth, func() { s.crash(n, f) }}
		}},
	{often: 1, most: 20, long: simAway,
		says: "nodes %[1]v and %[2]v crash, each at its write %[3]v, for %[4]v and %[5]v",
		does: func(s *simulation, f *simFault, n, other *simNode) {
			n.atWrite = simCountdown{f.nth, func() { s.crash(n, f) }}
			other.atWrite = simCountdown{f.nth, func() { s.crash(other, f) }}
		}},
	{often: 1, most: 20, long: simAway,
		says: "the power fails at write %[3]v of node %[1]v",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			n.atWrite = simCountdown{f.nth, func() { s.crashAll(f) }}
		}},
	{often: 2, most: 20, long: simAway,
		says: "the power fails as node %[1]v has voted, for the %[3]vth time",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			n.atVote = simCountdown{f.nth, func() {
				s.st.AfterFunc(upTo(n.chance, 2*time.Millisecond), func() { s.crashAll(f) })
			}}
		}},
	{often: 2, most: 20, long: 4 * time.Second,
		says: "whom node %[1]v has voted for, the %[3]vth time, is cut off for %[4]v",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			n.atVote = simCountdown{f.nth, func() {
				s.st.AfterFunc(time.Millisecond, func() { s.net.isolate(n.votedFor, f.on(n)) }) // its vote has arrived
			}}
		}},
	{often: 1, alone: 4, long: simAway,
		says: "node %[1]v crashes, for %[4]v",
		does: func(s *simulation, f *simFault, n, _ *simNode) { s.crash(n, f) }},
	{often: 1, long: simAway,
		says: "nodes %[1]v and %[2]v crash, for %[4]v and %[5]v",
		does: func(s *simulation, f *simFault, n, other *simNode) {
			s.crash(n, f)
			s.crash(other, f)
		}},
	{often: 1, long: simAway,
		says: "the power fails, on node %[1]v for %[4]v",
		does: func(s *simulation, f *simFault, _, _ *simNode) { s.crashAll(f) }},
	{often: 1, most: 30, long: simAway,
		says: "node %[1]v crashes, for %[4]v, and has a clock then that is %[3]v days ahead, where no other's is",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			if !slices.ContainsFunc(s.nodes, func(o *simNode) bool { return o != n && o.ahead > simClocksApart }) {
				n.ahead = time.Duration(f.nth) * 24 * time.Hour
			}
			s.crash(n, f)
		}},
	{often: 1, most: 1000, long: simAway,
		says: "node %[1]v leaves, for %[4]v",
		does: (*simulation).leave},
	{often: 2, long: simAway,
		says: "node %[1]v loses its disk, for %[4]v",
		does: func(s *simulation, f *simFault, n, _ *simNode) { s.wipe(n, f) }},
	{often: 2, least: 4 * time.Second, long: 4 * time.Second,
		says: "node %[1]v hears of the metadata late, for %[4]v",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			n.late = true
			s.st.AfterFunc(f.on(n), func() { n.late = false })
		}},
	{often: 2, long: 4 * time.Second,
		says: "node %[1]v is cut off for %[4]v",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			s.net.isolate(n, f.on(n))
		}},
	{often: 2, long: 4 * time.Second,
		says: "what node %[1]v sends to node %[2]v is held up for %[4]v",
		does: func(s *simulation, f *simFault, n, other *simNode) { s.net.cutOff(n, other, f.on(n)) }},
	{often: 1,
		says: "a connection from node %[1]v to node %[2]v breaks",
		does: func(s *simulation, _ *simFault, n, other *simNode) {
			s.net.breakLane(n, other)
		}},
	{often: 3, least: 500 * time.Millisecond, long: 3500 * time.Millisecond,
		says: "node %[1]v is frozen for %[4]v",
		does: func(_ *simulation, f *simFault, n, _ *simNode) { n.freeze(f.on(n)) }},
	{often: 1, most: 50, long: 3 * time.Second,
		says: "the disk of node %[1]v is %[3]v times slower for %[4]v",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			n.slow = f.nth
			s.st.AfterFunc(f.on(n), func() { n.slow = 0 })
		}},
	{often: 1, long: 3 * time.Second,
		says: "the disk of node %[1]v is full for %[4]v",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			n.fill(true)
			s.st.AfterFunc(f.on(n), func() { n.fill(false) })
		}},
	{often: 1, alone: 1, most: 20, long: simAway,
		says: "the disk of node %[1]v refuses its write %[3]v, and its process is away for %[4]v",
		does: func(_ *simulation, f *simFault, n, _ *simNode) { n.fail(f) }},
	{often: 2, most: 1000, long: 6 * time.Second,
		says: "an entry on the disk of node %[1]v is damaged, and is read after %[4]v at the latest",
		does: func(s *simulation, f *simFault, n, _ *simNode) { s.damage(f, n, false) }},
	{often: 2, most: 5, long: simAway,
		says: "the power fails, and entry %[3]v from the end of a log on the disk of node %[1]v is damaged",
		does: func(s *simulation, f *simFault, n, _ *simNode) {
			s.damage(f, n, false)
			s.crashAll(f)
		}},
	{often: 2, most: 20, long: simAway,
		says: "node %[1]v is away for %[4]v, and damage takes the last %[3]v entries of a log on its disk",
		does: func(s *simulation, f *simFault, n, _ *simNode) { s.damage(f, n, true) }},
	{often: 3, alone: 1, most: 2000,
		says: "an actor of node %[1]v panics at message %[3]v",
		does: func(_ *simulation, f *simFault, n, _ *simNode) { n.untilPanic[false] = f.nth }},
	{often: 3, alone: 1, most: 20,
		says: "an actor of node %[1]v that hears little panics at message %[3]v",
		does: func(_ *simulation, f *simFault, n, _ *simNode) { n.untilPanic[true] = f.nth }},
}

// simWeather is a fault of all clusters.
var simWeather = simFaultKind{
	says: "raft's messages are lost, come twice or late",
	does: func(s *simulation, _ *simFault, _, _ *simNode) { s.net.rough = true },
}

// simCuts are faults of some clusters. Each is a link that is cut for long, while nothing else happens.
var simCuts = []*simFaultKind{
	{most: 1000, least: 16 * time.Second, long: 4 * time.Second,
		says: "the link between the controller and another node is cut for %[4]v",
		does: func(s *simulation, f *simFault, _, _ *simNode) { s.sever(f, false) }},
	{most: 60, least: time.Minute, long: time.Second,
		says: "nobody writes for %[3]vs, and the link between nodes %[1]v and %[2]v is cut for %[4]v",
		does: func(s *simulation, f *simFault, _, _ *simNode) { s.sever(f, true) }},
}

// draw decides what is to happen, in the order of time.
func (s *simulation) draw() {
	var out []simFault
	chance := s.chanceOf("faults")
	add := func(at time.Duration, kind *simFaultKind) {
		one := chance.IntN(s.shape.nodes)
		f := simFault{at: at, kind: kind, node: one, other: one}
		if s.shape.nodes > 1 {
			f.other = (one + 1 + chance.IntN(s.shape.nodes-1)) % s.shape.nodes
		}
		if kind.most > 0 {
			f.nth = 1 + chance.IntN(kind.most)
		}
		for range s.shape.nodes {
			f.lasts = append(f.lasts, kind.draw(chance))
		}
		out = append(out, f)
	}
	if s.shape.nodes == 1 {
		for at := time.Duration(0); len(out) < 5; at += upTo(chance, 70*time.Millisecond) {
			add(at, pick(chance, func(x *simFaultKind) int { return x.alone }))
			out[len(out)-1].lasts = []time.Duration{0} // an only node is back at once
		}
	} else {
		add(0, &simWeather)
		s.moving = s.shape.moves > 0 && chance.IntN(s.shape.moves) == 0
		if !s.moving && s.shape.severed > 0 && chance.IntN(s.shape.severed) == 0 {
			cut := simCuts[chance.IntN(len(simCuts))]
			add(5*time.Second+upTo(chance, 10*time.Second), cut)
			s.lasts += cut.least
		} else if !s.moving && s.shape.restored > 0 && chance.IntN(s.shape.restored) == 0 {
			add(5*time.Second+upTo(chance, 10*time.Second), &simOldCopy)
		}
		pause := 200*time.Millisecond + upTo(chance, 4*time.Second)
		for at := upTo(chance, pause); at < s.lasts; at += upTo(chance, pause) {
			add(at, pick(chance, func(x *simFaultKind) int { return x.often }))
		}
	}
	slices.SortStableFunc(out, func(a, b simFault) int { return cmp.Compare(a.at, b.at) })
	for i := range out {
		out[i].number = i + 1
	}
	s.faults = out
}

// pick draws a kind of fault.
func pick(chance *mathrand.Rand, often func(*simFaultKind) int) *simFaultKind {
	all := 0
	for i := range simFaultKinds {
		all += often(&simFaultKinds[i])
	}
	n := chance.IntN(all)
	for i := range simFaultKinds {
		if n -= often(&simFaultKinds[i]); n < 0 {
			return &simFaultKinds[i]
		}
	}
	panic("no kind of fault is drawn")
}

// draw decides how long a fault lasts.
func (x *simFaultKind) draw(chance *mathrand.Rand) time.Duration {
	switch {
	case x.long == 0:
		return 0
	case x.long == simAway && chance.IntN(2) == 0:
		return 5*time.Millisecond + upTo(chance, 30*time.Millisecond)
	}
	return x.least + upTo(chance, x.long)
}

// on is how long the fault lasts on a node.
func (f *simFault) on(n *simNode) time.Duration { return f.lasts[n.id-1] }

// String tells of the fault.
func (f *simFault) String() string {
	ms := func(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
	// The last argument is nothing: a text without any verb would complain about the others.
	what := fmt.Sprintf(f.kind.says+"%[6]s", f.node+1, f.other+1, f.nth, ms(f.lasts[f.node]), ms(f.lasts[f.other]), "")
	return fmt.Sprintf("%3d %7v %s", f.number, ms(f.at), what)
}

// trouble has the faults come, each in its time.
func (s *simulation) trouble() {
	for i := range s.faults {
		f := &s.faults[i]
		s.st.AfterFunc(f.at, func() {
			if !s.calm && !s.isQuiet() {
				f.kind.does(s, f, s.nodes[f.node], s.nodes[f.other])
			}
		})
	}
}

// keepFaults leaves out all faults but some, where any are named.
func (s *simulation) keepFaults(numbers []int) {
	if numbers != nil {
		s.faults = slices.DeleteFunc(s.faults, func(f simFault) bool { return !slices.Contains(numbers, f.number) })
	}
}

// faultsNamed reads SIM_FAULTS: numbers with commas in between, 0 for none.
func faultsNamed(t *testing.T) (out []int) {
	for _, field := range strings.FieldsFunc(os.Getenv("SIM_FAULTS"), func(r rune) bool { return r == ',' }) {
		n, err := strconv.Atoi(field)
		if err != nil {
			t.Fatalf("SIM_FAULTS: %v", err)
		}
		out = append(out, n)
	}
	return out
}

// shrink looks for a few faults with which a seed that fails still does: it leaves out half of them, then smaller
// parts, down to each by itself.
func shrink(t *testing.T, r simRun, shape simShape) {
	fails := func(only []int) bool {
		r.only = only
		return !t.Run(fmt.Sprint(len(only), " faults"), func(t *testing.T) { simulate(t, r, shape) })
	}
	left := r.only
	if left == nil {
		for _, f := range newSimulation(t, r, shape).faults {
			left = append(left, f.number)
		}
	}
	if !fails(left) {
		t.Fatal("the seed does not fail")
	}
	for part := (len(left) + 1) / 2; part > 0; part /= 2 {
		for at := 0; at < len(left); {
			if without := slices.Delete(slices.Clone(left), at, min(at+part, len(left))); fails(without) {
				left = without
			} else {
				at += part
			}
		}
	}
	r.only = left
	t.Logf("these are enough:%s", describeFaults(newSimulation(t, r, shape).faults))
}

func describeFaults(faults []simFault) string {
	var b strings.Builder
	for i := range faults {
		fmt.Fprintf(&b, "\n%v", &faults[i])
	}
	return b.String()
}

// endTrouble ends the faults. A simulation of one node ends with a crash.
func (s *simulation) endTrouble() {
	if s.shape.nodes == 1 {
		s.crash(s.nodes[0], &simFault{lasts: []time.Duration{0}})
		s.calm = true
		return
	}
	s.calm = true
	s.ease()
}

// ease ends the faults that are there, but for nodes that are to start again.
func (s *simulation) ease() {
	s.net.heal()
	for _, n := range s.nodes {
		n.slow, n.atWrite, n.atVote = 0, simCountdown{}, simCountdown{}
		n.late = false
		n.thaw()
		n.fill(false)
	}
}

// crash restarts a node as long as there is trouble.
func (s *simulation) crash(n *simNode, f *simFault) {
	if !s.calm {
		s.restart(n, f)
	}
}

// restart ends a node's process, where there is one, and starts another after a while.
func (s *simulation) restart(n *simNode, f *simFault) {
	if n.system == nil {
		return
	}
	n.crash()
	if f.on(n) == 0 {
		n.boot()
		return
	}
	s.st.AfterFunc(f.on(n), n.boot)
}

// crashAll is a loss of power.
func (s *simulation) crashAll(f *simFault) {
	for _, n := range s.nodes {
		s.crash(n, f)
	}
}

// leave ends a node as an operator would, who does not always wait until it has handed everything over.
func (s *simulation) leave(f *simFault, n, _ *simNode) {
	if n.system == nil {
		return
	}
	life := n.lives
	n.system.Root().Send(n.tree.Partitions, &messages.HandOver{})
	s.st.AfterFunc(time.Duration(f.nth)*time.Millisecond, func() {
		if n.lives == life {
			s.crash(n, f)
		}
	})
}

// The faults of a seed are the same each time, and each is the same where others are left out.
func TestFaultsAreDrawnFirst(t *testing.T) {
	shape := simShape{nodes: 3, lasts: time.Minute, severed: 1}
	all := newSimulation(t, simRun{seed: 7}, shape).faults
	if len(all) < 10 {
		t.Fatalf("there are %d faults", len(all))
	}
	few := newSimulation(t, simRun{seed: 7, only: []int{2, 5}}, shape).faults
	if want := []simFault{all[1], all[4]}; describeFaults(few) != describeFaults(want) {
		t.Errorf("the faults are%s\nwant%s", describeFaults(few), describeFaults(want))
	}
}
