package partition

import (
	"sort"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A segment is a stretch of the log that retention deletes as a whole, as Kafka's segment files are. It is no file: the
// store knows nothing of it.
type segment struct {
	base           kafka.Offset    // of its first record
	index          consensus.Index // of its first batch
	bytes          int64
	createdMillis  int64 // the timestamp of its first batch: a segment's age is counted in the time of its records
	maxTimestamp   int64 // -1 where no record has one
	maxTimestampAt kafka.Offset
}

// note takes a batch into the log's last segment, or into a new one where that is full. Segments roll by size and by
// the age of their records (segment.bytes, segment.ms).
func (s *state) note(c *Config, index consensus.Index, b record.Batch) {
	timestamp := b.MaxTimestamp()
	if n := len(s.segments); n == 0 || s.segments[n-1].isFull(c, b) {
		s.segments = append(s.segments, segment{
			base: b.BaseOffset(), index: index, createdMillis: timestamp, maxTimestamp: -1,
			maxTimestampAt: kafka.NoOffset,
		})
	}
	last := &s.segments[len(s.segments)-1]
	last.bytes += int64(len(b))
	if timestamp > last.maxTimestamp {
		last.maxTimestamp, last.maxTimestampAt = timestamp, b.BaseOffset()
	}
}

// isFull tells whether a batch belongs into the next segment.
func (g *segment) isFull(c *Config, b record.Batch) bool {
	return g.bytes+int64(len(b)) > c.SegmentBytes || b.MaxTimestamp()-g.createdMillis >= c.SegmentMillis
}

// segmentOf returns the position of the segment that holds the offset; -1 where the log begins above it.
func (s *state) segmentOf(o kafka.Offset) int {
	return sort.Search(len(s.segments), func(i int) bool { return s.segments[i].base > o }) - 1
}

// end is the offset after a segment's last record.
func (s *state) end(i int) kafka.Offset {
	if i+1 < len(s.segments) {
		return s.segments[i+1].base
	}
	return s.highWatermark
}

// size is the number of bytes from the segment of the log start on.
func (s *state) size() (bytes int64) {
	for _, g := range s.segments {
		bytes += g.bytes
	}
	return bytes
}
