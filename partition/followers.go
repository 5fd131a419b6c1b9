package partition

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// A follower is what a leader knows of another replica.
type follower struct {
	contact time.Time // when the replica last said something
	// heard says that the replica has sent a message since its node came up. Step sets it; SetLive clears it when the
	// node goes or comes.
	heard bool
	// answered says that the replica has sent a message since the leader was woken. Step sets it; Wake clears it.
	answered bool
	// behind says that the replica has not caught up since its node came up, and so is not in sync. SetLive sets it
	// when the node goes or comes; observe clears it.
	behind   bool
	caughtUp time.Time // when the replica last had all that was applied
	// target is the last entry that was applied at targetSet. A replica that takes everything in time, and is always a
	// little behind, never has all that is applied; once it has the target, it had caught up at targetSet. Then observe
	// sets the next one, and SetLive clears it when the node goes or comes. Invariant: target <= state.applied.
	target    consensus.Index
	targetSet time.Time
	probed    time.Time // when the leader last tried to send something in spite of the replica's full disk
}

// offsetAfter returns the offset after the last record at or before an entry, as far as memory tells.
func (p *Partition) offsetAfter(i consensus.Index) kafka.Offset {
	if i >= p.state.applied {
		return p.state.highWatermark
	}
	n, ok := slices.BinarySearch(p.tail.indexes, i)
	switch {
	case ok:
		return p.tail.batches[n].NextOffset()
	case n > 0:
		return p.tail.batches[n-1].NextOffset()
	case n < len(p.tail.batches) && p.tail.indexes[n] == i+1:
		return p.tail.batches[n].BaseOffset()
	}
	return kafka.NoOffset
}

// SetLive says which of the other replicas are there, whenever that changes: their nodes are, and they have not failed
// for good. That they say nothing does not tell: in a partition that sleeps nobody does.
func (p *Partition) SetLive(raftIDs []uint64) {
	live := make(map[uint64]bool, len(raftIDs))
	for _, id := range raftIDs {
		live[id] = true
	}
	for id, f := range p.followers {
		if !live[id] || !p.live[id] {
			f.heard, f.behind, f.target, f.targetSet = false, true, 0, time.Time{}
		}
	}
	if p.replica.IsLeader() && !maps.Equal(live, p.live) {
		p.Wake()
	}
	p.live, p.observing = live, true
}

// countLive counts the replicas on live nodes, this one among them, but for those of which not is true.
func (p *Partition) countLive(ids []uint64, not func(id uint64) bool) (n int) {
	for _, id := range ids {
		if (id == p.o.RaftID || p.live[id]) && !not(id) {
			n++
		}
	}
	return n
}

// liveVoters counts the voters on live nodes.
func (p *Partition) liveVoters() int {
	return p.countLive(p.state.configuration.Voters, func(uint64) bool { return false })
}

// takers counts the voters on live nodes that get records: not those whose disk is full, and that are not needed for a
// majority.
func (p *Partition) takers() int { return p.countLive(p.state.configuration.Voters, p.sparing) }

// isThere tells whether another replica is: it is live, and it has said something since. A replica that has said
// nothing since its node is back may have lost what it had.
func (p *Partition) isThere(id uint64) bool {
	f := p.followers[id]
	return p.live[id] && f != nil && f.heard
}

// observe finds out which followers keep up. A follower that takes everything in time but is always a little behind
// counts too: it had, a moment ago, what was applied at a moment before. A follower whose node is back counts from the
// moment when it has everything again: whoever restarts nodes, one after the other, waits for that.
func (p *Partition) observe(now time.Time) {
	if !p.serving {
		p.inSync = nil
		return
	}
	// While voters are being replaced the new ones are not shown: a majority of the old ones is needed still, and who
	// counts the nodes that may die must not count these.
	voters, inSync := p.state.configuration.BeforeChange(), make([]uint64, 0, 8)
	p.replica.Progress(func(q consensus.Progress) {
		f := p.followers[q.ID]
		if f == nil {
			f = &follower{heard: q.Match > 0, behind: true}
			p.followers[q.ID] = f
		}
		switch {
		case !f.heard:
		case q.Match >= p.state.applied:
			f.caughtUp, f.behind = now, false
		case q.Match >= f.target && f.targetSet.After(f.caughtUp):
			f.caughtUp, f.behind = f.targetSet, false
		}
		if q.Match >= f.target {
			f.target, f.targetSet = p.state.applied, now
		}
		follows := p.isThere(q.ID) && !f.behind && now.Sub(f.caughtUp) <= p.o.Config.ReplicaLagTimeMax
		if (q.ID == p.o.RaftID || follows) && slices.Contains(voters, q.ID) {
			inSync = append(inSync, q.ID)
		}
	})
	if !slices.Equal(inSync, p.inSync) {
		p.inSync = inSync
	}
}

// minInsync is how many voters must have a record before it is acknowledged to who wants it from all: what
// min.insync.replicas says, but no more than there are. Otherwise a partition with one replica could never be written
// where the setting is 2. Kafka counts the replicas that a reassignment adds, too (Partition.effectiveMinIsr). Here
// partitions grow by themselves, and would take no records until the new replicas have everything. After a recovery
// those count that are to come back: records that had to be on two disks have to be so again.
func (p *Partition) minInsync() int {
	return min(p.o.Config.MinInsyncReplicas, max(len(p.state.configuration.Voters), p.back))
}

// replicated answers those whose records are applied, once min.insync.replicas voters have them on their disks, and
// sends them away when so many are not there any more.
func (p *Partition) replicated() {
	if len(p.waiting.replicas) == 0 {
		return
	}
	least, live := p.minInsync(), p.takers()
	// Who committed an entry that was in the log when the configuration changed was perhaps the majority of the voters
	// before.
	enough := least <= len(p.state.configuration.Voters)/2+1
	var upto consensus.Index
	if !enough || p.waiting.replicas[0].index <= p.inherited {
		upto = p.storedBy(least)
	}
	p.waiting.replicas = slices.DeleteFunc(p.waiting.replicas, func(w replicating) bool {
		switch {
		case w.index <= upto || enough && w.index > p.inherited:
			p.answer(w.ticket, w.answer, nil)
		case live < least:
			p.answer(w.ticket, p.produced(kafka.NoOffset, -1), kafka.Errorf(
				kerr.NotEnoughReplicasAfterAppend,
				"the records are safe, but %s has %d voters on live nodes with room, and needs %d for "+
					"min.insync.replicas", p.o.Name, live, least,
			))
		default:
			return false
		}
		return true
	})
}

// storedBy is the last entry that so many voters have on their disks, 0 for none.
func (p *Partition) storedBy(voters int) consensus.Index {
	var matches []consensus.Index
	p.replica.Progress(func(q consensus.Progress) {
		if slices.Contains(p.state.configuration.Voters, q.ID) {
			matches = append(matches, q.Match)
		}
	})
	slices.Sort(matches)
	if n := len(matches) - voters; n >= 0 {
		return matches[min(n, len(matches)-1)]
	}
	return 0
}
