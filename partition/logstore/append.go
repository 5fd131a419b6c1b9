package logstore

import (
	"context"
	"sync"
	"time"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

const (
	groupsInFlight = 4
	groupBytesMax  = 4 << 20
	// smallGroupBytes is the size below which a group costs its write and its sync, more than its bytes.
	smallGroupBytes = 64 << 10
)

// A request is one write to the record log: a partition's, or frames of the store's own. It may be empty.
type request struct {
	write  *partition.Write
	frames []recordlog.Frame
	seals  bool // see recordlog.Writer.Seal
	done   func(error)
}

// bytes is about how much a partition's write takes.
func (r *request) bytes() (n int) {
	if r.write == nil {
		return 0
	}
	for i := range r.write.Entries {
		n += int(recordlog.Place{DataBytes: len(r.write.Entries[i].Data)}.Bytes())
	}
	for _, c := range r.write.Chunks {
		n += len(c)
	}
	return n
}

// A group is the requests that go to the disk together. The frames of each are those that were written for it.
type group struct {
	requests []request
	bytes    int                // about how much the partitions' writes take
	end      recordlog.Position // after its last frame
	err      error
}

// queue holds the requests that writeGroups has not taken yet. Its bound is that of whoever waits for an answer.
type queue struct {
	mu      sync.Mutex
	filled  *sync.Cond
	waiting []request
	closed  bool
}

func (q *queue) init() { q.filled = sync.NewCond(&q.mu) }

func (q *queue) put(r request) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return false
	}
	q.waiting = append(q.waiting, r)
	q.filled.Signal()
	return true
}

func (q *queue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.filled.Signal()
}

// take returns what waits, up to a group's size; nothing once the queue is closed and empty.
func (q *queue) take() []request {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) == 0 && !q.closed {
		q.filled.Wait()
	}
	bytes, n := 0, 0
	for n < len(q.waiting) && (n == 0 || bytes < groupBytesMax) {
		bytes += q.waiting[n].bytes()
		n++
	}
	out := q.waiting[:n:n]
	if q.waiting = q.waiting[n:]; len(q.waiting) == 0 {
		q.waiting = nil
	}
	return out
}

func (q *queue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting) == 0
}

// Append hands in a write; see partition.Log. Whatever has content is synced, asked to or not.
func (s *Store) Append(w *partition.Write) { s.enqueue(request{write: w, done: w.Done}) }

// Drop removes a partition; see partition.Log.
func (s *Store) Drop(p kafka.PartitionNumber, done func(error)) {
	s.enqueue(request{frames: []recordlog.Frame{{Kind: recordlog.Drop, Partition: p}}, done: done})
}

// await hands in frames as one write, and waits until it and everything before it is durable and in the index.
func (s *Store) await(frames ...recordlog.Frame) error {
	return s.awaitRequest(request{frames: frames})
}

// seal has the log say that its last write was synced, and whose it was.
func (s *Store) seal() error { return s.awaitRequest(request{seals: true}) }

func (s *Store) awaitRequest(r request) error {
	done := make(chan error, 1)
	r.done = func(err error) { done <- err }
	s.enqueue(r)
	select {
	case err := <-done:
		return err
	case <-s.died: // Pebble may wait for ever, and the reports behind it
		return s.Err()
	}
}

func (s *Store) enqueue(r request) {
	if !s.queue.put(r) && r.done != nil {
		r.done(ErrClosed)
	}
}

// writeGroups turns what waits into groups, and writes them to the record log.
func (s *Store) writeGroups() {
	defer close(s.syncs)
	hards := framer{}
	for {
		g := &group{requests: s.queue.take()}
		if len(g.requests) == 0 {
			return
		}
		if g.err = s.Err(); g.err == nil { // a store that is dead writes nothing more
			g.err = s.dieOf(s.write(g, hards))
		}
		// A small group gains less by overlapping with the next one than a second goroutine costs. What comes during
		// its sync then makes one larger group.
		if s.flying.Add(1) == 1 && (g.bytes < smallGroupBytes || s.queue.empty()) {
			s.finish(g)
			continue
		}
		s.syncs <- g
	}
}

func (s *Store) write(g *group, hards framer) (err error) {
	frames, late := make([]recordlog.Frame, 0, len(g.requests)), 0
	for i := range g.requests {
		r, first := &g.requests[i], len(frames)
		if r.seals {
			if err := s.writer.Seal(); err != nil {
				return err
			}
		}
		frames = hards.appendFrames(frames, r)
		if r.frames = frames[first:]; len(r.frames) == 0 {
			continue
		}
		if err := s.writer.Append(r.frames); err != nil {
			return err
		}
		n := r.bytes()
		if g.bytes += n; r.write != nil && r.write.ReadLate {
			late += n
		}
	}
	if g.end, err = s.writer.Flush(); len(frames) == 0 {
		return err
	}
	s.room.wrote(g.bytes)
	s.noteSmall(g.bytes)
	s.noteLate(g.bytes, late)
	if s.o.OnGroup != nil {
		s.o.OnGroup(len(g.requests), g.bytes)
	}
	return err
}

// A small group waits longer for the file system's journal than for its own bytes. So while the log gets small groups,
// its next file is filled with zeros: three times as fast as they come, since files double in size, but at most with
// 15 MB/s. Large groups would only have their bytes written twice.
const (
	fillAfterBytes = 128 << 10
	fillBytes      = 3 * fillAfterBytes
	fillPause      = 25 * time.Millisecond
	// onlySmallBytes is how much has to come in small groups alone, for a file to be left before it is full.
	onlySmallBytes = 1 << 20
)

// noteSmall is told of each group that is written.
func (s *Store) noteSmall(bytes int) {
	if bytes >= smallGroupBytes {
		s.onlySmall = 0
		s.writer.ExpectSmall(false)
		return
	}
	s.onlySmall = min(s.onlySmall+bytes, onlySmallBytes)
	s.writer.ExpectSmall(s.onlySmall == onlySmallBytes)
	if s.unfilled += bytes; s.unfilled >= fillAfterBytes {
		s.unfilled = 0
		wake(s.fillDue)
	}
}

// noteLate is told of each group that is written, and how many of its bytes are to be read late (partition.Write). The
// next file goes through the page cache where that was more than a quarter of the bytes lately. Consumers then read at
// the speed of memory and not of the disk, and writing takes a quarter more CPU. The share is below a third, because a
// node that holds three replicas for each that it leads can't exceed that. Small groups count against it: their sync
// takes about half as long again through the page cache.
func (s *Store) noteLate(bytes, late int) {
	if bytes < smallGroupBytes {
		late = 0
	}
	remembered := int(s.records.FileBytes() / 8) // what came before that is not lately
	s.late = min(max(0, s.late+4*late-bytes), remembered)
	s.writer.CacheNext(s.late > remembered/2)
}

// fillWhenDue fills the next file beside the writes, until the store is closed.
func (s *Store) fillWhenDue(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.fillDue:
			_ = s.records.FillSpare(fillBytes) // a disk that fails is found out by the log's own writes
			pause(ctx, fillPause)
		}
	}
}

// pause sleeps, unless a context ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

func (s *Store) awaitSyncs() {
	for g := range s.syncs {
		s.finish(g)
	}
}

// finish makes a group durable, applies it to the index, and reports it. A sync covers the groups that were written
// behind this one too, which then need none.
func (s *Store) finish(g *group) {
	defer s.flying.Add(-1) // after the reports: the next group could be reported before them
	if g.err == nil && !s.writer.IsSynced(g.end) {
		began := time.Now()
		g.err = s.dieOf(s.writer.Sync())
		if s.o.OnSync != nil {
			s.o.OnSync(time.Since(began))
		}
	}
	if g.err == nil {
		g.err = s.Err() // an earlier group failed: what this one says it wrote may hang in the air
	}
	for _, r := range g.requests {
		if g.err == nil && len(r.frames) > 0 {
			isDue, err := s.index.apply(r.frames)
			if g.err = s.dieOf(err); isDue {
				wake(s.saveDue)
			}
		}
		if r.done != nil {
			r.done(g.err)
		}
	}
}
