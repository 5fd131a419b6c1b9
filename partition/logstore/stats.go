package logstore

import "sync/atomic"

// Stats are what a store tells an operator. The counts are since it was opened.
type Stats struct {
	// LiveBytes and WasteBytes are those of the files that the cleaner looks after, at the beginning of its last round.
	LiveBytes, WasteBytes int64
	CopiedBytes           int64 // by the cleaner, and by Mend
	DamagedReads          int64 // that have met a damaged entry or row; and partitions that began incomplete
	Mends                 int64 // calls of Mend that have succeeded
}

type counters struct{ liveBytes, wasteBytes, copiedBytes, damagedReads, mends atomic.Int64 }

// Stats returns the store's figures. It does not block.
func (s *Store) Stats() Stats {
	c := &s.counters
	return Stats{c.liveBytes.Load(), c.wasteBytes.Load(), c.copiedBytes.Load(), c.damagedReads.Load(), c.mends.Load()}
}
