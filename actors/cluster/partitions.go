package cluster

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log/level"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/replica"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
)

// partitions is the parent of the replicas. It brings what runs here in line with what the metadata says, and sends a
// replica Look when the view has changed for it.
type partitions struct {
	system   *actors.System
	router   *topology.Router
	nodeID   kafka.BrokerID
	identity func() logstore.Identity // of the data folder as it is now
	store    partition.Log
	template *replicaTemplate
	lags     *lags
	// noteOlderCopy has the data folder say that it is an older copy (logstore.Store), and endNode ends the node.
	noteOlderCopy func() error
	endNode       func(reason error)
	directory     *actor.PID

	self    *actor.PID
	held    map[kafka.PartitionNumber]bool // of what the store held something when the actor began
	running map[kafka.PartitionNumber]*running
	// stopping are replicas whose data is to be removed when they are gone, by their PIDs' ids.
	stopping map[string]kafka.PartitionNumber
	dropping map[kafka.PartitionNumber]bool // those, and whose data is being removed
	// departing says that replicas run that the metadata does not name any more, and that their leaders may still count
	// on. orphans are partitions of which the store holds such a replica, and none runs.
	departing bool
	orphans   []kafka.PartitionNumber
	seen      topology.Nodes // at which the replicas were last asked to look
	// follows says that the last reconcile made its view the followed one: it was not Damaged, and had this folder.
	follows bool
	// untold are the internal partitions whose coordinators here have not heard of that view. reconcile names them
	// all, and tellCoordinators takes out those that the view has led here.
	untold    []kafka.PartitionNumber
	began     time.Time
	ending    bool // the actor is, or this incarnation of it: the replicas end with it
	beginners beginners
	// waiting are the replicas that can't begin yet, in the order of their numbers. substitute answers in their names.
	waiting    []wantedPartition
	substitute *actor.PID
}

// running is a replica that was started.
type running struct {
	pid        *actor.PID
	raftID     uint64 // 0 for one that was given up (messages.GivenUp)
	ended      bool   // it has failed for good
	restarting bool   // see restartAsSuccessor
}

// What the parent of the replicas hears.
type (
	// reconcile asks for a look at what should run here. It is sent when the data folder has got a replica of the
	// metadata, which no view tells.
	reconcile struct{}
	// dropOrphans asks for the removal of what the store holds of partitions that are no more. It is sent once the
	// metadata is known to be complete.
	dropOrphans struct{}
	dropped     struct {
		number kafka.PartitionNumber
		err    error
	}
)

// ReviewEvery is how often time alone may change who votes on the metadata.
const ReviewEvery = 10 * time.Second

// Receive handles one message.
func (p *partitions) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *actor.Started:
		p.started(ctx)
	case *messages.GivenUp:
		if r := p.running[m.Number]; r != nil && r.pid.Equal(m.Replica) {
			r.raftID = 0 // it is none that the metadata names
			p.reconcile(ctx)
		}
	case *messages.Forgotten:
		p.loseMemory(m.Err)
	case *messages.Announce, *messages.HandOver, *messages.MessagesLost:
		p.all(ctx, m)
	case *reconcile:
		p.reconcile(ctx)
	case *actors.Task:
		m.Run(p)
	case *viewChanged:
		p.notifyReplicas(ctx)
		p.sendLook(ctx, kafka.MetadataPartition)
		if v := p.router.View(); !p.follows || v.Image != p.template.followed.Load().Image || v.Damaged || p.departing {
			p.reconcile(ctx)
		} else {
			p.letBegin(ctx)
		}
		p.tellCoordinators(ctx)
		p.dropOrphans(ctx.Self())
	case *listReplicas:
		ctx.Send(m.reply.PID, &messages.Reply{Slot: m.reply.Slot, Value: p.replicas()})
	case *RecoverReplica:
		p.recover(ctx, m)
	case *actor.Terminated:
		p.terminated(ctx, m.Who)
	case *actor.Stopping:
		p.ending = true
	case *actor.Restarting:
		p.ending = true
		p.setWaiting(nil)
	case *actor.Stopped:
		p.setWaiting(nil)
	case *dropOrphans:
		p.list(func(stored []kafka.PartitionNumber) {
			p.orphans = stored
			p.dropOrphans(p.self)
		})
	case *dropped:
		p.hasDropped(ctx, m)
	}
}

func (p *partitions) started(ctx actor.Context) {
	p.self, p.began = ctx.Self(), p.system.Now()
	p.running = map[kafka.PartitionNumber]*running{}
	p.stopping, p.dropping = map[string]kafka.PartitionNumber{}, map[kafka.PartitionNumber]bool{}
	p.beginners.since = map[kafka.PartitionNumber]time.Time{}
	view := p.router.View()
	p.seen = view.Nodes
	p.substitute = spawnSubstitute(ctx, p.system)
	p.lags.forgetAll()
	p.reconcile(ctx)
	p.list(func(stored []kafka.PartitionNumber) {
		p.held = map[kafka.PartitionNumber]bool{}
		for _, number := range stored {
			p.held[number] = true
		}
		p.reconcile(ctx)
	})
	p.after(ReviewEvery, func() { p.review(ctx) })
	if view.Complete {
		// After a panic: replicas that were about to go are not started again, and their data goes as an orphan's.
		ctx.Send(p.self, &dropOrphans{})
	}
}

// review has the metadata's replica look once more at who should vote.
func (p *partitions) review(ctx actor.Context) {
	p.sendLook(ctx, kafka.MetadataPartition)
	p.after(ReviewEvery, func() { p.review(ctx) })
}

func (p *partitions) after(d time.Duration, do func()) {
	p.system.After(d, p.self, &actors.Task{Of: p, Do: do})
}

// hasDropped is called when the store has removed a partition, which may be wanted again.
func (p *partitions) hasDropped(ctx actor.Context, m *dropped) {
	if m.err != nil {
		level.Error(p.system.Logger()).Log("msg", "can't remove a deleted partition", "number", m.number, "err", m.err)
	}
	delete(p.dropping, m.number)
	if p.isWanted(m.number) {
		p.reconcile(ctx)
	}
}

// list reads of which partitions the store holds something, before it calls then.
func (p *partitions) list(then func([]kafka.PartitionNumber)) {
	p.system.Work(p.self, func() any {
		stored, err := p.store.Partitions()
		if err != nil {
			level.Error(p.system.Logger()).Log("msg", "can't list the partitions of the store", "err", err)
			return nil
		}
		return &actors.Task{Of: p, Do: func() { then(stored) }}
	})
}

// notifyReplicas sends Look for changes of View.Nodes; reconcile does so for those of the metadata. What has become of
// other nodes concerns all replicas, and a replica that is out of service those of its partition.
func (p *partitions) notifyReplicas(ctx actor.Context) {
	was, view := p.seen, p.router.View()
	p.seen = view.Nodes
	gone, came := view.NodesSince(&was)
	if len(gone)+len(came) > 0 || !slices.Equal(was.FullDisks(), view.FullDisks()) {
		p.all(ctx, &messages.Look{})
		return
	}
	failed, now := was.OutOfService(), view.OutOfService()
	if maps.EqualFunc(failed, now, slices.Equal) {
		return
	}
	for _, number := range slices.Sorted(maps.Keys(p.running)) {
		if !slices.Equal(failed[number], now[number]) {
			p.sendLook(ctx, number)
		}
	}
}

// all tells every replica.
func (p *partitions) all(ctx actor.Context, message any) {
	for _, number := range slices.Sorted(maps.Keys(p.running)) {
		ctx.Send(p.running[number].pid, message)
	}
}

// reconcile starts and stops replicas, sends Look to those whose rows have changed, and tells the coordinators. Before
// the view is complete it starts only replicas that the store holds something of: what the metadata says may be of a
// time before the partition was deleted, here and on other nodes, and they would found it anew.
func (p *partitions) reconcile(ctx actor.Context) {
	view, folder := p.router.View(), p.identity()
	p.follows, p.untold = false, nil
	if folder.Replica != 0 && p.running[kafka.MetadataPartition] == nil {
		p.start(ctx, p.template.metadataReplica(folder.ClusterID, p.metadataMembers()))
	}
	// Until the controller has registered this folder, the replicas that the metadata names are those of another one.
	if me := view.Image.Broker(p.nodeID); view.Damaged || me == nil || me.StoreID != folder.StoreID {
		return
	}
	p.follows = true
	hasChanged := changesBetween(p.template.followed.Swap(view), view, p.nodeID)
	for _, number := range slices.Sorted(maps.Keys(p.running)) {
		if hasChanged(number) {
			p.sendLook(ctx, number)
		}
	}
	wanted := partitionsOf(view.Image, p.nodeID)
	var due []wantedPartition
	for _, number := range slices.Sorted(maps.Keys(wanted)) {
		w, r := wanted[number], p.running[number]
		if r != nil && r.raftID == 0 && w.row.Survivor == w.raftID { // an operator has it go on after all
			r.raftID = w.raftID
		}
		switch {
		case r != nil && r.raftID != w.raftID, p.dropping[number]: // an earlier replica goes first
			delete(wanted, number)
		case r != nil:
			if w.internal {
				p.untold = append(p.untold, number)
			}
		case !view.Complete && !p.held[number]:
		case len(w.row.All()) > 1:
			due = append(due, w)
		default:
			p.start(ctx, p.template.replicaOf(w))
		}
	}
	p.tellCoordinators(ctx)
	p.setWaiting(due)
	p.letBegin(ctx)
	p.stopOthers(ctx, wanted)
}

// tellCoordinators tells the coordinators that lead here that the metadata has changed. A coordinator may serve before
// the view names this node as its leader: it is told when the view does.
func (p *partitions) tellCoordinators(ctx actor.Context) {
	view := p.router.View()
	p.untold = slices.DeleteFunc(p.untold, func(number kafka.PartitionNumber) bool {
		l, ok := view.LeaderOf(number)
		if ok = ok && l.Broker == p.nodeID; ok {
			ctx.Send(l.Coordinator, &messages.MetadataChanged{})
		}
		return ok
	})
}

// isWanted tells whether a partition has a replica here.
func (p *partitions) isWanted(number kafka.PartitionNumber) bool {
	_, ok := replicaOn(p.router.View().Image, number, p.nodeID)
	return ok
}

// stopOthers ends the replicas that are not wanted here any more; their data goes with them.
func (p *partitions) stopOthers(ctx actor.Context, wanted map[kafka.PartitionNumber]wantedPartition) {
	p.departing = false
	for _, number := range slices.SortedFunc(maps.Keys(p.running), cmp.Compare) {
		if _, ok := wanted[number]; ok || number == kafka.MetadataPartition || p.running[number].restarting {
			continue
		}
		r := p.running[number]
		view := p.router.View()
		if isCountedOn(view, number, p.nodeID) {
			p.loseMemory(errCountedOn)
			return
		}
		if !isDispensable(view, number) && !(r.raftID == 0 && isLedForGood(view, number)) {
			p.departing = true
			p.restartAsSuccessor(ctx, number, r)
			continue
		}
		delete(p.running, number)
		if r.ended {
			p.system.Forget(r.pid)
			ctx.Send(p.directory, messages.InService(number, p.nodeID, true))
			p.drop(ctx.Self(), number)
			continue
		}
		p.stopping[r.pid.Id], p.dropping[number] = number, true
		ctx.Stop(r.pid)
	}
}

func (p *partitions) metadataMembers() metadataMembers {
	return metadataMembers{now: p.system.Now, began: p.began, nodeID: p.nodeID, raftID: p.identity().Replica}
}

// sendLook has a replica look at the view, if it runs.
func (p *partitions) sendLook(ctx actor.Context, number kafka.PartitionNumber) {
	if r := p.running[number]; r != nil && !r.ended {
		ctx.Send(r.pid, &messages.Look{})
	}
}

func (p *partitions) start(ctx actor.Context, o replica.Options) {
	number := o.Partition.Number
	pid, err := replica.Spawn(ctx, o)
	if err != nil {
		// The node serves without it. What runs is looked at again with the next change of the metadata.
		level.Error(p.system.Logger()).Log("msg", "a replica can't be started; it is out of service",
			"partition", o.Partition.Name, "number", number, "err", err)
		ctx.Send(p.directory, messages.InService(number, p.nodeID, false))
		return
	}
	if p.router.View().IsOutOfService(number, p.nodeID) { // it could not be started before
		ctx.Send(p.directory, messages.InService(number, p.nodeID, true))
	}
	p.running[number] = &running{pid: pid, raftID: o.Partition.RaftID}
}

// terminated is called when a replica has ended, once: a parent that watches its children as well hears of each twice,
// and the second time may be of one that has the name of the first. It was told to end, so that its data can go or
// so that it begins again under a new raft id. Or it has ended with its parent, or has failed for good.
func (p *partitions) terminated(ctx actor.Context, pid *actor.PID) {
	if number, ok := p.stopping[pid.Id]; ok {
		delete(p.stopping, pid.Id)
		p.lags.forget(number)
		p.drop(ctx.Self(), number)
		return
	}
	for number, r := range p.running {
		if r.pid.Id != pid.Id || p.ending {
			continue
		}
		p.lags.forget(number)
		if r.restarting {
			delete(p.running, number)
			p.orphans = append(p.orphans, number) // where it is not wanted any more by now
			p.reconcile(ctx)
			return
		}
		r.ended = true
		ctx.Send(p.directory, messages.InService(number, p.nodeID, false))
	}
}

// drop removes what the store holds of a partition, for ever.
func (p *partitions) drop(self *actor.PID, number kafka.PartitionNumber) {
	p.dropping[number] = true
	p.store.Drop(number, func(err error) { p.system.Root().Send(self, &dropped{number, err}) })
}
