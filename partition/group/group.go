package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// Options is what holds for all groups.
type Options struct {
	MinSessionTimeout, MaxSessionTimeout time.Duration // group.min.session.timeout.ms, group.max.session.timeout.ms
	InitialRebalanceDelay                time.Duration // group.initial.rebalance.delay.ms
	MaxSize                              int           // group.max.size
	OffsetMetadataMaxBytes               int           // offset.metadata.max.bytes
	OffsetsRetention                     time.Duration // offsets.retention.minutes
	OffsetsCheckInterval                 time.Duration // offsets.retention.check.interval.ms
}

// newMemberJoinTimeout is how long a member that has joined for the first time waits for the rebalance to end. It has
// no id to send heartbeats with; where its connection is gone, nothing else would remove it (Kafka:
// classicGroupNewMemberJoinTimeoutMs).
const newMemberJoinTimeout = 5 * time.Minute

// A Group is the machine of one group: who is in it, and what it has committed. See partition.Machine for how it is
// used.
type Group struct {
	*turn
	membership
	offsets offsets

	joining map[uint64]*joiningCommit // by the id of their ask
	lastAsk uint64
	cluster partition.Cluster // as it was told last
}

// A turn is what one call of a group goes by, and what comes of it. The parts of the group share it.
type turn struct {
	o   Options
	id  string // of the group
	now time.Time
	// How far that is ahead of the time of day, or behind it.
	ahead, behind time.Duration
	out           partition.Outcome
}

var _ partition.DatedMachine = (*Group)(nil)

// New returns the machine of a group, to be restored. It costs little: whoever asks about a group that does not exist
// is answered by a machine too.
func New(id string, o Options) *Group {
	t := &turn{o: o, id: id}
	return &Group{turn: t, membership: membership{turn: t, state: empty}, offsets: offsets{turn: t}}
}

// put sets a key of one of the group's maps, which are nil until something is in them.
func put[K comparable, V any](m *map[K]V, k K, v V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[k] = v
}

// SetSkew says how far this node's clock is off: the age of offsets does not go by it alone.
func (g *Group) SetSkew(ahead, behind time.Duration) { g.ahead, g.behind = ahead, behind }

// earliest and latest are the bounds of the time of day. They are without the monotonic reading of this node's clock,
// which means nothing where dates are compared.
func (t *turn) earliest() time.Time { return t.now.Round(0).Add(-t.ahead) }
func (t *turn) latest() time.Time   { return t.now.Round(0).Add(t.behind) }

// Handle serves a request: a kmsg request of the group, one of this package's own, or a partition.Ending.
func (g *Group) Handle(now time.Time, r *partition.Request) partition.Outcome {
	g.now, g.cluster = now, r.Cluster
	if len(g.id) > stringMax {
		g.refuse(r.Ticket, kerr.InvalidGroupID)
		return g.outcome()
	}
	switch q := r.Body.(type) {
	case *kmsg.JoinGroupRequest:
		g.join(q, r, g.exists())
	case *kmsg.SyncGroupRequest:
		g.sync(q, r.Ticket)
	case *kmsg.HeartbeatRequest:
		a := g.heartbeat(q)
		// A member that is told to go on hears of a new leader with its next heartbeat.
		g.out.Replies = append(g.out.Replies, partition.Reply{Ticket: r.Ticket, Response: a, AtOnce: a.ErrorCode == 0})
	case *kmsg.LeaveGroupRequest:
		g.answer(r.Ticket, g.leave(q))
	case *CommitOffsets:
		if q.Transaction != nil {
			g.askToJoin(r, q.Transaction)
		} else {
			g.answer(r.Ticket, g.commit(q, 0))
		}
	case *partition.Ending:
		g.endTransaction(q)
		g.answer(r.Ticket, nil)
	case *FetchOffsets:
		g.answer(r.Ticket, g.offsets.fetch(q))
	case *kmsg.OffsetDeleteRequest:
		g.answer(r.Ticket, g.deleteOffsets(q))
	case *Describe:
		g.answer(r.Ticket, g.describe())
	case *List:
		g.answer(r.Ticket, g.list())
	case *Delete:
		g.refuse(r.Ticket, g.delete())
	default:
		g.refuse(r.Ticket, kafka.Errorf(kerr.UnsupportedVersion, "a group serves no %T", r.Body))
	}
	return g.outcome()
}

// MetadataChanged has the group forget what was committed in topics that are gone. By the partition's number that is
// known for ever. An offset without one is of an earlier version: it goes if the topic is deleted while the node looks
// on, and else when it expires.
func (g *Group) MetadataChanged(now time.Time, c partition.Cluster) partition.Outcome {
	g.now, g.cluster = now, c
	g.offsets.forget(func(o offset) bool {
		return c.Image.IsDeleted(o.number) || slices.Contains(c.DeletedTopics, o.topic)
	})
	return g.outcome()
}

// Tick does what is due.
func (g *Group) Tick(now time.Time) partition.Outcome {
	g.now = now
	g.expireMembers()
	if g.due(g.offsets.checkAt) {
		g.expireOffsets()
	}
	return g.outcome()
}

func (t *turn) due(at time.Time) bool { return !at.IsZero() && !at.After(t.now) }

// Deadline is when Tick has something to do next.
func (g *Group) Deadline() (next time.Time) {
	note := func(at time.Time) {
		if !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	for _, at := range g.pending {
		note(at)
	}
	for _, m := range g.members {
		note(m.expires)
	}
	note(g.joinBy)
	note(g.syncBy)
	if len(g.offsets.committed) > 0 || g.recorded {
		note(g.offsets.checkAt)
	}
	return next
}

// Idle tells whether nothing is lost when the machine is dropped: there is nobody in the group, and no commit waits.
func (g *Group) Idle() bool {
	return g.state == empty && len(g.members)+len(g.pending)+len(g.joining) == 0
}

// outcome returns what the call that is under way has led to.
func (t *turn) outcome() partition.Outcome {
	out := t.out
	t.out = partition.Outcome{}
	return out
}

func (t *turn) answer(to partition.Ticket, response any) {
	t.out.Replies = append(t.out.Replies, partition.Reply{Ticket: to, Response: response})
}

func (t *turn) refuse(to partition.Ticket, err error) {
	t.out.Replies = append(t.out.Replies, partition.Reply{Ticket: to, Err: err})
}

func (t *turn) write(records ...record.KeyValue) {
	t.out.Records = append(t.out.Records, records...)
}

// exists tells whether there is a group at all: a machine is made for whatever id is asked for.
func (g *Group) exists() bool {
	return len(g.members) > 0 || len(g.pending) > 0 || !g.offsets.isEmpty() || g.recorded || g.state != empty
}
