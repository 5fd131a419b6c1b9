package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/record"
)

func TestAnswersComeAfterTheirRecords(t *testing.T) {
	b := newBench(t, nil, "a/row", "b/row")
	wrote, count := b.ask("a", "write one"), b.ask("a", "count")
	b.pass(time.Millisecond)
	b.expect(wrote, "write")
	b.expect(count, "a:2")
	b.refuses = errors.New("no")
	wrote, count = b.ask("a", "write two"), b.ask("a", "count")
	b.pass(time.Millisecond)
	b.expect(wrote, "NOT_COORDINATOR")
	b.expect(count, "NOT_COORDINATOR")
	count = b.ask("a", "count")
	b.pass(time.Millisecond)
	b.expect(count, "a:2")
}

// An answer that tells nothing new waits for nobody: neither for a record that is on its way, nor for a proof.
func TestAnswersAtOnce(t *testing.T) {
	b := newBench(t, nil, "a/row")
	b.holds = true
	wrote, alive, count := b.ask("a", "write one"), b.ask("a", "live"), b.ask("a", "count")
	b.pass(time.Second)
	b.expect(wrote, "nothing")
	b.expect(alive, "live")
	b.expect(count, "nothing")
	b.release()
	b.pass(time.Second)
	b.expect(wrote, "write")
	b.expect(count, "a:2")
}

// A key whose actor has panicked too often is out of service, with an error that no client repeats for ever. Nobody
// waits for it: not who asked while it was failing, not who asks later, not who asks all keys.
func TestFailedKey(t *testing.T) {
	b := newBench(t, nil, "a/row", "b/row")
	waits, all := b.ask("a", "wait"), uint64(0)
	b.pass(time.Millisecond)
	for range 10 {
		bad := b.ask("a", "panic")
		b.pass(10 * time.Second / 10)
		b.expect(bad, "NOT_COORDINATOR")
	}
	b.expect(waits, "NOT_COORDINATOR")
	last, late := b.ask("a", "panic"), b.ask("a", "wait")
	all = b.askAll("count")
	b.pass(30 * time.Second)
	if b.replies[last] == nil || b.replies[late] == nil {
		t.Fatal("who asked while the actor failed has no answer")
	}
	b.expect(all, "[b:1]")
	late, other, all := b.ask("a", "count"), b.ask("b", "count"), b.askAll("count")
	b.pass(time.Millisecond)
	b.expect(late, "UNKNOWN_SERVER_ERROR")
	b.expect(other, "b:1")
	b.expect(all, "[b:1]")
	b.lead(false)
	b.lead(true)
	again := b.ask("a", "count")
	b.pass(time.Millisecond)
	b.expect(again, "a:1")
}

// An actor that is told to stop has not ended at once. Until it has, its name is taken.
func TestLeadsAgain(t *testing.T) {
	for seed := range uint64(20) {
		b := newBench(t, nil, "a/row", "b/row")
		waits := b.ask("a", "wait")
		b.pass(time.Millisecond)
		for range seed {
			b.st.Rand().Uint64()
		}
		b.lead(false)
		b.lead(true)
		count, all := b.ask("a", "count"), b.askAll("count")
		b.pass(time.Millisecond)
		b.expect(waits, "NOT_COORDINATOR")
		b.expect(count, "a:1")
		b.expect(all, "[a:1 b:1]")
	}
}

// A key that has something to do has an actor once the replica leads again, though its last one had not ended then.
func TestKeyIsNotOverlooked(t *testing.T) {
	for seed := range uint64(20) {
		b := newBench(t, func(o *Options) { o.SweepEvery = 10 * time.Minute }, "a-live/live", "b/row")
		for range seed {
			b.st.Rand().Uint64()
		}
		b.lead(false)
		b.lead(true)
		b.pass(time.Second)
		if got := b.children(); !slices.Equal(got, []string{"a-live"}) {
			t.Errorf("seed %d: actors of %v", seed, got)
		}
	}
}

// What does not exist costs no actor, whoever asks; what begins to exist has one.
func TestUnknownKeys(t *testing.T) {
	b := newBench(t, nil)
	count, wait, bad, write := b.ask("nobody", "count"), b.ask("waits", "wait"), b.ask("fails", "panic"), b.ask(
		"exists", "write one",
	)
	b.pass(time.Second)
	b.expect(count, "nobody:0")
	b.expect(wait, "nothing")
	b.expect(bad, "NOT_COORDINATOR")
	b.expect(write, "write")
	if got := fmt.Sprint(b.children()); got != "[exists fails waits]" {
		t.Errorf("actors of %s", got)
	}
	all := b.askAll("count")
	b.pass(time.Second)
	b.expect(all, "[exists:1 fails:0 waits:0]")
}

// Many keys are asked in one message, and each is answered as if it had been asked by itself. What does not exist
// leaves nothing behind.
func TestManyKeys(t *testing.T) {
	b := newBench(t, nil, "a/row")
	b.slot++
	m := &messages.CoordinateMany{Reply: messages.ReplyTo{PID: b.replica, Slot: b.slot}}
	ask := func(key, body string) { m.Keys, m.Bodies = append(m.Keys, key), append(m.Bodies, body) }
	ask("a", "count")
	ask("fails", "panic")
	ask("b", "write one")
	for i := range 2 * keysPerTurn {
		ask(fmt.Sprint("nobody-", i), "count")
	}
	b.system.Root().Send(b.coordinator, m)
	other := b.ask("a", "count")
	b.pass(time.Second)
	b.expect(other, "a:1")
	r := b.replies[m.Reply.Slot]
	if r == nil || r.Err != nil {
		t.Fatalf("the answer is %+v", r)
	}
	got := r.Value.([]partition.Reply)
	if len(got) != len(m.Keys) {
		t.Fatalf("%d answers, want %d", len(got), len(m.Keys))
	}
	last := fmt.Sprintf("nobody-%d:0", 2*keysPerTurn-1)
	if got[0].Response != "a:1" || !errors.Is(got[1].Err, kerr.NotCoordinator) || got[2].Response != "write" ||
		got[len(got)-1].Response != last {
		t.Errorf("the answers are %+v, and at last %+v", got[:3], got[len(got)-1])
	}
	if got := fmt.Sprint(b.children()); got != "[a b fails]" {
		t.Errorf("actors of %s", got)
	}
}

// Keys are rows, not actors. Those that have something to do get one when the replica begins to lead, and once in a
// while; to ask all of them makes none.
func TestKeysWithoutActors(t *testing.T) {
	rows := []string{"b-live/live", "c-old/new", "c-old/old"}
	for i := range 3 * keysPerTurn {
		rows = append(rows, fmt.Sprintf("d%d/row", i))
	}
	b := newBench(t, func(o *Options) { o.SweepEvery = 10 * time.Minute }, rows...)
	want := func(children ...string) {
		t.Helper()
		if got := b.children(); !slices.Equal(got, children) {
			t.Fatalf("actors of %v, want %v", got, children)
		}
	}
	want("b-live", "c-old")
	all := b.askAll("count")
	b.pass(time.Second)
	if r := b.replies[all]; r == nil || len(r.Value.([]any)) != 2+3*keysPerTurn || r.Value.([]any)[1] != "c-old:1" {
		t.Fatalf("%d keys answered, the second %v", len(r.Value.([]any)), r.Value.([]any)[1])
	}
	want("b-live", "c-old")
	b.pass(2 * idleFor)
	want("b-live")
	made := b.made
	b.pass(10 * time.Minute)
	if n := b.made - made; n != 1+3*keysPerTurn {
		t.Errorf("%d machines looked at the time, want %d", n, 1+3*keysPerTurn)
	}
	b.lead(false)
	b.lead(true)
	b.pass(time.Second)
	made = b.made
	b.pass(25 * time.Minute)
	if n := b.made - made; n != 2*(1+3*keysPerTurn) {
		t.Errorf("%d machines looked at the time, want two rounds", n)
	}
}

// What a machine asks leaves when its records are applied, and never where they are not.
func TestMachinesAsk(t *testing.T) {
	b := newBench(t, nil, "a/row", "b/row")
	row := record.KeyValue{Key: []byte("topic/t"), Value: []byte(`{"partitions":[{"number":7}]}`)}
	view, err := b.router.View().WithMetadata([]record.KeyValue{row}, true, 1)
	if err != nil {
		t.Fatal(err)
	}
	tell := b.ask("a", "tell b")
	b.pass(time.Second)
	b.expect(tell, "NOT_LEADER_FOR_PARTITION") // nobody has b
	b.router.Set(view.WithLocalLeaders(b.st.Now(), messages.Led{
		Number: 7, Leader: messages.Leader{Broker: 1, Replica: b.replica, Coordinator: b.coordinator},
	}))
	told := func(want string) {
		t.Helper()
		count := b.ask("b", "count")
		b.pass(time.Second)
		b.expect(count, want)
	}
	b.holds = true
	tell = b.ask("a", "tell b")
	told("b:1")
	b.expect(tell, "nothing")
	b.release()
	b.pass(time.Second)
	b.expect(tell, "5write")
	told("b:2")

	b.refuses = errors.New("no")
	tell = b.ask("a", "tell c")
	b.pass(time.Minute)
	b.expect(tell, "NOT_COORDINATOR")
	b.refuses = nil
	all := b.askAll("count")
	b.pass(time.Second)
	b.expect(all, "[a:2 b:2]")
}

// A machine hears of what happens to the metadata, with an actor or without, and however late it begins to serve.
func TestMachinesHearOfMetadata(t *testing.T) {
	rows := []string{"a-live/live", "a-live/of2", "b/of2", "b/of3", "c/row"}
	b := newBench(t, func(o *Options) { o.SweepEvery = 10 * time.Minute }, rows...)
	deleted := func(next string) {
		row := record.KeyValue{Key: []byte("counter/partition"), Value: []byte(next)} // and none of them is there
		view, err := b.router.View().WithMetadata([]record.KeyValue{row}, false, b.router.View().Upto+1)
		if err != nil {
			t.Fatal(err)
		}
		b.router.Set(view)
		b.system.Root().Send(b.coordinator, &messages.MetadataChanged{})
		b.pass(time.Second)
	}
	want := func(count string) {
		t.Helper()
		all := b.askAll("count")
		b.pass(time.Second)
		b.expect(all, count)
	}
	want("[a-live:2 b:2 c:1]")
	made := b.made
	deleted("2")
	if b.made != made {
		t.Errorf("nothing was deleted, and %d machines were made", b.made-made)
	}
	deleted("3")
	want("[a-live:1 b:1 c:1]")
	b.lead(false)
	deleted("4")
	b.lead(true)
	b.pass(time.Second)
	want("[a-live:1 b:0 c:1]")
}

// An actor that can't go because a record of it is under way goes later.
func TestIdleActorsGo(t *testing.T) {
	b := newBench(t, nil, "a/row")
	b.holds = true
	wrote := b.ask("a", "write one")
	b.pass(2 * idleFor)
	b.expect(wrote, "nothing")
	b.release()
	b.pass(2 * idleFor)
	b.expect(wrote, "write")
	if got := b.children(); len(got) > 0 {
		t.Fatalf("actors of %v, which is idle", got)
	}
	count := b.ask("a", "count")
	b.pass(time.Millisecond)
	b.expect(count, "a:2")
}

func (b *bench) lead(serving bool) {
	m := &messages.Leading{}
	if serving {
		m.Epoch = 2
	}
	b.system.Root().Send(b.coordinator, m)
}
