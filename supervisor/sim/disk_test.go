package sim

import (
	"slices"
	"time"

	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
	"troupe/partition/logstore/logstoretest"
	"troupe/partition/metadata"
)

// A simStore is what the actors of one process know of their node's disk.
type simStore struct {
	*logstoretest.Memory
	n *simNode
	// commits is what of each partition was known to be committed, as far as it was to be written down.
	commits map[kafka.PartitionNumber]consensus.Index
}

// Identity is what the disk says of itself.
func (d simStore) Identity() logstore.Identity { return d.n.identity }

// Join makes the disk that of a cluster, once.
func (d simStore) Join(cluster string, replica uint64) error {
	id := &d.n.identity
	if id.ClusterID != "" && id.ClusterID != cluster || id.Replica != 0 && id.Replica != replica {
		d.n.s.errorf("node %d is of cluster %s with replica %d and shall be of cluster %s with replica %d",
			d.n.id, id.ClusterID, id.Replica, cluster, replica)
	}
	id.ClusterID, id.Replica = cluster, replica
	d.n.s.checks.joined(d.n)
	return nil
}

// Mark notes an attempt to register.
func (d simStore) Mark() ([]uint64, error) {
	d.n.identity.Marks = metadata.AddMark(d.n.identity.Marks, uint32(d.n.lives))
	d.n.identity.OlderCopy, d.n.before = d.n.olderIn == d.n.lives, nil
	return d.n.identity.Marks, nil
}

// LeaveBehind notes a store.
func (d simStore) LeaveBehind(name string) error {
	d.n.identity.LeftBehind = append(slices.Clip(d.n.identity.LeftBehind), name)
	return nil
}

// NoteOlderCopy does so. The marks of the same process don't take the note away.
func (d simStore) NoteOlderCopy() error {
	d.n.identity.OlderCopy, d.n.olderIn = true, d.n.lives
	return nil
}

// WatchFull notes whom to tell.
func (d simStore) WatchFull(tell func(full bool)) (full bool) {
	d.n.tell = tell
	return d.n.full
}

// Append counts the snapshots that come from other nodes, and notes what comes into the log.
func (d simStore) Append(w *partition.Write) {
	s := d.n.s
	switch {
	case !w.Reset:
	case w.Partition == kafka.MetadataPartition:
		s.result.ofMetadata++
	case w.Chunks != nil:
		s.result.ofGroups++
	default:
		s.result.ofTopics++
	}
	s.checks.handed(w.Partition, w.Entries, d.commits[w.Partition])
	if w.Hard != nil {
		d.commits[w.Partition] = w.Hard.Commit
		s.checks.commits[w.Partition] = max(s.checks.commits[w.Partition], w.Hard.Commit)
	}
	s.checks.written(d.n, w)
	w.Done = s.checks.knowing(d.n, w.Done)
	d.Memory.Append(w)
}

// Drop removes a partition.
func (d simStore) Drop(p kafka.PartitionNumber, done func(error)) {
	d.Memory.Drop(p, d.n.s.checks.knowing(d.n, done))
}

// SaveCheckpoint has the checkpoint compared with those of others.
func (d simStore) SaveCheckpoint(p kafka.PartitionNumber, state []byte) {
	d.n.s.checks.noted(d.n, p, state)
	d.Memory.SaveCheckpoint(p, state)
}

// simDamage is a log on a node's disk that has a damaged entry, or has lost writes.
type simDamage struct {
	number kafka.PartitionNumber
	entry  consensus.Entry
	fault  *simFault
}

// fail has a disk refuse a write, after which it takes no more, and the process ends, whether there is still trouble or
// not: a node without a disk never serves again.
func (n *simNode) fail(f *simFault) {
	n.atWrite = simCountdown{f.nth, func() {
		n.store.FailAfter = 1
		life := n.lives
		n.s.st.AfterFunc(upTo(n.chance, 20*time.Millisecond), func() {
			if life == n.lives {
				n.s.restart(n, f)
			}
		})
	}}
}

// damage has an entry on a node's disk become unreadable or, with lose, has the node crash and its log end before that
// entry. Of the other replicas none must be lost meanwhile, so that nothing is damaged while a partition is not whole.
func (s *simulation) damage(f *simFault, n *simNode, lose bool) {
	if n.system == nil || s.mover != nil || s.isDamaged() || !s.checks.replaced() {
		return
	}
	numbers, err := n.store.Partitions()
	if err != nil {
		return // it has failed
	}
	if len(numbers) == 0 {
		return
	}
	number := numbers[(f.nth+f.other)%len(numbers)]
	stored, err := n.store.Load(number)
	if err != nil || stored.Last == stored.Snapshot.Index {
		return
	}
	i := stored.Last - consensus.Index(f.nth-1)%(stored.Last-stored.Snapshot.Index)
	entries, err := n.store.Entries(number, i, i+1, 1)
	if err != nil {
		s.t.Fatal(err)
	}
	x := &simDamage{number, entries[0], f}
	n.damaged = x
	s.result.damaged++
	if number == kafka.MetadataPartition {
		n.restored = true // it may begin anew
	}
	if lose {
		n.crash()
		n.store.LoseWrites(number, i-1)
		s.st.AfterFunc(f.on(n), n.boot)
	} else {
		n.store.Damage(number, i)
	}
	s.st.AfterFunc(f.on(n), func() { s.awaitMending(n, x, 0) })
}

func (s *simulation) isDamaged() bool {
	return slices.ContainsFunc(s.nodes, func(n *simNode) bool { return n.damaged != nil })
}

// awaitMending reads a damaged entry until it is mended, or its replica is made anew. Where no other replica has the
// entry somebody replaces the disk in the end, as the manual says.
func (s *simulation) awaitMending(n *simNode, x *simDamage, looks int) {
	switch {
	case n.damaged != x:
		return
	case n.system == nil:
	case !n.store.IsDamaged(x.number) && !n.tree.Router.View().IsOutOfService(x.number, n.id):
		n.damaged = nil
		return
	case looks > 100 && !slices.ContainsFunc(s.nodes, x.isOn):
		n.crash()
		s.loseDisk(n, x.fault)
		return
	default:
		_, _ = n.store.Entries(x.number, x.entry.Index, x.entry.Index+1, 1) // the store tells the replica
	}
	s.st.AfterFunc(100*time.Millisecond, func() { s.awaitMending(n, x, looks+1) })
}

// isOn tells whether a node can read the entry.
func (x *simDamage) isOn(n *simNode) bool {
	got, err := n.store.Entries(x.number, x.entry.Index, x.entry.Index+1, 1)
	return err == nil && got[0].Term == x.entry.Term
}
