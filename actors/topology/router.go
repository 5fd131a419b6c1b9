package topology

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// A View is the cluster as one node knows it at one moment: what the metadata log says, who leads what, and which nodes
// are there. It is immutable.
type View struct {
	partition.Cluster // the image, as machines see it
	// Upto is the end of the metadata log's part that the image is from. It only grows: a controller that comes back
	// from a panic may know less than the view at first.
	Upto kafka.Offset
	// Loaded says that the image has all that this node's data folder knew to be committed when the node began.
	Loaded bool
	// Damaged says that this node's replica of the metadata is incomplete (partition.Stored). The image may be older
	// than one by which the node has acted before, so no replica may be started, given up or deleted by it.
	Damaged bool
	// Complete says that the image has once had all that was committed before this node came. What an incomplete one
	// lacks may exist.
	Complete bool
	Nodes
	leaders  leaders
	left     map[kafka.PartitionNumber]time.Time // when this node has stopped leading, a moment ago
	resigned map[kafka.PartitionNumber]resigned  // the last leaders, of partitions that nobody leads since
	uptos    map[kafka.BrokerID]kafka.Offset     // how far the views of other nodes are
}

// Nodes are what has become of the nodes of a cluster, as a view has it. A replica keeps these of its last look: it may
// look again only days later, and its view would keep all of the metadata of that time.
type Nodes struct {
	// live are the other nodes that are there. Each has a number, which is another one when it has come back.
	live         map[kafka.BrokerID]uint64
	comings      uint64
	away         map[kafka.BrokerID]absence                 // of those that are not there and were
	full         map[kafka.BrokerID]bool                    // the nodes, this one among them, whose disks are full
	outOfService map[kafka.PartitionNumber][]kafka.BrokerID // on which nodes replicas are out of service
}

// An absence is since when a node is not there, and the incarnation of its process where that is known to be dead.
type absence struct {
	since time.Time
	dead  uint64
}

// deletedMax is how many deleted topics a view knows.
const deletedMax = 1000

// NewView returns a view of an image in which nobody leads.
func NewView(image *metadata.Image) *View {
	return &View{
		Cluster: partition.Cluster{Image: image},
		left:    map[kafka.PartitionNumber]time.Time{}, resigned: map[kafka.PartitionNumber]resigned{},
		uptos: map[kafka.BrokerID]kafka.Offset{},
		Nodes: Nodes{
			live: map[kafka.BrokerID]uint64{}, away: map[kafka.BrokerID]absence{}, full: map[kafka.BrokerID]bool{},
			outOfService: map[kafka.PartitionNumber][]kafka.BrokerID{},
		},
	}
}

// JustLeft is how long a node takes it upon itself to hand on what clients send it for partitions that it led a moment
// ago.
const JustLeft = time.Second

// WithLocalLeaders returns the view after replicas of this node have begun to lead or stopped, or gone out of service,
// which happened now.
func (v *View) WithLocalLeaders(now time.Time, news ...messages.Led) *View {
	next := *v
	next.left = maps.Clone(v.left)
	maps.DeleteFunc(next.left, func(_ kafka.PartitionNumber, at time.Time) bool { return now.Sub(at) > JustLeft })
	for _, m := range news {
		if m.Leader.Replica == nil {
			next.left[m.Number] = now
		}
	}
	next.note(news)
	next.hear(now, news)
	return &next
}

// WithRemoteLeaders returns the view after what another node's directory has told, which was heard now.
func (v *View) WithRemoteLeaders(now time.Time, m *messages.Leaders) *View {
	next := *v
	if m.Whole {
		next.leaders = v.leadersWithout(m.Node)
		next.forgetOutOfService(m.Node)
	}
	next.note(m.Led)
	if m.Whole || m.Upto > v.uptos[m.Node] {
		next.uptos = maps.Clone(v.uptos)
		next.uptos[m.Node] = m.Upto
	}
	next.hear(now, m.Led)
	return next.WithDisk(m.Node, m.DiskFull)
}

// isOfBefore tells whether a leader is one of those that were given up when the partition was recovered.
func isOfBefore(image *metadata.Image, number kafka.PartitionNumber, l messages.Leader) bool {
	tp, ok := image.NameOf(number)
	return ok && l.Epoch < kafka.LeaderEpoch(image.Partition(tp).Since)
}

func (v *View) leadersWithout(node kafka.BrokerID) leaders {
	return v.leaders.without(func(_ kafka.PartitionNumber, l messages.Leader) bool { return l.Broker == node })
}

// WithNodeUp returns the view in which another node is there.
func (v *View) WithNodeUp(node kafka.BrokerID) *View {
	if v.IsLive(node) {
		return v
	}
	next := *v
	next.live, next.away = maps.Clone(v.live), maps.Clone(v.away)
	next.comings++
	next.live[node] = next.comings
	delete(next.away, node)
	return &next
}

// WithNodeDown returns the view in which another node is not there from now on, and leads nothing. What its disk is
// like is not known, nor whether its replicas fail when it is back. Where its process is known to be dead, that is the
// one of an incarnation; else dead is 0.
func (v *View) WithNodeDown(now time.Time, node kafka.BrokerID, dead uint64) *View {
	next := *v
	next.live, next.away = maps.Clone(v.live), maps.Clone(v.away)
	delete(next.live, node)
	next.away[node] = absence{now, dead}
	next.leaders = v.leadersWithout(node)
	next.forgetOutOfService(node)
	next.resigned = maps.Clone(v.resigned)
	maps.DeleteFunc(next.resigned, func(_ kafka.PartitionNumber, r resigned) bool { return r.leader.Broker == node })
	return next.WithDisk(node, false)
}

// IsGone tells whether a node is not there because its process, of an incarnation, is dead.
func (v *View) IsGone(node kafka.BrokerID, incarnation uint64) bool {
	return incarnation != 0 && v.away[node].dead == incarnation
}

// Has tells whether another node has said that its view has what was committed to the metadata log before an offset.
func (v *View) Has(node kafka.BrokerID, upto kafka.Offset) bool { return v.uptos[node] >= upto }

// AllHave tells whether the views of all nodes that are there have that, this one too.
func (v *View) AllHave(upto kafka.Offset) bool {
	for node := range v.live {
		if !v.Has(node, upto) {
			return false
		}
	}
	return v.Upto >= upto
}

// Others are the other nodes that are there, by id.
func (n *Nodes) Others() []kafka.BrokerID { return slices.Sorted(maps.Keys(n.live)) }

// IsLive tells whether another node is there.
func (n *Nodes) IsLive(node kafka.BrokerID) bool { return n.live[node] != 0 }

// AwaySince tells since when another node is not there that was once; ok is false for all others.
func (n *Nodes) AwaySince(node kafka.BrokerID) (since time.Time, ok bool) {
	a, ok := n.away[node]
	return a.since, ok
}

// NodesSince tells which other nodes have gone since an earlier moment, and which have come, by id. A node that has
// gone and come back is among both.
func (n *Nodes) NodesSince(was *Nodes) (gone, came []kafka.BrokerID) {
	hasStayed := func(node kafka.BrokerID) bool { return n.live[node] == was.live[node] }
	return slices.DeleteFunc(was.Others(), hasStayed), slices.DeleteFunc(n.Others(), hasStayed)
}

// LedBy returns what a node leads, in the order of the numbers.
func (v *View) LedBy(node kafka.BrokerID) (out []messages.Led) {
	for number, l := range v.leaders.all() {
		if l.Broker == node {
			out = append(out, messages.Led{Number: number, Leader: l})
		}
	}
	slices.SortFunc(out, func(a, b messages.Led) int { return cmp.Compare(a.Number, b.Number) })
	return out
}

// WithMetadata returns the view after rows of the metadata log, which end at upto; with whole they are all that there
// are. Rows of a part of the log that the view has already change nothing.
func (v *View) WithMetadata(rows []record.KeyValue, whole bool, upto kafka.Offset) (*View, error) {
	next := *v
	switch {
	case whole && upto >= v.Upto:
		next.Image, next.Loaded = metadata.NewImage(), true
	case whole || upto <= v.Upto:
		return v, nil
	}
	var err error
	if next.Image, err = next.Image.Apply(rows); err != nil {
		return nil, err
	}
	next.Upto = upto
	next.DeletedTopics = slices.Concat(v.DeletedTopics, next.Image.DeletedSince(v.Image))
	next.DeletedTopics = next.DeletedTopics[max(0, len(next.DeletedTopics)-deletedMax):]
	for _, number := range next.Image.Recovered() {
		if l, ok := next.leaders.of(number); ok && isOfBefore(next.Image, number, l) {
			leaders, set := next.leaders.copied()
			set(number, nil)
			next.leaders = leaders
		}
	}
	return &next, nil
}

// WithDamaged returns the view with Damaged as it is for rows that end at upto.
func (v *View) WithDamaged(is bool, upto kafka.Offset) *View {
	if is == v.Damaged || upto < v.Upto { // these rows were not taken
		return v
	}
	next := *v
	next.Damaged = is
	return &next
}

// LeaderOf returns the leader of a partition number; ok is false where none is known.
func (v *View) LeaderOf(number kafka.PartitionNumber) (l messages.Leader, ok bool) {
	return v.leaders.of(number)
}

// IsLedWithout tells whether a partition's leader can do without the vote of the view's own node: its configuration is
// settled, and the voters that are in sync on other nodes are a majority. That there is a leader does not prove it,
// since a leader that has lost its majority leads on for a while.
func (v *View) IsLedWithout(number kafka.PartitionNumber, own kafka.BrokerID) bool {
	l, _ := v.LeaderOf(number)
	isOwn := func(id kafka.BrokerID) bool { return id == own }
	others := slices.DeleteFunc(slices.Clone(l.InSync), isOwn)
	return l.Settled && 2*len(others) > len(l.Voters)
}

// HasJustLeft tells whether this node led a partition a moment ago.
func (v *View) HasJustLeft(number kafka.PartitionNumber, now time.Time) bool {
	at, ok := v.left[number]
	return ok && now.Sub(at) <= JustLeft
}

// LeaderCount is the number of partitions that a node leads.
func (v *View) LeaderCount(node kafka.BrokerID) int {
	return v.countLeaders(func(l *messages.Leader) bool { return l.Broker == node })
}

// LedWithOthers is the number of partitions that a node leads and that have other voters, which could lead in its
// place.
func (v *View) LedWithOthers(node kafka.BrokerID) int {
	return v.countLeaders(func(l *messages.Leader) bool { return l.Broker == node && len(l.Voters) != 1 })
}

func (v *View) countLeaders(counts func(*messages.Leader) bool) (n int) {
	for _, l := range v.leaders.all() {
		if counts(&l) {
			n++
		}
	}
	return n
}

// Controller returns the leader of the metadata partition.
func (v *View) Controller() (l messages.Leader, ok bool) { return v.LeaderOf(kafka.MetadataPartition) }

// CoordinatorOf returns the partition of an internal topic that a key belongs to and its leader. The partition is -1
// where the topic does not exist yet, and ok is false where no leader is known.
func (v *View) CoordinatorOf(topic, key string) (partition int32, l messages.Leader, ok bool) {
	t := v.Image.Topic(topic)
	if t == nil {
		return -1, messages.Leader{}, false
	}
	partition = PartitionFor(key, len(t.Partitions))
	l, ok = v.LeaderOf(t.Partitions[partition].Number)
	return partition, l, ok
}

// PartitionFor returns the partition of an internal topic that owns a key, as Kafka computes it: the absolute value of
// Java's String.hashCode (zero for the smallest int, which has none), modulo the number of partitions.
func PartitionFor(key string, partitions int) int32 {
	var h int32
	// Four letters of ASCII in one step: each step has to wait for the one before.
	for ; len(key) >= 4 && key[0]|key[1]|key[2]|key[3] < utf8.RuneSelf; key = key[4:] {
		h = 31*31*31*31*h + 31*31*31*int32(key[0]) + 31*31*int32(key[1]) + 31*int32(key[2]) + int32(key[3])
	}
	for _, r := range key {
		if r < 0x10000 {
			h = 31*h + int32(r)
			continue
		}
		r -= 0x10000 // a Java string holds two surrogates where Go has one rune
		h = 31*h + 0xd800 + r>>10
		h = 31*h + 0xdc00 + r&0x3ff
	}
	if h == math.MinInt32 {
		h = 0
	}
	return max(h, -h) % int32(partitions)
}

// A Router gives the current View. Looking something up is a load and a map access, not a message. One actor of
// the node, the directory, sets the view; anyone may read it.
type Router struct{ view atomic.Pointer[View] }

// NewRouter returns a router with the view of an empty cluster.
func NewRouter() *Router {
	r := &Router{}
	r.view.Store(NewView(metadata.NewImage()))
	return r
}

// View returns the current view. A request looks at one view from its start to its end.
func (r *Router) View() *View { return r.view.Load() }

// Set makes v the current view. Only the directory calls it.
func (r *Router) Set(v *View) { r.view.Store(v) }
