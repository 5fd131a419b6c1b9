package replica

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log/level"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// Options is what a replica is made of.
type Options struct {
	System *actors.System
	Store  partition.Store
	// Partition says which one it is; Since, Read, ReadBehind and Warn are filled in here.
	Partition partition.Options
	Broker    kafka.BrokerID // this node
	Directory *actor.PID     // is told who leads
	// Coordinator, where not nil, spawns the actor that owns the records of an internal topic's partition, as a child.
	Coordinator func(parent actor.Context) (*actor.PID, error)
	// Router shows the cluster. The replica looks when it is asked to (messages.Look).
	Router *topology.Router
	// Members and Partition.Config are what the replica begins with. At each look MembersAndConfig finds both in the
	// view that the parent follows. Where it is nil, or returns no members, they stay as they are.
	Members          *topology.Members
	MembersAndConfig func() (*topology.Members, partition.Config)
	// TickEvery is the period of raft's clock, for a partition with several replicas.
	TickEvery time.Duration
	// RetainEvery is how often time alone may change something: retention, producers that are silent, memory of an idle
	// partition.
	RetainEvery time.Duration
	// Reader is the node's, for what is not in memory.
	Reader *Reader
	// Snapshots bounds how many snapshots the node sends at once; nil: for this replica alone.
	Snapshots *Snapshots
	// Pace is how fast the node sends what followers have missed; nil: as fast as it goes.
	Pace *Pace
}

// kind is the kind of all replicas.
var kind = actors.Kind{Name: "partition", Batching: true, Storing: true}

// Spawn starts a replica under its parent, under the partition's name and number: a topic that is made again may begin
// before its predecessor has ended, and no topic's name can take that of the metadata's log.
func Spawn(parent actor.SpawnerContext, o Options) (*actor.PID, error) {
	if o.Snapshots == nil {
		o.Snapshots = &Snapshots{}
	}
	if o.Members == nil {
		o.Members = &topology.Members{}
	}
	shared := &o // an incarnation that comes after a panic has the settings of now, not those of the first
	name := fmt.Sprintf("%v:%d", o.Partition.Name, o.Partition.Number)
	return o.System.Spawn(parent, kind, name, func() actor.Actor { return &replica{o: *shared, shared: shared} })
}

// A replica is one incarnation of the actor.
type replica struct {
	o           Options
	shared      *Options // what the next incarnation begins with
	self        *actor.PID
	coordinator *actor.PID
	asked       bool // the coordinator wants the records
	attached    bool // and gets them

	p          *partition.Partition // nil until it is loaded
	tickets    tickets
	joins      map[uint64]join // by the slot of the answer
	lastSlot   uint64
	peers      peers
	quiet      bool // since the last retain nothing was fetched, or written as the leader
	leads      bool // as the directory was told
	led        *messages.Led
	leader     uint64 // the raft id of whoever leads, 0 where that is not known
	voters     []uint64
	ticking    bool
	leaving    bool                // its node is about to end
	ending     bool                // this incarnation is, and its coordinator with it
	solicited  time.Time           // when another replica last asked for a vote
	sendings   map[uint64]*sending // snapshots, by the raft id of the replica that gets it
	receiving  *receiving          // the snapshot that comes, nil where none does
	high       *atomic.Int64       // the high watermark, for whoever wants to know it without asking
	parent     *actor.PID
	mending    *mending // the damaged entry that is being fetched, nil where none is
	isRenewing bool     // it is incomplete, and has asked for a new raft id
	// replacement is the incarnation that has taken over within the same actor, where this one went on alone, was
	// given up, or was incomplete and is mended.
	replacement *replica
	// givenUp says that it takes no part, for as long as it is there: another replica went on without it (giveUp).
	givenUp bool
	// recoveryReply is who asked for this incarnation to go on alone. It is set until the partition is loaded, or the
	// replica ends.
	recoveryReply *messages.ReplyTo
}

// Receive handles a backlog, or a step in the actor's life.
func (r *replica) Receive(ctx actor.Context) {
	if r.replacement != nil {
		r.replacement.Receive(ctx)
		return
	}
	switch m := ctx.Message().(type) {
	case *actor.Started:
		r.start(ctx)
	case *actor.Stopping:
		r.ending = true
		r.stop()
	case *actor.Restarting:
		r.ending = true
	case *actor.Terminated:
		if !r.ending && m.Who.Equal(r.coordinator) {
			panic(errNoCoordinator)
		}
	case *actor.Stopped:
		r.o.System.Unalias(messages.ReplicaName(r.o.Partition.Number), r.self)
	case *actors.Batch:
		for message := range m.All() {
			now := r.current()
			if q, ok := message.(*messages.RecoverReplica); ok {
				now.goOnAlone(q)
				continue
			}
			now.handle(message)
		}
		r.current().turn()
	}
}

func (r *replica) start(ctx actor.Context) {
	r.self, r.parent, r.high = ctx.Self(), ctx.Parent(), new(atomic.Int64)
	r.peers = newPeers(&r.o)
	r.o.System.Alias(messages.ReplicaName(r.o.Partition.Number), r.self)
	r.load()
	if r.o.Coordinator == nil || r.coordinator != nil {
		return
	}
	var err error
	if r.coordinator, err = r.o.Coordinator(ctx); err != nil {
		panic(err)
	}
}

// load makes the partition from what the store has of it.
func (r *replica) load() {
	o := r.o.Partition
	o.Since = r.o.Members.Since
	o.Read = func(lo, hi consensus.Index, maxBytes int) ([]consensus.Entry, error) {
		return r.o.Store.Entries(o.Number, lo, hi, maxBytes)
	}
	o.ReadBehind = r.readBehind
	o.Warn = func(message string) {
		level.Warn(r.o.System.Logger()).Log("msg", message, "partition", o.Name, "from", "raft")
	}
	r.o.System.Work(r.self, func() any {
		p, err := guarded(func() (*partition.Partition, error) { return restore(r.o.Store, o) })
		return &actors.Task{Of: r, Do: func() { r.begin(p, err) }}
	})
}

// readBehind reads for a follower. That waits for its turn, and for a damaged entry to be mended.
func (r *replica) readBehind(lo, hi consensus.Index, maxBytes int) ([]consensus.Entry, error) {
	pace := r.o.Pace
	if pace != nil && !pace.may(r.o.System.Now()) {
		return nil, nil
	}
	entries, err := r.o.Store.Entries(r.o.Partition.Number, lo, hi, maxBytes)
	if errors.As(err, new(*partition.Damage)) {
		return nil, nil
	}
	if pace != nil {
		pace.spend(entries)
	}
	return entries, err
}

func restore(store partition.Log, o partition.Options) (*partition.Partition, error) {
	held, err := store.Load(o.Number)
	if err != nil {
		return nil, err
	}
	return partition.Restore(o, held)
}

func (r *replica) handle(message any) {
	switch m := message.(type) {
	case *actors.Task:
		m.Run(r)
		return
	case *messages.Look:
		r.look()
		return
	case *messages.Damaged:
		r.mend(m.Damage)
		return
	case *messages.ReadEntries:
		r.giveEntries(m)
		return
	case *messages.Reply: // to a Join or to ReadEntries; what has come of RenewReplica is in the metadata
		if !r.joined(m) {
			r.takeCopies(m)
		}
		return
	}
	switch {
	case r.p == nil:
		r.refuse(message)
	case !r.takesPart():
		r.standBy(message)
	default:
		r.serve(message)
	}
}

// begin takes over the partition as it came from the disk.
func (r *replica) begin(p *partition.Partition, err error) {
	if err != nil {
		panic(fmt.Errorf("load %s: %w", r.o.Partition.Name, err))
	}
	r.p = p
	r.p.Configure(r.o.Partition.Config)
	switch {
	case r.isGivenUpAndNamed():
		return
	case r.isGivenUp():
		r.giveUp()
		return
	case r.isIncomplete():
		r.beginIncomplete()
		return
	}
	r.join()
	first := time.Duration(r.o.System.Rand(int64(r.o.RetainEvery))) + 1 // not all partitions at once
	r.after(first, r.retain)
	r.attach()
	if r.recoveryReply != nil {
		r.wentOn()
	}
}

func (r *replica) written(w *partition.LogWrite, err error) {
	if err == nil {
		r.p.Written(w)
	}
	// After a failed write the store has told the node, which ends. Nothing is answered any more.
}

// deleteOld has the partition delete what is too old or too much.
func (r *replica) deleteOld() {
	r.p.SetSkew(r.o.System.Clocks().Skew())
	r.p.Retain(r.o.System.Now())
}

func (r *replica) retain() {
	r.deleteOld()
	r.forgetReceiving()
	if r.quiet {
		r.p.Idle()
	}
	r.quiet = true
	r.after(r.o.RetainEvery, r.retain)
}

// errNoCoordinator is why a replica fails whose coordinator has failed for good: nobody would own the records here, now
// or when it comes to lead. It is a panic like others, after which another replica leads and this one begins anew, a
// new coordinator with it; where that goes on the replica is out of service.
var errNoCoordinator = errors.New("the partition's coordinator has failed too often; the log says why")

// stop notes the state, so that the next start has little to read, and sends everybody away.
func (r *replica) stop() {
	if r.p != nil && !r.p.IsIncomplete() {
		r.p.Checkpoint()
		if state := r.p.Ready(r.o.System.Now()).Checkpoint; state != nil {
			r.o.Store.SaveCheckpoint(r.o.Partition.Number, state)
		}
	}
	r.dismiss()
}

// Failed answers everybody who waits, when the actor has panicked, and who sent the message at which it did. That may
// have been a Look, which the parent does not send again. So Failed reads the view for the next incarnation.
func (r *replica) Failed(_ *actors.Panic, message any) {
	now := r.current()
	now.readView()
	now.dismiss()
	now.refuse(message)
}

// dismiss sends everybody away, and gives back the memory that is shared by all partitions of the node.
func (r *replica) dismiss() {
	if r.p != nil {
		r.p.Release()
	}
	for _, to := range r.tickets.all() {
		r.answer(to, nil, errNotLeader)
	}
	r.joins = nil
	r.endSendings()
	if r.isIncomplete() {
		r.send(r.o.Directory, messages.InService(r.o.Partition.Number, r.o.Broker, true))
	}
	if r.recoveryReply != nil {
		r.answer(*r.recoveryReply, nil, errNotLeader)
		r.recoveryReply = nil
	}
	if r.leads {
		r.stopLeading()
		r.tellOthers(&messages.Resigned{Partition: r.o.Partition.Number, Leader: r.o.Partition.RaftID})
	}
}

func (r *replica) send(to *actor.PID, message any) { r.o.System.Root().Send(to, message) }

func (r *replica) answer(to messages.ReplyTo, value any, err error) {
	r.send(to.PID, &messages.Reply{Slot: to.Slot, Value: value, Err: err})
}
