package logstore

import (
	"cmp"
	"context"
	"slices"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// movedAtOnce is how many runs are moved in the index while other writes wait.
const movedAtOnce = 64

// empty copies the runs of some files of one generation to later ones, sorted by partition, and has the index point
// there. A damaged entry stays where it is, with the rest of its run.
func (c *cleaner) empty(ctx context.Context, files ...usage) error {
	type entries struct {
		partition   kafka.PartitionNumber
		first, last consensus.Index
		file        *recordlog.File
	}
	var all []entries
	for i, f := range files {
		runs, err := c.store.index.runsIn(f.File)
		if err != nil {
			return err
		}
		for _, r := range runs {
			all = append(all, entries{r.partition, r.first, r.last(), &files[i].File})
		}
	}
	slices.SortFunc(all, func(a, b entries) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.first, b.first))
	})
	c.beginStep()
	for _, e := range all {
		generation := nextGeneration(e.file.Base.Generation(), c.store.index.endsIn(e.partition, *e.file))
		err := c.passOver(*e.file, c.copy(e.partition, e.first, e.last, generation))
		if err = cmp.Or(err, c.pace(ctx), ctx.Err()); err != nil {
			return err
		}
	}
	return c.commitMoves()
}

// nextGeneration returns where the entries of a partition are copied to. Those that retention is about to take stay
// apart, or their neighbours would soon be copied again.
func nextGeneration(from int, isEnding bool) int {
	switch {
	case isEnding:
		return endingGeneration
	case from == endingGeneration: // it has not ended after all
		return 1
	}
	return min(from+1, endingGeneration-1)
}

// copy writes what a partition still has of some entries, no more than a run takes, to a generation. The index points
// to the copy after commitMoves.
func (c *cleaner) copy(p kafka.PartitionNumber, first, last consensus.Index, generation int) error {
	var frames []recordlog.Frame
	err := c.store.view(p, func(v *view) {
		var wanted selection
		for i, at := range v.from(max(first, v.snapshot+1)) {
			if i > last {
				break
			}
			wanted.add(i, at)
		}
		c.buffer, frames = v.read(c.buffer[:0], &wanted)
	})
	if len(frames) == 0 {
		return err
	}
	return c.put(frames, frames[len(frames)-1].Position, generation)
}

// put writes consecutive entries, no more than a run takes, to a generation. Was is where the last one lies so far.
func (c *cleaner) put(frames []recordlog.Frame, was recordlog.Position, generation int) error {
	if c.copiers[generation] == nil {
		c.copiers[generation] = c.store.records.Copier(generation)
	}
	if err := c.copiers[generation].Append(frames); err != nil {
		return err
	}
	r := run{partition: frames[0].Partition, first: consensus.Index(frames[0].Index)}
	for i := range frames {
		r.entries = append(r.entries, locate(&frames[i]))
	}
	c.step.bytes += r.bytes()
	c.store.counters.copiedBytes.Add(r.bytes())
	c.moves = append(c.moves, recordlog.Frame{
		Kind: recordlog.Moved, Partition: r.partition, Index: uint64(r.last()), Commit: uint64(was), Data: r.encode(),
	})
	return nil
}

// commitCopies makes the copies durable.
func (c *cleaner) commitCopies() error {
	for _, w := range c.copiers {
		if err := w.Commit(); err != nil {
			return err
		}
	}
	return nil
}

// commitMoves makes the copies durable, and then writes into the log proper where they lie. So a restart finds the
// moves in their order among all other writes, and no copy has to be read for that.
func (c *cleaner) commitMoves() error {
	moves := c.moves
	c.moves = nil
	if err := c.commitCopies(); err != nil {
		return err
	}
	for some := range slices.Chunk(moves, movedAtOnce) {
		for i := range some {
			c.store.enqueue(request{frames: some[i : i+1]})
		}
		if err := c.store.await(); err != nil {
			return err
		}
	}
	return nil
}
