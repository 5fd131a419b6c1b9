package messages

import (
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partition"
	"troupe/partition/kafka"
)

// Step is what raft says to the replica of a partition on another node. Its entries hold their real data.
type Step struct {
	Partition kafka.PartitionNumber
	From      kafka.BrokerID // the node that the sender is on
	Message   *pb.Message    // To and From in it are raft ids
}

// SnapshotPart is a part of a snapshot for the replica of a partition on another node. The first part is what raft
// says, the others are the machine's rows.
type SnapshotPart struct {
	Partition kafka.PartitionNumber
	From      kafka.BrokerID // the node that the sender is on
	Transfer  uint64         // tells the parts of one snapshot from those of others
	Number    int            // of the part, from 0
	Last      bool
	Message   *pb.Message // in the first part
	Chunk     []byte      // in the others; the last one may have none
}

// SnapshotAck says which part of a snapshot the receiver wants next. It is 0 where it knows nothing of that snapshot.
type SnapshotAck struct {
	Partition kafka.PartitionNumber
	Transfer  uint64
	Next      int
}

// Rest says that the leader of a partition sleeps, to the replicas on other nodes: none of them needs to hear of it
// until something happens.
type Rest struct {
	Partition kafka.PartitionNumber
	Rest      partition.Rest
}

// Resigned says that the replica that led a partition does not any more: who sleeps can't wait for it.
type Resigned struct {
	Partition kafka.PartitionNumber
	Leader    uint64 // raft id
}

// A Leader is who serves a partition now.
type Leader struct {
	Broker kafka.BrokerID
	Epoch  kafka.LeaderEpoch
	// Replica is the leading replica's actor and Coordinator, for partitions of internal topics, that of the
	// coordinator that owns the partition's records; nil elsewhere.
	Replica     *actor.PID
	Coordinator *actor.PID
	InSync      []kafka.BrokerID
	// Voters and Learners are the raft ids of the partition's configuration.
	Voters, Learners []uint64
	// Settled says that no crash brings back an earlier configuration: replicas that are not in this one are not
	// needed.
	Settled bool
	// OutOfService says that the replica here has failed for good or is incomplete, so that nobody waits for it or
	// counts on it.
	OutOfService bool
	// HighWatermark is kept up to date by a leader on this node, for metrics.
	HighWatermark *atomic.Int64
}

// Leaders tells the directory of another node who leads partitions on the sender's node, and how that node is.
type Leaders struct {
	Node  kafka.BrokerID
	Whole bool // they are all that there are on that node; else what has changed
	// Upto is the end of the metadata log's part that the sender's view has.
	Upto kafka.Offset
	// Led have PIDs that can be sent to from anywhere. The HighWatermark of a Leader does not leave its node.
	Led []Led
	// DiskFull says that the node takes no records.
	DiskFull bool
}

// TellLeaders asks a directory to tell that of a node all that its own node leads: something of it may be lost.
type TellLeaders struct{ Node kafka.BrokerID }

// NodeUp says that another node is there, NodeDown that it is not any more, and MessagesLost that some of what was said
// to it, or by it, may have got lost.
type (
	NodeUp   struct{ Node kafka.BrokerID }
	NodeDown struct {
		Node kafka.BrokerID
		Gone uint64 // the incarnation of its process, where that is known to be dead; else 0
	}
	MessagesLost struct{ Node kafka.BrokerID }
)

// DiskFull tells the directory whether the disk of its node is full.
type DiskFull struct{ Full bool }

// Look asks a replica to read the view again (topology.View): live nodes, full disks, and its partition's members,
// settings and replicas that are out of service.
type Look struct{}

// NodesUp tells the directory which of the other nodes are there, no others: something may have been lost that was said
// before.
type NodesUp struct{ Nodes []kafka.BrokerID }

// GivenUp tells the parent of a replica that what the store holds was given up: it is to go, with its data, before the
// partition can have another replica here, unless an operator has it go on after all.
type GivenUp struct {
	Number  kafka.PartitionNumber
	Replica *actor.PID
}

// Forgotten tells the parent of a replica that the node has to begin anew, since the replica lacks what it has
// acknowledged: the node's disk is an older copy, or its log of the metadata is damaged. Err tells the operator which.
type Forgotten struct{ Err error }

// ErrOlderCopy is the most common reason for Forgotten.
var ErrOlderCopy = errors.New(
	"its data folder is an older copy, such as a restored backup or the disk of a reverted machine")

// AddressOf is a node's address in PIDs.
func AddressOf(node kafka.BrokerID) string { return strconv.Itoa(int(node)) }

// DirectoryName is the name under which other nodes reach a node's directory.
const DirectoryName = "directory"

// ReplicaName is the name under which other nodes reach a node's replica of a partition.
func ReplicaName(p kafka.PartitionNumber) string { return fmt.Sprintf("replica-%d", p) }
