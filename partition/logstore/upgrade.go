package logstore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/go-kit/log/level"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
	"troupe/partition/record"
)

// This file reads and moves folders of the formats before 6. Their entries are rows in the database that is the index
// now. They are read where they lie, and the cleaner moves them to the record log, partition by partition. Other files
// know of them through partitionLog.old and oldEntryKey.

const (
	oldHardBytes   = 5 * 8
	oldEntryHeader = 9       // its term and its kind
	oldCacheDir    = "state" // a second database, with checkpoints
)

// upgrade puts into a batch what makes a folder one of this format. That takes a few rows for each partition.
func (s *Store) upgrade(b *pebble.Batch, id *Identity) error {
	hards := allRows(oldHardKey)
	err := hards.each(s.index.db, func(k, row []byte) error {
		l, err := oldPartitionLog(s.index.db, partitionOf(k), row)
		must(b.Set(key(logKey, partitionOf(k)), l.encode(), nil))
		return err
	})
	if err != nil {
		return err
	}
	must(b.DeleteRange(hards.start, hards.end, nil))
	if err := s.takeCheckpoints(b, id.StoreID); err != nil {
		return err
	}
	if id.Format == 1 { // a cluster of that format was one node, which had founded it
		id.Replica = 1
	}
	if len(id.Marks) == 0 { // those of a time before there were marks
		id.Marks = []uint64{0}
	}
	id.Format = Format
	return nil
}

func oldPartitionLog(db pebble.Reader, p kafka.PartitionNumber, hard []byte) (*partitionLog, error) {
	hard = append(slices.Clip(hard), make([]byte, oldHardBytes)...) // for what the first formats have not written
	field := func(n int) uint64 { return binary.BigEndian.Uint64(hard[8*n:]) }
	l := &partitionLog{hard: partition.HardStateOf{Known: true, HardState: consensus.HardState{
		Term: consensus.Term(field(0)), Vote: field(1), Commit: consensus.Index(field(2)),
		Replica: field(3), Since: consensus.Term(field(4)),
	}}}
	row, err := get(db, key(snapshotKey, p), 0)
	if err != nil {
		return l, err
	}
	snapshot, err := decodeSnapshot(p, row)
	if err != nil {
		return l, err
	}
	l.snapshot, l.last = snapshot.Index, snapshot.Index
	if k, err := rowsOf(chunkKey, p).lastKey(db); err != nil {
		return l, err
	} else if k != nil {
		l.chunks = numberOf(k) + 1
	}
	k, err := rowsFrom(oldEntryKey, p, l.snapshot+1).lastKey(db)
	if k == nil {
		return l, err
	}
	l.last, l.old = consensus.Index(numberOf(k)), consensus.Index(numberOf(k))
	return l, nil
}

// takeCheckpoints takes them from the database that was the cache, and deletes it. One that can't be read, or was that
// of another log, gives none: replicas then read their logs once.
func (s *Store) takeCheckpoints(b *pebble.Batch, storeID string) error {
	s.peek(oldCacheDir, func(db pebble.Reader) {
		if owner, _ := get(db, []byte{metaKey}, 0); string(owner) == storeID {
			_ = allRows(checkpointKey).each(db, func(key, row []byte) error { return b.Set(key, row, nil) })
		}
	})
	return s.o.FS.RemoveAll(s.path(oldCacheDir))
}

// oldEntry reads an entry from its row. The frame's data lives until the view reads another row.
func (v *view) oldEntry(i consensus.Index) recordlog.Frame {
	k, row, err := rowsFrom(oldEntryKey, v.partition, i).seek(v.rows)
	if v.fail(err); k == nil || numberOf(k) != uint64(i) || len(row) < oldEntryHeader {
		v.fail(v.missing(i))
		return recordlog.Frame{}
	}
	f := frameOf(v.partition, consensus.Entry{
		Index: i, Term: consensus.Term(binary.BigEndian.Uint64(row)),
		Kind: consensus.Kind(row[oldEntryHeader-1]), Data: row[oldEntryHeader:],
	})
	if f.Kind == recordlog.Batch && !isWhole(f.RecordBatch()) {
		v.fail(fmt.Errorf("entry %d of partition %d holds %d bytes that are no whole record batch: %w",
			i, v.partition, len(f.Data), ErrDamaged))
	}
	return f
}

// isWhole tells whether a batch has its own checksum, on which its frame relies.
func isWhole(b record.Batch) bool { return b != nil && b.CRC() == b.ComputeCRC() }

// moveOld moves some entries from their rows to the record log, and gives back the space of the rows that are not
// needed any more. Pebble gives back a blob file only when much of it is waste. So entries are moved only while the
// disk has plenty of room; else they stay where they are until retention takes them.
func (c *cleaner) moveOld(ctx context.Context) error {
	if !c.hasOld {
		return nil
	}
	var damage error
	c.beginStep()
	bytes := filesAtOnce * c.store.room.file
	moving := c.store.index.partitions((*partitionLog).hasOld)
	for _, p := range moving {
		err := c.moveOldOf(ctx, p, &bytes)
		if isDamage(err) {
			damage, err = err, c.commitMoves()
		}
		if err != nil {
			return err
		}
	}
	if err := c.commitMoves(); err != nil {
		return err
	}
	if err := c.deleteOld(ctx); err != nil {
		return err
	}
	if len(moving) > 0 && len(c.store.index.partitions((*partitionLog).hasOld)) == 0 {
		level.Info(c.store.o.Logger).Log("msg", "all records of an earlier version are moved to the record log")
	}
	return damage
}

// moveOldOf copies a partition's entries from the newest on, which retention would take last, while there are bytes
// left.
func (c *cleaner) moveOldOf(ctx context.Context, p kafka.PartitionNumber, bytesLeft *int64) error {
	s := c.store
	for above := ^consensus.Index(0); *bytesLeft > 0 && s.room.hasPlenty(s.room.file); {
		var first, last consensus.Index
		err := s.view(p, func(v *view) {
			last = min(v.old, above-1)
			bytes := int64(0)
			for first = last + 1; first > v.snapshot+1 && last+1-first < runEntriesMax && bytes < runBytesMax; first-- {
				bytes += v.locate(first - 1).Bytes()
			}
			*bytesLeft -= bytes
		})
		if err = errors.Join(err, ctx.Err()); err != nil || first > last {
			return err
		}
		if err := c.copy(p, first, last, 1); err != nil {
			return err
		}
		if err := c.pace(ctx); err != nil {
			return err
		}
		above = first
	}
	return nil
}

// deleteOld deletes the rows of entries that were moved, replaced or let go. A range deletion alone gives no space
// back: that takes a compaction of what it covers.
func (c *cleaner) deleteOld(ctx context.Context) error {
	db := c.store.index.db
	var unneeded []span
	c.hasOld = false
	for rest := allRows(oldEntryKey); ; {
		k, err := rest.firstKey(db)
		if err != nil {
			c.hasOld = true
			return err
		}
		if k == nil {
			break
		}
		c.hasOld, rest.start = true, after(oldEntryKey, partitionOf(k))
		if unneeded, err = c.appendUnneeded(unneeded, partitionOf(k)); err != nil {
			return err
		}
	}
	b := db.NewBatch()
	for _, rows := range unneeded {
		must(b.DeleteRange(rows.start, rows.end, nil))
	}
	if err := c.store.commitBatch(db, b, pebble.NoSync); err != nil {
		return err
	}
	for _, rows := range unneeded {
		if err := db.Compact(ctx, rows.start, rows.end, false); err != nil {
			return err
		}
	}
	return nil
}

// appendUnneeded appends the spans in which a partition has such rows. Spans that touch become one.
func (c *cleaner) appendUnneeded(spans []span, p kafka.PartitionNumber) ([]span, error) {
	all := rowsOf(oldEntryKey, p)
	unneeded := []span{all}
	err := c.store.view(p, func(v *view) {
		if v.hasOld() {
			below := span{all.start, key(oldEntryKey, p, uint64(v.snapshot)+1)}
			unneeded = []span{below, rowsFrom(oldEntryKey, p, v.old+1)}
		}
	})
	if err != nil {
		return nil, err
	}
	for _, rows := range unneeded {
		switch k, err := rows.firstKey(c.store.index.db); {
		case err != nil:
			return nil, err
		case k == nil:
		case len(spans) > 0 && slices.Equal(spans[len(spans)-1].end, rows.start):
			spans[len(spans)-1].end = rows.end
		default:
			spans = append(spans, rows)
		}
	}
	return spans, nil
}
