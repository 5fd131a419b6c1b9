package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log/level"

	"troupe/actors"
	"troupe/actors/coordinator"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// An Operator brings partitions back whose majority is lost for ever, on an operator's word: the replica on this node
// goes on alone, and all others are made anew from it.
//
//	the metadata    its replica goes on; its log says from then on that the brokers that it can do without are lost
//	a topic's       the controller gives all other replicas new raft ids ─► the replica here knows them ─► it goes on
//
// In this order nobody that was given up is named by a row, when the leader that is alone begins to work toward it.
type Operator struct {
	*questions
	router     *topology.Router
	nodeID     kafka.BrokerID
	partitions *actor.PID // the parent of the replicas
	admission  *Admission
	network    Network // nil where the node has no link
	await      func(ctx context.Context, within time.Duration, holds func(*topology.View) bool) bool
	atWork     sync.Mutex
}

// Operator returns what an operator can have this node do, who lets others link with it by an admission.
func (t *Tree) Operator(a *Admission) *Operator {
	return &Operator{
		questions: t.questions, router: t.Router, nodeID: t.NodeID, partitions: t.Partitions,
		admission: a, network: t.network, await: t.await,
	}
}

// A Recovery is what came of one.
type Recovery struct {
	Recovered []RecoveredPartition `json:"recovered"`
	Failed    []FailedRecovery     `json:"failed"`
	// LostNodes were given up with the metadata. They join again when they come back, with whatever data folder.
	LostNodes []int32 `json:"lost_nodes"`
	// OnlyLost are the partitions that have replicas only on these nodes. They have no leader until a node is back.
	OnlyLost []string `json:"only_lost"`
	// Unfinished is why, after the metadata was recovered, no other partition was looked at; empty where they were.
	Unfinished string `json:"unfinished,omitempty"`
}

// A RecoveredPartition has records from LogStart to LogEnd, all committed. What only others had is gone.
type RecoveredPartition struct {
	Partition string        `json:"partition"`
	LogStart  int64         `json:"log_start"`
	LogEnd    int64         `json:"log_end"`
	GivenUp   []GoneReplica `json:"given_up"`
}

// A FailedRecovery is a partition that is as it was, unless the reason says that it is recovered.
type FailedRecovery struct {
	Partition string `json:"partition"`
	Reason    string `json:"reason"`
}

// Each step of a recovery takes no longer than this.
const recoverStepWithin = 15 * time.Second

var (
	errRecovering = errors.New("a recovery is under way on this node; ask again when it has ended")
	errLoading    = errors.New("this node does not say yet what it has")
	errNothing    = errors.New("this node has nothing of it")
	errGivenUp    = errors.New("another replica went on without this node's, and may have newer records: start its " +
		"node. Where it is lost for ever, recover the partition by its name, or its topic's")
	// ErrNoneNamed says that no partition was asked for.
	ErrNoneNamed = errors.New("no partition is named; name some, such as partition=orders-0, or all=true")
	// ErrNotListed says that a partition was asked for that is not among the lost ones of this node.
	ErrNotListed = errors.New("it is not lost, has no replica on this node, or is no topic or partition, such as " +
		"orders or orders-0")
)

// Named returns the lost partitions that names stand for, in their order, and the names that stand for none. A name is
// that of one partition, or of a topic for all of its. What names both is the partition.
func Named(lost []*LostPartition, names []string) (named []*LostPartition, unknown []string) {
	by := map[string][]*LostPartition{}
	for _, l := range lost {
		if l.Topic != "" {
			by[l.Topic] = append(by[l.Topic], l)
		}
		by[l.Partition] = []*LostPartition{l}
	}
	isNamed := map[*LostPartition]bool{}
	for _, name := range names {
		if by[name] == nil {
			unknown = append(unknown, name)
		}
		for _, l := range by[name] {
			isNamed[l] = true
		}
	}
	for _, l := range lost {
		if isNamed[l] {
			named = append(named, l)
		}
	}
	return named, unknown
}

// Recover recovers the partitions that are named (Named), or all that are lost, the metadata first. One of which this
// node has nothing, or what was given up, is recovered only where it is named: its records may come back with a node
// that is away.
func (r *Operator) Recover(ctx context.Context, names []string, all bool) (*Recovery, error) {
	if len(names) == 0 && !all {
		return nil, ErrNoneNamed
	}
	if !r.atWork.TryLock() {
		return nil, errRecovering
	}
	defer r.atWork.Unlock()
	lost, err := r.Lost(ctx)
	if err != nil {
		return nil, err
	}
	out := &Recovery{
		Recovered: []RecoveredPartition{}, Failed: []FailedRecovery{}, LostNodes: []int32{}, OnlyLost: []string{},
	}
	named, unknown := Named(lost, names)
	for _, name := range unknown {
		out.fail(name, ErrNotListed)
	}
	if len(lost) > 0 && lost[0].number == kafka.MetadataPartition {
		m, before := lost[0], r.router.View().Image
		if !all && !slices.Contains(named, m) {
			return nil, fmt.Errorf("the cluster's metadata has lost its majority too: recover %s first", m.Partition)
		}
		if err := r.metadata(ctx, m, out); err != nil {
			return nil, fmt.Errorf("recover %s: %w", m.Partition, err)
		}
		if lost, err = r.lostAfterMetadata(ctx, before); err != nil {
			// Nodes are given up for ever by now. No error may keep the operator from hearing which.
			out.Unfinished = err.Error()
			return out, nil
		}
		named, _ = Named(lost, names)
	}
	if all {
		named = lost
	}
	var asked []*LostPartition
	for _, l := range named {
		switch {
		case l.AheadOn != nil:
			out.fail(l.Partition, l.ahead())
		case l.Empty && all:
			out.fail(l.Partition,
				fmt.Errorf("%w: to have it begin anew, without records, recover it by its name, or its topic's",
					errNothing))
		case l.GivenUp && all:
			out.fail(l.Partition, errGivenUp)
		default:
			asked = append(asked, l)
		}
	}
	if err := r.topics(ctx, asked, out); err != nil {
		for _, l := range asked {
			out.fail(l.Partition, err)
		}
	}
	return out, nil
}

func (out *Recovery) fail(partition string, err error) {
	out.Failed = append(out.Failed, FailedRecovery{partition, err.Error()})
}

func (out *Recovery) done(l *LostPartition, s *partition.Survey) {
	out.Recovered = append(out.Recovered, RecoveredPartition{l.Partition, int64(s.LogStart), int64(s.LogEnd), l.Gone})
}

func (l *LostPartition) ahead() error {
	if l.aheadIsRemoved && l.number != kafka.MetadataPartition {
		return fmt.Errorf("node %d has more of its log, from before a reassignment: reassign the partition to that "+
			"node, and recover it there", *l.AheadOn)
	}
	return fmt.Errorf("node %d has more of its log, or as much and goes first: recover it there", *l.AheadOn)
}

// metadata has the metadata's replica go on alone. Where it fails nothing is done.
func (r *Operator) metadata(ctx context.Context, l *LostPartition, out *Recovery) error {
	if l.AheadOn != nil {
		return l.ahead()
	}
	if l.Empty {
		return errNothing
	}
	ctx, cancel := r.system.WithTimeout(ctx, recoverStepWithin)
	defer cancel()
	if int64(r.router.View().Upto) < l.HighWatermark {
		return errors.New("this node has not read all of the metadata that it has; ask again")
	}
	giveUp := func(pending []record.Batch) ([]record.Batch, error) { return r.giveUp(pending, l.ids(), out) }
	value, err := r.one(ctx, r.partitions, func(to messages.ReplyTo) any {
		return &RecoverReplica{l.number, &messages.RecoverReplica{Reachable: l.ids(), ExtraBatches: giveUp, Reply: to}}
	})
	if err != nil {
		return err
	}
	out.done(l, value.(*partition.Survey))
	return nil
}

// lostAfterMetadata waits until the node has all that the recovered metadata says, which may be more than an image of
// before, and returns what is lost then.
func (r *Operator) lostAfterMetadata(ctx context.Context, before *metadata.Image) ([]*LostPartition, error) {
	if !r.await(ctx, recoverStepWithin, func(v *topology.View) bool {
		c, ok := v.Controller()
		return ok && c.Coordinator != nil && v.Complete && v.Image.RecoveredMicros() > before.RecoveredMicros()
	}) {
		return nil, errors.New("this node does not lead the metadata yet; look at the node's log")
	}
	ctx, cancel := r.system.WithTimeout(ctx, recoverStepWithin)
	defer cancel()
	for { // replicas that had waited for the metadata are being loaded
		lost, err := r.Lost(ctx)
		if !errors.Is(err, errLoading) {
			return lost, err
		}
		if r.pause(ctx); ctx.Err() != nil {
			return nil, err
		}
	}
}

// pause waits a moment before a replica is asked again.
func (r *Operator) pause(ctx context.Context) {
	r.await(ctx, registerPause, func(*topology.View) bool { return false })
}

// giveUp returns what the metadata's log goes on with behind its uncommitted end: the brokers whose replicas of it, by
// their raft ids, are not there are lost.
func (r *Operator) giveUp(pending []record.Batch, there []uint64, out *Recovery) ([]record.Batch, error) {
	image, err := r.router.View().Image.Read(pending) // brokers may have registered of whom only the log knows
	if err != nil {
		return nil, err
	}
	lost := lostBrokers(image, r.nodeID, there)
	out.OnlyLost, out.LostNodes = onlyOn(image, lost), nil
	for _, id := range lost {
		out.LostNodes = append(out.LostNodes, int32(id))
	}
	level.Warn(r.system.Logger()).Log(
		"msg", "the cluster's metadata goes on with what this node has of it, on an operator's word",
		"lost_nodes", fmt.Sprint(lost))
	now := r.system.Now()
	rows := image.GiveUp(lost, now.UnixMicro(), r.system.Rand(metadata.ApartMicros))
	return []record.Batch{coordinator.BatchOf(rows, now)}, nil
}

// lostBrokers are those whose replicas of the metadata are not there.
func lostBrokers(image *metadata.Image, own kafka.BrokerID, there []uint64) (ids []kafka.BrokerID) {
	for _, b := range image.Brokers() {
		if b.ID != own && (b.RaftID == 0 || !slices.Contains(there, b.RaftID)) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// topics recovers partitions of topics. Where it fails nothing is done.
func (r *Operator) topics(ctx context.Context, lost []*LostPartition, out *Recovery) error {
	if len(lost) == 0 {
		return nil
	}
	q := &controller.RecoverPartitions{Broker: r.nodeID}
	image := r.router.View().Image
	for _, l := range lost {
		l.passOver(image)
		l.term += consensus.Term(r.system.Rand(consensus.RecoveredTerms / 4)) // no two recoveries have one name
		q.Survivors = append(q.Survivors, controller.Survivor{Number: l.number, RaftID: l.Replica, Term: l.term})
	}
	if err := r.tellController(ctx, q); err != nil {
		return fmt.Errorf("the controller does not give the other replicas up: %w", err)
	}
	if !r.await(ctx, recoverStepWithin, func(v *topology.View) bool {
		return !slices.ContainsFunc(lost, func(l *LostPartition) bool { return l.isNamedStill(v.Image) })
	}) {
		return errors.New("the metadata that gives the other replicas up has not reached this node; run it again")
	}
	for _, l := range lost {
		if l.earlier {
			r.awaitSurvivor(ctx, l)
		}
	}
	within, cancel := r.system.WithTimeout(ctx, recoverStepWithin)
	defer cancel()
	answers, err := r.ask(within, len(lost), func(i int, to messages.ReplyTo) {
		m := &messages.RecoverReplica{Reachable: lost[i].ids(), Reply: to}
		r.system.Root().Send(r.partitions, &RecoverReplica{lost[i].number, m})
	})
	if err != nil {
		return err
	}
	var done []*LostPartition
	for i, a := range answers {
		if a.Err != nil {
			out.fail(lost[i].Partition, a.Err)
			continue
		}
		out.done(lost[i], a.Value.(*partition.Survey))
		done = append(done, lost[i])
	}
	isLed := func(l *LostPartition) bool { _, ok := r.router.View().LeaderOf(l.number); return ok }
	r.await(ctx, recoverStepWithin, func(*topology.View) bool {
		return !slices.ContainsFunc(done, func(l *LostPartition) bool { return !isLed(l) })
	})
	for _, l := range done {
		if !isLed(l) {
			out.fail(l.Partition,
				errors.New("it is recovered, but this node does not lead it yet; look at troupe cluster status "+
					"and the node's log"))
		}
	}
	return nil
}

// awaitSurvivor waits until the log of an earlier replica is that of the survivor. The row has given up the earlier
// one, which then loads its log again under the raft id that the node is to have (actors/replica, giveUp).
func (r *Operator) awaitSurvivor(ctx context.Context, l *LostPartition) {
	ctx, cancel := r.system.WithTimeout(ctx, recoverStepWithin)
	defer cancel()
	at := actors.At(messages.AddressOf(r.nodeID), messages.ReplicaName(l.number))
	for ctx.Err() == nil {
		value, _ := r.one(ctx, at, func(to messages.ReplyTo) any { return messages.Ask(partition.SurveyReplica{}, to) })
		if s, ok := value.(*partition.Survey); ok && s.RaftID == l.Replica {
			return
		}
		r.pause(ctx)
	}
}

// passOver has the recovery leave out the terms that are later than the replica's: others have led in them, and clients
// have seen them as epochs. The replica may come from a folder that has not heard of the partition's last recovery, and
// so may the metadata, where that was recovered itself.
func (l *LostPartition) passOver(image *metadata.Image) {
	tp, ok := image.NameOf(l.number)
	if !ok {
		return
	}
	if since := image.Partition(tp).Since; l.term < since {
		l.term = since + consensus.RecoveredTerms
	}
	l.term = max(l.term, image.UnheardTerms())
}

// isNamedStill tells whether an image still has a replica that is to be given up, or does not say yet since when it is.
func (l *LostPartition) isNamedStill(image *metadata.Image) bool {
	tp, ok := image.NameOf(l.number)
	if !ok {
		return false // the topic is gone, and that is said when the replica is asked
	}
	if image.Partition(tp).Since < consensus.RecoveredSince(l.term) {
		return true
	}
	for _, replica := range image.Partition(tp).All() {
		if slices.Contains(l.gone, replica.RaftID) || slices.Contains(l.ids(), replica.RaftID) {
			return true
		}
	}
	return false
}

// tellController tells the controller, until it has heard.
func (r *Operator) tellController(ctx context.Context, body any) error {
	ctx, cancel := r.system.WithTimeout(ctx, recoverStepWithin)
	defer cancel()
	err := errTooLate
	for ctx.Err() == nil {
		l, ok := r.router.View().Controller()
		if !ok || l.Coordinator == nil {
			err = errors.New("there is no controller")
		} else {
			within, cancel := r.system.WithTimeout(ctx, registerWithin)
			_, err = r.one(within, l.Coordinator, func(to messages.ReplyTo) any {
				return &messages.Coordinate{Body: body, Broker: r.nodeID, Reply: to}
			})
			cancel()
			if err == nil || isRefusal(err) {
				return err
			}
		}
		r.await(ctx, registerPause, func(*topology.View) bool { return false })
	}
	return err
}
