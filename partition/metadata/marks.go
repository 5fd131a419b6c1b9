package metadata

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// AddMark returns the marks of a data folder with the next one, oldest first. The upper half of a mark is its number,
// the lower half is random, and the same for all marks of one process: a folder and its copy that both go on have
// different marks of the same number. Of each process the last one is enough, since the numbers have no gaps.
func AddMark(marks []uint64, process uint32) []uint64 {
	last := marks[len(marks)-1]
	if last != 0 && uint32(last) == process {
		marks = marks[:len(marks)-1]
	}
	return append(slices.Clip(marks), (last>>32+1)<<32|uint64(process))
}

// CheckMarks refuses a data folder that is an older copy of the one with which the broker has registered, such as a
// restored backup or the disk of a reverted virtual machine: what its replicas have voted and stored since is lost.
//
// A folder notes a new mark before the broker registers, and keeps the last one of each of its newest processes. The
// broker's row has that of the last registration. So the folder itself knows which process gave the mark of each row
// that is not older than what it keeps, whether or not the controller's answer has come, and an older copy does not. A
// row that is behind, on a node that was away, says nothing.
func (b *Broker) CheckMarks(storeID string, marks []uint64) error {
	if b == nil || b.StoreID != storeID || b.Mark == 0 || len(marks) == 0 || b.Mark>>32 < marks[0]>>32 {
		return nil
	}
	of := slices.IndexFunc(marks, func(m uint64) bool { return m>>32 >= b.Mark>>32 })
	if of >= 0 && uint32(marks[of]) == uint32(b.Mark) {
		return nil
	}
	return kafka.Errorf(kerr.StaleBrokerEpoch,
		"the data folder of node %d (store %s) is an older copy, such as a restored backup: "+
			"the node has run since with what this copy lacks", b.ID, storeID)
}

// CheckMemory refuses a process that lacks a mark with which it has registered itself, and has none as new: it was
// reverted together with its memory, such as a virtual machine to a snapshot of both. A process that was registered
// since, by a majority that was reverted with it, is an older copy like others (CheckMarks).
func (b *Broker) CheckMemory(storeID string, incarnation uint64, marks []uint64) error {
	err := b.CheckMarks(storeID, marks)
	if err == nil || b.Incarnation != incarnation || marks[len(marks)-1]>>32 >= b.Mark>>32 {
		return nil
	}
	return kafka.Errorf(kerr.StaleBrokerEpoch, "node %d was reverted while it ran, such as a virtual machine to a "+
		"snapshot of its disk and its memory: it lacks what it has done since; start it again", b.ID)
}

// A FormerStore is what a data folder was before it became another store.
type FormerStore struct {
	StoreID string   `json:"store"`
	Marks   []uint64 `json:"marks"`
	// Replicas are those whose logs the folder still holds, and Partitions their partitions, which is all that an
	// earlier version says, and understands.
	Replicas   []FormerReplica         `json:"replicas,omitempty"`
	Partitions []kafka.PartitionNumber `json:"partitions,omitempty"`
}

// A FormerReplica is whose log a folder holds (consensus.HardState). Its raft id is 0 where a version has written it
// that did not note that, nor which recovery it has gone through.
type FormerReplica struct {
	Number kafka.PartitionNumber `json:"number"`
	RaftID uint64                `json:"raft,omitempty"`
	Since  consensus.Term        `json:"since,omitempty"`
}
