package coordinator

import (
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A Kind is a kind of machine, and where the records of all machines of the kind are: a row of the table that a node is
// made with. What machines are asked by other nodes, and answer, has rows of its own (actors/wire, values).
type Kind struct {
	Name  string // as in "group": of the actors of keys, and in errors
	Topic string
	// Partitions and ReplicationFactor are those of the topic, which is made when a client looks for the first key's
	// coordinator. KeyType is what FindCoordinator has for keys of the kind.
	KeyType           int8
	Partitions        int32
	ReplicationFactor int16
	// KeyOf returns the key that a record belongs to, by the record's own key; ok is false for a record of a kind that
	// is not known.
	KeyOf func(recordKey []byte) (key string, ok bool)
	New   func(key string) partition.Machine
	// IsNothing, where not nil, tells whether a machine answers nil where nothing is recorded for its key. None is made
	// for such a question where many are asked together.
	IsNothing func(key string, body any) bool
	// NotServing is the answer where another node leads.
	NotServing *kerr.Error
	// SweepEvery is how often the machine of every key without an actor is made to look at the time and the metadata.
	// That also happens when the replica begins to lead, and when partitions were deleted. With 0 it never happens.
	SweepEvery time.Duration
}

// Topics are the internal topics of a table.
func Topics(table []Kind) (names []string) {
	for _, kind := range table {
		names = append(names, kind.Topic)
	}
	return names
}

// Options is what a coordinator is made of.
type Options struct {
	Kind
	System *actors.System
	Store  partition.Store
	Router *topology.Router // has the view that machines see
	Number kafka.PartitionNumber
	Broker kafka.BrokerID // this node
	// Committed, where not nil, is told every committed row. It must not block.
	Committed func(Committed)
	// A snapshot is due after so many bytes or records.
	SnapshotBytes   int
	SnapshotRecords int
}

// dated tells a machine that goes by the time of day how far this node's clock is off.
func (o *Options) dated(machine partition.Machine) partition.Machine {
	if m, ok := machine.(partition.DatedMachine); ok {
		m.SetSkew(o.System.Clocks().Skew())
	}
	return machine
}

// Committed is what a coordinator tells of its rows.
type Committed struct {
	Rows  []record.KeyValue
	Whole bool         // they are all that there are; else what has changed since
	Upto  kafka.Offset // the end of the log that they are from
	// Incomplete says that they are of an incomplete replica (messages.Attached).
	Incomplete bool
}

// Spawn starts a coordinator under the replica of its partition.
func Spawn(replica actor.Context, o Options) (*actor.PID, error) {
	parent := replica.Self()
	// An answer to an earlier coordinator of that name is none to this one either
	slots := new(uint64(o.System.Rand(1<<31)) << 32)
	return o.System.Spawn(replica, actors.Kind{Name: "coordinator"}, "coordinator", func() actor.Actor {
		return &coordinator{o: o, replica: parent, slots: slots}
	})
}

// A coordinator is one incarnation of the actor.
type coordinator struct {
	o       Options
	ctx     actor.Context
	self    *actor.PID
	replica *actor.PID

	reading      *loadedRows         // the load that is under way
	later        []*messages.Applied // what is applied during that load
	loaded       bool
	isIncomplete bool              // as the replica has said last
	leads        kafka.LeaderEpoch // the epoch in which its replica leads; 0 where it does not
	begun        bool              // it serves
	// stopping says that the actor ends.
	stopping bool
	upto     partition.Position // where the log ended that the rows are from
	// It serves once its rows reach this offset: what comes before it may be what an earlier incarnation has proposed.
	logEnd kafka.Offset

	keys      map[string]*owner
	children  map[string]*owner // by the id of their actor
	proposals []*proposal
	proof     proof
	gathers   map[uint64]*gather
	// slots is the newest slot or ticket, of all incarnations: an answer to an earlier one is none to this one.
	slots         *uint64
	machineNumber uint64 // of the machine that was made last
	round         uint64 // of looks at all keys: a slot; an earlier one does not go on
	sweeping      bool   // it is under way
	deleted       int    // partitions that were gone when it began

	sinceBytes, sinceRecords int
	snapshotDue              bool // as soon as the rows are there
}

// An answer goes to who asked. Those of machines come to the coordinator, behind the records that they tell of.
type answer struct {
	from   machineID
	to     messages.ReplyTo
	value  any
	err    error
	proved bool // it needs no proof that the replica still leads
}

// Undelivered refuses who asked, where the coordinator has ended.
func (a *answer) Undelivered() (*actor.PID, any) {
	return a.to.PID, &messages.Reply{Slot: a.to.Slot, Err: kerr.NotCoordinator}
}

// A machineID names one machine of a key. What an earlier one says is not heard.
type machineID struct {
	key           string
	machineNumber uint64
}

// What a coordinator says to itself and hears from its children.
type (
	records struct {
		from machineID
		rows []record.KeyValue
	}
	wantRows struct{ key string }
	retire   struct {
		from   machineID
		newest partition.Ticket // of those that it was asked with
	}
)

// Receive handles one message.
func (c *coordinator) Receive(ctx actor.Context) {
	c.ctx = ctx
	switch m := ctx.Message().(type) {
	case *actor.Started:
		c.self = ctx.Self()
		c.keys, c.children, c.gathers = map[string]*owner{}, map[string]*owner{}, map[uint64]*gather{}
		c.attach()
	case *actor.Stopping:
		c.stopping = true // messages still come while the actors of keys end; none of them is to begin anything
		c.leads = 0
		c.end()
	case *actor.Terminated:
		c.ended(m.Who)
	case *messages.Attached:
		c.load(m)
	case *actors.WorkFailed:
		panic(m.Panic)
	case *actors.Task:
		m.Run(c)
	case *messages.Applied:
		c.applied(m)
	case *messages.Announce:
		c.tellAll()
	case *messages.Leading:
		c.lead(m)
	case *messages.Coordinate:
		c.coordinate(m)
	case *messages.CoordinateMany:
		c.coordinateMany(m)
	case *messages.CoordinateAll:
		c.coordinateAll(m)
	case *messages.Reply:
		c.reply(m)
	case *records:
		c.propose(m)
	case *answer:
		c.park(*m)
	case *wantRows:
		c.wantRows(m)
	case *retire:
		c.retire(m)
	case *messages.MetadataChanged:
		c.metadataChanged(m)
	case *sweep:
		if m.round == c.round && c.begun {
			c.wakeDueKeys(m.keys)
		}
	case *collect:
		if g := c.gathers[m.slot]; g != nil {
			c.collect(g)
		}
	case *messages.SnapshotDue:
		if c.snapshotDue = !c.loaded; c.loaded {
			c.send(c.replica, &messages.Snapshot{Chunks: c.snapshot(), Upto: c.upto})
		}
	}
}

// Failed answers everybody whose answer waits here, and who sent the message at which the actor panicked.
func (c *coordinator) Failed(_ *actors.Panic, message any) {
	c.fail(c.o.NotServing)
	c.o.System.Undelivered(message)
}

// lead begins or ends the service.
func (c *coordinator) lead(m *messages.Leading) {
	if c.stopping || m.Epoch == c.leads {
		return
	}
	if c.leads != 0 {
		c.end()
	}
	c.leads, c.logEnd = m.Epoch, m.LogEnd
	c.maybeBegin()
}

// end sends everybody away and has no actors of keys any more. Those that have failed may be tried once more, when the
// replica leads again.
func (c *coordinator) end() {
	c.begun = false
	c.fail(c.o.NotServing)
	for _, o := range c.sorted() {
		o.failed = false
		c.stopChild(o)
	}
}

// maybeBegin begins to serve once the coordinator leads and has all rows.
func (c *coordinator) maybeBegin() {
	if c.begun || c.leads == 0 || !c.loaded || c.upto.Offset < c.logEnd {
		return
	}
	c.begun = true
	if c.o.SweepEvery > 0 {
		c.round = c.nextSlot()
		c.wakeDueKeys(nil)
	}
}

// refusal is why nothing can be asked now; nil where it can.
func (c *coordinator) refusal() error {
	switch {
	case c.leads == 0:
		return c.o.NotServing
	case !c.begun:
		return kerr.CoordinatorLoadInProgress
	}
	return nil
}

func (c *coordinator) coordinate(m *messages.Coordinate) {
	if err := c.refusal(); err != nil {
		c.answer(answer{to: m.Reply, err: err})
		return
	}
	o := c.keys[m.Key]
	if o == nil {
		o = &owner{key: m.Key}
	}
	if o.failed {
		c.answer(answer{to: m.Reply, err: c.outOfService(o)})
		return
	}
	if len(o.rows) == 0 { // to ask about what does not exist makes no actor, and leaves nothing behind
		if a, ok := c.answerFromRows(o, m); ok {
			c.prove(a)
			c.forgetIfEmpty(o)
			return
		}
	}
	c.ask(c.owner(m.Key), m)
}

// reply takes the replica's word about a proposal or that it leads, or a child's part of a gather.
func (c *coordinator) reply(m *messages.Reply) {
	if m.Slot == c.proof.slot {
		c.endProof(m.Err)
		return
	}
	if g := c.gathers[m.Slot]; g != nil {
		c.gathered(m, g)
		return
	}
	for i, p := range c.proposals {
		if p.slot != m.Slot {
			continue
		}
		c.proposals = append(c.proposals[:i], c.proposals[i+1:]...)
		c.settle(p, m.Err)
		return
	}
}

// fail sends everybody away whose answer is parked here. Replies to what was proposed are not waited for any more.
func (c *coordinator) fail(err error) {
	for _, p := range c.proposals {
		p.owner.inFlight--
		c.refuse(p.parked, err)
	}
	c.proposals = nil
	c.failProof(err)
	for _, o := range c.sorted() {
		for _, m := range o.waiting {
			c.answer(answer{to: m.Reply, err: err})
		}
		o.waiting = nil
	}
	for _, slot := range slices.Sorted(maps.Keys(c.gathers)) {
		if g := c.gathers[slot]; g.slot == slot {
			c.answer(answer{to: g.Reply, err: err})
		}
	}
	clear(c.gathers)
}

func (c *coordinator) refuse(answers []answer, err error) {
	for _, a := range answers {
		c.answer(answer{to: a.to, err: err})
	}
}

func (c *coordinator) answer(a answer) {
	c.send(a.to.PID, &messages.Reply{Slot: a.to.Slot, Value: a.value, Err: a.err})
}

func (c *coordinator) send(to *actor.PID, message any) { c.o.System.Root().Send(to, message) }
