package logstore

import (
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/logstore/recordlog"
)

// A framer turns the writes of partitions into frames. It knows the hard state that it has framed last of each
// partition: where only the commit index is new, that rides on the write's last entry.
type framer map[kafka.PartitionNumber]consensus.HardState

// appendFrames appends the frames of a request, in the order in which they take effect.
func (hards framer) appendFrames(out []recordlog.Frame, r *request) []recordlog.Frame {
	for _, f := range r.frames {
		if out = append(out, f); f.Kind == recordlog.Drop {
			delete(hards, f.Partition)
		}
	}
	w := r.write
	if w == nil {
		return out
	}
	p := w.Partition
	out = appendSnapshot(out, w)
	for _, e := range w.Entries {
		out = append(out, frameOf(p, e))
	}
	if w.Hard == nil {
		return out
	}
	was, known := hards[p]
	hards[p], was.Commit = *w.Hard, w.Hard.Commit
	if known && was == *w.Hard && len(w.Entries) > 0 && w.Hard.Commit > 0 {
		out[len(out)-1].Commit = uint64(w.Hard.Commit)
		return out
	}
	return append(out, recordlog.Frame{Kind: recordlog.HardState, Partition: p, Data: appendHardState(nil, w.Hard)})
}

func appendSnapshot(out []recordlog.Frame, w *partition.Write) []recordlog.Frame {
	if w.Snapshot == nil {
		return out
	}
	f := recordlog.Frame{
		Kind: recordlog.Snapshot, Partition: w.Partition,
		Index: uint64(w.Snapshot.Index), Term: uint64(w.Snapshot.Term), Data: w.Snapshot.State,
	}
	if w.Reset {
		f.Kind = recordlog.Reset
	}
	out = append(out, f)
	for _, chunk := range w.Chunks {
		out = append(out, recordlog.Frame{Kind: recordlog.Chunk, Partition: w.Partition, Data: chunk})
	}
	return out
}

func frameOf(p kafka.PartitionNumber, e consensus.Entry) recordlog.Frame {
	return recordlog.Frame{
		Kind: recordlog.Empty + recordlog.Kind(e.Kind), Partition: p,
		Index: uint64(e.Index), Term: uint64(e.Term), Data: e.Data,
	}
}

func entryOf(f *recordlog.Frame) consensus.Entry {
	return consensus.Entry{
		Index: consensus.Index(f.Index), Term: consensus.Term(f.Term),
		Kind: consensus.Kind(f.Kind - recordlog.Empty), Data: f.Data,
	}
}

func appendHardState(to []byte, h *consensus.HardState) []byte {
	return appendVarints(to, uint64(h.Term), h.Vote, uint64(h.Commit), h.Replica, uint64(h.Since))
}

func readHardState(v *varints) consensus.HardState {
	return consensus.HardState{
		Term: consensus.Term(v.unsigned()), Vote: v.unsigned(), Commit: consensus.Index(v.unsigned()),
		Replica: v.unsigned(), Since: consensus.Term(v.unsigned()),
	}
}
