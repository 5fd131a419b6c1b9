package controller

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// RegisterBroker is a node's word that it is there. Its answer is *Registered. In the broker's RaftID stands what the
// node has already, which is 1 where it founded the cluster; zero where it has no replica of the metadata partition
// yet. A repeated registration changes nothing.
//
// A broker that comes with another store than its row has was wiped or replaced, and has no memory of what its replicas
// voted: it gets new raft ids, for the metadata partition and, in the same outcome, for each of its replicas. One that
// was given up with the metadata, and comes back with its folder, keeps the replicas that the folder holds. That no
// other node has the same id now is for the caller to know.
//
// A broker that comes with the same store and an older copy of it has lost its memory as well, and so has a broker that
// comes with a folder that is not registered any more. It is refused with STALE_BROKER_EPOCH, and comes again as
// another store.
type RegisterBroker struct {
	Broker metadata.Broker
	// Marks are those of the broker's data folder, oldest first; see CheckMarks. The last one is that of this
	// registration, and becomes Broker.Mark. A version without marks sends none.
	Marks []uint64
	// Recovered is the newest recovery of the metadata that the node, or its data folder, has gone by (Image,
	// RecoveredMicros).
	Recovered int64
	// Former is what the data folder was, where it has begun anew since the broker registered last; nil elsewhere.
	Former *metadata.FormerStore
}

// kept returns the replicas that go on as they were, though the broker comes with another store. That is so where only
// the metadata went on without it: its folder is whole, and what its replicas have voted counts.
func (q *RegisterBroker) kept(old *metadata.Broker) map[kafka.PartitionNumber]metadata.FormerReplica {
	f := q.Former
	if f == nil || !old.Lost || f.StoreID != old.StoreID || old.CheckMarks(f.StoreID, f.Marks) != nil {
		return nil
	}
	kept := make(map[kafka.PartitionNumber]metadata.FormerReplica, len(f.Partitions))
	for _, number := range f.Partitions {
		kept[number] = metadata.FormerReplica{Number: number}
	}
	for _, r := range f.Replicas {
		kept[r.Number] = r
	}
	return kept
}

// Registered tells a node what it is registered with.
type Registered struct {
	RaftID uint64 // of its replica of the metadata partition
	// Replaced says that the broker was registered with another store until now.
	Replaced bool `json:",omitempty"`
}

func (c *Controller) registerBroker(out *partition.Outcome, q *RegisterBroker) (response any, err error) {
	b, old := q.Broker, c.image.Broker(q.Broker.ID)
	err = cmp.Or(c.checkRegistration(&b), c.image.CheckFork(b.ID, q.Recovered), old.Refusal(b.StoreID),
		old.CheckMarks(b.StoreID, q.Marks))
	if err != nil {
		return nil, err
	}
	b.Lost = false
	if n := len(q.Marks); n > 0 {
		b.Mark = q.Marks[n-1]
	}
	rows, err := c.giveRaftID(&b, old)
	if err != nil {
		return nil, err
	}
	replaced := old != nil && old.StoreID != b.StoreID
	if replaced {
		rows = append(rows, c.renewReplicas(b.ID, q.kept(old))...)
	}
	if old == nil || *old != b {
		c.write(out, append(rows, metadata.BrokerRow(&b))...)
	}
	return &Registered{RaftID: b.RaftID, Replaced: replaced}, nil
}

// checkRegistration refuses a node that can't be part of the cluster as it is.
func (c *Controller) checkRegistration(b *metadata.Broker) error {
	if b.StoreID == "" {
		return kafka.Errorf(kerr.InvalidRegistration,
			"Broker %d says no store id; start it with a data folder of its own.", b.ID)
	}
	if err := c.image.CheckLevel(b.ID, b.Level); err != nil {
		return err
	}
	for _, other := range c.image.Brokers() {
		switch {
		case other.ID == b.ID:
		case other.StoreID == b.StoreID:
			return kafka.Errorf(kerr.InvalidRegistration,
				"The data folder of broker %d is a copy of broker %d's (store %s); two nodes can't share a "+
					"folder. Start broker %d with an empty one.", b.ID, other.ID, b.StoreID, b.ID)
		case b.Link != "" && other.Link == b.Link && !other.Fenced:
			return kafka.Errorf(kerr.InvalidRegistration,
				"Broker %d has the link address %s already; give broker %d another one, or, where it takes the "+
					"place of broker %d, start it with that node id.", other.ID, b.Link, b.ID, other.ID)
		}
	}
	return nil
}

// giveRaftID sets the raft id of a broker's replica of the metadata partition, and returns the rows that keep it from
// being given again.
func (c *Controller) giveRaftID(b, old *metadata.Broker) ([]record.KeyValue, error) {
	next := c.image.NextRaftID()
	switch {
	case old != nil && old.StoreID == b.StoreID && old.RaftID != 0:
		b.RaftID = old.RaftID
		return nil, nil
	case next == 0 && b.RaftID != metadata.FounderRaftID:
		return nil, kafka.Errorf(kerr.BrokerNotAvailable,
			"The node that founded the cluster has not registered yet; ask again.")
	case next == 0:
		next = metadata.FounderRaftID
	case b.RaftID != 0 && b.ID == c.o.Broker: // this controller runs on that replica
		return nil, nil
	case b.RaftID != 0:
		return nil, kafka.Errorf(kerr.StaleBrokerEpoch,
			"The data folder of broker %d (store %s) was once of this cluster, and is not registered any more.",
			b.ID, b.StoreID)
	}
	b.RaftID = uint64(next)
	return []record.KeyValue{metadata.NextRaftIDRow(next + 1)}, nil
}

// renewReplicas returns the rows of all topics with replicas on a broker, in which these have new raft ids, but for
// those that are kept.
func (c *Controller) renewReplicas(
	id kafka.BrokerID, kept map[kafka.PartitionNumber]metadata.FormerReplica,
) (rows []record.KeyValue) {
	free := unheardRaftIDs(c.image)
	for _, old := range c.image.Topics() {
		if t := renewed(old, id, kept, free); t != nil {
			rows = append(rows, metadata.TopicRow(t))
		}
	}
	return rows
}

// FenceBroker says that clients and new replicas should not go to a broker, until it registers without Fenced. It holds
// for one incarnation: where the broker has registered with another one since, nothing happens. Its answer is nil.
type FenceBroker struct {
	ID          kafka.BrokerID
	Incarnation uint64
}

func (c *Controller) fenceBroker(out *partition.Outcome, q *FenceBroker) {
	b := c.image.Broker(q.ID)
	if b == nil || b.Fenced || b.Incarnation != q.Incarnation {
		return
	}
	fenced := *b
	fenced.Fenced = true
	c.write(out, metadata.BrokerRow(&fenced))
}

// unregisterBroker serves UnregisterBroker (KIP-631). Unlike Kafka's it refuses a broker that may still be at work or
// that has replicas, whose data would be lost with it.
func (c *Controller) unregisterBroker(
	out *partition.Outcome, r *kmsg.UnregisterBrokerRequest,
) *kmsg.UnregisterBrokerResponse {
	id := kafka.BrokerID(r.BrokerID)
	err := c.checkUnregistration(id)
	if err == nil {
		c.write(out, metadata.BrokerTombstones(id)...)
	}
	return &kmsg.UnregisterBrokerResponse{ErrorCode: kafka.Code(err), ErrorMessage: kafka.Message(err)}
}

func (c *Controller) checkUnregistration(id kafka.BrokerID) error {
	b := c.image.Broker(id)
	if b == nil {
		return kafka.Errorf(kerr.BrokerIDNotRegistered, "Broker %d is not registered.", id)
	}
	if replicas := c.image.ReplicasOn(id); len(replicas) > 0 {
		return kafka.Errorf(kerr.InvalidRequest,
			"Broker %d still has %d replica(s), one of them of %v; drain it first (troupe cluster drain %d), then "+
				"unregister it.", id, len(replicas), replicas[0], id)
	}
	if !b.Fenced {
		return kafka.Errorf(kerr.InvalidRequest,
			"Broker %d is not fenced: it may still be at work. Stop it first, then unregister it; where it has "+
				"died, ten seconds later.", id)
	}
	return nil
}
