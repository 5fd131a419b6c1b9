package logstore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/go-kit/log"
	"github.com/go-kit/log/level"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// writeOld makes a database as an earlier version has left it, with its larger rows in blob files.
func writeOld(t *testing.T, fs vfs.FS, dir string, rows map[string][]byte) {
	t.Helper()
	o := &pebble.Options{FS: fs, Logger: quiet{}, FormatMajorVersion: pebble.FormatValueSeparation}
	o.Experimental.ValueSeparationPolicy = func() pebble.ValueSeparationPolicy {
		return pebble.ValueSeparationPolicy{Enabled: true, MinimumSize: 256, MaxBlobReferenceDepth: 1 << 20}
	}
	if err := makeDir(fs, "data/"+dir); err != nil {
		t.Fatal(err)
	}
	db, err := pebble.Open("data/"+dir, o)
	if err != nil {
		t.Fatal(err)
	}
	for k, row := range rows {
		err = errors.Join(err, db.Set([]byte(k), row, pebble.NoSync))
	}
	if err := errors.Join(err, db.Flush(), db.Close()); err != nil {
		t.Fatal(err)
	}
}

// oldFolder returns a folder of format 4 with random logs. Entries below their snapshots are still there.
func oldFolder(t *testing.T, r *rand.Rand) (*vfs.MemFS, model) {
	fs, m := vfs.NewCrashableMem(), model{}
	rows := map[string][]byte{"M": []byte(`{"format":4,"store":"s","cluster":"c","node":1,"replica":1,"marks":[0]}`)}
	for p := kafka.PartitionNumber(1); p <= modelPartitions; p++ {
		var l modelLog
		for range 100 {
			for _, e := range l.randomWrite(t, r, p).Entries {
				row := append(appendNumbers(nil, uint64(e.Term)), byte(e.Kind))
				rows[string(key(oldEntryKey, p, uint64(e.Index)))] = append(row, e.Data...)
			}
		}
		for i := range uint64(400) {
			delete(rows, string(key(oldEntryKey, p, uint64(l.last())+1+i)))
		}
		h := l.hard
		rows[string(key(oldHardKey, p))] = appendNumbers(nil, uint64(h.Term), h.Vote, uint64(h.Commit), 0, 0)
		if of := l.snapshot; of.State != nil {
			row := appendNumbers(nil, uint64(of.Index), uint64(of.Term))
			rows[string(key(snapshotKey, p))] = append(row, of.State...)
		}
		for n, chunk := range l.chunks {
			rows[string(key(chunkKey, p, uint64(n)))] = chunk
		}
		m[p] = l
	}
	writeOld(t, fs, indexDir, rows)
	writeOld(t, fs, oldCacheDir, map[string][]byte{"M": []byte("s"), string(key(checkpointKey, 1)): []byte("kept")})
	return fs, m
}

// A folder of an earlier format is read where it lies, and written to at once. The cleaner moves its entries, whatever
// happens to them meanwhile and wherever it crashes. Then the record log alone has everything.
func TestUpgrade(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	fs, m := oldFolder(t, r)
	h := &history{t: t, r: r, inWrites: 0.02, elsewhere: 0.1, hasOld: true}
	var crashes []crash
	h.store, h.disk, h.model, crashes = h.start(crash{disk: fs, before: m, after: m, at: "the upgrade"}, 1, false)
	for _, c := range crashes {
		s, _, _, _ := h.start(c, 0, false)
		s.Close()
	}
	if got, err := h.store.Load(1); err != nil || string(got.Checkpoint) != "kept" {
		t.Errorf("the checkpoint: %+v, %v", got, err)
	}
	if _, err := fs.Stat("data/" + oldCacheDir); err == nil {
		t.Error("the old cache is still there")
	}
	o := small(fs.CrashClone(vfs.CrashCloneCfg{}))
	o.Reindex = true
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "are not in the record log yet") {
		t.Errorf("the index is made anew, without the entries in the old one: %v", err)
	}
	for steps := 0; h.store.cleaner.hasOld; steps++ {
		if h.step(); steps > 2000 {
			t.Fatal("entries are still in their rows")
		}
	}
	if err := h.store.Close(); err != nil {
		t.Fatal(err)
	}
	o = small(h.disk.FS)
	o.Reindex = true
	s := open(t, o)
	defer s.Close()
	if err := h.model.compare(s, r); err != nil {
		t.Error(err)
	}
}

// The database of an earlier format has the only copy of its entries. Without its manifest it is left as it is.
func TestOldFolderWithoutItsManifest(t *testing.T) {
	fs, _ := oldFolder(t, rand.New(rand.NewPCG(1, 1)))
	names := removeManifestMarker(t, fs)
	_, err := Open(small(fs))
	if left, _ := fs.List("data/log"); !errors.Is(err, ErrDamaged) || len(left) != len(names)-1 {
		t.Errorf("%v is left of %v: %v", left, names, err)
	}
}

// The space of entries that were moved comes back. An operator is told of the beginning and of the end.
func TestUpgradeGivesSpaceBack(t *testing.T) {
	fs, m := oldFolder(t, rand.New(rand.NewPCG(2, 2)))
	var said strings.Builder
	o := small(fs)
	o.Logger = level.NewFilter(log.NewLogfmtLogger(log.NewSyncWriter(&said)), level.AllowInfo())
	s := open(t, o)
	defer s.Close()
	for s.cleaner.hasOld {
		clean(t, s)
	}
	for _, once := range []string{"the data folder gets a new format", "all records of an earlier version are moved"} {
		if strings.Count(said.String(), once) != 1 {
			t.Errorf("the log says %s", &said)
		}
	}
	if blobs := s.index.db.Metrics().BlobFiles; blobs.ReferencedValueSize > 50_000 {
		t.Errorf("%+v", blobs)
	}
	if err := m.compare(s, rand.New(rand.NewPCG(1, 1))); err != nil {
		t.Error(err)
	}
}

// A folder of format 1 is read, and refused by what reads format 1 only from then on. That version has not noted whose
// log it wrote. A cache that belongs to another log is not taken, and a damaged entry costs only its partition.
func TestFolderOfFormat1(t *testing.T) {
	fs := vfs.NewMem()
	writeOld(t, fs, indexDir, map[string][]byte{
		"M":                            []byte(`{"format":1,"store":"s","cluster":"c","node":3}`),
		string(key('C', 1)):            []byte("\x00\x00\x00\x00\x00\x00\x00\x07\x08\x01"),
		string(key(oldHardKey, 1)):     appendNumbers(nil, 4, 2, 9),
		string(key(oldHardKey, 5)):     appendNumbers(nil, 1, 0, 0),
		string(key(oldEntryKey, 5, 1)): append(appendNumbers(nil, 1), "\x01this is no batch"...),
	})
	writeOld(t, fs, oldCacheDir, map[string][]byte{"M": []byte("other"), string(key(checkpointKey, 1)): []byte("x")})
	o := small(fs)
	for range 2 {
		s := open(t, o)
		// A cluster of that format was one node.
		if id := s.Identity(); !reflect.DeepEqual(id,
			Identity{Format: Format, StoreID: "s", ClusterID: "c", NodeID: 3, Replica: 1, Marks: []uint64{0}}) {
			t.Errorf("%+v", id)
		}
		row, err := get(s.index.db, []byte{metaKey}, 0)
		if err != nil || !strings.Contains(string(row), fmt.Sprintf(`"format":%d`, Format)) {
			t.Errorf("the identity's row is %s, %v", row, err)
		}
		want := partition.HardStateOf{HardState: consensus.HardState{Term: 4, Vote: 2, Commit: 9}, Known: true}
		if got, err := s.Load(1); err != nil || got.Hard != want || got.Checkpoint != nil {
			t.Errorf("%+v, %v", got, err)
		}
		_, err = s.Read(5, 0, 10, 1000, nil)
		for _, err := range []error{err, s.Clean(t.Context())} {
			if !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "entry 1 of partition 5") {
				t.Errorf("a damaged entry: %v", err)
			}
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
	o.NodeID = 4
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "node 3") {
		t.Errorf("another node opens it: %v", err)
	}
}

// A damaged chunk costs its partition, and not the folder: in its midst, or in the footer of its file, which is all
// that a chunk of zeros has behind it. A start with another node's id does not change the format.
func TestUpgradeWithADamagedChunk(t *testing.T) {
	noise := make([]byte, 20_000)
	rand.NewChaCha8([32]byte{}).Read(noise) //nolint:errcheck // it never fails
	for _, chunk := range [][]byte{noise, make([]byte, 20_000)} {
		fs := vfs.NewMem()
		writeOld(t, fs, indexDir, map[string][]byte{
			"M":                         []byte(`{"format":4,"store":"s","cluster":"c","node":1,"replica":1}`),
			string(key(oldHardKey, 2)):  appendNumbers(nil, 1, 0, 5, 0, 0),
			string(key(snapshotKey, 2)): appendNumbers(nil, 5, 1),
			string(key(chunkKey, 2, 0)): chunk,
		})
		damageBlobs(t, fs)
		o := small(fs)
		o.NodeID = 2
		_, err := Open(o)
		if names, _ := fs.List("data/records"); err == nil || len(names) > 0 {
			t.Errorf("another node opens it with %v, and leaves %v", err, names)
		}
		s := open(t, small(fs))
		if _, _, err := s.Chunk(2, 0); !isDamage(err) {
			t.Errorf("the chunk is read with %v", err)
		}
		writeBatches(t, s, 1, 1, 1, 100)
		clean(t, s)
		s.Close()
	}
}
