package logstore

import (
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// writeMixed writes batches of some partitions in turns, as producers do.
func writeMixed(t testing.TB, s *Store, partitions, batches, batchBytes int) {
	t.Helper()
	for i := range consensus.Index(batches) {
		entries := []consensus.Entry{batchAt(t, i+1, batchBytes)}
		for p := range kafka.PartitionNumber(partitions) {
			s.Append(&partition.Write{Partition: p + 1, Entries: entries})
		}
	}
	if err := s.await(); err != nil {
		t.Fatal(err)
	}
}

// fetchAll reads a partition as a consumer does, and returns the number of bytes.
func fetchAll(t testing.TB, s *Store, p kafka.PartitionNumber) (bytes int) {
	for from := kafka.Offset(0); ; {
		got, err := s.Read(p, from, 1<<40, 1<<20, nil)
		if err != nil {
			t.Error(err)
		}
		if len(got) == 0 {
			return bytes
		}
		for b := range record.Batches(got) {
			from, bytes = b.NextOffset(), bytes+len(b)
		}
	}
}

// Files are sorted where consumers read them and find small batches of many partitions, and only there.
func TestSorting(t *testing.T) {
	for _, c := range []struct {
		name                string
		partitions, fetched int
		isSorted            bool
	}{{"many partitions", 40, 40, true}, {"nobody reads", 40, 0, false}, {"few partitions", 4, 4, false}} {
		t.Run(c.name, func(t *testing.T) {
			var reads atomic.Int64
			s := open(t, small(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == errorfs.OpFileReadAt && isOfRecordLog(op.Path) {
					reads.Add(1)
				}
				return nil
			}))))
			defer s.Close()
			batches := 2400 / c.partitions
			writeMixed(t, s, c.partitions, batches, 80)
			for p := range kafka.PartitionNumber(c.fetched) {
				fetchAll(t, s, p+1)
			}
			clean(t, s)
			clean(t, s)
			reads.Store(0)
			expectBatches(t, s, 3, 1, consensus.Index(batches))
			if isSorted := generationsOf(t, s, 3) > 0; isSorted != c.isSorted || isSorted && reads.Load() > 15 {
				t.Errorf("sorted: %v; %d batches take %d reads", isSorted, batches, reads.Load())
			}
			if used, _ := diskUse(t, s); used > 2400*200+3*s.o.FileBytes {
				t.Errorf("%d bytes are used", used)
			}
		})
	}
}

// A damaged entry stays where it is, and all others are sorted, once.
func TestSortingAroundDamage(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, small(fs))
	defer s.Close()
	writeMixed(t, s, 40, 60, 80)
	overwrite(t, fs, recordFiles(t, fs)[0], 1000)
	for range 2 {
		for p := range kafka.PartitionNumber(40) {
			_, _ = s.Read(p+1, 0, 60, 1<<20, nil)
		}
		clean(t, s)
	}
	if copies := s.records.Files(1); generationsOf(t, s, 40) != 1 || len(copies) > 8 {
		t.Errorf("the last partition is in generation %d, which has %d files", generationsOf(t, s, 40), len(copies))
	}
}
