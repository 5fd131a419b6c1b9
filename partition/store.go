package partition

import (
	"errors"
	"fmt"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A Store is the durable memory of all partitions of a node. partition/logstore implements it on disk, and logstoretest
// in memory for the simulator; one suite holds both to the same contract.
//
// All methods may be called from any goroutine. Append, Drop and WatchDamage return at once, and SaveCheckpoint waits
// for no sync. The others may block on the disk, and are called from a worker. The one exception is Entries, which raft
// also calls in the replica's actor. Once the disk has failed a write or a read, the store is dead: it fails every
// later write with the first error and writes nothing more, because what a disk holds after a failed fsync is unknown.
// A damaged entry is an error of that call alone; see Mender.
type Store interface {
	Log
	Reader
	Cache
	Mender
}

// A Log is what raft needs of a store: entries by their indexes, hard states and snapshots.
type Log interface {
	// Load returns what the store holds of partition p, after it has synced everything that was handed in for p
	// before. A partition that the store has never seen gives a zero Stored. Data slices are the caller's.
	Load(p kafka.PartitionNumber) (*Stored, error)

	// Append hands in a write and keeps it, and the bytes that it refers to, until w.Done is called. Writes of
	// one partition become durable, and are reported, in the order in which they were handed in.
	Append(w *Write)

	// Entries returns the entries [lo, hi) of p, fewer where they exceed maxBytes, but at least one. It fails with
	// ErrCompacted where the log has no entry lo, be that below its first index or above its last. What Append was
	// handed is visible at the latest when Done reports it.
	Entries(p kafka.PartitionNumber, lo, hi consensus.Index, maxBytes int) ([]consensus.Entry, error)

	// Chunks calls yield for each chunk of the machine snapshot that belongs to the stored Snapshot of p, in order.
	Chunks(p kafka.PartitionNumber, yield func(chunk []byte) error) error

	// Chunk returns the n-th of these chunks, from 0 on, nil where there are not so many, and the Snapshot that it
	// belongs to.
	Chunk(p kafka.PartitionNumber, n int) (of Snapshot, chunk []byte, err error)

	// Drop removes everything of p; whoever writes to it after done begins anew. done is called as in Append.
	Drop(p kafka.PartitionNumber, done func(error))

	// Partitions lists the partitions of which the store holds anything, in ascending order.
	Partitions() ([]kafka.PartitionNumber, error)
}

// A Reader finds the records of a Log by offset and by time. It sees what Log.Entries sees. How it finds them is the
// store's own matter: a partition hands in no index.
type Reader interface {
	// Read appends to dst whole record batches of p in offset order: from the one that holds offset from (or
	// the first one after it) up to, not including, the first that starts at or above to, until the next one
	// would exceed maxBytes. The first batch is returned even where it exceeds maxBytes (KIP-74).
	Read(p kafka.PartitionNumber, from, to kafka.Offset, maxBytes int, dst []byte) ([]byte, error)

	// ReadCommitted is Read for a consumer that leaves aborted records out. It also returns the aborted transactions
	// among the batches, as AbortedBelow does. Both are of one moment: retention can't take the markers in between.
	ReadCommitted(
		p kafka.PartitionNumber, from, to kafka.Offset, maxBytes int, dst []byte,
	) ([]byte, []AbortedTransaction, error)

	// SeekTimestamp returns where to begin reading in search of the first record of [from, to) whose timestamp is ts or
	// later, in milliseconds since 1970. The answer lies in [from, to], and no such record lies in [from, answer). It
	// may be too early by a few batches.
	SeekTimestamp(p kafka.PartitionNumber, from, to kafka.Offset, ts int64) (kafka.Offset, error)
}

// A Cache keeps what can be computed again from a Log, so that a restart has little to read.
type Cache interface {
	// SaveCheckpoint notes the state of p after an entry that is durable, in place of the one before. It is not synced:
	// after a crash Log.Load may return an earlier checkpoint, or none.
	SaveCheckpoint(p kafka.PartitionNumber, state []byte)
}

// A Mender finds entries whose bytes are not what was written, and takes copies in their place.
//
// A read ends before a damaged entry. A read that begins with one fails with a *Damage.
type Mender interface {
	// WatchDamage has tell called whenever a damaged entry is met, by a read or by the store's own work. It is called
	// from any goroutine, and must not block.
	WatchDamage(tell func(*Damage))

	// Mend stores copies of consecutive entries of p in place of those that are there, durably. The log stays the same:
	// Mend stops at the first entry that the log does not have with that term. It fails where a copy has an entry's
	// index and term, but another length or other offsets.
	Mend(p kafka.PartitionNumber, copies []consensus.Entry) error
}

// A Damage is the error about an entry that can't be read from a disk that works.
type Damage struct {
	Partition kafka.PartitionNumber
	// Index and Term name the entry on all replicas. The store keeps them apart from its bytes.
	Index consensus.Index
	Term  consensus.Term
	// Next is the offset after the entry's records; 0 where it is no batch.
	Next kafka.Offset
	// Batch is the entry where it is a batch of which only the records are damaged, and else nil. Its header is whole.
	// A marker is never given: its record is needed too.
	Batch record.Batch
	Err   error // says where the entry lies
}

// IsCopy tells whether an entry is the damaged one, as far as that is known. Index and term do not always say so:
// replicas that have lost their memory can elect two leaders of a term.
func (d *Damage) IsCopy(e consensus.Entry) bool {
	return e.Index == d.Index && e.Term == d.Term &&
		(d.Batch == nil || len(e.Data) == len(d.Batch) && record.Batch(e.Data).CRC() == d.Batch.CRC())
}

// Error names the entry and its place.
func (d *Damage) Error() string {
	what := fmt.Sprintf("entry %d of partition number %d", d.Index, d.Partition)
	if d.Next > 0 {
		what += fmt.Sprintf(", after which records go on at offset %d", d.Next)
	}
	return fmt.Sprintf("%s: %v", what, d.Err)
}

// Unwrap returns Err.
func (d *Damage) Unwrap() error { return d.Err }

// Stored is what a store holds of one partition.
type Stored struct {
	Hard HardStateOf
	// Snapshot stands for all entries up to and including its index. Its zero value is that of an empty log.
	Snapshot Snapshot
	// Last is the last entry's index; that of the snapshot where there is no entry.
	Last consensus.Index
	// Checkpoint is the newest one that the Cache has kept, nil where it has none. It may lie below the snapshot
	// (then it is of no use) and never lies above Last.
	Checkpoint []byte
	// Incomplete says that a durable write was lost to damage. All else here is as it was before that write. It is said
	// until the partition is written to again.
	Incomplete bool
}

// HardStateOf is raft's hard state, and whether one was ever written.
type HardStateOf struct {
	consensus.HardState
	Known bool
}

// A Snapshot is what stands for the log up to an applied index; the log begins with the entry after it.
type Snapshot struct {
	Index consensus.Index
	Term  consensus.Term
	State []byte // as Partition encodes it, after Index or a later entry of the log
}

// A Write is one change of one partition's durable memory. All of it becomes durable together.
type Write struct {
	Partition kafka.PartitionNumber

	// Entries are consecutive. They replace whatever the log holds at their first index and above. A record batch
	// has the checksum of its bytes: a store may rely on that, and take any other batch for damage.
	Entries []consensus.Entry
	// Hard is the new hard state, nil where it did not change.
	Hard *consensus.HardState
	// Snapshot, where not nil, replaces the stored one; the entries up to its index are deleted some time after
	// the write is durable, and Chunks become the machine snapshot that belongs to it.
	// With Reset all entries are deleted, those above the index too: a snapshot that came from the leader.
	Snapshot *Snapshot
	Chunks   [][]byte
	Reset    bool

	// Sync is false where nothing of the write must survive a crash (a commit index alone, or nothing at all).
	// Such a write is still reported in its turn, after all earlier ones are durable.
	Sync bool
	// ReadLate is a hint: no consumer keeps up with the partition, so these entries are likely to be read from the
	// store, if at all.
	ReadLate bool
	// Done is called once, from a goroutine of the store, when the write is durable (nil) or never will be.
	// It must not block.
	Done func(error)
}

// ErrCompacted is returned for an entry that the log does not have, most often because a snapshot stands for it.
var ErrCompacted = errors.New("the entry is part of a snapshot")
