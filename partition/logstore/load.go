package logstore

import (
	"encoding/binary"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// Load returns what is stored of a partition; see partition.Log.
func (s *Store) Load(p kafka.PartitionNumber) (*partition.Stored, error) {
	if err := s.await(); err != nil {
		return nil, err
	}
	var out *partition.Stored
	err := s.view(p, func(v *view) {
		out = &partition.Stored{
			Hard: v.hard, Snapshot: v.readSnapshot(), Last: v.last,
			Checkpoint: v.row(key(checkpointKey, p)), Incomplete: v.isIncomplete,
		}
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (v *view) readSnapshot() partition.Snapshot {
	snapshot, err := decodeSnapshot(v.partition, v.row(key(snapshotKey, v.partition)))
	v.fail(err)
	return snapshot
}

// decodeSnapshot reads a snapshot's row, which is nil for a log that has none.
func decodeSnapshot(p kafka.PartitionNumber, row []byte) (partition.Snapshot, error) {
	switch {
	case row == nil:
		return partition.Snapshot{}, nil
	case len(row) < 16:
		return partition.Snapshot{}, fmt.Errorf("the snapshot of partition %d is too short: %w", p, ErrDamaged)
	}
	return partition.Snapshot{
		Index: consensus.Index(binary.BigEndian.Uint64(row)), Term: consensus.Term(binary.BigEndian.Uint64(row[8:])),
		State: row[16:],
	}, nil
}

// Partitions lists the partitions that have a hard state, which every replica writes before anything else, or may have
// lost it.
func (s *Store) Partitions() ([]kafka.PartitionNumber, error) {
	if err := s.await(); err != nil {
		return nil, err
	}
	return s.index.partitions(func(l *partitionLog) bool { return l.hard.Known || l.isIncomplete }), nil
}

// Chunks hands out the machine's rows that belong to the snapshot; see partition.Log.
func (s *Store) Chunks(p kafka.PartitionNumber, yield func([]byte) error) error {
	var refused error
	err := s.view(p, func(v *view) {
		for n := uint64(0); n < v.chunks && refused == nil; n++ {
			if chunk := v.chunk(n); v.err == nil {
				refused = yield(chunk)
			}
		}
	})
	if err != nil {
		return err
	}
	return refused
}

// Chunk returns one of the machine's chunks of rows; see partition.Log.
func (s *Store) Chunk(p kafka.PartitionNumber, n int) (of partition.Snapshot, chunk []byte, err error) {
	err = s.view(p, func(v *view) {
		if of = v.readSnapshot(); uint64(n) < v.chunks {
			chunk = v.chunk(uint64(n))
		}
	})
	return of, chunk, err
}

func (v *view) chunk(n uint64) []byte {
	chunk := v.row(key(chunkKey, v.partition, n))
	if chunk == nil {
		v.fail(fmt.Errorf("chunk %d of partition %d is missing: %w", n, v.partition, ErrDamaged))
	}
	return chunk
}

// SaveCheckpoint notes a partition's state; see partition.Cache.
func (s *Store) SaveCheckpoint(p kafka.PartitionNumber, state []byte) {
	if s.enter() != nil {
		return
	}
	defer s.users.Done()
	b := s.index.db.NewBatch()
	must(b.Set(key(checkpointKey, p), state, nil))
	_ = s.commitBatch(s.index.db, b, pebble.NoSync) // everybody is told
}
