package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/link"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A LostPartition has a replica on this node, and no leader can be elected by the replicas that are there.
type LostPartition struct {
	Partition string `json:"partition"`
	// Topic is the name that stands for all lost partitions of the topic. It is empty where the topic's name is also
	// that of another topic's partition, such as orders-3.
	Topic   string `json:"topic,omitempty"`
	Replica uint64 `json:"replica"` // the raft id of the one on this node
	// Records from LogStart to LogEnd are in this node's log; those below HighWatermark are known to have been
	// committed.
	LogStart      int64 `json:"log_start"`
	HighWatermark int64 `json:"high_watermark"`
	LogEnd        int64 `json:"log_end"`
	// Empty says that this node has nothing of the partition: it would begin anew, without records.
	Empty bool `json:"empty,omitempty"`
	// GivenUp says that another replica went on without this node's, by a recovery or a reassignment. That one may have
	// newer records.
	GivenUp bool `json:"given_up,omitempty"`
	// Incomplete says that this node's log ends early, because its disk holds damaged data. Later records are lost.
	Incomplete bool          `json:"incomplete,omitempty"`
	Gone       []GoneReplica `json:"gone"`
	// AheadOn is another node, on which it is to be recovered: its replica has more of the log or, of the metadata, as
	// much and the lower id, since nobody but that log decides between two that go on at the same time. It is null
	// where it may be recovered here.
	AheadOn *int32 `json:"ahead_on"`
	// OnlyLost are, for the metadata, the partitions that have replicas only on the nodes that are given up with it.
	// They are left alone, and have no leader until these nodes are back.
	OnlyLost []string `json:"only_lost,omitempty"`

	number kafka.PartitionNumber
	term   consensus.Term
	there  []partition.Survey // the other replicas that answer
	gone   []uint64
	// earlier says that the log is that of a replica which was moved away before the node was given Replica.
	earlier bool
	// aheadIsRemoved says that the metadata has no replica on AheadOn any more.
	aheadIsRemoved bool
}

// A GoneReplica does not answer. Recovering the partition gives it up.
type GoneReplica struct {
	Node    *int32 `json:"node"` // null where it is not known: no node has it any more
	Replica uint64 `json:"replica"`
	Votes   bool   `json:"votes"`
	// SinceMillis is when its node was last there, at the latest when this one began; null where the node is there, and
	// the replica is not.
	SinceMillis *int64 `json:"since_ms"`
}

// What the parent of the replicas is asked.
type (
	// listReplicas asks for *heldReplicas.
	listReplicas struct{ reply messages.ReplyTo }
	heldReplicas struct {
		replicas []heldReplica // in the order of their numbers
		began    time.Time     // when the node did
	}
	heldReplica struct {
		number  kafka.PartitionNumber
		name    kafka.TopicPartition
		pid     *actor.PID
		members *topology.Members
	}
	// RecoverReplica has a replica go on alone, once it knows what its row wishes for now.
	RecoverReplica struct {
		Number  kafka.PartitionNumber
		Request *messages.RecoverReplica
	}
)

// replicas are those of the partitions that the metadata has on this node, whether they run or can't begin yet. In the
// place of one an earlier replica may run, whose log stays until the partition is led.
func (p *partitions) replicas() *heldReplicas {
	view, out := p.router.View(), &heldReplicas{began: p.began}
	add := func(number kafka.PartitionNumber, pid *actor.PID) {
		if number == kafka.MetadataPartition {
			name := kafka.TopicPartition{Topic: metadata.MetadataTopic}
			out.replicas = append(out.replicas, heldReplica{number, name, pid, p.metadataMembers().in(view)})
		} else if _, isWanted := replicaOn(view.Image, number, p.nodeID); isWanted {
			name, _ := view.Image.NameOf(number)
			members := topology.MembersOf(view.Image.Partition(name))
			out.replicas = append(out.replicas, heldReplica{number, name, pid, members})
		}
	}
	for number, r := range p.running {
		if !r.ended {
			add(number, r.pid)
		}
	}
	for _, w := range p.waiting {
		add(w.row.Number, p.substitute)
	}
	slices.SortFunc(out.replicas, func(a, b heldReplica) int { return cmp.Compare(a.number, b.number) })
	return out
}

// isNamed tells whether a replica is the one that the metadata has on this node.
func (p *partitions) isNamed(number kafka.PartitionNumber, r *running) bool {
	held, ok := replicaOn(p.router.View().Image, number, p.nodeID)
	return number == kafka.MetadataPartition || ok && held.RaftID == r.raftID
}

func (p *partitions) recover(ctx actor.Context, m *RecoverReplica) {
	p.reconcile(ctx)
	r := p.running[m.Number]
	if r == nil || r.ended || !p.isNamed(m.Number, r) { // or another one goes on
		p.system.Undelivered(m.Request)
		return
	}
	ctx.Send(r.pid, m.Request)
}

const (
	// surveyWithin is how long replicas have to answer.
	surveyWithin = 5 * time.Second
	// GoneAfter is how long a node must not have been there, and this one must, before anything counts as lost: nodes
	// that start, or that stood still, need a moment to find each other.
	GoneAfter = 5 * time.Second
)

// Lost returns the partitions with a replica here that have lost their majority, in the order of their numbers. What
// counts is which replicas answer, not which nodes are there: a node may have come back with an empty folder.
func (r *Operator) Lost(ctx context.Context) ([]*LostPartition, error) {
	ctx, cancel := r.system.WithTimeout(ctx, surveyWithin)
	defer cancel()
	held, err := r.held(ctx)
	if err != nil {
		return nil, err
	}
	if _, isLed := r.router.View().Controller(); !isLed &&
		(len(held.replicas) == 0 || held.replicas[0].number != kafka.MetadataPartition) {
		return nil, r.elsewhere(ctx)
	}
	answers, err := r.ask(ctx, len(held.replicas), func(i int, to messages.ReplyTo) {
		r.system.Root().Send(held.replicas[i].pid, messages.Ask(partition.SurveyReplica{}, to))
	})
	if err != nil {
		return nil, err
	}
	view := r.router.View()
	var leaderless []heldReplica
	var mine []*partition.Survey
	for i, a := range answers {
		if errors.Is(a.Err, errTooLate) || errors.Is(a.Err, kerr.CoordinatorLoadInProgress) {
			return nil, fmt.Errorf("%w of %v; ask again", errLoading, held.replicas[i].name)
		}
		_, led := view.LeaderOf(held.replicas[i].number)
		if s, ok := a.Value.(*partition.Survey); ok && !led {
			leaderless, mine = append(leaderless, held.replicas[i]), append(mine, s)
		}
	}
	others := view.Others()
	answers, err = r.ask(ctx, len(leaderless)*len(others), func(i int, to messages.ReplyTo) {
		at := actors.At(messages.AddressOf(others[i%len(others)]),
			messages.ReplicaName(leaderless[i/len(others)].number))
		r.system.Root().Send(at, messages.Ask(partition.SurveyReplica{}, to))
	})
	if err != nil {
		return nil, err
	}
	var out []*LostPartition
	for i, h := range leaderless {
		l := r.describe(view.Image, h, mine[i])
		best, led := mine[i], mine[i].Follows()
		for n, node := range others {
			a := answers[i*len(others)+n]
			if errors.Is(a.Err, errTooLate) || errors.Is(a.Err, kerr.CoordinatorLoadInProgress) {
				return nil, fmt.Errorf("node %d is there, and does not say what it has of %s; ask again",
					node, l.Partition)
			}
			s, ok := a.Value.(*partition.Survey)
			if !ok {
				continue
			}
			l.there = append(l.there, *s)
			led = led || s.Follows() // it may be on a node that this one does not reach
			first := h.number == kafka.MetadataPartition && best == mine[i] && node < r.nodeID && !s.Behind(best)
			if goesFirst(h.members, s, best) || first {
				best, l.AheadOn = s, new(int32(node))
			}
		}
		l.aheadIsRemoved = l.AheadOn != nil && h.members.ReplicaOn(kafka.BrokerID(*l.AheadOn)) == 0
		isLost := mine[i].Lost(l.ids()) && (!l.earlier || best.Lost(l.ids())) // an earlier replica knows old voters
		if isBegun(h.members, mine[i]) || !led && isLost {
			l.give(mine[i], h, held, view)
			if h.number == kafka.MetadataPartition {
				l.OnlyLost = onlyOn(view.Image, lostBrokers(view.Image, r.nodeID, l.ids()))
			}
			out = append(out, l)
		}
	}
	if len(out) > 0 {
		return out, r.areGone(ctx, held)
	}
	return nil, nil
}

// describe says what this node has of a partition that may be lost.
func (r *Operator) describe(image *metadata.Image, h heldReplica, s *partition.Survey) *LostPartition {
	l := &LostPartition{
		Partition: h.name.String(), Topic: unambiguous(image, h.name.Topic),
		Replica: s.RaftID, term: s.Term, number: h.number,
		LogStart: int64(s.LogStart), HighWatermark: int64(s.HighWatermark),
		LogEnd: int64(s.LogEnd), Empty: s.Last == 0, Incomplete: s.Incomplete,
		GivenUp: h.members.IsGivenUp(s.RaftID, s.Since),
	}
	if named, ok := replicaOn(image, h.number, r.nodeID); ok && named.RaftID != s.RaftID {
		l.Replica, l.GivenUp, l.earlier = named.RaftID, true, true
	}
	return l
}

// unambiguous returns a topic's name, or nothing where a partition has the same name. An operator who means that
// partition must not give up the topic's replicas, whether or not the partition is lost.
func unambiguous(image *metadata.Image, topic string) string {
	if cut := strings.LastIndexByte(topic, '-'); cut >= 0 {
		index, _ := strconv.ParseInt(topic[cut+1:], 10, 32)
		tp := kafka.TopicPartition{Topic: topic[:cut], Partition: int32(index)}
		if tp.String() == topic && (image.Partition(tp) != nil || tp.Topic == metadata.MetadataTopic) {
			return ""
		}
	}
	return topic
}

// elsewhere names the node on which the metadata is to be recovered, of which this one has no replica.
func (r *Operator) elsewhere(ctx context.Context) error {
	others := r.router.View().Others()
	answers, err := r.ask(ctx, len(others), func(i int, to messages.ReplyTo) {
		at := actors.At(messages.AddressOf(others[i]), messages.ReplicaName(kafka.MetadataPartition))
		r.system.Root().Send(at, messages.Ask(partition.SurveyReplica{}, to))
	})
	if err != nil {
		return err
	}
	where, best := "a node that has its own", &partition.Survey{}
	for i, a := range answers {
		if s, ok := a.Value.(*partition.Survey); ok && best.Behind(s) {
			where, best = fmt.Sprint("node ", others[i]), s
		}
	}
	return fmt.Errorf("the cluster's metadata has no leader, and this node nothing of it: its data folder is new, or "+
		"does not count any more. Run this on %s", where)
}

// isBegun tells whether the others were given up for a replica that has not gone on yet. Nobody goes by it before it
// has, though it may lead.
func isBegun(m *topology.Members, s *partition.Survey) bool {
	return s.RaftID == m.Survivor && s.Since != m.Since
}

// goesFirst tells whether a replica is to go on rather than another one: it has more of the log. But where an operator
// has had one go on already, which may not have come to it yet, no other goes on in its place while it is there.
func goesFirst(m *topology.Members, s, other *partition.Survey) bool {
	switch m.Survivor {
	case s.RaftID:
		return other.Behind(s) || m.IsGivenUp(other.RaftID, other.Since)
	case other.RaftID:
		return other.Behind(s) && !m.IsGivenUp(s.RaftID, s.Since)
	}
	return other.Behind(s)
}

// onlyOn names the partitions that have replicas only on some brokers.
func onlyOn(image *metadata.Image, ids []kafka.BrokerID) []string {
	names := []string{}
	for _, tp := range image.OnlyOn(ids) {
		names = append(names, tp.String())
	}
	return names
}

// areGone fails where one of the nodes without a link to this one has not been gone for long enough, or is there: it
// goes on with an older copy of its folder, or the two don't let each other in. A node without links knows of nobody
// whether it is gone.
func (r *Operator) areGone(ctx context.Context, h *heldReplicas) error {
	view, now := r.router.View(), r.system.Now()
	gone := map[string]*metadata.Broker{} // by their links
	for _, b := range view.Image.Brokers() {
		if b.ID == r.nodeID || b.Lost || view.IsLive(b.ID) {
			continue
		}
		if r.network == nil {
			return errors.New(withoutLink)
		}
		if r.admission.goesOnWithCopy(b.ID) {
			return fmt.Errorf("node %d is there, and has gone on without what this node knows: stop this node, "+
				"keep a copy of its data folder, and start it with an empty one. To go on with what this node "+
				"knows instead, and lose what was written since, stop node %d first", b.ID, b.ID)
		}
		if now.Sub(lastThere(view, b.ID, h.began)) < GoneAfter {
			return fmt.Errorf("node %d was there less than %v ago, or may be on its way: ask again when it has been "+
				"gone for longer", b.ID, GoneAfter)
		}
		gone[b.Link] = b
	}
	links := slices.Sorted(maps.Keys(gone))
	answers, err := r.ask(ctx, len(links), func(i int, to messages.ReplyTo) { r.network.Probe(links[i], to.PID) })
	for _, a := range answers {
		if m, ok := a.Value.(*link.Met); ok && m.MayBe(gone[m.Address].StoreID) {
			return fmt.Errorf("node %d may be there: somebody answers at its link %s (%w). The logs of both nodes say "+
				"why they are not linked; where its data is lost for ever, end what runs there, or what takes "+
				"connections for it, such as a proxy", gone[m.Address].ID, m.Address, cmp.Or(m.Err, errGreeted))
		}
	}
	return err
}

// lastThere is when a node that is not there was last there, at the latest when this one began.
func lastThere(view *topology.View, node kafka.BrokerID, began time.Time) time.Time {
	if since, known := view.AwaySince(node); known {
		return since
	}
	return began
}

func (r *Operator) held(ctx context.Context) (*heldReplicas, error) {
	value, err := r.one(ctx, r.partitions, func(to messages.ReplyTo) any { return &listReplicas{to} })
	if err != nil {
		return nil, err
	}
	return value.(*heldReplicas), nil
}

// ids are the other replicas that are there, and can take part.
func (l *LostPartition) ids() (ids []uint64) {
	for i := range l.there {
		if !l.there[i].Incomplete {
			ids = append(ids, l.there[i].RaftID)
		}
	}
	return ids
}

// give names the replicas that a recovery gives up, in the order of their nodes: what is the same of many partitions is
// said once.
func (l *LostPartition) give(s *partition.Survey, h heldReplica, held *heldReplicas, view *topology.View) {
	l.gone = s.Gone(append(l.ids(), l.Replica))
	voters := slices.Concat(s.Voters, s.Outgoing)
	if l.GivenUp { // what it knows is of before, and the others have gone on since
		row := partition.Survey{RaftID: l.Replica, Voters: slices.Sorted(maps.Keys(h.members.Nodes))}
		if gone := row.Gone(l.ids()); len(gone) > 0 {
			l.gone, voters = gone, h.members.Voters
		}
	}
	for _, id := range l.gone {
		g := GoneReplica{Replica: id, Votes: slices.Contains(voters, id)}
		if node, ok := h.members.Nodes[id]; ok {
			g.Node = new(int32(node))
			if !view.IsLive(node) {
				g.SinceMillis = new(lastThere(view, node, held.began).UnixMilli())
			}
		}
		l.Gone = append(l.Gone, g)
	}
	node := func(g GoneReplica) int32 { return *cmp.Or(g.Node, new(int32(-1))) }
	slices.SortStableFunc(l.Gone, func(a, b GoneReplica) int { return cmp.Compare(node(a), node(b)) })
}

// Undelivered says that there are no replicas yet.
func (m *listReplicas) Undelivered() (*actor.PID, any) {
	return m.reply.PID, &messages.Reply{Slot: m.reply.Slot, Err: errNoReplicas}
}

// errGreeted is what a node says that could be linked with.
var errGreeted = errors.New("it greets as that node")

var errNoReplicas = errors.New("the node runs no replicas yet: it belongs to no cluster")
