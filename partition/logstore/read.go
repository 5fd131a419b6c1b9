package logstore

import (
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/cockroachdb/pebble/v2"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// ErrDamaged is the cause of errors about data that is not what was written, on a disk that works.
var ErrDamaged = recordlog.ErrDamaged

// Entries returns entries of a partition; see partition.Log.
func (s *Store) Entries(p kafka.PartitionNumber, lo, hi consensus.Index, maxBytes int) ([]consensus.Entry, error) {
	var frames []recordlog.Frame
	err := s.view(p, func(v *view) {
		if lo <= v.snapshot {
			return
		}
		var wanted selection
		for i, at := range v.from(lo) {
			if i >= hi || i > lo && wanted.bytes+at.DataBytes > maxBytes {
				break
			}
			wanted.add(i, at)
		}
		s.noteReader(&wanted)
		_, frames = v.read(nil, &wanted)
	})
	if err == nil && len(frames) == 0 && lo < hi {
		err = fmt.Errorf("entry %d of partition %d: %w", lo, p, partition.ErrCompacted)
	}
	var out []consensus.Entry
	for i := range frames {
		out = append(out, entryOf(&frames[i]))
	}
	return out, err
}

// Read appends record batches to dst; see partition.Reader.
func (s *Store) Read(p kafka.PartitionNumber, from, to kafka.Offset, maxBytes int, dst []byte) ([]byte, error) {
	err := s.view(p, func(v *view) { dst, _ = s.readBatchesOf(v, from, to, maxBytes, dst) })
	return dst, err
}

// ReadCommitted is Read with the aborted transactions among the batches; see partition.Reader.
func (s *Store) ReadCommitted(
	p kafka.PartitionNumber, from, to kafka.Offset, maxBytes int, dst []byte,
) (out []byte, aborted []partition.AbortedTransaction, err error) {
	err = s.view(p, func(v *view) {
		var frames []recordlog.Frame
		if out, frames = s.readBatchesOf(v, from, to, maxBytes, dst); len(frames) > 0 {
			end := frames[len(frames)-1].RecordBatch().NextOffset()
			aborted = partition.AbortedBelow(end, v.aborts(consensus.Index(frames[0].Index)))
		}
	})
	if err != nil {
		return dst, nil, err
	}
	return out, aborted, nil
}

// readBatchesOf is Read in a view. It also returns the frames of the batches.
func (s *Store) readBatchesOf(v *view, from, to kafka.Offset, maxBytes int, dst []byte) ([]byte, []recordlog.Frame) {
	var wanted selection
	for i, at := range v.from(v.seekOffset(from)) {
		if at.next == 0 {
			continue
		}
		if wanted.bytes+at.DataBytes > maxBytes && wanted.bytes > 0 {
			break
		}
		if wanted.add(i, at); at.next >= to {
			break
		}
	}
	s.noteReader(&wanted)
	s.cleaner.fetched.note(s.records, wanted.places)
	dst, frames := v.read(dst, &wanted)
	// Where offsets are missing, the last batch may begin too late: the index knows only where it ends.
	if n := len(frames); n > 0 && frames[n-1].RecordBatch().BaseOffset() >= to {
		return dst[:len(dst)-len(frames[n-1].Data)], frames[:n-1]
	}
	return dst, frames
}

func (s *Store) noteReader(of *selection) {
	if n := len(of.places); n > 0 {
		s.records.NoteReader(of.places[n-1].Position)
	}
}

// SeekTimestamp passes over the runs whose records are all too early; see partition.Reader.
func (s *Store) SeekTimestamp(p kafka.PartitionNumber, from, to kafka.Offset, ts int64) (kafka.Offset, error) {
	err := s.view(p, func(v *view) {
		for _, at := range v.from(v.seekOffset(from)) {
			if from >= to || at.next != 0 && at.timestamp >= ts {
				break
			}
			from = max(from, at.next)
		}
	})
	return min(from, to), err
}

// isDamage tells whether an error is about data, and not about the disk.
func isDamage(err error) bool { return errors.Is(err, ErrDamaged) || pebble.IsCorruptionError(err) }

// unread ends the store where a read has failed: a disk that does not give back what it holds is no better than one
// that does not take it, and so nobody is kept from what other replicas have. What is damaged on a disk that works is
// for who asked for it, and so is that too many files are open for the moment.
func (s *Store) unread(err error) error {
	if err == nil || isDamage(err) {
		return err
	}
	for _, other := range []error{pebble.ErrClosed, io.EOF, io.ErrUnexpectedEOF, syscall.EMFILE, syscall.ENFILE} {
		if errors.Is(err, other) {
			return err
		}
	}
	return s.die(fmt.Errorf("read: %w", err))
}
