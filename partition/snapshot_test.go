package partition

import (
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// arrived brings a cluster to where replica 3 has been handed a snapshot that is not on its disk yet.
func arrived(t *testing.T) *cluster {
	seedElections(t, 1)
	c := newCluster(t, 3, 3)
	for _, h := range c.nodes {
		h.o.Config.SegmentBytes = 1
		h.p.Configure(h.o.Config)
	}
	c.node(1).p.Campaign()
	c.settle()
	for range 3 {
		c.node(1).append(t, 10)
	}
	c.settle()
	c.node(3).p.Checkpoint()
	c.node(3).turn()
	for id := range uint64(2) {
		c.cuts[[2]uint64{id + 1, 3}] = true
	}
	for range 5 {
		c.node(1).append(t, 10)
	}
	c.settle()
	c.node(1).p.Ask(c.node(1).now, &DeleteRecords{6}, 1)
	c.settle()
	clear(c.cuts)
	for range 30 {
		c.node(1).p.Tick(c.node(1).now)
		for _, h := range c.nodes {
			h.sync()
		}
		c.deliver()
		if c.node(3).p.installing > 0 {
			return c
		}
	}
	t.Fatal("no snapshot has come")
	return nil
}

// Before a snapshot is durable the replica is what it was, and notes nothing: the terms of its entries are forgotten
// already.
func TestSnapshotInstallsWhenDurable(t *testing.T) {
	c := arrived(t)
	h := c.node(3)
	was := h.p.state.applied
	h.p.unsaved = true
	h.p.Checkpoint()
	h.p.Compact([][]byte{[]byte("old")}, h.p.Position())
	e := h.p.Ready(h.now)
	if e.Checkpoint != nil || e.Installed || len(e.Writes) > 0 || h.p.state.applied != was {
		t.Fatalf("before it is durable: %+v, applied %d", e, h.p.state.applied)
	}
	h.p.Ask(h.now,
		&Fetch{
			Offset: h.p.HighWatermark(), LeaderEpoch: kafka.NoEpoch, LastFetchedEpoch: kafka.NoEpoch, MaxBytes: 1,
			Wait: true, AnyReplica: true,
		}, 9)
	h.said = nil
	h.sync()
	if h.p.state.applied <= was || h.p.LogStart() != 6 || h.p.installing != 0 {
		t.Fatalf("afterwards: applied %d, log start %d", h.p.state.applied, h.p.LogStart())
	}
	if got := h.said[len(h.said)-2]; got != "9: OFFSET_OUT_OF_RANGE" {
		t.Errorf("who waited below the new log start has %q", h.said)
	}
	c.settle()
	c.node(1).append(t, 10)
	c.settle()
	c.compare(t)
}

// A crash at any point of the installation leaves the old log or the new one, whatever checkpoint is found beside it.
func TestSnapshotSurvives(t *testing.T) {
	for _, durable := range []bool{false, true} {
		for _, checkpoint := range []bool{false, true} {
			c := arrived(t)
			h := c.node(3)
			if !checkpoint {
				h.stored.Checkpoint = nil
			}
			if durable {
				for _, w := range h.waiting {
					h.write(w)
				}
			}
			h.start()
			want := kafka.Offset(0) // nothing says that the entries are committed
			if checkpoint {
				want = 3
			}
			if !durable && h.p.HighWatermark() != want || durable && (h.p.LogStart() != 6 || h.p.HighWatermark() != 6) {
				t.Errorf("durable %v, checkpoint %v: log start %d, high watermark %d",
					durable, checkpoint, h.p.LogStart(), h.p.HighWatermark())
			}
			h.p.SetLive(c.up())
			for range 5 {
				for _, h := range c.nodes {
					h.p.Tick(h.now)
				}
				c.settle()
			}
			if got, want := h.p.state.applied, c.node(1).p.state.applied; got != want {
				t.Errorf("durable %v, checkpoint %v: it has applied %d entries of %d", durable, checkpoint, got, want)
			}
			before := func(p *Partition) consensus.Print { return p.replica.Print(p.replica.First() - 1) }
			if got, want := before(h.p), before(c.node(1).p); want == 0 || got != want {
				t.Errorf("durable %v, checkpoint %v: before its log is %x, want %x", durable, checkpoint, got, want)
			}
			c.compare(t)
		}
	}
}

// machines is three replicas of a machine's partition. The third one lacks what the leader's log does not have any
// more: that begins at 6, and the stored rows are from 8.
func machines(t *testing.T) *cluster {
	seedElections(t, 1)
	c := newCluster(t, 3, 3)
	for _, h := range c.nodes {
		h.o.Machine, h.o.Config.SegmentBytes = true, 1
		h.start()
		h.p.SetLive(c.up())
	}
	leader := c.node(1)
	leader.p.Campaign()
	c.settle()
	for range 3 {
		leader.append(t, 10)
	}
	c.settle()
	for id := range uint64(2) {
		c.cuts[[2]uint64{id + 1, 3}] = true
	}
	for range 5 {
		leader.append(t, 10)
	}
	c.settle()
	leader.p.Ask(leader.now, &DeleteRecords{6}, 1)
	c.settle()
	leader.p.Compact([][]byte{[]byte("rows")}, leader.p.Position())
	c.settle()
	return c
}

// sentSnapshot ticks until the leader sends a snapshot, and returns it; nil where it asks for newer rows first.
func (c *cluster) sentSnapshot(t *testing.T) *pb.Message {
	clear(c.cuts)
	for range 60 {
		for _, h := range c.nodes[:2] {
			h.p.Tick(h.now)
		}
		for _, h := range c.nodes {
			h.sync()
		}
		for _, m := range c.queue {
			if m.GetType() == pb.MsgSnap {
				return m
			}
		}
		if slices.Contains(c.node(1).said, "snapshot of the rows is due") {
			return nil
		}
		c.deliver()
	}
	t.Fatal("no snapshot")
	return nil
}

// olderMachines has the leader begin anew with a stored snapshot of an older state format.
func olderMachines(t *testing.T, format byte) (*cluster, *state) {
	c := machines(t)
	h := c.node(1)
	s, terms, err := decode(h.stored.Snapshot.State)
	if err != nil {
		t.Fatal(err)
	}
	old, tail := s.encode(terms), &coder{}
	if format < 3 {
		unsigned(tail, &s.configuration.Index)
		signed(tail, &s.rows.Offset)
	}
	if format < 4 {
		unsigned(tail, &s.snapshotPrint)
	}
	unsigned(tail, &s.rows.Index)
	old = old[:len(old)-len(tail.b)]
	old[0] = format
	h.stored.Snapshot.State, h.stored.Checkpoint = old, nil
	h.start()
	h.p.SetLive(c.up())
	h.p.Campaign()
	h.said = nil
	c.cuts = map[[2]uint64]bool{{1, 3}: true, {2, 3}: true, {3, 1}: true, {3, 2}: true}
	c.settle()
	return c, s
}

// A machine's rows that an older version has stored are not sent as those of an entry that they are not from: of format
// 2 nobody knows more than that they are from the high watermark or before.
func TestOlderRowsAreNotSent(t *testing.T) {
	for format := byte(2); format <= 4; format++ {
		c, s := olderMachines(t, format)
		h := c.node(1)
		if m := c.sentSnapshot(t); m != nil {
			t.Errorf("format %d: rows from offset %d are sent as those of offset %d, with entry %d", format,
				s.rows.Offset, h.p.sending(m).Rows, m.GetSnapshot().GetMetadata().GetIndex())
			continue
		}
		h.p.Compact([][]byte{[]byte("rows")}, h.p.Position())
		for range 20 {
			for _, h := range c.nodes {
				h.p.Tick(h.now)
			}
			c.settle()
		}
		if a, b := h.p.state, c.node(3).p.state; a.applied != b.applied || a.rows != b.rows {
			t.Errorf("format %d: the follower has applied %d of %d, rows %v of %v", format, b.applied, a.applied,
				b.rows, a.rows)
		}
	}
}

// The last checkpoint may be of the same entry as a snapshot that came after it. The rows are those of the snapshot: a
// leader that took them for older ones would send it to nobody.
func TestRowsAfterARestart(t *testing.T) {
	c := machines(t)
	h := c.node(1)
	h.append(t, 10)
	c.settle()
	h.p.Checkpoint()
	h.turn()
	h.p.Compact([][]byte{[]byte("rows")}, h.p.Position())
	c.settle()
	want := h.p.state.rows
	h.start()
	if got := h.p.state.rows; got != want || got != h.p.Position() {
		t.Errorf("the rows are from %+v, want %+v", got, want)
	}
}

// A checkpoint may survive a crash in which the write is lost that shortened the log: the replica still knows the terms
// of all entries that are there.
func TestCheckpointOutlivesCompaction(t *testing.T) {
	h := newHarness(t)
	h.o.Config.SegmentBytes = 1
	for range 3 { // terms
		h.start()
		h.sync()
		h.append(t, 10)
		h.sync()
	}
	h.p.Ask(h.now, &DeleteRecords{2}, 1)
	for h.turn(); h.p.LogStart() < 2; h.turn() {
		writes := h.waiting
		h.waiting = nil
		for _, w := range writes {
			h.write(w)
			h.p.Written(w)
		}
	}
	h.p.Checkpoint()
	h.turn()
	if len(h.waiting) != 1 || h.waiting[0].Snapshot == nil || h.stored.Snapshot.Index != 0 {
		t.Fatalf("%d writes wait, and the log begins after entry %d", len(h.waiting), h.stored.Snapshot.Index)
	}
	h.start()
	for _, e := range h.entries {
		if got := h.p.replica.Terms().Of(e.Index); got != e.Term {
			t.Errorf("entry %d has term %d, want %d", e.Index, got, e.Term)
		}
	}
}
