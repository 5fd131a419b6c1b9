package logstore

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
	"troupe/partition/record"
)

// expectBatches reads what writeBatches has written.
func expectBatches(t *testing.T, s *Store, p kafka.PartitionNumber, lo, hi consensus.Index) {
	t.Helper()
	got, err := s.Read(p, kafka.Offset(lo-1), kafka.Offset(hi), 1<<30, nil)
	if err != nil {
		t.Fatal(err)
	}
	next := kafka.Offset(lo - 1)
	for b, err := range record.Batches(got) {
		if err != nil || b.BaseOffset() != next || b.CRC() != b.ComputeCRC() {
			t.Fatalf("partition %d has no whole batch at offset %d: %v", p, next, err)
		}
		next = b.NextOffset()
	}
	if next != kafka.Offset(hi) {
		t.Fatalf("partition %d ends at offset %d, want %d", p, next, hi)
	}
}

// letGo has retention take the entries up to one.
func letGo(t *testing.T, s *Store, p kafka.PartitionNumber, upto consensus.Index) {
	t.Helper()
	write(t, s, partition.Write{Partition: p, Snapshot: &partition.Snapshot{Index: upto, Term: 1}})
}

func drop(t *testing.T, s *Store, p kafka.PartitionNumber) {
	t.Helper()
	s.Drop(p, nil)
	if err := s.await(); err != nil {
		t.Fatal(err)
	}
}

func clean(t *testing.T, s *Store) {
	t.Helper()
	if err := s.Clean(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// diskUse returns the bytes of all files in the folder of the record log, and how many are spares.
func diskUse(t *testing.T, s *Store) (bytes int64, spares int) {
	t.Helper()
	names, err := s.o.FS.List(s.path(recordsDir))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if info, err := s.o.FS.Stat(s.path(recordsDir, name)); err == nil {
			bytes += info.Size()
		}
		if strings.HasPrefix(name, "spare-") {
			spares++
		}
	}
	return bytes, spares
}

// positionsOf returns where the entries of a partition lie.
func positionsOf(t *testing.T, s *Store, p kafka.PartitionNumber) map[consensus.Index]recordlog.Position {
	t.Helper()
	positions := map[consensus.Index]recordlog.Position{}
	err := s.view(p, func(v *view) {
		for i, at := range v.from(v.snapshot + 1) {
			positions[i] = at.Position
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return positions
}

// generationsOf returns the highest generation in which an entry of a partition lies.
func generationsOf(t *testing.T, s *Store, p kafka.PartitionNumber) (highest int) {
	t.Helper()
	for _, at := range positionsOf(t, s, p) {
		highest = max(highest, at.Generation())
	}
	return highest
}

// A copyCounter counts how often each entry of one partition is found in another place.
type copyCounter struct {
	at     map[consensus.Index]recordlog.Position
	copies map[consensus.Index]int
}

// look returns how often the entry was copied that was so most often.
func (c *copyCounter) look(t *testing.T, s *Store, p kafka.PartitionNumber) (most int) {
	t.Helper()
	if c.at == nil {
		c.at, c.copies = map[consensus.Index]recordlog.Position{}, map[consensus.Index]int{}
	}
	for i, at := range positionsOf(t, s, p) {
		if c.at[i] != at && at.Generation() > 0 {
			c.copies[i]++
		}
		c.at[i], most = at, max(most, c.copies[i])
	}
	return most
}

func TestChooseVictims(t *testing.T) {
	for _, c := range []struct {
		name     string
		live     []int64 // percent of each file
		dropped  int64   // of the file that a drop has marked
		isFull   bool
		want     []int64
		isUrgent bool
	}{
		{"nothing is waste", []int64{100, 100}, -1, false, nil, false},
		{"empty files go, and nearly empty ones", []int64{100, 2, 100, 100, 100, 0, 100, 100, 100, 100, 100, 100, 100,
			100, 100, 10}, -1, false, []int64{0, 2}, false},
		{"the emptiest go until the rest is within the bound", []int64{70, 100, 30, 100, 60, 100}, -1, false,
			[]int64{30}, true},
		{"all are alike", []int64{60, 60, 60}, -1, false, []int64{60, 60}, true},
		{"a topic was deleted", []int64{100, 100, 100, 100, 100, 40, 60}, 40, false, []int64{40}, true},
		{"the disk is full", []int64{100, 99, 95, 85}, -1, true, []int64{85, 95}, true},
	} {
		var files []usage
		for _, percent := range c.live {
			files = append(files, usage{
				File: recordlog.File{Bytes: 100 << 20}, live: percent << 20, isDueAfterDrop: percent == c.dropped,
			})
		}
		victims, isUrgent := chooseVictims(files, c.isFull)
		var got []int64
		for _, v := range victims {
			got = append(got, v.live>>20)
		}
		if !slices.Equal(got, c.want) || isUrgent != c.isUrgent {
			t.Errorf("%s: %v, %v", c.name, got, isUrgent)
		}
	}
	ending := usage{File: recordlog.File{Base: endingGeneration<<56 + 8, Bytes: 100 << 20}, live: 10 << 20}
	other := usage{File: recordlog.File{Bytes: 100 << 20}, live: 70 << 20}
	for isFull, want := range map[bool]usage{false: other, true: ending} {
		if victims, _ := chooseVictims([]usage{ending, other}, isFull); victims[0] != want {
			t.Errorf("the disk is full: %v; %+v is cleaned first", isFull, victims[0])
		}
	}
	block := usage{File: recordlog.File{Bytes: 4096}, live: 50}
	if victims, _ := chooseVictims([]usage{block}, false); victims != nil {
		t.Error("a file of one block is copied again and again")
	}
}

// Partitions are written side by side, each with its own retention. The disk holds little more than that keeps, files
// are used again, and an entry is copied at most once for each class of retention. One of the shortest is never copied.
func TestRetentions(t *testing.T) {
	const entryBytes, entries = 2000, 1500
	for name, keeps := range map[string][]consensus.Index{"alike": {300, 300, 300}, "mixed": {50, 400, entries}} {
		t.Run(name, func(t *testing.T) {
			var reused atomic.Int64
			o := small(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == errorfs.OpRename && strings.HasPrefix(filepath.Base(op.Path), "spare-") {
					reused.Add(1)
				}
				return nil
			})))
			s := open(t, o)
			defer s.Close()
			counters := make([]copyCounter, len(keeps))
			for i := consensus.Index(1); i <= entries; i++ {
				kept := int64(0)
				for n, keep := range keeps {
					p := kafka.PartitionNumber(n + 1)
					writeBatches(t, s, p, i, i, entryBytes)
					if kept += int64(min(i, keep)) * (entryBytes + 120); i%10 == 0 && i > keep {
						letGo(t, s, p, i-keep)
					}
				}
				if i%10 != 0 {
					continue
				}
				clean(t, s)
				for n := range counters {
					counters[n].look(t, s, kafka.PartitionNumber(n+1))
				}
				if used, spares := diskUse(t, s); used > kept+kept/4+4*o.FileBytes || spares > 2 {
					t.Fatalf("after entry %d retention keeps %d bytes, and the disk has %d with %d spares",
						i, kept, used, spares)
				}
			}
			for n, keep := range keeps {
				p := kafka.PartitionNumber(n + 1)
				expectBatches(t, s, p, entries-keep+1, entries)
				copies, shorter := counters[n].look(t, s, p), slices.Index(keeps, keep)
				if copies > shorter+min(1, shorter) {
					t.Errorf("entries that are kept for %d were copied %d times", keep, copies)
				}
			}
			if reused.Load() == 0 {
				t.Error("no file was used again")
			}
		})
	}
}

// What is left of a partition that retention is taking does not share its copy's file with those that stay. Where it
// stays after all, it leaves those that end with its next copy.
func TestEndingEntriesAreCopiedApart(t *testing.T) {
	s := open(t, small(vfs.NewMem()))
	defer s.Close()
	for i := consensus.Index(1); i <= 12; i++ {
		writeBatches(t, s, 1, i, i, 500)
		writeBatches(t, s, 2, i, i, 500)
		writeBatches(t, s, 3, i, i, 5000)
	}
	expect := func(p kafka.PartitionNumber, generation int) {
		t.Helper()
		if got := generationsOf(t, s, p); got != generation {
			t.Errorf("partition %d is in generation %d, want %d", p, got, generation)
		}
		expectBatches(t, s, p, 7, 12)
	}
	letGo(t, s, 2, 1)
	letGo(t, s, 3, 6)
	clean(t, s)
	expect(1, 1)
	expect(2, endingGeneration)
	expect(3, endingGeneration)
	letGo(t, s, 3, 12)
	clean(t, s)
	expect(2, 1)
	if got := nextGeneration(endingGeneration-1, false); got != endingGeneration-1 {
		t.Errorf("what has survived most often goes to generation %d", got)
	}
}

// A start knows of no drop before it. It cleans the files that are half waste, though all waste is within its bound.
func TestStartCleansAsAfterADrop(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, small(fs))
	writeBatches(t, s, 1, 1, 4, 10_000)
	writeBatches(t, s, 2, 1, 500, 2000)
	drop(t, s, 1)
	s.Close()
	s = open(t, small(fs))
	defer s.Close()
	if clean(t, s); generationsOf(t, s, 2) != 1 {
		t.Errorf("nothing is copied: %+v", s.Stats())
	}
}

// The space of a partition that is dropped comes back, though others have entries in each of its files.
func TestDropGivesSpaceBack(t *testing.T) {
	for name, disk := range disks {
		t.Run(name, func(t *testing.T) {
			o := disk(t)
			s := open(t, o)
			for i := consensus.Index(1); i <= 60; i++ {
				writeBatches(t, s, 1, i, i, 20_000)
				writeBatches(t, s, 2, i, i, 1000)
			}
			drop(t, s, 1)
			clean(t, s)
			if used, _ := diskUse(t, s); used > 60*1200+5*o.FileBytes {
				t.Errorf("%d bytes are used", used)
			}
			// The newest file has three batches of each, and does not count.
			got := s.Stats()
			if got.LiveBytes < 57*1000 || got.LiveBytes > 60*1200 || got.CopiedBytes != got.LiveBytes ||
				got.WasteBytes < 57*20_000 {
				t.Errorf("an operator is told %+v", got)
			}
			expectBatches(t, s, 2, 1, 60)
			s.Close()
			s = open(t, o)
			defer s.Close()
			expectBatches(t, s, 2, 1, 60)
		})
	}
}

// Entries that are replaced, or dropped, while the cleaner copies them do not come back with their copies.
func TestMoveOfWhatIsGone(t *testing.T) {
	replacement := consensus.Entry{Index: 3, Term: 2, Kind: consensus.Command, Data: []byte("of another leader")}
	for name, meanwhile := range map[string]func(s *Store){
		"replaced": func(*Store) {},
		"dropped": func(s *Store) {
			s.Drop(1, nil)
			writeBatches(t, s, 1, 1, 2, 100)
		},
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewCrashableMem()
			s := open(t, small(fs))
			defer s.Close()
			writeBatches(t, s, 1, 1, 3, 100)
			if err := errors.Join(s.save(), s.cleaner.copy(1, 1, 3, 1)); err != nil {
				t.Fatal(err)
			}
			meanwhile(s)
			write(t, s, partition.Write{Partition: 1, Entries: []consensus.Entry{replacement}})
			if err := s.cleaner.commitMoves(); err != nil {
				t.Fatal(err)
			}
			restarted := open(t, small(fs.CrashClone(vfs.CrashCloneCfg{})))
			defer restarted.Close()
			for _, s := range []*Store{s, restarted} {
				if got, err := s.Entries(1, 1, 4, 1<<20); err != nil || len(got) != 3 || got[2].Term != 2 {
					t.Errorf("%+v, %v", got, err)
				}
			}
		})
	}
}

// A damaged entry keeps its own file from being freed, and no other.
func TestCleaningAroundDamage(t *testing.T) {
	fs := vfs.NewMem()
	o := small(fs)
	o.OnDeath = func(err error) { t.Errorf("it died of %v", err) }
	s := open(t, o)
	defer s.Close()
	for i := consensus.Index(1); i <= 30; i++ {
		writeBatches(t, s, 2, i, i, 1000)
		writeBatches(t, s, 1, i, i, 20_000)
	}
	first := recordFiles(t, fs)[0]
	overwrite(t, fs, first, 500)
	letGo(t, s, 1, 30)
	clean(t, s)
	if left := recordFiles(t, fs); len(left) > 3 || left[0] != first {
		t.Errorf("%v are left", left)
	}
	expectBatches(t, s, 2, 2, 30)
	letGo(t, s, 2, 10)
	if clean(t, s); slices.Contains(recordFiles(t, fs), first) {
		t.Error("the file stays though nothing in it is needed")
	}
}

// A search by time passes over runs that are too early.
func TestSeekTimestampIsNear(t *testing.T) {
	s := open(t, small(vfs.NewMem()))
	defer s.Close()
	writeBatches(t, s, 1, 1, 250, 10) // a record has its offset as its timestamp
	if err := s.save(); err != nil {
		t.Fatal(err)
	}
	if got, err := s.SeekTimestamp(1, 0, 250, 200); err != nil || got > 200 || got <= 200-runEntriesMax {
		t.Errorf("%d, %v", got, err)
	}
}

// What was saved and not synced does not count: after a loss of power the start would look for a file that was freed.
func TestIndexIsSyncedBeforeAFileIsFreed(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := open(t, small(fs))
	defer s.Close()
	s.saving.Lock() // a save that is due is halfway
	defer s.saving.Unlock()
	writeBatches(t, s, 1, 1, 10, 20_000)
	letGo(t, s, 1, 9)
	if err := s.index.save(); err != nil {
		t.Fatal(err)
	}
	clean(t, s)
	if err := recordlog.SyncDir(fs, "data/records"); err != nil {
		t.Fatal(err)
	}
	next := open(t, small(fs.CrashClone(vfs.CrashCloneCfg{})))
	defer next.Close()
	expectBatches(t, next, 1, 10, 10)
}

// The cleaner waits for a slow reader before it frees a file. Other readers wait for neither.
func TestSlowReaderHoldsUpOnlyTheCleaner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, small(vfs.NewMem()))
		defer s.Close()
		writeBatches(t, s, 1, 1, 10, 20_000)
		cleaned := make(chan error, 1)
		err := s.view(1, func(*view) {
			letGo(t, s, 1, 9)
			go func() { cleaned <- s.Clean(t.Context()) }()
			if synctest.Wait(); len(cleaned) > 0 {
				t.Error("files are freed under a reader")
			}
			expectBatches(t, s, 1, 10, 10)
		})
		if err := errors.Join(err, <-cleaned); err != nil {
			t.Error(err)
		}
	})
}

// The cleaner rests where partitions are written to, once it is well ahead of them. Until then it syncs nothing.
func TestCleanerRestsBesideWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, small(vfs.NewMem()))
		defer s.Close()
		c := &s.cleaner
		c.copiers[1] = s.records.Copier(1)
		for i, step := range []struct {
			bytes      int64
			written    int
			isFull     bool
			took, rest time.Duration
		}{
			{stepBytesMin, 1000, false, time.Millisecond, restTimes * time.Millisecond},
			{stepBytesMin, 1000, false, time.Minute, restMax},
			{stepBytesMin - 1, 1000, false, time.Millisecond, 0},
			{stepBytesMin, 0, false, time.Millisecond, 0},
			{stepBytesMin, 1000, true, time.Millisecond, 0},
			{stepBytesMin, stepBytesMin / leadTimes, false, time.Millisecond, 0},
			{2 * stepBytesMin, stepBytesMin / leadTimes, false, time.Millisecond, restTimes * time.Millisecond},
		} {
			c.beginStep()
			if step.written > 0 {
				write(t, s, partition.Write{
					Partition: 1, Snapshot: &partition.Snapshot{Index: consensus.Index(i + 1)},
					Chunks: [][]byte{make([]byte, step.written)},
				})
			}
			if err := c.copiers[1].Append([]recordlog.Frame{{Kind: recordlog.Empty}}); err != nil {
				t.Fatal(err)
			}
			s.room.mu.Lock()
			s.room.full = step.isFull
			s.room.mu.Unlock()
			time.Sleep(step.took)
			ended := time.Now()
			c.step.bytes = step.bytes
			if err := c.pace(t.Context()); err != nil || time.Since(ended) != step.rest {
				t.Errorf("%+v: it rests for %v: %v", step, time.Since(ended), err)
			}
			if isSynced := c.copiers[1].IsSynced(c.copiers[1].End()); isSynced != (step.rest > 0) {
				t.Errorf("%+v: its copy is synced: %v", step, isSynced)
			}
		}
	})
}

// A log that grows fast does not wait for the next round to have its empty files freed. Copies do wait.
func TestEmptyFilesAreFreedBetweenRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := small(vfs.NewMem())
		o.CleanEvery = 10 * time.Second
		s := open(t, o)
		defer s.Close()
		writeBatches(t, s, 2, 1, 1, 100)
		writeBatches(t, s, 1, 1, 100, 20_000)
		letGo(t, s, 1, 100)
		time.Sleep(time.Second)
		synctest.Wait()
		if files, copied := s.records.Files(0), s.Stats().CopiedBytes; len(files) != 2 || copied > 0 {
			t.Errorf("%d files are left, and %d bytes copied", len(files), copied)
		}
	})
}

// Small writes leave the file that large ones have begun, once a written one is there. That one they fill.
func TestSmallWritesMoveToAWrittenFile(t *testing.T) {
	o := small(vfs.NewMem())
	o.FileBytes = 4 << 20
	s := open(t, o)
	defer s.Close()
	writeBatches(t, s, 1, 1, 125, 100<<10)
	letGo(t, s, 1, 125)
	clean(t, s)
	for i, files := range []int{1, 2, 2} {
		from := consensus.Index(i * 40)
		if writeBatches(t, s, 2, from+1, from+40, 20_000); len(s.records.Files(0)) != files {
			t.Errorf("%d files after %d small writes, want %d", len(s.records.Files(0)), from+40, files)
		}
	}
	expectBatches(t, s, 2, 1, 120)
}

// A crash while a file is deleted in steps leaves it shorter. Nothing needs it, and the next round deletes it.
func TestFileThatWasBeingDeleted(t *testing.T) {
	for _, isReindexed := range []bool{false, true} {
		o := disks["direct"](t)
		s := open(t, o)
		writeBatches(t, s, 1, 1, 300, 1000)
		first := s.path(recordsDir, s.records.Files(0)[0].Name())
		was, err := os.ReadFile(first)
		if err != nil {
			t.Fatal(err)
		}
		letGo(t, s, 1, 200)
		clean(t, s)
		if _, err := os.Stat(first); err == nil {
			t.Fatal("the file was not freed")
		}
		if err := errors.Join(s.Close(), os.WriteFile(first, was[:5000], 0o600)); err != nil {
			t.Fatal(err)
		}
		o.Reindex = isReindexed
		s = open(t, o)
		clean(t, s)
		expectBatches(t, s, 1, 201, 300)
		if _, err := os.Stat(first); err == nil {
			t.Error("the file stays")
		}
		s.Close()
	}
}

// A read takes little more memory than it returns, whatever lies between its batches.
func TestReadOfSmallBatches(t *testing.T) {
	o := small(vfs.NewMem())
	o.FileBytes = 8 << 20
	s := open(t, o)
	defer s.Close()
	for i := consensus.Index(1); i <= 3000; i++ {
		s.Append(&partition.Write{Partition: 1, Entries: []consensus.Entry{batchAt(t, i, 10)}})
		s.Append(&partition.Write{Partition: 2, Entries: []consensus.Entry{batchAt(t, i, 850)}})
	}
	if err := s.await(); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Read(1, 0, 3000, 1<<20, nil); err != nil || cap(got) > len(got)+300<<10 {
		t.Errorf("%d bytes were read into %d: %v", len(got), cap(got), err)
	}
}

// A file that somebody has deleted costs its entries, and not the store once these are let go.
func TestFileIsGoneBeforeItIsFreed(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, small(fs))
	defer s.Close()
	writeBatches(t, s, 1, 1, 10, 20_000)
	if err := fs.Remove(recordFiles(t, fs)[0]); err != nil {
		t.Fatal(err)
	}
	letGo(t, s, 1, 9)
	clean(t, s)
	expectBatches(t, s, 1, 10, 10)
}

// A drop gives its space back though all waste stays within its bound. Other waste of that share is left alone.
func TestDropOfASmallShare(t *testing.T) {
	s := open(t, roomy(vfs.NewMem()))
	defer s.Close()
	clean(t, s)
	for i := consensus.Index(1); i <= 200; i++ {
		writeBatches(t, s, 1, i, i, 9000)
		writeBatches(t, s, 2, i, i, 51_000)
	}
	copiedAfterDrop := func(p kafka.PartitionNumber) int64 {
		drop(t, s, p)
		clean(t, s)
		return s.Stats().CopiedBytes
	}
	letGo(t, s, 1, 100)
	if copied := copiedAfterDrop(3); copied > 0 {
		t.Errorf("%d bytes are copied for a partition that had none", copied)
	}
	if copied := copiedAfterDrop(1); copied < 60*51_000 || copied > 100*52_000 {
		t.Errorf("%d bytes are copied, and the partition had entries beside %d", copied, 100*51_000)
	}
	expectBatches(t, s, 2, 1, 200)
}

// A round that copies for long gives way to the next one, which first frees what has become empty meanwhile.
func TestLongRoundEnds(t *testing.T) {
	s := open(t, small(vfs.NewMem()))
	defer s.Close()
	for i := consensus.Index(1); i <= 60; i++ {
		writeBatches(t, s, 1, i, i, 20_000)
		writeBatches(t, s, 2, i, i, 2000)
	}
	letGo(t, s, 1, 60)
	victims, err := s.cleaner.choose(true)
	if err != nil || len(victims) < 2 {
		t.Fatal(victims, err)
	}
	if err := s.freeFiles(t.Context(), time.Nanosecond); err != nil {
		t.Fatal(err)
	}
	if got := s.Stats().CopiedBytes; got != victims[0].live {
		t.Errorf("%d bytes are copied, and the first file has %d", got, victims[0].live)
	}
}
