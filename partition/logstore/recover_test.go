package logstore

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/go-kit/log"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// crashed returns a disk that has lost its power after so many batches of 1,000 bytes were written to partition 1.
func crashed(t *testing.T, batches consensus.Index) (*vfs.MemFS, Identity) {
	fs := vfs.NewCrashableMem()
	s := open(t, small(fs))
	defer s.Close()
	if _, err := s.Mark(); err != nil {
		t.Fatal(err)
	}
	writeBatches(t, s, 2, 1, 100, 1000)
	letGo(t, s, 2, 100)
	clean(t, s)
	writeBatches(t, s, 1, 1, batches, 1000)
	return fs.CrashClone(vfs.CrashCloneCfg{}), s.Identity()
}

// A start reads the files that were written since the index was saved, however many there are before them.
func TestStartReadsLittle(t *testing.T) {
	mem := vfs.NewCrashableMem()
	s := open(t, small(mem))
	defer s.Close()
	writeBatches(t, s, 1, 1, 500, 2000)
	if err := s.save(); err != nil { // which is due, and may not have been done
		t.Fatal(err)
	}
	writeBatches(t, s, 1, 501, 510, 2000)
	var reads atomic.Int64
	mem = mem.CrashClone(vfs.CrashCloneCfg{})
	next := open(t, small(errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && isOfRecordLog(op.Path) {
			reads.Add(1)
		}
		return nil
	}))))
	defer next.Close()
	if n := reads.Load(); n > 2 {
		t.Errorf("%d reads of %d files", n, len(recordFiles(t, mem)))
	}
	expectBatches(t, next, 1, 1, 510)
}

// The index is saved without anybody asking for it, once a file's worth was written.
func TestIndexIsSavedWhenDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, small(vfs.NewMem()))
		defer s.Close()
		writeBatches(t, s, 1, 1, 100, 2000)
		synctest.Wait()
		if behind := int64(s.writer.End() - s.index.savedUpto()); behind > s.o.FileBytes {
			t.Errorf("a start would read %d bytes", behind)
		}
	})
}

// What a start needs of the log, and does not find, is an error and no early end.
func TestStartWithoutAFile(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(fs vfs.FS, newest string) error
		want   string
	}{
		"the newest file": {func(fs vfs.FS, newest string) error { return fs.Remove(newest) }, "no file in"},
		"all files":       {func(fs vfs.FS, _ string) error { return fs.RemoveAll("data/records") }, "no file in"},
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewCrashableMem()
			s := open(t, small(fs))
			defer s.Close()
			writeBatches(t, s, 1, 1, 10, 1000)
			if err := s.save(); err != nil {
				t.Fatal(err)
			}
			writeBatches(t, s, 1, 11, 40, 1000)
			fs = fs.CrashClone(vfs.CrashCloneCfg{})
			if err := c.damage(fs, recordFiles(t, fs)[0]); err != nil {
				t.Fatal(err)
			}
			if _, err := Open(small(fs)); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

// An index that is gone is made anew at the start. Of one that is damaged the start says what to do.
func TestLostIndex(t *testing.T) {
	check := func(o Options, want Identity) {
		t.Helper()
		s := open(t, o)
		defer s.Close()
		expectBatches(t, s, 1, 1, 100)
		if id := s.Identity(); string(id.encode()) != string(want.encode()) {
			t.Errorf("%+v has become %+v", want, id)
		}
		if got, err := s.Load(2); err != nil || got.Snapshot.Index != 100 || got.Hard.Commit != 99 {
			t.Errorf("%+v, %v", got, err)
		}
	}
	fs, id := crashed(t, 100)
	if err := fs.RemoveAll("data/log"); err != nil {
		t.Fatal(err)
	}
	check(small(fs), id)

	names, err := fs.List("data/log")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasPrefix(name, "MANIFEST") || strings.HasSuffix(name, ".sst") {
			overwrite(t, fs, "data/log/"+name, 10)
		}
	}
	o := small(fs)
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "`troupe log reindex --data data`") {
		t.Fatalf("a damaged index: %v", err)
	}
	o.Reindex = true
	check(o, id)
}

// removeManifestMarker returns the names that the index's folder had before.
func removeManifestMarker(t *testing.T, fs vfs.FS) []string {
	t.Helper()
	names, _ := fs.List("data/log")
	if err := fs.Remove("data/log/" + names[slices.IndexFunc(names, ofManifest.MatchString)]); err != nil {
		t.Fatal(err)
	}
	return names
}

// An index without its manifest is lost, though Pebble would open what is left. One that is deleted ends its store.
func TestIndexIsDeleted(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, small(fs))
	writeBatches(t, s, 1, 1, 100, 1000)
	s.Close()
	s = open(t, small(fs))
	writeBatches(t, s, 1, 101, 110, 1000)
	if _, err := s.Mark(); err != nil { // so that Pebble's own log has the identity
		t.Fatal(err)
	}
	s.Close()
	removeManifestMarker(t, fs)
	s = open(t, small(fs))
	defer s.Close()
	expectBatches(t, s, 1, 1, 110)
	if err := fs.RemoveAll("data/log"); err != nil {
		t.Fatal(err)
	}
	if s.findFolder(); s.Err() == nil {
		t.Error("the store goes on without its index")
	}
}

// Where no index can be made, the one that is there stays. Without both the folder is not taken for a new one.
func TestReindexFails(t *testing.T) {
	fs, _ := crashed(t, 100)
	overwrite(t, fs, "data/records/INDEX-DUMP", 100)
	o := small(fs)
	o.Reindex = true
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "INDEX-DUMP") {
		t.Errorf("with a damaged dump: %v", err)
	}
	s := open(t, small(fs))
	expectBatches(t, s, 1, 1, 100)
	if err := errors.Join(s.Close(), fs.RemoveAll("data/log"), fs.Remove("data/records/INDEX-DUMP")); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(small(fs)); !errors.Is(err, ErrDamaged) {
		t.Errorf("without index and dump: %v", err)
	}
}

// damageBlobs damages the files in which the index has its large rows.
func damageBlobs(t *testing.T, fs vfs.FS) {
	t.Helper()
	names, err := fs.List("data/log")
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".blob") })
	if err != nil || len(names) == 0 {
		t.Fatal("there is nothing to damage: ", err)
	}
	for _, name := range names {
		overwrite(t, fs, "data/log/"+name, 1000)
	}
}

// A damaged row keeps the index from being dumped. The operator is told, the dump that is there stays good, and after a
// reindex the row is whole and the space comes back.
func TestDamagedRowOfTheIndex(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, small(fs))
	chunks := [][]byte{make([]byte, 20_000)}
	write(t, s, partition.Write{Partition: 2, Snapshot: &partition.Snapshot{Index: 1, Term: 1}, Chunks: chunks})
	if err := errors.Join(s.index.db.Flush(), s.Close()); err != nil {
		t.Fatal(err)
	}
	damageBlobs(t, fs)
	var said bytes.Buffer
	o := small(fs)
	o.Logger = log.NewSyncLogger(log.NewLogfmtLogger(&said))
	s = open(t, o)
	writeBatches(t, s, 1, 1, 50, 20_000)
	letGo(t, s, 1, 50)
	if clean(t, s); s.Close() != nil || !strings.Contains(said.String(), "troupe log reindex") {
		t.Errorf("it says %q", said.String())
	}
	o.Reindex = true
	s = open(t, o)
	defer s.Close()
	clean(t, s)
	used, _ := diskUse(t, s)
	if _, chunk, err := s.Chunk(2, 0); len(chunk) != 20_000 || err != nil || used > 5*o.FileBytes {
		t.Errorf("the chunk has %d bytes, %v; %d bytes are used", len(chunk), err, used)
	}
}

// A write that has to change a damaged row ends the store. The next start replays it, and says what helps.
func TestWriteMeetsADamagedRow(t *testing.T) {
	o := small(vfs.NewMem())
	s := open(t, o)
	writeBatches(t, s, 1, 1, 3, 100)
	if err := errors.Join(s.save(), s.index.db.Set(key(runKey, 1, 3), []byte{0}, pebble.Sync)); err != nil {
		t.Fatal(err)
	}
	s.Append(&partition.Write{Partition: 1, Entries: []consensus.Entry{batchAt(t, 3, 200)}})
	if err := s.await(); !errors.Is(err, ErrDamaged) {
		t.Fatalf("the write ends with %v", err)
	}
	s.Close()
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "troupe log reindex") {
		t.Fatalf("the next start ends with %v", err)
	}
	o.Reindex = true
	s = open(t, o)
	defer s.Close()
	expectBatches(t, s, 1, 1, 3)
}

// The files of the records are deleted under a store. It dies, and no index is made anew that has nothing.
func TestRecordFilesAreDeleted(t *testing.T) {
	fs := vfs.NewMem()
	o := roomy(fs)
	s := open(t, o)
	writeBatches(t, s, 4, 1, 3, 1000)
	if err := errors.Join(s.save(), fs.Remove(recordFiles(t, fs)[0])); err != nil {
		t.Fatal(err)
	}
	if s.findFolder(); s.Err() == nil {
		t.Error("the store goes on")
	}
	s.Close()
	o.Reindex = true
	if _, err := Open(o); !errors.Is(err, errLoss) {
		t.Errorf("the index is made anew with %v", err)
	}
}

// withoutNewestFile returns a disk on which partition 4 has six entries, of which the file with the last three is gone.
// With isDumpNew the dump has all that came before that file, and otherwise nothing.
func withoutNewestFile(t *testing.T, isDumpNew bool) *vfs.MemFS {
	fs := vfs.NewMem()
	for _, last := range []consensus.Index{3, 6} {
		s := open(t, roomy(fs))
		if isDumpNew {
			if ok, err := s.cleaner.renewDump(); !ok {
				t.Fatal(err)
			}
		}
		writeBatches(t, s, 4, last-2, last, 1000)
		writeBatches(t, s, kafka.MetadataPartition, last-2, last, 1000)
		s.Close()
	}
	if err := fs.Remove(recordFiles(t, fs)[1]); err != nil {
		t.Fatal(err)
	}
	return fs
}

// Where an operator goes on without the newest file, no partition passes for whole.
func TestReindexWithoutTheNewestFile(t *testing.T) {
	o := roomy(withoutNewestFile(t, false))
	for _, accept := range []bool{true, false} { // the second time from the new dump
		o.Reindex, o.AcceptLoss = true, accept
		s := open(t, o)
		expectLog(t, s, 4, 3, true)
		if s.Stats().DamagedReads == 0 {
			t.Error("no damage is counted")
		}
		s.Close()
	}
}

// A process that is killed between the two renames of a reindex leaves the new index, which knows of the loss.
func TestReindexIsKilledBetweenItsRenames(t *testing.T) {
	o := roomy(killedInReindex(t, false))
	for _, o.Reindex = range []bool{false, true} { // the dump has to know of it, too
		s := open(t, o)
		expectLog(t, s, 4, 3, true)
		s.Close()
	}
}

// Where there is no room to renew it then, the dump goes: an index that is made of it would pass for whole.
func TestDumpThatMissesALossIsDeleted(t *testing.T) {
	s := open(t, roomy(newSmallDisk(killedInReindex(t, true), 64<<20, 500<<10)))
	if s.Close(); s.has(DumpFile) {
		t.Error("the dump is still there")
	}
}

// killedInReindex returns a disk without its newest file, on which a reindex was killed between its two renames.
func killedInReindex(t *testing.T, isDumpNew bool) *vfs.MemFS {
	fs := withoutNewestFile(t, isDumpNew)
	killed := errors.New("killed")
	o := roomy(errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpRename && op.Path == "data/"+newIndexDir {
			return killed
		}
		return nil
	})))
	o.Reindex, o.AcceptLoss = true, true
	if _, err := Open(o); !errors.Is(err, killed) {
		t.Fatal(err)
	}
	return fs
}

// Pebble takes damage in its own log for a torn tail, and opens as it was earlier. A replay from there would miss the
// files that were freed since.
func TestIndexHasLostItsNewestRows(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := open(t, small(fs))
	writeBatches(t, s, 1, 1, 10, 1000)
	s.Close()
	s = open(t, small(fs))
	writeBatches(t, s, 1, 11, 110, 1000)
	writeBatches(t, s, 2, 1, 30, 20_000)
	letGo(t, s, 2, 30)
	writeBatches(t, s, 1, 111, 120, 1000)
	clean(t, s)
	s.Close()
	names, err := fs.List("data/log")
	if err != nil {
		t.Fatal(err)
	}
	wal := "data/log/" + slices.Max(slices.DeleteFunc(names, func(n string) bool { return filepath.Ext(n) != ".log" }))
	info, err := fs.Stat(wal)
	if err != nil {
		t.Fatal(err)
	}
	for at := int64(20); at < info.Size(); at += info.Size() / 20 {
		damaged := fs.CrashClone(vfs.CrashCloneCfg{})
		overwrite(t, damaged, wal, at)
		s := open(t, small(damaged))
		expectLog(t, s, 1, 120, false)
		expectBatches(t, s, 1, 1, 120)
		s.Close()
	}
}

// Damage in the dump is found while the index can still give another one.
func TestDamagedDumpIsRenewed(t *testing.T) {
	fs, _ := crashed(t, 10)
	overwrite(t, fs, "data/"+DumpFile, 100)
	o := small(fs)
	for _, o.Reindex = range []bool{false, true} {
		s := open(t, o)
		clean(t, s)
		expectBatches(t, s, 1, 1, 10)
		s.Close()
	}
}

// A loss that the dump has long known of is no reason to delete it on a full disk, nor to refuse a damaged row.
func TestStartWithAnOldLoss(t *testing.T) {
	fs := withoutNewestFile(t, false)
	o := roomy(fs)
	o.Reindex, o.AcceptLoss = true, true
	s := open(t, o)
	chunks := [][]byte{make([]byte, 20_000)}
	write(t, s, partition.Write{Partition: 2, Snapshot: &partition.Snapshot{Index: 1, Term: 1}, Chunks: chunks})
	if err := errors.Join(s.index.db.Flush(), s.Close()); err != nil {
		t.Fatal(err)
	}
	s = open(t, roomy(newSmallDisk(fs, 64<<20, 500<<10)))
	if s.Close(); !s.has(DumpFile) {
		t.Error("the dump is gone")
	}
	damageBlobs(t, fs)
	open(t, roomy(fs)).Close()
}

// A loss of power leaves no index that is older than its dump: that would pass for one that has lost rows.
func TestIndexIsSyncedBeforeItsDump(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := open(t, small(fs))
	defer s.Close()
	writeBatches(t, s, 1, 1, 10, 1000)
	if err := s.index.save(); err != nil {
		t.Fatal(err)
	}
	if ok, err := s.cleaner.renewDump(); !ok {
		t.Fatal(err)
	}
	next := &Store{o: small(fs.CrashClone(vfs.CrashCloneCfg{})), room: s.room}
	if next.o.Logger = s.o.Logger; next.knownEnd() < next.findDump().upto {
		t.Errorf("the index has the writes before %x, the dump those before %x", next.knownEnd(), next.findDump().upto)
	}
}
