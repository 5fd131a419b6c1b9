package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/logstoretest"
	"troupe/partition/record"
)

// batchOf is a batch of one record.
func batchOf(t testing.TB, base kafka.Offset) record.Batch {
	t.Helper()
	w := record.Builder{}
	w.Add(record.Record{Timestamp: 1})
	b, err := w.Build()
	if err != nil {
		t.Fatal(err)
	}
	b.Stamp(base, 1)
	return b
}

// A replica of three goes on alone within its actor: it answers from then on, has what its log held, and is not
// disturbed by what was under way before. When it panics it comes back as one that is alone.
func TestGoingOnAlone(t *testing.T) {
	for seed := range uint64(20) {
		goOnAlone(t, seed)
	}
}

func goOnAlone(t *testing.T, seed uint64) {
	st := actors.NewStepper(seed, time.UnixMilli(1_000_000))
	fail := false
	system := actors.NewSystem(actors.Options{Incarnation: 1, Stepper: st, Rand: st.Rand(),
		Fault: func(kind, _ string, m any) {
			if q, ok := m.(*messages.Question); ok && kind == "partition" && fail {
				if _, ok := q.Body.(*partition.Produce); !ok {
					return
				}
				fail = false
				panic("a test wants it so")
			}
		}})
	store := logstoretest.NewMemory(func(sync func()) { st.AfterFunc(time.Millisecond, sync) })
	store.Append(&partition.Write{
		Partition: 5, Hard: &consensus.HardState{Term: 1, Commit: 1}, Sync: true, Done: func(error) {},
		Entries: []consensus.Entry{
			{Index: 1, Term: 1, Kind: consensus.Empty},
			{Index: 2, Term: 1, Kind: consensus.Batch, Data: batchOf(t, 0)},
			{Index: 3, Term: 1, Kind: consensus.Batch, Data: batchOf(t, 1)},
		},
	})
	replies, slot := map[uint64]*messages.Reply{}, uint64(0)
	var led *messages.Led
	tails := partition.NewTails(1 << 20)
	spawn := func(name string, f func(actor.Context)) *actor.PID {
		pid, err := system.Spawn(nil, actors.Kind{Name: name}, name, func() actor.Actor { return actor.ReceiveFunc(f) })
		if err != nil {
			t.Fatal(err)
		}
		return pid
	}
	client := spawn("client", func(ctx actor.Context) {
		if m, ok := ctx.Message().(*messages.Reply); ok {
			replies[m.Slot] = m
		}
	})
	directory := spawn("directory", func(ctx actor.Context) {
		if m, ok := ctx.Message().(*messages.Led); ok {
			led = m
		}
	})
	var pid *actor.PID
	spawn("parent", func(ctx actor.Context) {
		if _, ok := ctx.Message().(*actor.Started); ok {
			var err error
			pid, err = Spawn(ctx, Options{
				System: system, Store: store, Broker: 2, Directory: directory, RetainEvery: time.Hour,
				TickEvery: 50 * time.Millisecond,
				Members:   &topology.Members{Nodes: map[uint64]kafka.BrokerID{1: 1, 2: 2, 3: 3}, Voters: []uint64{2}},
				Router:    seeing(1),
				Partition: partition.Options{
					Number: 5, Name: kafka.TopicPartition{Topic: "orders"}, RaftID: 2, Founding: []uint64{1, 2, 3},
					Tails: tails, ElectionTicks: 12, HeartbeatTicks: 2,
					Config: partition.Config{
						SegmentBytes: 1 << 30, SegmentMillis: 1 << 60, RetentionBytes: -1, RetentionMillis: -1,
						MinInsyncReplicas: 1, ProducerExpiry: time.Hour,
					},
				},
			})
			if err != nil {
				t.Error(err)
			}
		}
	})
	until := untilOn(t, st)
	send := func(message func(messages.ReplyTo) any) uint64 {
		slot++
		system.Root().Send(pid, message(messages.ReplyTo{PID: client, Slot: slot}))
		return slot
	}
	answer := func(slot uint64) *messages.Reply {
		t.Helper()
		until("an answer", func() bool { return replies[slot] != nil })
		return replies[slot]
	}
	survey := func() *messages.Reply {
		t.Helper()
		return answer(send(func(to messages.ReplyTo) any { return messages.Ask(partition.SurveyReplica{}, to) }))
	}
	produce := func(to messages.ReplyTo) any {
		return messages.Ask(partition.Produce{Batch: batchOf(t, 0), Acks: kafka.AcksAll}, to)
	}
	goOn := func(there ...uint64) func(messages.ReplyTo) any {
		return func(to messages.ReplyTo) any { return &messages.RecoverReplica{Reachable: there, Reply: to} }
	}
	until("the replica is there", func() bool { return pid != nil })
	after := func(d time.Duration) {
		t.Helper()
		end := st.Now().Add(d)
		until("time passes", func() bool { return st.Now().After(end) })
	}
	after(time.Second) // it is loaded
	if s := survey().Value.(*partition.Survey); s.Leader != 0 || s.HighWatermark != 0 || s.LogEnd != 2 || s.Last != 3 {
		t.Errorf("it says of itself %+v", *s)
	}
	if a := answer(send(goOn(3))); !errors.Is(a.Err, kerr.ElectionNotNeeded) {
		t.Errorf("with two of three there it answers %v, %v", a.Value, a.Err)
	}
	after(5 * time.Second) // it has asked for votes
	parked := send(produce)
	recovered, meanwhile, again := send(goOn()), send(produce), send(goOn())
	s, ok := answer(recovered).Value.(*partition.Survey)
	if !ok || s.HighWatermark != 2 || s.LogEnd != 2 || len(s.Voters) != 1 {
		t.Fatalf("it went on: %+v, %v", answer(recovered).Value, answer(recovered).Err)
	}
	for name, slot := range map[string]uint64{
		"what came before": parked, "what came while it was loaded": meanwhile, "another recovery": again,
	} {
		if answer(slot).Err == nil {
			t.Errorf("%s is answered with %v", name, answer(slot).Value)
		}
	}
	until("it leads", func() bool { return led != nil && led.Leader.Replica != nil })
	if led.Leader.Epoch < consensus.RecoveredTerms {
		t.Errorf("it leads in epoch %d", led.Leader.Epoch)
	}
	if a := answer(send(produce)); a.Err != nil || a.Value.(*partition.Produced).BaseOffset != 2 {
		t.Fatalf("it appends: %+v, %v", a.Value, a.Err)
	}
	if a := answer(send(goOn())); !errors.Is(a.Err, kerr.ElectionNotNeeded) {
		t.Errorf("where it leads it answers %v, %v", a.Value, a.Err)
	}

	fail, led = true, nil
	if a := answer(send(produce)); a.Err == nil {
		t.Error("a record at which it panicked is acknowledged")
	}
	until("it leads again", func() bool { return led != nil && led.Leader.Replica != nil })
	if a := answer(send(produce)); a.Err != nil || a.Value.(*partition.Produced).BaseOffset != 3 {
		t.Errorf("after a panic it appends: %+v, %v", a.Value, a.Err)
	}
	system.Root().Stop(pid)
	until("it gives its memory back", func() bool { return tails.Used() == 0 })
}

// A replica that was given up takes no part any more, from when it hears of it on: whether that is while it runs, or
// when it is made of what such a replica has left. It says what it holds, as the one that its node is to have, and goes
// on alone where an operator has it do so after all. The one that went on, and what comes after that, are not touched.
func TestGivenUpReplica(t *testing.T) {
	const since = 50_001
	for _, test := range []struct {
		name    string
		raftID  uint64
		since   consensus.Term // of the recovery that the log has gone through which the store holds
		givenUp bool
	}{
		{"it was given up", 2, 0, true},
		{"what a replica has left that was given up", 4, 0, true},
		{"what has gone through another recovery", 4, since + 1, true},
		{"the one that went on", 1, 0, false},
		{"what is of after it", 4, since, false},
	} {
		for _, while := range []string{"it runs", "it is loaded"} {
			t.Run(test.name+" while "+while, func(t *testing.T) {
				st := actors.NewStepper(1, time.UnixMilli(1_000_000))
				fail := false
				system := actors.NewSystem(actors.Options{Incarnation: 1, Stepper: st, Rand: st.Rand(),
					Fault: func(kind, _ string, m any) {
						if _, ok := m.(*messages.Question); ok && fail && kind == "partition" {
							fail = false
							panic("a test wants it so")
						}
					}})
				store := logstoretest.NewMemory(func(sync func()) { st.AfterFunc(time.Millisecond, sync) })
				store.Append(&partition.Write{
					Partition: 5, Sync: true, Done: func(error) {},
					Hard: &consensus.HardState{
						Term: max(1, test.since), Commit: 1, Replica: test.raftID, Since: test.since,
					},
					Entries: []consensus.Entry{{Index: 1, Term: max(1, test.since), Kind: consensus.Empty}},
				})
				var answer *messages.Reply
				var said *messages.GivenUp
				var led *messages.Led
				var pid *actor.PID
				members := &topology.Members{
					Nodes: map[uint64]kafka.BrokerID{1: 1, 4: 2, 5: 3}, Survivor: 1, Since: since,
				}
				before := members
				if while == "it runs" {
					before = &topology.Members{Nodes: map[uint64]kafka.BrokerID{1: 1, 2: 2, 3: 3}, Since: test.since}
				}
				if _, err := system.Spawn(nil, actors.Kind{Name: "parent"}, "parent", func() actor.Actor {
					return actor.ReceiveFunc(func(ctx actor.Context) {
						switch m := ctx.Message().(type) {
						case *actor.Started:
							var err error
							if pid, err = Spawn(ctx, Options{
								System: system, Store: store, Broker: 2, Directory: ctx.Self(), RetainEvery: time.Hour,
								TickEvery: 50 * time.Millisecond, Members: before, Router: seeing(3),
								MembersAndConfig: func() (*topology.Members, partition.Config) {
									return members, partition.Config{}
								},
								Partition: partition.Options{
									Number: 5, Name: kafka.TopicPartition{Topic: "orders"}, RaftID: test.raftID,
									Founding: []uint64{1, 2, 3}, Tails: partition.NewTails(1 << 20),
									ElectionTicks: 12, HeartbeatTicks: 2,
								},
							}); err != nil {
								t.Error(err)
							}
						case *messages.Reply:
							answer = m
						case *messages.GivenUp:
							said = m
						case *messages.Led:
							led = m
						}
					})
				}); err != nil {
					t.Fatal(err)
				}
				parent := system.Actors().NewLocalPID(actors.TopName("parent", 1))
				until := func(holds func() bool) {
					t.Helper()
					if !st.Run(holds, 20_000) {
						t.Fatal("never")
					}
				}
				after := func(d time.Duration) {
					t.Helper()
					passed := false
					st.AfterFunc(d, func() { passed = true })
					until(func() bool { return passed })
				}
				after(2 * time.Second)
				system.Root().Send(pid, &messages.Look{})
				after(2 * time.Second)
				survey := func() {
					t.Helper()
					answer = nil
					system.Root().Send(pid, messages.Ask(partition.SurveyReplica{}, messages.ReplyTo{PID: parent}))
					until(func() bool { return answer != nil })
				}
				fail = true
				if survey(); !errors.Is(answer.Err, kerr.CoordinatorLoadInProgress) {
					t.Errorf("where it panics it answers %+v, %v", answer.Value, answer.Err)
				}
				after(2 * time.Second)
				survey()
				id := test.raftID
				if test.givenUp {
					id = 4
				}
				if s, ok := answer.Value.(*partition.Survey); !ok || s.RaftID != id || test.givenUp && s.Follows() {
					t.Errorf("it answers %+v, %v", answer.Value, answer.Err)
				}
				if (said != nil) != test.givenUp || said != nil && (said.Number != 5 || !said.Replica.Equal(pid)) {
					t.Errorf("its parent has heard %+v", said)
				}
				if stored, err := store.Load(5); err != nil || test.givenUp && stored.Hard.Since != test.since {
					t.Errorf("its term is %d, %v", stored.Hard.Term, err)
				}
				if test.givenUp {
					nodes := map[uint64]kafka.BrokerID{4: 2, 6: 1, 7: 3}
					members = &topology.Members{Nodes: nodes, Survivor: 4, Since: 2 * since}
					system.Root().Send(pid, &messages.Look{})
					answer = nil
					system.Root().Send(pid, &messages.RecoverReplica{Reply: messages.ReplyTo{PID: parent}})
					until(func() bool { return answer != nil && led != nil })
					l := led.Leader
					if answer.Err != nil || l.Epoch < 2*since || !slices.Equal(l.Voters, []uint64{4}) {
						t.Errorf("it goes on after all: %v, and leads: %+v", answer.Err, l)
					}
				}
				system.Root().Stop(pid)
				after(time.Second)
			})
		}
	}
}
