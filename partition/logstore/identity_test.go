package logstore

import (
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/logstoretest"
	"troupe/partition/metadata"
)

// Each attempt to register has a mark of its own, which survives a crash right after it, and none is ever given again.
// Those of the newest processes are kept (metadata.AddMark).
func TestMarks(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := open(t, small(fs))
	want := []uint64{0}
	for i := range uint64(marksMax + 10) {
		if got := s.Identity().Marks; !slices.Equal(got, want) {
			t.Fatalf("after %d processes the folder has %x, want %x", i, got, want)
		}
		was := want[len(want)-1]
		for range 3 {
			got, err := s.Mark()
			if err != nil {
				t.Fatal(err)
			}
			want = metadata.AddMark(want, uint32(got[len(got)-1]))
			if want = want[max(0, len(want)-marksMax):]; !slices.Equal(got, want) {
				t.Fatalf("process %d: %x, want %x", i, got, want)
			}
		}
		if newest := want[len(want)-1]; newest>>32 != 3*(i+1) || uint32(newest) == uint32(was) {
			t.Fatalf("process %d has mark %x, and the one before it %x", i, newest, was)
		}
		fs = fs.CrashClone(vfs.CrashCloneCfg{})
		s.Close()
		s = open(t, small(fs))
	}
	s.Close()
}

// A folder that was proved to be an older copy says so to others, after a crash too. The marks that it has stay, and
// the next one that it gets ends it: a cluster has gone on with the copy.
func TestOlderCopyIsTold(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := open(t, small(fs))
	marks, err := s.Mark()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.NoteOlderCopy(); err != nil {
		t.Fatal(err)
	}
	fs = fs.CrashClone(vfs.CrashCloneCfg{})
	s.Close()
	s = open(t, small(fs))
	defer s.Close()
	id := s.Identity()
	if told := id.MarksToTell(); !slices.Equal(told, []uint64{0}) || !slices.Equal(id.Marks, marks) {
		t.Errorf("it tells %x and has %x, want 0 and %x", told, id.Marks, marks)
	}
	more, err := s.Mark()
	if err != nil {
		t.Fatal(err)
	}
	id = s.Identity()
	if told := id.MarksToTell(); !slices.Equal(told, more) || slices.Equal(more, marks) {
		t.Errorf("then it tells %x, want %x", told, more)
	}
}

// A node goes on for a moment after its folder was proved to be an older copy, and may be about to register. The mark
// that it notes for that does not take the proof away.
func TestMarkOfAnOlderCopyThatEnds(t *testing.T) {
	s := open(t, small(vfs.NewMem()))
	defer s.Close()
	if err := s.NoteOlderCopy(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Mark(); err != nil {
		t.Fatal(err)
	}
	if id := s.Identity(); !slices.Equal(id.MarksToTell(), []uint64{0}) {
		t.Errorf("it tells %x, as if it were no older copy", id.MarksToTell())
	}
}

// What an older copy was before it began anew has the marks of one, so that nothing of it counts.
func TestOlderCopyBeginsAnew(t *testing.T) {
	s := open(t, small(vfs.NewMem()))
	defer s.Close()
	if _, err := s.Mark(); err != nil {
		t.Fatal(err)
	}
	if err := s.NoteOlderCopy(); err != nil {
		t.Fatal(err)
	}
	s.BeginAnew(false, 0)
	if f := s.Identity().Former; f == nil || !slices.Equal(f.Marks, []uint64{0}) {
		t.Errorf("it was %+v", f)
	}
}

// A folder that begins anew knows which recovery of the metadata it has gone by, though the metadata's log is gone: a
// cluster that was recovered elsewhere does not take it (metadata.Image, CheckFork).
func TestRecoveryOfAFolderThatBeganAnew(t *testing.T) {
	o := small(vfs.NewMem())
	s := open(t, o)
	s.BeginAnew(false, 9)
	if _, err := s.Mark(); err != nil {
		t.Fatal(err)
	}
	s.Close()
	s = open(t, o)
	s.BeginAnew(false, 0) // before it has heard more
	if got := s.Identity().Recovered; got != 9 {
		t.Errorf("it has gone by recovery %d, want 9", got)
	}
}

// A folder that has lost its memory is another store, and holds no replica of the metadata. That is so from the first
// mark on, all at once: before it the folder is what it was. The logs of other partitions stay, and what is known of
// them.
func TestBeginAnew(t *testing.T) {
	fs := vfs.NewMem()
	o := small(fs)
	o.NodeID = 3
	s := open(t, o)
	h := &logstoretest.Harness{Store: s}
	for _, p := range []kafka.PartitionNumber{kafka.MetadataPartition, 7} {
		h.Write(t, &partition.Write{
			Partition: p, Sync: true, Hard: &consensus.HardState{Term: 4, Vote: 2, Commit: 1},
			Entries: []consensus.Entry{{Index: 1, Term: 4, Kind: consensus.Command, Data: []byte("0123456789")}},
		})
		s.SaveCheckpoint(p, []byte("x"))
	}
	if err := s.Join("abc", 7); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Mark(); err != nil {
		t.Fatal(err)
	}
	was := s.Identity()
	again := func() {
		t.Helper()
		s.Close()
		s = open(t, o)
	}
	again()
	s.BeginAnew(false, 0)
	again()
	if id := s.Identity(); id.StoreID != was.StoreID || id.Replica != 7 || !slices.Equal(id.Marks, was.Marks) {
		t.Errorf("without a mark the folder has become %+v", id)
	}
	s.BeginAnew(true, 0)
	if f := s.Identity().Former; !slices.Equal(f.Marks, []uint64{0}) {
		t.Errorf("an older copy says that its marks were %x", f.Marks)
	}
	again()
	s.BeginAnew(false, 0)
	id := s.Identity()
	marks, err := s.Mark()
	if err != nil {
		t.Fatal(err)
	}
	former := func() *metadata.FormerStore { return s.Identity().Former }
	if f := former(); f == nil || f.StoreID != was.StoreID || !slices.Equal(f.Marks, was.Marks) {
		t.Errorf("%+v was %+v", was, f)
	}
	if id.StoreID == was.StoreID || id.ClusterID != "abc" || id.NodeID != 3 || id.Replica != 0 {
		t.Errorf("%+v has become %+v", was, id)
	}
	if len(marks) != 2 || marks[0] != 0 || slices.Contains(was.Marks, marks[1]) {
		t.Errorf("its marks were %x, and are %x", was.Marks, marks)
	}
	for range 2 {
		if got := s.Identity(); got.StoreID != id.StoreID || got.Replica != 0 || !slices.Equal(got.Marks, marks) {
			t.Errorf("%+v is now %+v", id, got)
		}
		if held, err := s.Partitions(); err != nil || !slices.Equal(held, []kafka.PartitionNumber{7}) {
			t.Errorf("it holds %v, %v", held, err)
		}
		if got, err := s.Load(kafka.MetadataPartition); err != nil || got.Last != 0 || got.Checkpoint != nil {
			t.Errorf("of the metadata it holds %+v, %v", got, err)
		}
		if got, err := s.Load(7); err != nil || got.Last != 1 || string(got.Checkpoint) != "x" {
			t.Errorf("of partition 7 it holds %+v, %v", got, err)
		}
		again()
	}
	if former() == nil {
		t.Error("what the folder was is not on the disk")
	}
	if err := s.Join("abc", 9); err != nil || former() != nil {
		t.Errorf("it belongs to the cluster again, and was %+v, %v", former(), err)
	}
	s.BeginAnew(false, 0) // it has no replica of the metadata again
	if _, err := s.Mark(); err != nil {
		t.Fatal(err)
	}
	s.Close()
	o.NodeID = 4 // what it holds is of node 3 still
	if _, err := Open(o); err == nil || !strings.Contains(err.Error(), "node 3, and this is node 4") {
		t.Errorf("another node takes the folder: %v", err)
	}
}

// A folder of the first format with a record log keeps its records, and has this format in its index once it is open.
func TestFormatIsRaised(t *testing.T) {
	o := small(vfs.NewMem())
	s := open(t, o)
	id := s.Identity()
	id.Format = firstFormatOfRecordLog
	if err := s.change(id, "be of an earlier format"); err != nil {
		t.Fatal(err)
	}
	writeBatches(t, s, 2, 1, 3, 100)
	s.Close()
	s = open(t, o)
	defer s.Close()
	if id, err := readIdentity(s.index.db); id.Format != Format || err != nil {
		t.Errorf("format %d: %v", id.Format, err)
	}
	expectBatches(t, s, 2, 1, 3)
}
