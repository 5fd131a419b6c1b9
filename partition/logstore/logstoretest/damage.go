package logstoretest

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// Damage makes a durable entry unreadable, until it is mended or replaced. A batch at an even index keeps its header.
func (m *Memory) Damage(p kafka.PartitionNumber, i consensus.Index) {
	m.change(p, func(d *rows) { d.damaged = append(slices.Clip(d.damaged), i) })
}

// LoseWrites has a partition lose the writes since the one that ended with an entry, as to damage that a start finds.
// The write of its snapshot stays, and so all before that. It is called on a store that Crash has just returned.
func (m *Memory) LoseWrites(p kafka.PartitionNumber, last consensus.Index) {
	delete(m.kept, p)
	delete(m.newest, p)
	m.recent = slices.DeleteFunc(m.recent, func(c checkpoint) bool { return c.partition == p })
	m.change(p, func(d *rows) {
		last = min(max(last, d.lastAtSnapshot), d.last())
		for n := len(d.hards); n > 0 && d.hards[n-1].last > last; n-- {
			d.hard, d.hards = d.hards[n-1].before, d.hards[:n-1]
		}
		d.entries, d.hard.Commit = d.entries[:last-d.snapshot.Index], min(d.hard.Commit, last)
		d.incomplete = true
	})
}

// A hardChange is a write that has changed more of the hard state than its commit index.
type hardChange struct {
	before partition.HardStateOf
	last   consensus.Index // of the log with that write
}

// noteHard is called when a write has been applied to everything but the hard state.
func (d *rows) noteHard(next consensus.HardState) {
	if next.Commit = d.hard.Commit; next != d.hard.HardState {
		d.hards = append(slices.Clip(d.hards), hardChange{d.hard, d.last()})
	}
}

func (d *rows) last() consensus.Index { return d.snapshot.Index + consensus.Index(len(d.entries)) }

// IsDamaged tells whether a partition has a damaged entry, or is incomplete.
func (m *Memory) IsDamaged(p kafka.PartitionNumber) bool {
	d := m.log[p]
	return d != nil && (len(d.damaged) > 0 || d.incomplete)
}

// Undamaged returns the store as it would read without damaged entries, for a test that checks what was written. It is
// for one read.
func (m *Memory) Undamaged() *Memory {
	c := *m
	c.isUndamaged = true
	return &c
}

// change changes a partition in a way that no crash takes back.
func (m *Memory) change(p kafka.PartitionNumber, do func(*rows)) {
	for _, d := range []*rows{m.log[p], m.synced[p]} {
		if d != nil {
			do(d)
		}
	}
}

// heal forgets the damage of some entries.
func (d *rows) heal(is func(consensus.Index) bool) {
	if len(d.damaged) > 0 {
		d.damaged = slices.DeleteFunc(slices.Clone(d.damaged), is)
	}
}

// WatchDamage has a function told of damaged entries; see partition.Mender.
func (m *Memory) WatchDamage(tell func(*partition.Damage)) { m.onDamage = tell }

var errSimulatedDamage = errors.New("simulated damage")

// check is called for an entry that is read.
func (m *Memory) check(p kafka.PartitionNumber, e consensus.Entry) error {
	if m.isUndamaged || !slices.Contains(m.log[p].damaged, e.Index) {
		return nil
	}
	d := &partition.Damage{Partition: p, Index: e.Index, Term: e.Term, Err: errSimulatedDamage}
	if e.Kind == consensus.Batch {
		d.Next = record.Batch(e.Data).NextOffset()
	}
	if e.Kind == consensus.Batch && e.Index%2 == 0 {
		d.Batch = make(record.Batch, len(e.Data))
		copy(d.Batch, e.Data[:record.HeaderSize])
	}
	if m.onDamage != nil {
		m.onDamage(d)
	}
	return d
}

func errorUnless(hasRead bool, err error) error {
	if hasRead {
		return nil
	}
	return err
}

// Mend takes copies of entries; see partition.Mender.
func (m *Memory) Mend(p kafka.PartitionNumber, copies []consensus.Entry) error {
	d := m.log[p]
	for _, e := range copies {
		if m.dead != nil || d == nil || e.Index > d.last() {
			break
		}
		if e.Index <= d.snapshot.Index {
			continue
		}
		own := d.entries[e.Index-d.snapshot.Index-1]
		if own.Term != e.Term {
			break
		}
		if !slices.Equal(own.Data, e.Data) {
			return fmt.Errorf("entry %d of partition %d is not the same as its copy", e.Index, p)
		}
		m.change(p, func(d *rows) { d.heal(func(i consensus.Index) bool { return i == e.Index }) })
	}
	return m.dead
}

// damaged writes 100 batches of one record, of which the last 50 are of term 2, and damages entry 70.
func damaged(t *testing.T, h *Harness) (all []consensus.Entry) {
	for i := range consensus.Index(100) {
		all = append(all, consensus.Entry{
			Index: i + 1, Term: 1 + consensus.Term(i/50), Kind: consensus.Batch, Data: Batch(t, kafka.Offset(i), 1, 50),
		})
	}
	h.Write(t, &partition.Write{Partition: p, Entries: all, Hard: &consensus.HardState{Term: 2}})
	h.Damage(p, 70)
	return all
}

func expectDamage(t *testing.T, err error) {
	t.Helper()
	var d *partition.Damage
	if !errors.As(err, &d) || d.Partition != p || d.Index != 70 || d.Term != 2 ||
		d.Next != 70 || d.Batch == nil || d.Batch.NextOffset() != 70 {
		t.Fatalf("%v, want the damage of entry 70 in term 2", err)
	}
}

func mend(t *testing.T, h *Harness) {
	all := damaged(t, h)
	if h.Reopen != nil {
		h.Store = h.Reopen()
	}
	var told error
	h.WatchDamage(func(d *partition.Damage) { told = d })
	h.expect(t, 60, 80, all[59:69])
	expectDamage(t, told)
	_, err := h.Entries(p, 70, 80, 1<<20)
	expectDamage(t, err)
	h.expect(t, 71, 101, all[70:])
	if got, err := h.Read(p, 67, 100, 1<<20, nil); err != nil || len(got) != 2*len(all[0].Data) {
		t.Errorf("of the batches before it %d bytes are read, and %v", len(got), err)
	}
	_, err = h.Read(p, 69, 100, 1<<20, nil)
	expectDamage(t, err)

	// The other replica has let go of less, and has gone on with another leader.
	h.Write(t, &partition.Write{Partition: p, Snapshot: &partition.Snapshot{Index: 2, Term: 1}})
	if err := h.Mend(p, append(all[:90:90], entries(91, 120, 3)...)); err != nil {
		t.Fatal(err)
	}
	h.expect(t, 3, 101, all[2:])
	if h.Reopen != nil {
		h.Store = h.Reopen()
	}
	if h.expect(t, 3, 101, all[2:]); h.load(t, p).Last != 100 {
		t.Errorf("the log has become %+v", h.load(t, p))
	}
}

func mendWithAnother(t *testing.T, h *Harness) {
	other := damaged(t, h)[69]
	other.Data = Batch(t, 69, 2, 50)
	if err := h.Mend(p, []consensus.Entry{other}); err == nil {
		t.Error("another entry of the same index and term is taken")
	}
	other.Term = 3
	if err := h.Mend(p, []consensus.Entry{other}); err != nil {
		t.Errorf("an entry of another term: %v", err)
	}
	_, err := h.Entries(p, 70, 71, 1)
	expectDamage(t, err)
	h.Write(t, &partition.Write{Partition: p, Entries: []consensus.Entry{other}})
	h.expect(t, 70, 71, []consensus.Entry{other})
}
