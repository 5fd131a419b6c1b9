package logstore

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"sort"
	"syscall"

	"github.com/cockroachdb/pebble/v2"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// decodeEntry reads the entry at which an iterator stands; its data is the iterator's.
func decodeEntry(it *pebble.Iterator) (consensus.Entry, error) {
	v, err := it.ValueAndErr()
	if err != nil {
		return consensus.Entry{}, fmt.Errorf("entry %x: %w", it.Key(), err)
	}
	if len(v) < entryHeader {
		return consensus.Entry{}, fmt.Errorf("entry %x has %d bytes: %w", it.Key(), len(v), pebble.ErrCorruption)
	}
	return consensus.Entry{
		Index: consensus.Index(number(it.Key(), 0)), Term: consensus.Term(binary.BigEndian.Uint64(v)),
		Kind: consensus.Kind(v[entryHeader-1]), Data: v[entryHeader:],
	}, nil
}

// Entries returns entries of a partition; see partition.Store.
func (s *Store) Entries(p kafka.PartitionNumber, lo, hi consensus.Index, maxBytes int) ([]consensus.Entry, error) {
	if err := s.enter(); err != nil {
		return nil, err
	}
	defer s.users.Done()
	var out []consensus.Entry
	bytes := 0
	for it, err := range (span{entryAt(p, lo), entryAt(p, hi)}).rows(s.log) {
		if err != nil {
			return nil, s.unread(err)
		}
		e, err := decodeEntry(it)
		if err != nil {
			return nil, s.unread(err)
		}
		if want := lo + consensus.Index(len(out)); e.Index != want {
			if len(out) == 0 {
				return nil, fmt.Errorf("entry %d of partition %d: %w", lo, p, partition.ErrCompacted)
			}
			return nil, fmt.Errorf("entry %d of partition %d is missing: %d comes next", want, p, e.Index)
		}
		if bytes += len(e.Data); len(out) > 0 && bytes > maxBytes {
			break
		}
		e.Data = append(make([]byte, 0, len(e.Data)), e.Data...)
		out = append(out, e)
	}
	if len(out) == 0 && lo < hi {
		return nil, fmt.Errorf("entry %d of partition %d: %w", lo, p, partition.ErrCompacted)
	}
	return out, nil
}

// roomMax is how much room is made before anything is read. It is more than a fetch takes, unless fetch.max.bytes was
// raised; who asks may name any number, another node among them.
const roomMax = 64 << 20

// expected is about how many bytes there are from a batch on up to an offset, if those that follow are like it, but no
// more than most, nor less than the batch.
func expected(b record.Batch, to kafka.Offset, most int) int {
	records := int64(b.LastOffsetDelta()) + 1
	batches := int64(to-b.BaseOffset()-1)/records + 1
	return max(len(b), min(most, len(b)*int(min(batches, roomMax))))
}

// Read appends record batches to dst; see partition.Store.
func (s *Store) Read(
	p kafka.PartitionNumber, from, to kafka.Offset, maxBytes int, atLeastOne bool, dst []byte,
) ([]byte, error) {
	if err := s.enter(); err != nil {
		return dst, err
	}
	defer s.users.Done()
	start, err := s.seekOffset(p, from)
	if err != nil {
		return dst, err
	}
	size := 0
	for b, err := range s.batches(p, start) {
		if err != nil {
			return dst, err
		}
		if b.BaseOffset() >= to || size+len(b) > maxBytes && (size > 0 || !atLeastOne) {
			break
		}
		if size == 0 {
			dst = slices.Grow(dst, expected(b, to, min(maxBytes, roomMax)))
		}
		size += len(b)
		dst = append(dst, b...)
	}
	return dst, nil
}

// seekOffset returns the key of an entry before which all batches end at or below an offset, and after which the next
// one does not. Offsets grow with indexes, so the entries are their own index.
func (s *Store) seekOffset(p kafka.PartitionNumber, o kafka.Offset) ([]byte, error) {
	last, _, err := s.lastOnDisk(p)
	if err != nil {
		return nil, err
	}
	i := sort.Search(int(last)+1, func(i int) bool {
		for b, failed := range s.batches(p, entryAt(p, consensus.Index(i))) {
			err = cmp.Or(err, failed)
			return failed != nil || b.NextOffset() > o
		}
		return true
	})
	return entryAt(p, consensus.Index(i)), err
}

// batches walks over the record batches of a partition from a key on. Each lives until the next one.
func (s *Store) batches(p kafka.PartitionNumber, start []byte) iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		for it, err := range (span{start, after(entryKey, p)}).rows(s.log) {
			var e consensus.Entry
			if err == nil {
				e, err = decodeEntry(it)
			}
			switch b := record.Batch(e.Data); {
			case err != nil:
				yield(nil, s.unread(err))
				return
			case e.Kind != consensus.Batch:
			case len(b) < record.HeaderSize || b.Size() != len(b):
				yield(nil, fmt.Errorf("entry %d of partition %d holds %d bytes that are no whole record batch",
					e.Index, p, len(b)))
				return
			case !yield(b, nil):
				return
			}
		}
	}
}

// SeekTimestamp finds the first batch that is late enough; see partition.Reader.
func (s *Store) SeekTimestamp(p kafka.PartitionNumber, from, to kafka.Offset, ts int64) (kafka.Offset, error) {
	if err := s.enter(); err != nil {
		return 0, err
	}
	defer s.users.Done()
	start, err := s.seekOffset(p, from)
	if err != nil {
		return 0, err
	}
	for b, err := range s.batches(p, start) {
		if err != nil {
			return 0, err
		}
		if b.MaxTimestamp() >= ts || b.BaseOffset() >= to {
			return min(max(from, b.BaseOffset()), to), nil
		}
	}
	return to, nil
}

// unread ends the store where a read has failed: a disk that does not give back what it holds is no better than one
// that does not take it, and so nobody is kept from what other replicas have. What is damaged on a disk that works is
// for who asked for it, and so is that too many files are open for the moment.
func (s *Store) unread(err error) error {
	if err == nil || pebble.IsCorruptionError(err) {
		return err
	}
	for _, other := range []error{pebble.ErrClosed, io.EOF, io.ErrUnexpectedEOF, syscall.EMFILE, syscall.ENFILE} {
		if errors.Is(err, other) {
			return err
		}
	}
	return s.die(fmt.Errorf("read: %w", err))
}

// SaveCheckpoint notes a partition's state; see partition.Cache.
func (s *Store) SaveCheckpoint(p kafka.PartitionNumber, state []byte) {
	if s.Err() != nil || s.enter() != nil {
		return
	}
	defer s.users.Done()
	if err := s.state.Set(key(checkpointKey, p), state, pebble.NoSync); err != nil {
		s.die(err) //nolint:errcheck // everybody is told
	}
}
