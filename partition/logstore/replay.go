package logstore

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/go-kit/log"
	"github.com/go-kit/log/level"

	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

var errLoss = errors.New("a write is lost, and with it all later ones of its partition; " +
	"of all partitions, where more than 16 KiB in a row are damaged. " +
	"Where the node starts with the index that is there, keep that; " +
	"otherwise `troupe log reindex --accept-data-loss` goes on without them")

// replay applies the writes that the rows lack, and returns where the record log ends. A write that is lost is an
// error, unless that is accepted. Reached is a position that another index knows the log to have had, or 0.
func (x *index) replay(
	logger log.Logger, reached recordlog.Position, acceptLoss bool,
) (end recordlog.Position, err error) {
	newest := x.saved
	for _, l := range x.logs {
		newest = max(newest, l.saved)
	}
	r := newReplayer(x, logger)
	lose := r.lose
	if !acceptLoss {
		lose = func(loss recordlog.Loss) error { return fmt.Errorf("%w: %w", errLoss, loss.Err) }
	}
	if end, err = x.records.Scan(x.saved, newest, r.apply, lose); err != nil {
		return 0, err
	}
	if reached = max(reached, newest); end < reached {
		short := fmt.Errorf("a file of %s is missing, or damaged: the log ends at position %x, and had reached %x: %w",
			recordsDir, uint64(end), uint64(reached), ErrDamaged)
		if end < newest { // the rows point to what is gone
			return 0, short
		}
		if err := lose(recordlog.Loss{IsAnonymous: true, Err: short}); err != nil {
			return 0, err
		}
	}
	if r.hasLost {
		x.applied = end
	}
	return end, nil
}

// A replayer brings an index up to date while nobody else uses it. A partition of which a write is lost stays as it was
// before that write: later ones may build on it.
type replayer struct {
	index      *index
	logger     log.Logger
	passedOver map[kafka.PartitionNumber]bool
	// hasLost says that a write is lost. The index is not saved from then on: a start after a crash has to meet the
	// damage again, to know whose writes to pass over.
	hasLost   bool
	passesAll bool
}

func newReplayer(x *index, logger log.Logger) *replayer {
	return &replayer{index: x, logger: logger, passedOver: map[kafka.PartitionNumber]bool{}}
}

func (r *replayer) apply(write []recordlog.Frame) error {
	switch first := &write[0]; {
	case first.Kind == recordlog.Drop:
		delete(r.passedOver, first.Partition)
	case first.Kind == recordlog.Identity, first.Kind == recordlog.Moved: // these build on nothing that can be lost
	case r.passesAll:
		return r.makeIncomplete(first.Partition, first.Position)
	case r.passedOver[first.Partition]:
		return nil
	}
	isDue, err := r.index.apply(write)
	if isDue && !r.hasLost {
		return r.index.save()
	}
	return err
}

func (r *replayer) lose(loss recordlog.Loss) error {
	r.hasLost = true
	if !loss.IsAnonymous {
		level.Error(r.logger).Log("msg", "a write is lost to damage", "number", loss.Partition, "err", loss.Err)
		return r.makeIncomplete(loss.Partition, loss.Position)
	}
	level.Error(r.logger).Log("msg", "writes are lost to damage, of any partition", "err", loss.Err)
	r.passesAll = true
	all := r.index.partitions(func(l *partitionLog) bool { return !l.isEmpty() })
	for _, p := range append(all, kafka.MetadataPartition) {
		if err := r.makeIncomplete(p, ^recordlog.Position(0)); err != nil { // whatever its rows have
			return err
		}
	}
	return nil
}

// makeIncomplete makes a partition incomplete that has lost the write at a position, unless its rows have that write.
func (r *replayer) makeIncomplete(p kafka.PartitionNumber, at recordlog.Position) error {
	l := r.index.logOf(p)
	if r.passedOver[p] || l.saved > at && !l.isIncomplete {
		return nil
	}
	r.passedOver[p], l.isIncomplete, l.isDirty = true, true, true
	// The checkpoint may be of a later entry.
	return r.index.edit(func(b *pebble.Batch) error { return b.Delete(key(checkpointKey, p), nil) })
}
