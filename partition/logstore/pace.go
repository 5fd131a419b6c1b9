package logstore

import (
	"context"
	"time"

	"troupe/partition/logstore/recordlog"
)

const (
	// copyStepBytes is how much the cleaner copies before it lets others have the disk.
	copyStepBytes = 256 << 10
	// restTimes is how many times as long as a step the rest after it is.
	restTimes = 3
	// leadTimes is how many times as fast as the log grows the cleaner has to be, to rest. It may have to copy
	// liveOfWaste bytes to free one.
	leadTimes = 2 * liveOfWaste
)

// A step is a piece of the cleaner's work so small that no sync of the log waits long behind it.
type step struct {
	began   time.Time
	copied  int64
	applied recordlog.Position // where the log ended when the step before was done
}

// beginStep is called where the cleaner takes up the disk after other work.
func (c *cleaner) beginStep() { c.step.began = time.Now() }

// pace writes out what was copied and rests, once that is enough for a step.
func (c *cleaner) pace(ctx context.Context) error {
	if c.step.copied < copyStepBytes {
		return nil
	}
	for _, w := range c.copiers {
		if err := w.Commit(); err != nil {
			return err
		}
	}
	c.rest(ctx, c.step.copied)
	return nil
}

// rest ends a step that has copied or deleted so many bytes, and leaves the disk to the writes for a while. It does not
// where there are none, where the cleaner might fall behind them, and on a full disk.
func (c *cleaner) rest(ctx context.Context, bytes int64) {
	applied := c.store.index.appliedUpto()
	if grown := int64(applied - c.step.applied); grown > 0 && grown*leadTimes <= bytes && !c.store.room.isFull() {
		pause(ctx, restTimes*time.Since(c.step.began))
	}
	c.step = step{began: time.Now(), applied: applied}
}
