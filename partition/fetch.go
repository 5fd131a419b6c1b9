package partition

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

// Fetch asks a partition what may be read from an offset on. Answer: *Fetched, at once. With Wait, an answer without a
// batch is followed by a second one to the same ticket as soon as there is something to read, unless EndFetch comes
// first.
type Fetch struct {
	Offset           kafka.Offset
	MaxBytes         int
	LeaderEpoch      kafka.LeaderEpoch // the reader's current epoch (KIP-320), kafka.NoEpoch to skip the check
	LastFetchedEpoch kafka.LeaderEpoch // kafka.NoEpoch to skip the check for divergence (KIP-595)
	Isolation        kafka.IsolationLevel
	Wait             bool
	// AnyReplica lets a replica that does not lead answer, with what it has (KIP-392). Such a fetch does not leave its
	// node, though links would carry it.
	AnyReplica bool
	// MaxBatches bounds the batches from memory, of which there may be hundreds of thousands; 0: only MaxBytes does.
	MaxBatches int
}

// Fetched answers Fetch.
type Fetched struct {
	HighWatermark    kafka.Offset
	LastStableOffset kafka.Offset
	LogStartOffset   kafka.Offset
	// Aborted are the transactions among Batches that were aborted, in the order of their markers; only for
	// ReadCommitted.
	Aborted []AbortedTransaction
	// Batches are whole record batches, shared and read only. Empty where nothing can be read yet, or
	// where Cold says what to read from the store.
	Batches []record.Batch
	Cold    *ColdRead
	// Buffer, where not nil, is memory that holds Batches and that nobody else refers to. It does not leave the node.
	Buffer []byte
	// DivergingEpoch and DivergingEnd are set where the reader's last epoch ended earlier here; otherwise
	// DivergingEpoch is NoEpoch.
	DivergingEpoch kafka.LeaderEpoch
	DivergingEnd   kafka.Offset
}

// Bytes is the size of what the answer lets the client read; for a cold read what it may at most be.
func (f *Fetched) Bytes() int {
	if f.Cold != nil {
		return f.Cold.MaxBytes
	}
	n := 0
	for _, b := range f.Batches {
		n += len(b)
	}
	return n
}

// A ColdRead says what the reader of the replica's node may take from the store: whole batches in [From, To).
type ColdRead struct {
	Partition kafka.PartitionNumber
	From, To  kafka.Offset
	MaxBytes  int
	Isolation kafka.IsolationLevel
}

// Empty tells whether there is nothing to read, now or from the store, and nothing that keeps the reader from waiting
// for it.
func (f *Fetched) Empty() bool {
	return len(f.Batches) == 0 && f.Cold == nil && f.DivergingEpoch == kafka.NoEpoch
}

// ask makes its checks in the order of Kafka's Partition.readRecords.
func (q *Fetch) ask(p *Partition, _ time.Time, who Ticket) {
	if q.AnyReplica && !p.serving && p.getsRecords() {
		p.fetchHere(q, who)
		return
	}
	if err := p.checkLeader(q.LeaderEpoch); err != nil {
		p.answer(who, nil, err)
		return
	}
	f := p.fetched()
	compares := q.LastFetchedEpoch >= 0
	end := p.state.endOf(q.LastFetchedEpoch, p.logEnd)
	switch {
	case compares && end.Epoch == kafka.NoEpoch, !compares && q.Offset > p.logEnd:
		// The reader's epoch or offset is beyond the log. A deposed leader would be wrong about that.
		p.prove(&Reply{Err: kerr.OffsetOutOfRange}, who)
	case q.Offset < p.state.logStart:
		p.answer(who, nil, kerr.OffsetOutOfRange)
	case compares && (end.Epoch < q.LastFetchedEpoch || end.End < q.Offset):
		f.DivergingEpoch, f.DivergingEnd = end.Epoch, end.End
		p.answer(who, f, nil)
	default:
		p.give(q, f, who)
	}
}

// give answers with what there is to read, and remembers who waits where there is nothing.
func (p *Partition) give(q *Fetch, f *Fetched, who Ticket) {
	p.read(q, f)
	p.answer(who, f, nil)
	if q.Wait && f.Empty() {
		p.waiting.fetches = append(p.waiting.fetches, fetching{who, q})
	}
}

// EndFetch withdraws a waiting fetch.
func (p *Partition) EndFetch(who Ticket) {
	p.waiting.fetches = slices.DeleteFunc(p.waiting.fetches, func(w fetching) bool { return w.ticket == who })
}

func (p *Partition) fetched() *Fetched {
	return &Fetched{
		HighWatermark: p.state.highWatermark, LastStableOffset: p.state.readable(kafka.ReadCommitted),
		LogStartOffset: p.state.logStart,
		DivergingEpoch: kafka.NoEpoch, DivergingEnd: kafka.NoOffset,
	}
}

// read fills in what may be read from the question's offset on: from memory, or a range for the store.
func (p *Partition) read(q *Fetch, f *Fetched) {
	upto := p.state.readable(q.Isolation)
	if q.Offset >= upto {
		return
	}
	if batches, ok := p.tail.read(q.Offset, upto, q.MaxBytes, cmp.Or(q.MaxBatches, math.MaxInt)); ok {
		if f.Batches = batches; q.Isolation == kafka.ReadCommitted {
			f.Aborted = AbortedBelow(batches[len(batches)-1].NextOffset(), p.tail.abortsFrom(q.Offset))
		}
		return
	}
	f.Cold = &ColdRead{Partition: p.o.Number, From: q.Offset, To: upto, MaxBytes: q.MaxBytes, Isolation: q.Isolation}
}

// answerFetches answers who waited for records that are there now.
func (p *Partition) answerFetches() {
	p.waiting.fetches = slices.DeleteFunc(p.waiting.fetches, func(w fetching) bool {
		if w.query.Offset >= p.state.readable(w.query.Isolation) {
			return false
		}
		f := p.fetched()
		p.read(w.query, f)
		p.answer(w.ticket, f, nil)
		return true
	})
}

// checkLeader tells whether this replica leads, and in the epoch that a client knows.
func (p *Partition) checkLeader(e kafka.LeaderEpoch) error {
	if !p.serving {
		return errNotLeader
	}
	return p.checkEpoch(e)
}

// checkEpoch compares a client's epoch with the newest one here (KIP-320).
func (p *Partition) checkEpoch(e kafka.LeaderEpoch) error {
	switch current := p.Epoch(); {
	case e == kafka.NoEpoch || e == current:
		return nil
	case e < current:
		return kerr.FencedLeaderEpoch
	default:
		return kerr.UnknownLeaderEpoch
	}
}
