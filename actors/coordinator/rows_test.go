package coordinator

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/logstoretest"
	"troupe/partition/record"
)

// A crash between the move of the log start and the snapshot that stands for what lies below it loses no row that was
// acknowledged.
func TestCrashBeforeTheSnapshot(t *testing.T) {
	for seed := range uint64(20) {
		g := newRig(t, seed)
		g.segmentBytes = 400
		g.change = func(o *Options) { o.SnapshotRecords = 20 }
		crash := false
		g.fault = func(kind string, m any) {
			if _, ok := m.(*messages.Snapshot); ok && kind == "partition" {
				crash = true
			}
		}
		g.start(1)
		sent := uint64(0)
		for !crash {
			sent++
			g.send(sent, fmt.Sprintf("key%02d=value", sent))
			for range 12 {
				if crash {
					break
				}
				g.st.Step()
			}
		}
		g.st.Kill(g.sys)
		acknowledged := 0
		for i := range sent {
			if r := g.replies[i+1]; r != nil && r.Err == nil {
				acknowledged++
			}
		}
		g.store = g.store.Crash(rand.New(rand.NewPCG(seed, 1)), g.disk)
		g.use, g.fault = nil, nil
		g.start(2)
		if n := g.ask(1000, "count").Value.(int); n < acknowledged {
			t.Errorf("seed %d: %d rows were acknowledged, %d are there", seed, acknowledged, n)
		}
	}
}

// Keys whose rows are gone when the rows are read anew are gone as well, but for those with actors.
func TestKeysThatAreGoneAfterReload(t *testing.T) {
	rows := map[string][]byte{"k": []byte("v")}
	c := &coordinator{o: Options{Kind: Kind{KeyOf: func(k []byte) (string, bool) { return string(k), true }}},
		keys: map[string]*owner{
			"gone": {key: "gone", rows: maps.Clone(rows)},
			"busy": {key: "busy", rows: maps.Clone(rows), child: actor.NewPID("", "busy")},
			"k":    {key: "k", rows: maps.Clone(rows)},
		}}
	c.take(&loadedRows{rows: []record.KeyValue{{Key: []byte("k"), Value: []byte("w")}}})
	if c.keys["gone"] != nil || c.keys["busy"] == nil || string(c.keys["k"].rows["k"]) != "w" {
		t.Errorf("these are left: %v", c.keys)
	}
}

// onceAt has the coordinator panic the first time that it is handed a message that is as wanted.
func (g *rig) onceAt(wanted func(m any) bool) {
	done := false
	g.fault = func(kind string, m any) {
		if kind == "coordinator" && !done && wanted(m) {
			done = true
			panic("sabotage")
		}
	}
}

func isRequest(body string) func(any) bool {
	return func(m any) bool {
		c, ok := m.(*messages.Coordinate)
		return ok && c.Body == body
	}
}

func TestPanicBeforeTheSnapshot(t *testing.T) {
	g := newRig(t, 1)
	g.segmentBytes = 400
	g.change = func(o *Options) { o.SnapshotRecords = 20 }
	g.onceAt(func(m any) bool { _, ok := m.(*messages.SnapshotDue); return ok })
	g.start(1)
	for i := range uint64(20) {
		g.ask(i+1, fmt.Sprintf("key%02d=value", i))
	}
	g.pass(time.Second)
	if r := g.ask(1000, "count"); r.Value != 20 {
		t.Fatalf("20 rows were acknowledged, after the panic there are %v (%v)", r.Value, r.Err)
	}
}

// lateSnapshot has a snapshot become durable just when a coordinator has read the chunks of the one before, and not the
// log yet.
type lateSnapshot struct {
	*logstoretest.Memory
	waiting []*partition.Write
}

func (s *lateSnapshot) Append(w *partition.Write) {
	if w.Snapshot != nil || len(s.waiting) > 0 {
		s.waiting = append(s.waiting, w)
		return
	}
	s.Memory.Append(w)
}

func (s *lateSnapshot) Chunks(p kafka.PartitionNumber, yield func([]byte) error) error {
	err := s.Memory.Chunks(p, yield)
	for _, w := range s.waiting {
		s.Memory.Append(w)
	}
	s.waiting = nil
	_, _ = s.Memory.Partitions() // which has it write all
	return err
}

// A coordinator that panics when it has handed over a snapshot reads its rows while that takes the place of the log.
func TestPanicAfterTheSnapshot(t *testing.T) {
	g := newRig(t, 1)
	g.segmentBytes = 400
	g.change = func(o *Options) { o.SnapshotRecords = 20 }
	g.onceAt(isRequest("panic"))
	s := &lateSnapshot{Memory: g.store}
	g.use = s
	g.start(1)
	for i := range uint64(20) {
		g.ask(i+1, fmt.Sprintf("key%02d=value", i))
	}
	g.until("a snapshot is written", func() bool { return len(s.waiting) > 0 })
	g.send(100, "panic")
	g.until("it is durable", func() bool { return len(s.waiting) == 0 })
	g.pass(time.Second)
	if r := g.ask(1000, "count"); r.Value != 20 {
		t.Fatalf("20 rows were acknowledged, after the panic there are %v (%v)", r.Value, r.Err)
	}
}

// lateDeletion has what a snapshot stands for deleted when a reader has had its first batch, and not the next one yet.
type lateDeletion struct {
	*logstoretest.Memory
	first record.Batch // of the log
}

func (s *lateDeletion) Append(w *partition.Write) {
	for _, e := range w.Entries {
		if e.Kind == consensus.Batch && s.first == nil {
			s.first = record.Batch(e.Data)
		}
	}
	s.Memory.Append(w)
}

func (s *lateDeletion) Read(
	p kafka.PartitionNumber, from, to kafka.Offset, maxBytes int, dst []byte,
) ([]byte, error) {
	if from < s.first.NextOffset() {
		return append(dst, s.first...), nil
	}
	return s.Memory.Read(p, from, to, maxBytes, dst)
}

// The log before a snapshot is deleted some time after that is durable. Rows that are read just then are no older ones.
func TestRowsWhileTheLogIsDeleted(t *testing.T) {
	g := newRig(t, 1)
	g.segmentBytes = 400
	g.change = func(o *Options) { o.SnapshotRecords = 20 }
	s := &lateDeletion{Memory: g.store}
	g.use = s
	g.start(1)
	g.ask(1, "key=old")
	g.ask(2, "key=new")
	for i := range uint64(30) {
		g.ask(i+3, fmt.Sprintf("key%02d=value", i))
	}
	g.until("a snapshot is durable", func() bool {
		of, _, err := s.Chunk(1, 0)
		return of.Index > 0 && err == nil
	})
	rows, err := read(s, 1, 32)
	if err != nil {
		t.Fatal(err)
	}
	newest := map[string]string{}
	for _, kv := range rows {
		newest[string(kv.Key)] = string(kv.Value)
	}
	if len(newest) != 31 || newest["key"] != "new" {
		t.Errorf("there are %d keys instead of 31, and the newest value of one is %q", len(newest), newest["key"])
	}
}

// A snapshot of the leader's is durable before the replica knows, and takes the place of a log that ends before it. Its
// rows are not those of that end: they would be told as such, and taken back by what was applied meanwhile.
func TestRowsOfALaterSnapshot(t *testing.T) {
	g := newRig(t, 1)
	g.segmentBytes = 400
	g.change = func(o *Options) { o.SnapshotRecords = 20 }
	g.start(1)
	for i := range uint64(30) {
		g.ask(i+1, fmt.Sprintf("key%02d=value", i))
	}
	w := &partition.Write{Partition: 1, Reset: true, Sync: true, Done: func(error) {}}
	g.until("a snapshot is durable", func() bool {
		of, chunk, err := g.store.Chunk(1, 0)
		w.Snapshot, w.Chunks = &of, [][]byte{chunk}
		return of.Index > 0 && err == nil
	})
	behind := logstoretest.NewMemory(g.disk)
	behind.Append(w)
	_, _ = behind.Partitions() // which has it write all
	if rows, err := read(behind, 1, 5); !errors.Is(err, errNotThereYet) {
		t.Errorf("of a log that ends at offset 5 there are %d rows (%v)", len(rows), err)
	}
}

// single keeps writes back while it is told to, and gives them to the store one by one.
type single struct {
	*logstoretest.Memory
	waiting []*partition.Write
	hold    bool
}

func (s *single) Append(w *partition.Write) {
	if s.hold {
		s.waiting = append(s.waiting, w)
		return
	}
	s.Memory.Append(w)
}

// The replica's answer to what an earlier incarnation proposed is none to what this one has proposed.
func TestAnswerToAnEarlierIncarnation(t *testing.T) {
	g := newRig(t, 1)
	g.onceAt(isRequest("panic"))
	s := &single{Memory: g.store}
	g.use = s
	g.start(1)
	s.hold = true
	g.send(1, "a=1")
	g.pass(10 * time.Millisecond)
	g.send(2, "panic")
	g.pass(200 * time.Millisecond)
	g.send(3, "b=2") // to the new incarnation
	g.pass(10 * time.Millisecond)
	if len(s.waiting) == 0 || g.replies[3] != nil && g.replies[3].Err == nil {
		t.Fatalf("%d writes wait, b=2 is answered with %+v", len(s.waiting), g.replies[3])
	}
	s.Memory.Append(s.waiting[0]) // a=1 becomes durable, b=2 does not
	g.pass(10 * time.Millisecond)
	if r := g.replies[3]; r != nil && r.Err == nil {
		t.Fatalf("b=2 is acknowledged, and not on disk: %+v", r)
	}
}

// A machine is not made from rows that lack what an earlier incarnation of the coordinator has on its way.
func TestProposalsOfAnEarlierIncarnation(t *testing.T) {
	g := newRig(t, 1)
	g.onceAt(isRequest("panic"))
	g.start(1)
	g.ask(1, "warm=1")
	g.pass(10 * time.Millisecond) // else a=1 becomes durable with what the disk still has to do
	g.hold = true                 // the disk is slow
	g.send(2, "a=1")
	g.pass(10 * time.Millisecond)
	g.send(3, "panic")
	g.pass(200 * time.Millisecond)
	g.send(4, "count")
	g.pass(10 * time.Millisecond)
	if r := g.replies[2]; r == nil || r.Err == nil {
		t.Fatalf("a=1 is to be on its way when the coordinator panics; it is answered with %+v", r)
	}
	g.release()
	g.pass(50 * time.Millisecond)
	if r := g.ask(5, "count"); r.Value != 2 {
		t.Fatalf("the log holds warm and a; the machine has %+v", r)
	}
}

// A version before this one says of rows from a snapshot of state format 2 that they are from the high watermark,
// though they may be from before ("from no later, which is what counts"), and sends them so to a follower. What the log
// says from its beginning on has to be read.
func TestRowsThatAnOlderLeaderDated(t *testing.T) {
	var run func()
	store := logstoretest.NewMemory(func(f func()) { run = f })
	state := []byte{4}
	state = binary.AppendUvarint(state, 1) // applied
	state = binary.AppendVarint(state, 4)  // high watermark
	state = binary.AppendVarint(state, 4)  // log start
	state = append(state, make([]byte, 1+3+6+1+4+1+1)...)
	state = binary.AppendVarint(state, 8) // rows: said to be from offset 8, and really from 6
	state = append(state, 0)              // print
	w := &partition.Write{
		Partition: 1, Snapshot: &partition.Snapshot{Index: 1, Term: 1, State: state}, Chunks: [][]byte{{}}, Reset: true,
		Sync: true,
	}
	for o := kafka.Offset(4); o < 9; o++ {
		var b record.Builder
		b.Add(record.Record{Key: []byte{'k', '0' + byte(o)}, Value: []byte("v")})
		batch, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		batch.Stamp(o, 1)
		w.Entries = append(w.Entries, consensus.Entry{
			Index: consensus.Index(o - 2), Term: 1, Kind: consensus.Batch, Data: batch,
		})
	}
	store.Append(w)
	run()
	rows, err := read(store, 1, 9)
	if err != nil {
		t.Fatal(err)
	}
	for _, kv := range rows {
		if string(kv.Key) == "k6" {
			return
		}
	}
	t.Errorf("the row k6, committed at offset 6, is lost: of %d rows", len(rows))
}
