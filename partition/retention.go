package partition

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
)

// DeleteRecords asks a partition's leader to move the log start up to an offset (KIP-107). Answer: *LogStart, when the
// move is applied.
type DeleteRecords struct {
	Before kafka.Offset // kafka.NoOffset for the high watermark
}

// LogStart answers DeleteRecords.
type LogStart struct{ Offset kafka.Offset }

func (q *DeleteRecords) ask(p *Partition, _ time.Time, who Ticket) {
	before := q.Before
	if before == kafka.NoOffset {
		before = p.state.highWatermark
	}
	var err error
	switch {
	case !p.serving:
		err = errNotLeader
	case before < 0:
		err = kerr.OffsetOutOfRange
	case before > p.state.highWatermark: // as far as this leader knows
		p.prove(&Reply{Err: kerr.OffsetOutOfRange}, who)
		return
	case before > max(p.state.logStart, p.moving):
		err = p.moveStart(before)
	}
	if err != nil {
		p.answer(who, nil, err)
		return
	}
	if before <= p.state.logStart {
		p.answer(who, &LogStart{p.state.logStart}, nil)
		return
	}
	p.waiting.moves = insert(p.waiting.moves, waiting{before, who, &LogStart{before}})
}

func (p *Partition) moveStart(to kafka.Offset) error {
	if err := p.propose(command(moveLogStart, int64(to))); err != nil {
		return errNotLeader
	}
	p.moving = to
	return nil
}

// SetSkew says, before Retain and before each Produce, how far this node's clock is ahead of the time of day, or behind
// it, going by the clocks of other nodes. The age of records is counted without the former. The latter is added to the
// timestamps that the leader gives, lest a replica whose node's clock is right finds new records too old.
func (p *Partition) SetSkew(ahead, behind time.Duration) { p.ahead, p.behind = ahead, behind }

// Retain does what time alone asks for: the leader deletes segments that are too old or too many, and forgets producers
// that have been silent for too long; a replica that is idle gives its memory back and notes its state.
//
// A follower on a full disk deletes such segments by itself. The leader's command stands in the log behind the records
// for which there is no room, and where the other voters are dead it can't even be committed without this one.
//
// The age of records does not go by a clock that is ahead (SetSkew). How long a producer has been silent is counted by
// one clock from its last batch on, or from when this replica began to lead, and needs no such care.
func (p *Partition) Retain(now time.Time) {
	if !p.o.Machine && (p.serving || p.full[p.o.RaftID]) {
		to := p.expired(now.Add(-p.ahead))
		switch {
		case to <= max(p.state.logStart, p.moving):
		case p.serving:
			_ = p.moveStart(to) // a leader that is stepping down leaves it to the next
		case p.installing == 0 && p.state.moveStart(to):
			p.unsaved = true
			p.startMoved()
		}
	}
	if p.serving {
		p.forgetProducers(now)
	}
	p.checkpoint(true)
}

// Idle gives back the memory that only serves to answer quickly. Nothing was appended or read for a while.
func (p *Partition) Idle() {
	p.tail.drop(len(p.tail.batches))
	p.trim()
}

// expired returns the log start that retention.ms and retention.bytes ask for. As in Kafka, only whole segments go: by
// time from the oldest on while all of a segment's records are too old, by size while the log without it still reaches
// its limit. The newest segment goes too once all its records are too old.
func (p *Partition) expired(now time.Time) kafka.Offset {
	s, c := p.state, &p.o.Config
	to := s.logStart
	size := s.size()
	for i, g := range s.segments {
		newest := i == len(s.segments)-1
		tooOld := c.RetentionMillis >= 0 && g.maxTimestamp >= 0 && now.UnixMilli()-g.maxTimestamp > c.RetentionMillis
		tooMany := c.RetentionBytes >= 0 && !newest && size-g.bytes >= c.RetentionBytes
		if !tooOld && !tooMany {
			break
		}
		size -= g.bytes
		to = s.end(i)
	}
	return to
}

// endedKeptMin is how long a producer with a marker is remembered at least. Its number has to outlive every question
// for that marker that is still on its way.
const endedKeptMin = 15 * time.Minute

func (p *Partition) forgetProducers(now time.Time) {
	var silent []int64
	for _, id := range slices.Sorted(maps.Keys(p.state.producers)) {
		isBusy := p.appending[id] != nil || p.waiting.joins[id] != nil || p.state.producers[id].isOpen
		expiry := p.o.Config.ProducerExpiry
		if p.state.producers[id].hasMarker {
			expiry = max(expiry, endedKeptMin)
		}
		if at, ok := p.active[id]; ok && !isBusy && now.Sub(at) > expiry {
			silent = append(silent, int64(id))
		}
	}
	if len(silent) == 0 || p.propose(command(forgetProducer, silent...)) != nil {
		return
	}
	for _, id := range silent {
		delete(p.active, kafka.ProducerID(id)) // proposed once
	}
}

// startMoved follows a move of the log start: who waited for it is answered, and the store may drop what lies below.
func (p *Partition) startMoved() {
	s := p.state
	p.waiting.moves = release(p.waiting.moves, s.logStart, p.answerWaiting)
	n := 0
	for n < len(p.tail.batches) && p.tail.batches[n].NextOffset() <= s.logStart {
		n++
	}
	p.tail.drop(n)
	if p.o.Machine {
		p.out.SnapshotDue = true
		return
	}
	p.compact(nil, s.rows)
}

// Compact takes the machine's rows as they are at a position of the log, after Effects.SnapshotDue asked for them.
func (p *Partition) Compact(chunks [][]byte, upto Position) {
	if upto.Offset >= max(p.state.rows.Offset, p.state.begin()) { // else a snapshot of the leader's has come meanwhile
		p.compact(chunks, upto)
	}
}

// compact makes the log begin at the segment that holds the log start, or after all that is applied where no record is
// left. The snapshot before it has the newest state: that already says what the entries after it did, which apply
// therefore skips.
func (p *Partition) compact(chunks [][]byte, rows Position) {
	s := p.state
	if p.installing > 0 {
		return
	}
	first := s.applied + 1
	if len(s.segments) > 0 {
		first = s.segments[0].index
	}
	if chunks == nil && first <= p.replica.First() {
		return
	}
	index := max(first, p.replica.First()) - 1
	p.replica.Compacted(index)
	s.rows, s.snapshotPrint = rows, p.replica.Print(index)
	p.out.Writes = append(p.out.Writes, &LogWrite{Write: Write{
		Partition: p.o.Number,
		Snapshot: &Snapshot{
			Index: index, Term: p.replica.Terms().Of(index), State: s.encode(p.replica.Terms().Upto(s.applied)),
		},
		Chunks: chunks, Sync: true,
	}})
	p.begins = s.begin()
}

// Shrink asks, on the leader of a machine's partition, that the log before its last segment be replaced by a snapshot
// of the machine's rows.
func (p *Partition) Shrink() {
	s := p.state
	if !p.serving || !p.o.Machine || len(s.segments) < 2 {
		return
	}
	if to := s.segments[len(s.segments)-1].base; to > max(s.logStart, p.moving) {
		_ = p.moveStart(to)
	}
}
