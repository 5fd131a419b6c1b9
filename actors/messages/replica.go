package messages

import (
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// Damaged tells a replica that the store has met a damaged entry of its log.
type Damaged struct{ *partition.Damage }

// Led tells the directory who leads a partition. Without a Replica in it the sender, on the broker that it names, has
// stopped leading in that epoch, or is out of service, or in service again after that.
type Led struct {
	Number kafka.PartitionNumber
	Leader Leader
}

// InService returns the Led that says whether a broker's replica of a partition serves. Nobody waits for one that does
// not.
func InService(number kafka.PartitionNumber, broker kafka.BrokerID, serves bool) *Led {
	return &Led{Number: number, Leader: Leader{Broker: broker, OutOfService: !serves}}
}

// Announce asks a replica to tell the directory once more that it leads, where it does, and its coordinator to tell its
// rows once more.
type Announce struct{}

// Attach is how a coordinator asks its replica for the partition's records. The replica answers with Attached, and from
// then on with Applied, Leading and SnapshotDue.
type Attach struct{}

// Attached says up to where a coordinator reads the records of the log from the store by itself. Those from To on
// follow.
type Attached struct {
	To partition.Position
	// Incomplete says that more may have been committed here, which is lost to damage. Nothing follows then.
	Incomplete bool
}

// Applied are committed batches, each once and in their order, up to a position.
type Applied struct {
	Batches []record.Batch
	Upto    partition.Position
}

// Leading tells a coordinator in which epoch its replica leads; epoch 0 says that it does not. All records of earlier
// epochs are applied when it begins; what an earlier incarnation of the coordinator has proposed ends at LogEnd.
type Leading struct {
	Epoch  kafka.LeaderEpoch
	LogEnd kafka.Offset
}

// SnapshotDue asks a coordinator for a Snapshot of its rows.
type SnapshotDue struct{}

// HandOver asks a replica to give leadership to another one, where it has it and whenever it gets it: its node is about
// to end.
type HandOver struct{}

// Snapshot is the rows of a coordinator as they are at a position of the log.
type Snapshot struct {
	Chunks [][]byte
	Upto   partition.Position
}

// Shrink asks a replica to replace the older part of its log by a snapshot.
type Shrink struct{}
