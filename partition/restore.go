package partition

import (
	"errors"
	"fmt"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// restoreBytes is how much of the log is read at a time when a replica starts.
const restoreBytes = 4 << 20

// Restore makes a replica from what its store holds. It reads the entries that the last checkpoint has not seen yet, so
// it is called from a worker. The replica begins as a follower. Where it needs an entry that is damaged, its log ends
// before that one, and it is incomplete.
func Restore(o Options, stored *Stored) (*Partition, error) {
	p := &Partition{o: o, state: newState(), tail: tail{budget: o.Tails}, incomplete: stored.Incomplete}
	// A partition with a machine does without its checkpoint, as the machine reads all entries after the snapshot
	// anyway. So damage in them is met here, where the replica can stand by. Besides, a recovery may have written other
	// entries in the place of those that the checkpoint is of.
	base, err := newest(stored, !o.Machine)
	if err != nil {
		return nil, fmt.Errorf("restore %s: %w", o.Name, err)
	}
	p.state, p.begins = base.state, base.begins
	if len(p.state.configuration.Voters) == 0 {
		p.state.configuration = consensus.Founding(o.Founding...)
	}
	commit := min(max(stored.Hard.Commit, p.state.applied, stored.Snapshot.Index), stored.Last)
	var unapplied []consensus.Entry
	for next := max(p.state.applied, stored.Snapshot.Index) + 1; next <= stored.Last; {
		entries, err := o.Read(next, stored.Last+1, restoreBytes)
		if d, ok := errors.AsType[*Damage](err); ok {
			if d.Batch == nil || d.Index > commit || o.Machine {
				p.incomplete, p.damage, commit = true, d, min(commit, next-1)
				break
			}
			// The state needs only the header of a batch. No entry that is applied here stays in memory.
			entries, err = []consensus.Entry{{Index: d.Index, Term: d.Term, Kind: consensus.Batch, Data: d.Batch}}, nil
		}
		if err != nil {
			return nil, fmt.Errorf("restore %s: read entry %d: %w", o.Name, next, err)
		}
		for _, e := range entries {
			if e.Index > commit {
				unapplied = append(unapplied, e)
				continue
			}
			if _, err := p.state.apply(&p.o.Config, e); err != nil {
				return nil, fmt.Errorf("restore %s: %w", o.Name, err)
			}
			base.terms = base.terms.Append(e.Term, e.Index)
			p.unsaved = true
		}
		next = entries[len(entries)-1].Index + 1
	}
	hard := stored.Hard.HardState
	if p.incomplete {
		hard.Commit = commit
	}
	if !stored.Hard.Known || hard.Replica == 0 && hard.Term >= o.Since { // an earlier version noted neither
		hard.Since = o.Since
	}
	p.replica, err = consensus.New(consensus.Options{
		ID: o.RaftID, ElectionTicks: o.ElectionTicks, HeartbeatTicks: o.HeartbeatTicks,
		Hard: hard, Configuration: p.state.configuration,
		SnapshotIndex: stored.Snapshot.Index, SnapshotTerm: stored.Snapshot.Term, SnapshotPrint: p.state.snapshotPrint,
		Applied: commit, Terms: base.terms, Tail: unapplied,
		Read: o.Read, ReadBehind: o.ReadBehind, Snapshot: p.snapshot, Warn: o.Warn,
		// By the metadata nodes delete, begin and rename replicas, and refuse older copies of each other's folders.
		NotesCommits: o.Number == kafka.MetadataPartition,
	})
	if err != nil {
		return nil, fmt.Errorf("restore %s: %w", o.Name, err)
	}
	p.logEnd = p.state.highWatermark
	return p, nil
}

// IsIncomplete tells whether the replica lacks some of what it has stored, and may have acknowledged. Such a replica
// must take no part in raft: Survey and Recover are all that it is good for.
func (p *Partition) IsIncomplete() bool { return p.incomplete }

// Damage returns the entry before which the log of an incomplete replica ends; nil where the store has lost a write.
func (p *Partition) Damage() *Damage { return p.damage }

// A base is where a restart continues from.
type base struct {
	state  *state
	terms  consensus.Terms
	begins kafka.Offset // the high watermark at the snapshot's index
}

// newest decodes the newest state that the store holds. That of a snapshot may be newer than the last checkpoint.
func newest(stored *Stored, withCheckpoint bool) (base, error) {
	b := base{state: newState()}
	if stored.Snapshot.State != nil {
		s, terms, err := decode(stored.Snapshot.State)
		if err != nil {
			return b, fmt.Errorf("snapshot: %w", err)
		}
		if s.applied > stored.Last {
			return b, fmt.Errorf("the snapshot's state is of entry %d, but the last entry of the log is %d: the "+
				"log has lost its end", s.applied, stored.Last)
		}
		b.state, b.terms, b.begins = s, terms, s.begin()
	}
	if stored.Checkpoint == nil || !withCheckpoint {
		return b, nil
	}
	s, terms, err := decode(stored.Checkpoint)
	if err != nil {
		return b, fmt.Errorf("checkpoint: %w", err)
	}
	if s.applied > stored.Last {
		return b, fmt.Errorf("the checkpoint is of entry %d, but the last entry of the log is %d: the log has "+
			"lost its end", s.applied, stored.Last)
	}
	if s.applied >= b.state.applied {
		s.rows, s.snapshotPrint = b.state.rows, b.state.snapshotPrint // the checkpoint may be of before the snapshot
		b.state, b.terms = s, terms
	}
	return b, nil
}
