package partition

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sort"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// state is what the applied entries of a partition's log amount to. It changes in apply, on every replica alike,
// but for the log start of a replica on a full disk (Retain), and for what is known of snapshots.
type state struct {
	applied          consensus.Index
	highWatermark    kafka.Offset // the offset after the last applied record
	logStart         kafka.Offset
	lastAppendMillis int64 // the newest log append time that was given
	epochs           []epochStart
	segments         []segment
	producers        map[kafka.ProducerID]*producer
	open             []kafka.Offset // where the producers' open transactions begin, in ascending order
	configuration    consensus.Configuration
	// rows is where the log ended that the machine's rows beside the newest snapshot are from.
	rows Position
	// snapshotPrint is that of the last entry before the log (consensus.Replica.Print).
	snapshotPrint consensus.Print
}

// An epochStart says at which offset a leader epoch began.
type epochStart struct {
	epoch kafka.LeaderEpoch
	start kafka.Offset
}

func newState() *state {
	return &state{producers: map[kafka.ProducerID]*producer{}}
}

// An appliedEntry is what one entry changed that others have to know.
type appliedEntry struct {
	batch    record.Batch // nil where the entry holds none
	logStart bool         // the log start moved
}

// apply makes a committed entry part of the state. It must accept whatever was committed: an error is a broken log.
func (s *state) apply(c *Config, e consensus.Entry) (out appliedEntry, err error) {
	switch e.Kind {
	case consensus.Empty:
		s.beginEpoch(kafka.LeaderEpoch(e.Term))
	case consensus.Batch:
		b := record.Batch(e.Data)
		if b.BaseOffset() != s.highWatermark {
			return out, fmt.Errorf(
				"entry %d has base offset %d, but the log ends at %d", e.Index, b.BaseOffset(), s.highWatermark,
			)
		}
		out.batch = b
		s.note(c, e.Index, b)
		s.highWatermark = b.NextOffset()
		if b.IsLogAppendTime() {
			s.lastAppendMillis = max(s.lastAppendMillis, b.MaxTimestamp())
		}
		if b.ProducerID() != kafka.NoProducer {
			s.noteProducer(b)
		}
	case consensus.Command:
		if out.logStart, err = s.command(e); err != nil {
			return out, err
		}
	case consensus.Reconfigure:
		if s.configuration, err = s.configuration.Changed(e.Index, e.Data); err != nil {
			return out, fmt.Errorf("entry %d: %w", e.Index, err)
		}
	}
	s.applied = e.Index
	return out, nil
}

// noteProducer notes a producer's batch or marker. The last stable offset changes with it.
func (s *state) noteProducer(b record.Batch) {
	p := s.producers[b.ProducerID()]
	if p == nil {
		p = &producer{}
		s.producers[b.ProducerID()] = p
	}
	wasOpen, opened := p.isOpen, p.opened
	switch p.add(b); {
	case p.isOpen && !wasOpen:
		s.open = append(s.open, p.opened)
	case wasOpen && !p.isOpen:
		i, _ := slices.BinarySearch(s.open, opened)
		s.open = slices.Delete(s.open, i, i+1)
	}
}

// findOpen sets open by the producers.
func (s *state) findOpen() {
	for _, p := range s.producers {
		if p.isOpen {
			s.open = append(s.open, p.opened)
		}
	}
	slices.Sort(s.open)
}

// beginEpoch notes where a leader's epoch begins. As in Kafka's cache, an epoch that ended where it began makes room
// for the next.
func (s *state) beginEpoch(epoch kafka.LeaderEpoch) {
	n := len(s.epochs)
	if n > 0 && s.epochs[n-1].epoch == epoch {
		return // raft puts an empty entry in the place of a configuration change that it refuses
	}
	if n > 0 && s.epochs[n-1].start == s.highWatermark {
		s.epochs = s.epochs[:n-1]
	}
	s.epochs = append(s.epochs, epochStart{epoch, s.highWatermark})
}

// The commands. Their entries begin with 8 bytes of 0xff, which no base offset is, and a byte that says which.
const (
	commandHeader  = 9
	moveLogStart   = 1 // offset i64
	forgetProducer = 2 // any number of producer ids i64, none of which has a transaction open
)

func command(kind byte, numbers ...int64) []byte {
	b := make([]byte, 0, commandHeader+8*len(numbers))
	b = binary.BigEndian.AppendUint64(b, ^uint64(0))
	b = append(b, kind)
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return b
}

func (s *state) command(e consensus.Entry) (movedLogStart bool, err error) {
	if len(e.Data) < commandHeader || (len(e.Data)-commandHeader)%8 != 0 {
		return false, fmt.Errorf("entry %d is a command of %d bytes", e.Index, len(e.Data))
	}
	numbers := make([]int64, 0, 1)
	for b := e.Data[commandHeader:]; len(b) > 0; b = b[8:] {
		numbers = append(numbers, int64(binary.BigEndian.Uint64(b)))
	}
	switch kind := e.Data[commandHeader-1]; kind {
	case moveLogStart:
		return s.moveStart(min(kafka.Offset(numbers[0]), s.highWatermark)), nil
	case forgetProducer:
		for _, id := range numbers {
			delete(s.producers, kafka.ProducerID(id))
		}
		return false, nil
	default:
		return false, fmt.Errorf("entry %d is a command of kind %d, which this version does not know", e.Index, kind)
	}
}

// moveStart moves the log start up, at most to the high watermark; it tells whether it moved.
func (s *state) moveStart(to kafka.Offset) bool {
	if to <= s.logStart {
		return false
	}
	s.logStart = to
	s.dropBelow(to)
	return true
}

// dropBelow forgets the segments and epochs that lie whole below an offset. Where nothing is left the next record
// begins a segment, and the newest epoch stays.
func (s *state) dropBelow(o kafka.Offset) {
	if o == s.highWatermark {
		s.segments = nil
	} else if n := s.segmentOf(o); n > 0 {
		s.segments = append([]segment(nil), s.segments[n:]...)
	}
	n := sort.Search(len(s.epochs), func(i int) bool { return s.epochs[i].start > o }) - 1
	if n > 0 {
		s.epochs = append([]epochStart(nil), s.epochs[n:]...)
	}
	if len(s.epochs) > 0 && s.epochs[0].start < o {
		s.epochs[0].start = o
	}
}

// epochAt returns the leader epoch of the record at an offset, or the newest one for the end of the log.
func (s *state) epochAt(o kafka.Offset) kafka.LeaderEpoch {
	n := sort.Search(len(s.epochs), func(i int) bool { return s.epochs[i].start > o })
	if n == 0 {
		return kafka.NoEpoch
	}
	return s.epochs[n-1].epoch
}

// readable is the offset up to which a reader may see the log: the high watermark, or the last stable offset (KIP-98).
// As in Kafka that is not below the log start, though a transaction may be open from further back.
func (s *state) readable(isolation kafka.IsolationLevel) kafka.Offset {
	if isolation == kafka.ReadCommitted {
		return max(s.firstOpen(), s.logStart)
	}
	return s.highWatermark
}

// firstOpen is where the oldest open transaction begins; the high watermark where none is open.
func (s *state) firstOpen() kafka.Offset {
	if len(s.open) > 0 {
		return s.open[0]
	}
	return s.highWatermark
}

// endOf returns the largest epoch at or below e and the offset at which it ended, as Kafka's
// LeaderEpochFileCache.endOffsetFor: logEnd for the newest epoch, -1 and -1 for an epoch that is newer or lies before
// the log.
func (s *state) endOf(e kafka.LeaderEpoch, logEnd kafka.Offset) EpochEnd {
	n := sort.Search(len(s.epochs), func(i int) bool { return s.epochs[i].epoch > e })
	switch {
	case len(s.epochs) == 0 || e == kafka.NoEpoch:
		return EpochEnd{kafka.NoEpoch, kafka.NoOffset}
	case n == len(s.epochs):
		if s.epochs[n-1].epoch != e {
			return EpochEnd{kafka.NoEpoch, kafka.NoOffset}
		}
		return EpochEnd{e, logEnd}
	case n == 0:
		return EpochEnd{e, s.epochs[0].start}
	default:
		return EpochEnd{s.epochs[n-1].epoch, s.epochs[n].start}
	}
}
