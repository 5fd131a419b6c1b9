package logstore

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/logstoretest"
	"troupe/partition/logstore/recordlog"
	"troupe/partition/record"
)

const modelPartitions = 4

// A model is what a store should hold. It is never changed: an operation makes another one.
type model map[kafka.PartitionNumber]modelLog

type modelLog struct {
	hard     partition.HardStateOf
	snapshot partition.Snapshot
	chunks   [][]byte
	entries  []consensus.Entry // after the snapshot
	start    kafka.Offset      // of the first batch after the snapshot
}

func (l *modelLog) last() consensus.Index { return l.snapshot.Index + consensus.Index(len(l.entries)) }

// endOf returns the offset after the first n entries.
func (l *modelLog) endOf(n int) kafka.Offset {
	for _, e := range slices.Backward(l.entries[:n]) {
		if e.Kind == consensus.Batch {
			return record.Batch(e.Data).NextOffset()
		}
	}
	return l.start
}

// randomWrite returns a write for the log, and changes the log by it.
func (l *modelLog) randomWrite(t *testing.T, r *rand.Rand, p kafka.PartitionNumber) *partition.Write {
	w, hard := &partition.Write{Partition: p}, l.hard.HardState
	switch n := r.IntN(40); {
	case n < int(p)-1: // retention, which is the shorter the higher the number is
		gone := r.IntN(len(l.entries) + 1)
		if l.start = l.endOf(gone); gone > 0 {
			l.snapshot.Index, l.snapshot.Term = l.entries[gone-1].Index, l.entries[gone-1].Term
		}
		l.entries = l.entries[gone:]
		l.takeSnapshot(r, w)
	case n == 10 && p > 1 && r.IntN(4) == 0: // a leader's snapshot, before or after the end of the log
		hard.Term++
		l.snapshot.Index += consensus.Index(1 + r.IntN(2*len(l.entries)+1))
		l.snapshot.Term, l.start, l.entries, w.Reset = hard.Term, l.endOf(len(l.entries)), nil, true
		l.takeSnapshot(r, w)
	case n == 11:
		hard.Term, hard.Vote = hard.Term+1, r.Uint64()
	case n < 15: // another leader replaces the end
		hard.Term++
		l.entries = l.entries[:max(0, len(l.entries)-r.IntN(12))]
		l.appendEntries(t, r, w, hard.Term)
	default:
		hard.Commit = l.last()
		l.appendEntries(t, r, w, hard.Term)
	}
	if hard != l.hard.HardState || !l.hard.Known {
		w.Hard, l.hard = &hard, partition.HardStateOf{HardState: hard, Known: true}
	}
	return w
}

func (l *modelLog) takeSnapshot(r *rand.Rand, w *partition.Write) {
	l.snapshot.State, l.chunks = fmt.Append(nil, "state ", r.Uint32()), nil
	for range r.IntN(3) {
		l.chunks = append(l.chunks, bytes.Repeat([]byte{byte(r.Uint32())}, 1+r.IntN(5000)))
	}
	w.Snapshot, w.Chunks = new(l.snapshot), l.chunks
}

func (l *modelLog) appendEntries(t *testing.T, r *rand.Rand, w *partition.Write, term consensus.Term) {
	for range 1 + r.IntN(4) {
		e := consensus.Entry{Index: l.last() + 1, Term: term, Kind: consensus.Batch}
		switch n := r.IntN(100); {
		case n < 5:
			e.Kind = consensus.Empty
		case n < 15:
			e.Kind, e.Data = consensus.Command, fmt.Append(nil, "command ", r.Uint32())
		case n == 15: // more than a file has
			e.Data = logstoretest.Batch(t, l.endOf(len(l.entries)), 1, 70_000)
		default:
			e.Data = logstoretest.Batch(t, l.endOf(len(l.entries)), 1+r.IntN(3), r.IntN(1500))
		}
		l.entries, w.Entries = append(slices.Clip(l.entries), e), append(w.Entries, e)
	}
}

// compare returns how a store differs from the model.
func (m model) compare(s *Store, r *rand.Rand) error {
	for p := kafka.PartitionNumber(1); p <= modelPartitions; p++ {
		l := m[p]
		if err := cmp.Or(l.compareLog(s, p), l.compareRecords(s, p, r)); err != nil {
			return fmt.Errorf("partition %d: %w", p, err)
		}
	}
	if got, err := s.Partitions(); err != nil || !slices.Equal(got, slices.Sorted(maps.Keys(m))) {
		return fmt.Errorf("it has partitions %v, %v", got, err)
	}
	return nil
}

func (l *modelLog) compareLog(s *Store, p kafka.PartitionNumber) error {
	got, err := s.Load(p)
	if err != nil {
		return err
	}
	if got.Hard != l.hard || got.Last != l.last() || got.Snapshot.Index != l.snapshot.Index ||
		got.Snapshot.Term != l.snapshot.Term || !bytes.Equal(got.Snapshot.State, l.snapshot.State) {
		return fmt.Errorf("it has %+v, want %+v and %+v up to entry %d", got, l.hard, l.snapshot, l.last())
	}
	var chunks [][]byte
	if err := s.Chunks(p, func(c []byte) error { chunks = append(chunks, c); return nil }); err != nil {
		return err
	}
	entries, err := s.Entries(p, l.snapshot.Index+1, l.last()+1, 1<<30)
	isSame := func(a, b consensus.Entry) bool {
		return a.Index == b.Index && a.Term == b.Term && a.Kind == b.Kind && bytes.Equal(a.Data, b.Data)
	}
	if err == nil &&
		!(slices.EqualFunc(entries, l.entries, isSame) && slices.EqualFunc(chunks, l.chunks, bytes.Equal)) {
		err = errors.New("it has other entries or chunks")
	}
	return err
}

func (l *modelLog) compareRecords(s *Store, p kafka.PartitionNumber, r *rand.Rand) error {
	end := l.endOf(len(l.entries))
	from := l.start + kafka.Offset(r.Int64N(int64(end-l.start)+1))
	to, maxBytes, ts := from+1+kafka.Offset(r.IntN(100)), r.IntN(50_000), int64(from)+r.Int64N(100)
	var want []byte
	isFull, latest := false, to
	for _, e := range l.entries {
		if b := record.Batch(e.Data); e.Kind == consensus.Batch && b.NextOffset() > from && b.BaseOffset() < to {
			if isFull = isFull || len(want) > 0 && len(want)+len(b) > maxBytes; !isFull {
				want = append(want, b...)
			}
			if b.MaxTimestamp() >= ts {
				latest = min(latest, max(from, b.BaseOffset()))
			}
		}
	}
	if got, err := s.Read(p, from, to, maxBytes, nil); err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("of [%d, %d) it reads %d bytes, want %d: %v", from, to, len(got), len(want), err)
	}
	if got, err := s.SeekTimestamp(p, from, to, ts); err != nil || got < from || got > latest {
		return fmt.Errorf("it looks for timestamp %d in [%d, %d) at %d, want %d at most: %v",
			ts, from, to, got, latest, err)
	}
	return nil
}

// A crash is a disk as a loss of power has left it, and what the store on it may hold.
type crash struct {
	disk          *vfs.MemFS
	before, after model
	at            string
}

// A crashingDisk notes what a crash would leave before some of the operations that change it.
type crashingDisk struct {
	vfs.FS
	mu      sync.Mutex
	next    crash   // but for the disk and the operation
	share   float64 // of the operations
	crashes []crash
}

func newCrashingDisk(mem *vfs.MemFS, seed uint64) *crashingDisk {
	d, r := &crashingDisk{}, rand.New(rand.NewPCG(seed, 1))
	d.FS = errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		d.mu.Lock()
		defer d.mu.Unlock()
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileClose && r.Float64() < d.share {
			c, survives := d.next, []int{0, 100, 50}
			// Pebble counts on the names of a new manifest and of its marker to reach the disk in their order.
			if strings.HasPrefix(op.Path, "data/"+indexDir) && !strings.HasSuffix(op.Path, ".log") {
				survives = survives[:2]
			}
			c.disk = mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: survives[r.IntN(len(survives))], RNG: r})
			c.at = fmt.Sprintf("%s, before operation %d on %s", c.at, op.Kind, op.Path)
			d.crashes = append(d.crashes, c)
		}
		return nil
	}))
	return d
}

// during has crashes noted while something takes the store from one model to another.
func (d *crashingDisk) during(c crash, share float64, do func()) []crash {
	d.mu.Lock()
	d.next, d.share = c, share
	d.mu.Unlock()
	do()
	d.mu.Lock()
	defer d.mu.Unlock()
	crashes := d.crashes
	d.crashes, d.share = nil, 0
	return crashes
}

// A history is random operations on a store, beside a model.
type history struct {
	t     *testing.T
	r     *rand.Rand
	store *Store
	disk  *crashingDisk
	model model
	// The share of a disk's operations before which it crashes: in a write, and in all else.
	inWrites, elsewhere float64
	hasOld              bool // the folder was of an earlier format, so that its index may not be made anew
	crashes, copies     int
	staysUp             bool // it never goes on with what a crash has left
}

// start opens the store on what a crash has left. It returns the crashes of that start.
func (h *history) start(c crash, share float64, reindex bool) (*Store, *crashingDisk, model, []crash) {
	h.t.Helper()
	disk := newCrashingDisk(c.disk, h.r.Uint64())
	o := small(disk.FS)
	o.Reindex = reindex
	var s *Store
	var err error
	c.at += ", then in the start"
	again := disk.during(c, share, func() { s, err = Open(o) })
	if err != nil {
		h.t.Fatalf("%s (reindex %v): %v", c.at, reindex, err)
	}
	is := c.after
	if is.compare(s, h.r) != nil {
		is = c.before
		if err := is.compare(s, h.r); err != nil {
			h.t.Fatalf("%s (reindex %v): %v\nor else %v", c.at, reindex, err, c.after.compare(s, h.r))
		}
	}
	return s, disk, is, again
}

// do runs an operation that leads to a model, and starts a store on each of its crashes. Some of these starts make
// the index anew, and some crash in their turn. Now and then the history goes on from a crash.
func (h *history) do(what string, after model, share float64, operation func() error) {
	h.t.Helper()
	var err error
	crashes := h.disk.during(crash{before: h.model, after: after, at: what}, share, func() { err = operation() })
	if h.model = after; err != nil {
		h.t.Fatalf("%s: %v", what, err)
	}
	for i := 0; i < len(crashes); i++ {
		inStart := 0.0
		if i == 0 && h.r.IntN(8) == 0 {
			inStart = h.elsewhere
		}
		s, disk, is, again := h.start(crashes[i], inStart, !h.hasOld && h.r.IntN(4) == 0)
		crashes, h.crashes = append(crashes, again...), h.crashes+1
		if !h.staysUp && h.r.IntN(20) == 0 {
			s, h.store, h.disk, h.model = h.store, s, disk, is
		}
		if err := s.Close(); err != nil {
			h.t.Fatal(err)
		}
	}
}

func (h *history) step() {
	p, after := kafka.PartitionNumber(1+h.r.IntN(modelPartitions)), maps.Clone(h.model)
	switch n := h.r.IntN(200); {
	case n < 6:
		h.pretendFetches()
		h.do("cleaning", after, h.elsewhere, func() error { return h.store.Clean(h.t.Context()) })
		if err := h.model.compare(h.store, h.r); err != nil {
			h.t.Fatal("after cleaning: ", err)
		}
		h.copies = max(h.copies, len(h.store.records.Files(1)))
	case n == 6:
		h.do("a restart", after, h.elsewhere, func() (err error) {
			if err := h.store.Close(); err != nil {
				return err
			}
			h.store, err = Open(small(h.disk.FS))
			return err
		})
	case n == 8 && len(after[p].entries) > 0:
		copies := after[p].entries[h.r.IntN(len(after[p].entries)):]
		h.do("mending", after, h.elsewhere, func() error { return h.store.Mend(p, copies) })
	case n == 7:
		delete(after, p)
		h.do("a drop", after, h.elsewhere, func() error {
			h.store.Drop(p, nil)
			return h.store.await()
		})
	default:
		l := after[p]
		w := l.randomWrite(h.t, h.r, p)
		after[p] = l
		h.do("a write", after, h.inWrites, func() error {
			h.store.Append(w)
			return h.store.await()
		})
	}
}

// pretendFetches has the cleaner sort some files, if they are scattered.
func (h *history) pretendFetches() {
	for _, f := range h.store.records.Files(0) {
		if h.r.IntN(2) == 0 {
			h.store.cleaner.fetched.note(h.store.records, slices.Repeat([]recordlog.Place{{Position: f.Base}}, 256))
		}
	}
}

func runHistory(t *testing.T, seed uint64, steps int, inWrites, elsewhere float64) *history {
	mem := vfs.NewCrashableMem()
	h := &history{t: t, r: rand.New(rand.NewPCG(seed, 0)), inWrites: inWrites, elsewhere: elsewhere}
	h.store, h.disk, h.model, _ = h.start(crash{disk: mem, before: model{}, after: model{}}, 0, false)
	for range steps {
		h.step()
	}
	if err := errors.Join(h.model.compare(h.store, h.r), h.store.Close()); err != nil {
		t.Fatal(err)
	}
	return h
}

// Whatever operation of the disk a crash comes before, in cleaning, in the reuse of a file or in a start, the store
// holds what it held, and an index that is made anew says the same.
func TestCrashAtEveryWriteOfCleaning(t *testing.T) {
	h := runHistory(t, 1, 400, 0.05, 1)
	if t.Logf("%d crashes", h.crashes); h.copies == 0 {
		t.Error("nothing was copied")
	}
}

// The same for files that are sorted, and whose space is then used again.
func TestCrashAtEveryWriteOfSorting(t *testing.T) {
	const partitions = 40
	h := &history{t: t, r: rand.New(rand.NewPCG(1, 0)), staysUp: true}
	h.store, h.disk, h.model, _ = h.start(crash{disk: vfs.NewCrashableMem(), before: model{}, after: model{}}, 0, false)
	defer func() { h.store.Close() }()
	writeRound := func(share float64, bytes int) {
		for p := kafka.PartitionNumber(1); p <= partitions; p++ {
			after := maps.Clone(h.model)
			l := after[p]
			entries := []consensus.Entry{batchAt(t, l.last()+1, bytes)}
			l.entries, l.hard.Known = append(slices.Clip(l.entries), entries...), true
			after[p] = l
			h.do("a write", after, share, func() error {
				h.store.Append(&partition.Write{Partition: p, Entries: entries, Hard: &l.hard.HardState})
				return h.store.await()
			})
		}
	}
	for range 20 {
		writeRound(0, 80)
	}
	for _, f := range h.store.records.Files(0) {
		h.store.cleaner.fetched.note(h.store.records, slices.Repeat([]recordlog.Place{{Position: f.Base}}, 256))
	}
	for range 2 {
		h.do("sorting", h.model, 1, func() error { return h.store.Clean(t.Context()) })
	}
	spares := func() int {
		names, _ := h.disk.FS.List("data/records")
		return len(slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, "spare-") }))
	}
	before := spares()
	if writeRound(1, 2000); generationsOf(t, h.store, 3) == 0 || spares() >= before {
		t.Errorf("partition 3 is in generation %d; of %d spares %d are left",
			generationsOf(t, h.store, 3), before, spares())
	}
}

// Random operations and crashes, against a model. MODEL_MINUTES has it go on with one seed after the other, and
// MODEL_SEED names the first. A seed repeats the operations, but not the moments of the store's own goroutines.
func TestModel(t *testing.T) {
	minutes, _ := strconv.Atoi(os.Getenv("MODEL_MINUTES"))
	first, _ := strconv.ParseUint(cmp.Or(os.Getenv("MODEL_SEED"), "2"), 10, 64)
	end, seed, crashes := time.Now().Add(time.Duration(minutes)*time.Minute), first, 0
	for ; !t.Failed() && (seed == first || time.Now().Before(end)); seed++ {
		t.Run(fmt.Sprint("MODEL_SEED=", seed), func(t *testing.T) {
			crashes += runHistory(t, seed, 3000, 0.02, 0.03).crashes
		})
	}
	t.Logf("seeds %d to %d, %d crashes", first, seed-1, crashes)
}

// Readers, writers and the cleaner work side by side. No reader meets a file that was freed or used again.
func TestReadersBesideTheCleaner(t *testing.T) {
	for name, disk := range disks {
		t.Run(name, func(t *testing.T) {
			o := disk(t)
			o.CleanEvery = time.Millisecond
			s := open(t, o)
			defer s.Close()
			writeBatches(t, s, 1, 1, 1, 500)
			done := make(chan struct{})
			var readers sync.WaitGroup
			for range 2 {
				readers.Go(func() {
					for {
						select {
						case <-done:
							return
						default:
						}
						if _, err := s.Read(1, 0, 1<<40, 1<<30, nil); err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
			for i := consensus.Index(1); i <= 150; i++ {
				writeBatches(t, s, 1, i+1, i+1, 500)
				writeBatches(t, s, 2, i, i, 15_000)
				letGo(t, s, 2, i)
			}
			close(done)
			readers.Wait()
			expectBatches(t, s, 1, 1, 151)
		})
	}
}
