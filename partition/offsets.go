package partition

import (
	"time"

	"troupe/partition/kafka"
)

// The special timestamps of ListOffsets.
const (
	Latest                = -1
	Earliest              = -2
	MaxTimestamp          = -3 // of the record with the largest timestamp (KIP-734)
	EarliestLocal         = -4 // the same as Earliest: there is no other tier (KIP-405)
	LatestTiered          = -5 // none: there is no other tier (KIP-1005)
	EarliestPendingUpload = -6 // likewise (KIP-1023)
)

// ListOffsets asks a partition's leader for the offset that a timestamp stands for. Answer: *ListedOffset, once a
// majority has confirmed that this replica still leads.
type ListOffsets struct {
	Timestamp   int64 // in milliseconds since 1970, or special
	LeaderEpoch kafka.LeaderEpoch
	Isolation   kafka.IsolationLevel
}

// ListedOffset answers ListOffsets. All fields are -1 where no record is as asked.
type ListedOffset struct {
	Offset      kafka.Offset
	Timestamp   int64
	LeaderEpoch kafka.LeaderEpoch
}

func (q *ListOffsets) ask(p *Partition, _ time.Time, who Ticket) { p.confirm(q.LeaderEpoch, q, who) }

func (q *ListOffsets) answerProven(p *Partition, who Ticket) {
	answer := func(o kafka.Offset, epoch kafka.LeaderEpoch) { p.answer(who, &ListedOffset{o, -1, epoch}, nil) }
	s := p.state
	upto := s.readable(q.Isolation)
	switch {
	case q.Timestamp == Latest:
		answer(upto, p.Epoch())
	case q.Timestamp == Earliest || q.Timestamp == EarliestLocal:
		answer(s.logStart, s.epochAt(s.logStart))
	case q.Timestamp == MaxTimestamp:
		p.lookUp(p.lookupOfMax(upto, who), who)
	case q.Timestamp < 0:
		answer(kafka.NoOffset, kafka.NoEpoch)
	default:
		p.lookUp(p.lookup(q.Timestamp, s.logStart, upto, who), who)
	}
}

// OffsetForLeaderEpoch asks a partition's leader where an epoch ended (KIP-101, KIP-320). Answer: *EpochEnd, once a
// majority has confirmed that this replica still leads.
type OffsetForLeaderEpoch struct {
	CurrentEpoch kafka.LeaderEpoch
	Epoch        kafka.LeaderEpoch
}

// EpochEnd answers OffsetForLeaderEpoch: the largest epoch at or below the one asked for, and the offset after its last
// record. Both are -1 where there is no such epoch.
type EpochEnd struct {
	Epoch kafka.LeaderEpoch
	End   kafka.Offset
}

func (q *OffsetForLeaderEpoch) ask(p *Partition, _ time.Time, who Ticket) {
	p.confirm(q.CurrentEpoch, q, who)
}

func (q *OffsetForLeaderEpoch) answerProven(p *Partition, who Ticket) {
	end := p.state.endOf(q.Epoch, p.logEnd)
	p.answer(who, &end, nil)
}

// lookUp has a reader find a record; nil stands for none.
func (p *Partition) lookUp(l *Lookup, who Ticket) {
	if l == nil {
		p.answer(who, &ListedOffset{kafka.NoOffset, -1, kafka.NoEpoch}, nil)
		return
	}
	p.out.Lookups = append(p.out.Lookups, *l)
}

// lookup asks for the first record of [from, upto) with a timestamp at or after ts; it is nil where no segment has one.
// The segments say in which part of the log it lies, the store in which batches, and a reader finds the record.
func (p *Partition) lookup(ts int64, from, upto kafka.Offset, who Ticket) *Lookup {
	s := p.state
	for i := max(0, s.segmentOf(from)); i < len(s.segments); i++ {
		g := s.segments[i]
		if g.maxTimestamp < ts || s.end(i) <= from {
			continue
		}
		return &Lookup{Ticket: who, Partition: p.o.Number, From: max(from, g.base), To: upto, Timestamp: ts}
	}
	return nil
}

// lookupOfMax asks for the record with the largest timestamp: the first with the largest that any segment has seen. Of
// the segment in which the log starts that may be a record before the start; then what is left of this segment has to
// be read.
func (p *Partition) lookupOfMax(upto kafka.Offset, who Ticket) *Lookup {
	s, ts := p.state, int64(-1)
	begun := -1
	for i, g := range s.segments {
		switch {
		case s.end(i) <= s.logStart:
		case g.maxTimestampAt < s.logStart:
			begun = i
		default:
			ts = max(ts, g.maxTimestamp)
		}
	}
	switch {
	case begun >= 0 && s.segments[begun].maxTimestamp >= max(ts, 0):
		l := &Lookup{
			Ticket: who, Partition: p.o.Number, From: s.logStart, To: min(s.end(begun), upto),
			Timestamp: max(ts, 0), Largest: true,
		}
		if ts >= 0 {
			l.Then = p.lookup(ts, s.end(begun), upto, who)
		}
		return l
	case ts < 0:
		return nil
	}
	return p.lookup(ts, s.logStart, upto, who)
}
