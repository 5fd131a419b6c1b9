package partition

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A Snapshotted message is a snapshot for another replica, which has to begin with it because the log does not hold any
// more what it needs.
type Snapshotted struct {
	Message *pb.Message
	// Rows is the end of the log that the machine's rows beside the store's snapshot have to be from. A partition
	// without a machine has none.
	Rows kafka.Offset
}

// A Position is where a log ended once.
type Position struct {
	Offset kafka.Offset    // after the last record
	Index  consensus.Index // of the last entry
}

// Position is where the part of the log ends that is applied.
func (p *Partition) Position() Position { return Position{p.state.highWatermark, p.state.applied} }

// RowsOf returns the end of the log that the machine's rows beside a stored snapshot are from, and where to go on from
// them. Earlier versions have noted an end that may be too late: then that is where the log begins.
func (s *Snapshot) RowsOf() (end, next kafka.Offset, err error) {
	if s.State == nil {
		return 0, 0, nil
	}
	state, _, err := decode(s.State)
	switch {
	case err != nil:
		return 0, 0, fmt.Errorf("snapshot: %w", err)
	case state.rows.Index == 0:
		return state.rows.Offset, state.begin(), nil
	}
	return state.rows.Offset, state.rows.Offset, nil
}

// begin is the offset after the last record before the log's first segment, which is the first that the log must hold.
func (s *state) begin() kafka.Offset {
	if len(s.segments) > 0 {
		return s.segments[0].base
	}
	return s.highWatermark
}

// at returns the state after entry i of term t, from the newest one: what the replica that gets it needs, so that it
// has the newest one too when it has applied the entries after i. The log began after i, and with the record at begins,
// when the newest state was young or later.
//
// Everything but producers and the configuration is then as in a log that begins there:
//   - No segment that is still known lies before.
//   - The log start is at begins, since there is no earlier record. Where a command after i has moved it, that comes
//     again.
//   - Of the epochs it leaves the newest, as if that had begun at begins. It is the epoch of entry i: a term begins
//     with an empty entry.
//
// Of a producer the state has the batches before begins that are still remembered. They are of the producer's present
// epoch.
//   - If batches remain, the producer was not forgotten after i. What else it had then was pushed out by later batches,
//     and these come again.
//   - If none remain, a batch after i has made the producer known, or it was forgotten after i. Either comes again.
//
// A transaction is open where it began before begins and is open still. One that has ended since opens with its first
// batch after i, which is early enough for the records that the log has. A producer that has had a marker stays without
// batches too, with its newest epoch and number: that marker may lie before i.
//
// The configuration is the newest: raft passes over the entries up to its index.
func (s *state) at(i consensus.Index, t consensus.Term, begins kafka.Offset) *state {
	out := newState()
	out.applied, out.highWatermark, out.logStart = i, begins, begins
	out.lastAppendMillis, out.configuration, out.rows = s.lastAppendMillis, s.configuration, s.rows
	out.epochs = []epochStart{{kafka.LeaderEpoch(t), begins}}
	for id, p := range s.producers {
		then := p.clone()
		then.batches = slices.DeleteFunc(then.batches, func(b producedBatch) bool { return b.base >= begins })
		if then.opened >= begins {
			then.isOpen, then.opened = false, 0
		}
		if len(then.batches) > 0 || then.isTransactional() {
			out.producers[id] = then
		}
	}
	out.findOpen()
	return out
}

// snapshot is what raft sends to a replica that needs entries before the log: the state before the log or, where a
// machine's rows beside it are newer, at the entry that these are from. So no replica has rows of which it lacks the
// log.
func (p *Partition) snapshot() (consensus.Snapshot, bool) {
	i, begins, rows := p.replica.First()-1, p.begins, p.state.rows
	switch {
	case i == 0 || p.installing > 0 || p.state.applied < p.replica.Applied():
		return consensus.Snapshot{}, false
	case rows.Index > i:
		i, begins = rows.Index, rows.Offset
	case p.o.Machine && rows.Index == 0: // an earlier version has stored it, and did not note the entry
		p.out.SnapshotDue = true
		return consensus.Snapshot{}, false
	}
	terms := consensus.Terms{{Term: p.replica.Terms().Of(i), Start: i}}
	s := p.state.at(i, terms[0].Term, begins)
	s.snapshotPrint = p.replica.Print(i)
	format := byte(stateFormat)
	if p.o.Level != nil && p.o.Level() < metadata.TransactionLevel && !s.hasTransactions() { // the view may be late
		format = formatBeforeTransactions
	}
	return consensus.Snapshot{
		Index: i, Term: terms[0].Term, Configuration: p.state.configuration, State: s.encodeAs(format, terms),
	}, true
}

func (p *Partition) sending(m *pb.Message) Snapshotted {
	of, err := consensus.SnapshotIn(m)
	var s *state
	if err == nil {
		s, _, err = decode(of.State)
	}
	if err != nil {
		panic(fmt.Sprintf("%s: raft sends what this replica has not made: %v", p.o.Name, err))
	}
	return Snapshotted{Message: m, Rows: s.rows.Offset}
}

// Sent says whether a snapshot has arrived at another replica.
func (p *Partition) Sent(raftID uint64, arrived bool) { p.replica.Sent(raftID, arrived) }

// An arriving snapshot is what Install was called with.
type arriving struct {
	of     consensus.Snapshot
	state  *state
	chunks [][]byte
}

// Install takes a leader's snapshot, with the machine's rows that belong to it. Where raft needs it, it replaces log
// and state, as soon as it is durable; what was there before answers until then. It fails where the message holds none
// that this version can read.
func (p *Partition) Install(m *pb.Message, chunks [][]byte) error {
	of, err := consensus.SnapshotIn(m)
	if err != nil {
		return fmt.Errorf("%s: %w", p.o.Name, err)
	}
	s, _, err := decode(of.State)
	switch {
	case err != nil:
		return fmt.Errorf("%s: snapshot from replica %d: %w", p.o.Name, m.GetFrom(), err)
	case s.applied != of.Index:
		return fmt.Errorf(
			"%s: snapshot from replica %d of entry %d has the state of entry %d", p.o.Name, m.GetFrom(), of.Index,
			s.applied,
		)
	case p.arriving == nil: // one in a turn; on a full disk too, since it takes the place of the log
		p.arriving = &arriving{of, s, chunks}
		p.Wake()
		p.replica.Step(m)
	}
	return nil
}

// install makes a write that raft wants with its snapshot one that the store can take.
func (p *Partition) install(w *LogWrite) {
	a := p.arriving
	if a == nil || a.of.Index != w.raft.Snapshot.Index {
		panic(fmt.Sprintf(
			"%s: raft installs a snapshot of entry %d that has not come", p.o.Name, w.raft.Snapshot.Index,
		))
	}
	w.Snapshot = &Snapshot{Index: a.of.Index, Term: a.of.Term, State: a.of.State}
	w.Chunks, w.Reset, w.installs = a.chunks, true, a.state
	p.installing++
	p.replica.SetSnapshotPrint(a.state.snapshotPrint)
}

// installed replaces the state by that of a snapshot that is durable.
func (p *Partition) installed(s *state) {
	p.installing--
	p.tail.drop(len(p.tail.batches))
	p.state, p.begins = s, s.highWatermark
	p.logEnd = s.highWatermark
	p.unsaved, p.sinceCheckpoint = false, 0
	p.waiting.fetches = slices.DeleteFunc(p.waiting.fetches, func(w fetching) bool {
		gone := w.query.Offset < s.logStart
		if gone {
			p.answer(w.ticket, nil, kerr.OffsetOutOfRange)
		}
		return gone
	})
	p.out.Applied, p.out.Installed, p.out.SnapshotDue, p.observing = nil, true, false, true
	p.trim()
}
