package logstore

import (
	"context"
	"time"

	"troupe/partition/logstore/recordlog"
)

const (
	// stepBytesMin is how much the cleaner copies or deletes at least, before it lets others have the disk.
	stepBytesMin = 256 << 10
	// leadTimes is how many times as fast as the log grows the cleaner has to be, to rest. It may have to copy
	// liveOfWaste bytes to free one.
	leadTimes = 2 * liveOfWaste
	// restTimes is how many times as long as a step the rest after it is, up to restMax: the disk may have stalled.
	restTimes = 3
	restMax   = 50 * time.Millisecond
)

// A step is the cleaner's work between two rests. Beside few writes it is so small that no sync of the log waits long
// behind it. It goes on where nothing is written, where the cleaner might fall behind the writes, and on a full disk.
type step struct {
	began   time.Time
	bytes   int64              // that were copied or deleted
	applied recordlog.Position // where the log ended before the last rest
}

// beginStep is called where the cleaner takes up the disk after other work.
func (c *cleaner) beginStep() {
	c.step = step{began: time.Now(), applied: c.store.index.appliedUpto()}
}

// pace ends the step where that is due: it writes out what was copied, and rests.
func (c *cleaner) pace(ctx context.Context) error {
	if c.step.bytes < stepBytesMin {
		return nil
	}
	applied := c.store.index.appliedUpto()
	if grown := int64(applied - c.step.applied); grown == 0 || grown*leadTimes > c.step.bytes || c.store.room.isFull() {
		return nil
	}
	if err := c.commitCopies(); err != nil {
		return err
	}
	pause(ctx, min(restMax, restTimes*time.Since(c.step.began)))
	c.step = step{began: time.Now(), applied: applied}
	return nil
}
