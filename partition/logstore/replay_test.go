package logstore

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// roomy are options with which the index is not saved by itself.
func roomy(fs vfs.FS) Options {
	o := small(fs)
	o.FileBytes = 1 << 20
	return o
}

// crashedWithDamage returns a disk that has lost its power, and on which a frame of partition 4 is damaged at one of
// its bytes. Partitions 2 and 4 have 60 entries, which the index does not know. Partition 3 has 5, which it does.
func crashedWithDamage(t *testing.T, i consensus.Index, at int64) *vfs.MemFS {
	fs := vfs.NewCrashableMem()
	s := open(t, roomy(fs))
	defer s.Close()
	writeBatches(t, s, 3, 1, 5, 1000)
	if err := s.save(); err != nil {
		t.Fatal(err)
	}
	for i := consensus.Index(1); i <= 60; i++ {
		writeBatches(t, s, 4, i, i, 1000)
		writeBatches(t, s, 2, i, i, 1000)
	}
	writeBatches(t, s, 7, 1, 2, 100)
	s.SaveCheckpoint(4, []byte("of entry 60"))
	if err := s.index.sync(); err != nil {
		t.Fatal(err)
	}
	fs = fs.CrashClone(vfs.CrashCloneCfg{})
	damageEntry(t, s, fs, 4, i, at)
	return fs
}

func expectLog(t *testing.T, s *Store, p kafka.PartitionNumber, last consensus.Index, isIncomplete bool) {
	t.Helper()
	got, err := s.Load(p)
	if err != nil || got.Last != last || got.Hard.Commit > last || got.Incomplete != isIncomplete ||
		isIncomplete && got.Checkpoint != nil {
		t.Fatalf("partition %d is %+v, %v; want %d entries, incomplete: %v", p, got, err, last, isIncomplete)
	}
	if last > 0 {
		expectBatches(t, s, p, 1, last)
	}
}

// Damage in the records of a batch costs a start nothing: the entry is there to be mended.
func TestStartWithDamagedRecords(t *testing.T) {
	s := open(t, roomy(crashedWithDamage(t, 20, 500)))
	defer s.Close()
	if _, err := s.Entries(4, 20, 21, 1); !errors.As(err, new(*partition.Damage)) {
		t.Errorf("it is read with %v", err)
	}
	if err := s.Mend(4, []consensus.Entry{batchAt(t, 20, 1000)}); err != nil {
		t.Fatal(err)
	}
	expectLog(t, s, 4, 60, false)
}

// A write that a start can't read costs its partition alone. That stays so through crashes, and with an index that is
// made anew, until the partition is written to. What is written then stays.
func TestStartWithALostWrite(t *testing.T) {
	fs := crashedWithDamage(t, 20, 16)
	restart := func(reindex bool, check func(*Store)) {
		t.Helper()
		o := roomy(fs)
		o.Reindex = reindex
		s := open(t, o)
		defer s.Close()
		expectLog(t, s, 2, 60, false)
		expectLog(t, s, 3, 5, false)
		check(s)
		fs = fs.CrashClone(vfs.CrashCloneCfg{})
	}
	for _, reindex := range []bool{false, false, true} {
		restart(reindex, func(s *Store) { expectLog(t, s, 4, 19, true) })
	}
	restart(false, func(s *Store) { writeBatches(t, s, 4, 20, 22, 1000) })
	for _, reindex := range []bool{false, true} {
		restart(reindex, func(s *Store) { expectLog(t, s, 4, 22, false) })
	}
}

// Near the end of the log nothing says whose a damaged write was, and so no partition is known to be whole: nor is one
// that has only later writes.
func TestStartWithALostWriteOfAnybody(t *testing.T) {
	fs := crashedWithDamage(t, 59, 16)
	for _, last := range []consensus.Index{58, 59} {
		s := open(t, roomy(fs))
		expectLog(t, s, 4, last, last == 58)
		expectLog(t, s, 2, 58, true)
		expectLog(t, s, 3, 5, true)
		expectLog(t, s, 7, 0, true)
		if got, err := s.Load(kafka.MetadataPartition); err != nil || !got.Incomplete {
			t.Errorf("the metadata is %+v, %v", got, err)
		}
		writeBatches(t, s, 4, 59, 59, 1000)
		fs = fs.CrashClone(vfs.CrashCloneCfg{})
		s.Close()
	}
}

// A write whose damage is known costs nothing when the index is made anew. One that nobody has read keeps the index
// that is there, unless its loss is accepted.
func TestReindexAfterDamage(t *testing.T) {
	for _, isMended := range []bool{true, false} {
		fs := vfs.NewMem()
		o := roomy(fs)
		s := open(t, o)
		writeBatches(t, s, 4, 1, 60, 1000)
		if damageEntry(t, s, fs, 4, 20, 16); isMended {
			_, _ = s.Entries(4, 20, 21, 1)
			if err := s.Mend(4, []consensus.Entry{batchAt(t, 20, 1000)}); err != nil {
				t.Fatal(err)
			}
		}
		s.Close()
		o.Reindex = true
		last := consensus.Index(60)
		if !isMended {
			if _, err := Open(o); !errors.Is(err, errLoss) {
				t.Fatalf("it is made anew with %v", err)
			}
			s = open(t, roomy(fs))
			expectBatches(t, s, 4, 21, 60)
			s.Close()
			o.AcceptLoss, last = true, 19
		}
		s = open(t, o)
		expectLog(t, s, 4, last, !isMended)
		s.Close()
	}
}

// A start that finds a write lost and the index damaged keeps the dump, which it advises to use.
func TestLostWriteAndDamagedIndex(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := open(t, roomy(fs))
	defer s.Close()
	chunks := [][]byte{make([]byte, 20_000)}
	write(t, s, partition.Write{Partition: 3, Snapshot: &partition.Snapshot{Index: 1, Term: 1}, Chunks: chunks})
	if err := errors.Join(s.save(), s.index.db.Flush()); err != nil {
		t.Fatal(err)
	}
	writeBatches(t, s, 4, 1, 60, 1000)
	fs = fs.CrashClone(vfs.CrashCloneCfg{})
	damageEntry(t, s, fs, 4, 20, 16)
	damageBlobs(t, fs)
	o := roomy(fs)
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "troupe log reindex") {
		t.Fatalf("it starts with %v", err)
	}
	o.Reindex, o.AcceptLoss = true, true
	next := open(t, o)
	defer next.Close()
	expectLog(t, next, 4, 19, true)
}

// The last write is no torn tail once the cleaner has had a round, the store was closed, or the index knows of it.
func TestDamageInTheLastWrite(t *testing.T) {
	for name, then := range map[string]func(*Store) error{
		"cleaned": func(s *Store) error { return s.Clean(t.Context()) },
		"indexed": func(s *Store) error { writeBatches(t, s, 4, 3, 3, 1000); return s.index.sync() },
		"closed":  (*Store).Close,
	} {
		fs := vfs.NewCrashableMem()
		s := open(t, roomy(fs))
		writeBatches(t, s, 4, 1, 3, 1000)
		if err := then(s); err != nil {
			t.Fatal(err)
		}
		o := roomy(fs.CrashClone(vfs.CrashCloneCfg{}))
		if o.Reindex = name == "closed"; o.Reindex {
			s = open(t, roomy(fs))
		}
		damageEntry(t, s, o.FS, 4, 3, 500)
		s.Close()
		s = open(t, o)
		if _, err := s.Entries(4, 3, 4, 1); !errors.As(err, new(*partition.Damage)) {
			t.Errorf("%s: it is read with %v", name, err)
		}
		s.Close()
	}
}

// The last block of a quiet log holds its last writes, and the sync point behind them. Where all of it is lost the
// index still knows that they were there.
func TestLastBlockIsLost(t *testing.T) {
	const block = 4096
	fs := vfs.NewCrashableMem()
	s := open(t, roomy(fs))
	defer s.Close()
	writeBatches(t, s, 4, 1, 20, 1000)
	clean(t, s)
	last := consensus.Index(20)
	for last == 20 || s.index.appliedUpto()%block < 1000 || s.index.appliedUpto()%block > 2000 {
		last++
		writeBatches(t, s, 4, last, last, 100)
	}
	clean(t, s)
	clean(t, s)
	file, _ := s.records.FileOf(s.index.appliedUpto())
	fs = fs.CrashClone(vfs.CrashCloneCfg{})
	f, err := fs.OpenReadWrite(s.path(recordsDir, file.Name()), vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt(make([]byte, block), int64(s.index.appliedUpto()-file.Base)/block*block)
	if err = errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	next := open(t, roomy(fs))
	defer next.Close()
	if _, err := next.Entries(4, last, last+1, 1); !errors.As(err, new(*partition.Damage)) {
		t.Errorf("the last entry is read with %v", err)
	}
}

// What seals the log of a store that is closed is no write, and its damage costs nothing.
func TestDamagedSeal(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := open(t, roomy(fs))
	writeBatches(t, s, 4, 1, 5, 1000)
	end := s.index.appliedUpto()
	file, _ := s.records.FileOf(end)
	clean(t, s) // which seals it
	s.Close()
	s = open(t, roomy(fs))
	defer s.Close()
	writeBatches(t, s, 2, 1, 5, 1000)
	fs = fs.CrashClone(vfs.CrashCloneCfg{})
	overwrite(t, fs, s.path(recordsDir, file.Name()), int64(end-file.Base)+56) // in the roster behind the sync point
	next := open(t, roomy(fs))
	defer next.Close()
	expectLog(t, next, 2, 5, false)
	expectLog(t, next, 4, 5, false)
}

// The cleaner tells of the damage that it meets, and frees the file once that is mended.
func TestCleaningAfterMending(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, small(fs))
	defer s.Close()
	for i := consensus.Index(1); i <= 30; i++ {
		writeBatches(t, s, 2, i, i, 1000)
		writeBatches(t, s, 1, i, i, 20_000)
	}
	first := recordFiles(t, fs)[0]
	damageEntry(t, s, fs, 2, 2, 500)
	var told *partition.Damage
	s.WatchDamage(func(d *partition.Damage) { told = d })
	letGo(t, s, 1, 30)
	if clean(t, s); told == nil || told.Partition != 2 || told.Index != 2 || recordFiles(t, fs)[0] != first {
		t.Fatalf("it tells of %v, and %v are left", told, recordFiles(t, fs))
	}
	if err := s.Mend(2, []consensus.Entry{batchAt(t, 2, 1000)}); err != nil {
		t.Fatal(err)
	}
	if clean(t, s); recordFiles(t, fs)[0] == first {
		t.Error("the file stays")
	}
	expectBatches(t, s, 2, 1, 30)
}
