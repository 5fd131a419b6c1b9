package logstore

import (
	"context"
	"sync"

	"troupe/partition/logstore/recordlog"
)

const (
	// sortAfterEntries is how many entries of a file are fetched between two rounds before it is looked at.
	sortAfterEntries = 256
	// readBytesGood is the size from which on a disk reads about as fast here and there as in a row.
	readBytesGood = 64 << 10
)

// fetchCounts are how many entries consumers have read of each file since the cleaner's last round.
type fetchCounts struct {
	mu      sync.Mutex
	entries map[recordlog.Position]int // by the file's base
}

func (f *fetchCounts) note(records *recordlog.Log, places []recordlog.Place) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var file recordlog.File
	var next recordlog.Position
	for _, p := range places {
		if p.Position < file.Base || p.Position >= next {
			file, next = records.FileOf(p.Position)
		}
		if f.entries == nil {
			f.entries = map[recordlog.Position]int{}
		}
		f.entries[file.Base]++
	}
}

func (f *fetchCounts) take() (entries map[recordlog.Position]int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	entries, f.entries = f.entries, nil
	return entries
}

// isScattered tells whether a run takes a small read for each of its entries.
func (r *run) isScattered() bool {
	n, bytes := int64(len(r.entries)), r.bytes()
	span := int64(r.entries[n-1].End() - r.entries[0].Position)
	return bytes < n*readBytesGood && (n == 1 || !recordlog.IsDense(bytes, span))
}

// sortFetched copies files of generation 0 that consumers read, and of which most is scattered. It sorts several of
// them together, so that each partition has a longer stretch. They are empty then, and freed like any other. A copy is
// sorted already.
func (c *cleaner) sortFetched(ctx context.Context) error {
	s, fetched := c.store, c.fetched.take()
	if len(fetched) == 0 {
		return nil
	}
	var mixed []usage
	for _, f := range c.files() {
		if f.Base.Generation() > 0 || fetched[f.Base] < sortAfterEntries || len(mixed) == filesAtOnce {
			continue
		}
		runs, err := s.index.runsIn(f.File)
		if err != nil {
			return err
		}
		scattered := int64(0)
		for _, r := range runs {
			if r.isScattered() {
				scattered += r.bytes()
			}
		}
		if 2*scattered > f.Bytes && s.room.hasPlenty(int64(len(mixed)+1)*s.room.file) {
			mixed = append(mixed, f)
		}
	}
	if len(mixed) == 0 {
		return nil
	}
	return c.empty(ctx, mixed...)
}
