package partition

import (
	"errors"
	"time"

	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// A Ticket names whoever asked. It means nothing to a machine or a partition, which only hand it back; the
// actor around them knows the address behind it.
type Ticket uint64

// A Reply is the answer to a ticket: a response, or an error that kafka.Code turns into the protocol's code.
type Reply struct {
	Ticket   Ticket
	Response any
	Err      error
	// AtOnce says of a machine's answer that it tells nothing new: nothing that records on their way say, and nothing
	// that the next leader may know better, if this one was replaced a moment ago. It waits for nothing.
	AtOnce bool
}

// An Outcome is what a machine wants to happen. The records are appended as one batch, so that all of them or none
// survive. The replies, which may answer earlier tickets too, leave only after every record that the machine has
// returned so far is applied, because they may tell of what these records say, and once it is proved that the replica
// still leads; but for those that may leave at once.
//
// The asks leave like replies. They are not stored: a machine that needs an answer after a restart, too, records that
// it has asked, and asks again in Restore. Unless its coordinator.Kind has SweepEvery, it is restored only when the
// next request for its key comes.
type Outcome struct {
	Records []record.KeyValue
	Replies []Reply
	Asks    []Ask
}

// An Ask is a question of a machine to somebody else: to a partition, or to the machine of another key. Answered gets
// the answer, or an error: the question may have been heard all the same, and be asked again.
type Ask struct {
	ID         uint64 // names the question in Answered
	Partition  kafka.PartitionNumber
	Topic, Key string // name the machine that is asked, where Body is no Question
	Body       any    // a Question, or what the machine serves; whoever is asked owns it
}

// A Machine is the state machine of one key (a group, a share partition, a transactional id, the cluster's metadata) of
// an internal partition. It runs on the partition's leader, between the rows of its key in the log and the requests for
// it.
//
// Handle and Tick change its state at once; their records follow. Where an append fails, the machine is
// dropped, and a new one is restored from the rows that were applied. A machine knows no clock, goroutine or
// randomness: time is an argument and whatever is random, such as a member id, comes with the request's
// Nonce. It is used by one goroutine at a time.
type Machine interface {
	// Restore takes the committed rows of the key, in the order of their keys, before anything else is called.
	// Deadlines start anew at now: a new leader gives every member its whole session timeout.
	// Its outcome may hold records, such as those that end a rebalance which the old leader did not finish.
	// After an error the machine can't be used, unless that is UnreadableRows.
	Restore(now time.Time, rows []record.KeyValue) (Outcome, error)
	// Handle serves one request. What it can't answer yet it remembers by its ticket.
	Handle(now time.Time, r *Request) Outcome
	// Answered takes the answer to what the machine has asked, once for each Ask, or REQUEST_TIMED_OUT. What an earlier
	// machine of the key had asked is not answered to this one.
	Answered(now time.Time, ask uint64, response any, err error) Outcome
	// MetadataChanged is called after Restore, and whenever the cluster's metadata has changed since. An idle machine
	// that was dropped is restored for that only where a partition was deleted (coordinator.Kind, SweepEvery).
	MetadataChanged(now time.Time, c Cluster) Outcome
	// Tick does what is due at now.
	Tick(now time.Time) Outcome
	// Deadline is when Tick should be called next; the zero time where nothing is due.
	Deadline() time.Time
	// Idle tells that the machine keeps nothing that Restore would not give it again, so that it may be dropped.
	Idle() bool
}

// A Cluster is what machines see of the cluster's metadata, as their node knows it. What it does not have may be gone,
// or so new that the node has not heard of it. It never changes.
type Cluster struct {
	// Image proves that a partition is gone by its number (IsDeleted), after a restart too.
	Image *metadata.Image
	// DeletedTopics are the last topics that this process has seen go, oldest first. They are for rows that have no
	// partition number. That a topic is not among them says nothing.
	DeletedTopics []kafka.TopicID
}

// A DatedMachine is a Machine that deletes what is old, and so goes by the time of day, which a single clock may have
// wrong. Sessions and other deadlines are counted by this node's clock alone.
type DatedMachine interface {
	Machine
	// SetSkew says, before each call that is told the time, how far this node's clock is ahead of the time of
	// day, or behind it, going by the clocks of other nodes. An age is counted without the former. The latter is
	// added to a date that is written down, lest a node whose clock is right finds it too old.
	SetSkew(ahead, behind time.Duration)
}

// UnreadableRows is the error of a Restore that could not read some rows and goes on without them, because the other
// rows of the key can do without. It says what was wrong with each; whoever called tells the operator.
type UnreadableRows []error

// Error describes all of them.
func (u UnreadableRows) Error() string { return errors.Join(u...).Error() }

// A Request is what a client asks of a machine.
type Request struct {
	Ticket     Ticket
	Body       any    // a kmsg request, or a type of the machine's package
	ClientID   string // as the request's header says
	ClientHost string // the address that the connection came from, as Kafka shows it: /127.0.0.1
	Nonce      [16]byte
	Broker     kafka.BrokerID // the node whose session asks
	Cluster    Cluster        // as the machine's node knows it
}
