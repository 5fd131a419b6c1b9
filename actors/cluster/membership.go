package cluster

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log/level"

	"troupe/actors"
	"troupe/actors/link"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
	"troupe/partition/metadata"
)

// A Network is how a node reaches others: actors/link, or what stands for it in a simulation.
type Network interface {
	// SetCluster says which cluster the node belongs to. From then on it links with nodes of that cluster.
	SetCluster(id string)
	// SetMarks says which marks the node's data folder has by now. The node greets others with them.
	SetMarks(marks []uint64)
	// HasRead says that the node has read what its data folder knows of the cluster. Before that nobody links with it.
	HasRead()
	// SetPeers says with which nodes to keep links, and where they are.
	SetPeers(map[kafka.BrokerID]string)
	// Announce has the node told once more which others are up: *link.Up for each of them.
	Announce()
	// Probe asks who is at an address. The answer, a *link.Met, goes to the actor.
	Probe(address string, to *actor.PID)
}

// membership is a node's part in a cluster: it finds the cluster, or founds it, and keeps the links with the other
// nodes. It tells the directory which nodes come and go.
type membership struct {
	system    *actors.System
	router    *topology.Router
	identity  logstore.Identity // of the data folder when the node began
	network   Network           // nil for a cluster of one
	seeds     []string
	linksOpen bool // whoever reaches the node can link with it
	// join is that of logstore.Store, and may block.
	join       func(clusterID string, replica uint64) error
	linkedWith func(id kafka.BrokerID, store string) // see admission
	endNode    func(reason error)
	dataDir    string
	waitsFor   func(what string)
	// The others of this node.
	node, directory, partitions, sessions *actor.PID

	self *actor.PID
	*known
}

// known is what membership knows, and goes on with after a panic.
type known struct {
	began      time.Time
	looks      int  // at the seeds
	reading    bool // what the data folder knows of the cluster
	cluster    string
	joining    bool
	met        map[string]*link.Met // the newest answer of each seed
	complained time.Time
	strangers  map[string]time.Time // seeds that are nodes of another cluster: when that was said last

	peers   map[kafka.BrokerID]string // as the network was told
	knocked map[kafka.BrokerID]string // nodes that said where they are before the metadata did
	up      map[kafka.BrokerID]*link.Up
	had     map[kafka.BrokerID]string // with which folders this process was linked

	missed any // the message at which the last incarnation panicked
}

// producer returns what makes the actor, each time with what it knew before.
func (p membership) producer() actor.Producer {
	p.known = &known{
		began: p.system.Now(), met: map[string]*link.Met{}, strangers: map[string]time.Time{},
		reading: p.identity.Replica != 0,
		peers:   map[kafka.BrokerID]string{}, knocked: map[kafka.BrokerID]string{},
		up: map[kafka.BrokerID]*link.Up{}, had: map[kafka.BrokerID]string{},
	}
	return func() actor.Actor { return new(p) }
}

// joined tells membership that the data folder belongs to a cluster now, or why it does not.
type joined struct {
	cluster string
	err     error
}

const (
	lookEvery = 250 * time.Millisecond
	// lookRarely is lookEvery for a node that has its cluster's metadata, which names all others.
	lookRarely = 10 * time.Second
	// ComplainEvery is how often a node says what it waits for.
	ComplainEvery = 10 * time.Second
	// ComplainFirst is how long a node waits in silence at first: those that start together need no line.
	ComplainFirst = time.Second
	// strangerWithin is how long after its start a node ends because a seed belongs to another cluster. Later it says
	// so, each strangerEvery.
	strangerWithin = 10 * time.Second
	strangerEvery  = time.Minute
)

// Receive handles one message.
func (p *membership) Receive(ctx actor.Context) {
	if _, ok := ctx.Message().(*actor.Started); ok {
		p.self = ctx.Self()
		p.start()
		missed := p.missed
		p.missed = nil
		p.handle(missed)
		return
	}
	p.handle(ctx.Message())
}

// Failed keeps the message for the next incarnation, which handles it before all others: nobody says it again. It is
// given up where that panics, too.
func (p *membership) Failed(_ *actors.Panic, message any) {
	if _, ok := message.(*actors.Task); !ok { // the only task is to look, and start does that
		p.missed = message
	}
}

func (p *membership) handle(message any) {
	switch m := message.(type) {
	case *actors.Task:
		m.Run(p)
	case *link.Met:
		p.meet(m)
	case *joined:
		if m.err != nil {
			p.endNode(m.err)
		} else {
			p.enter(m.cluster)
		}
	case *viewChanged:
		p.maybeHasRead()
		p.link()
	case *link.Up:
		p.up[m.Peer.Node] = m
		p.had[m.Peer.Node] = m.Peer.Store
		p.linkedWith(m.Peer.Node, m.Peer.Store)
		p.send(p.directory, &messages.NodeUp{Node: m.Peer.Node})
		p.link()
	case *link.Lost:
		for _, to := range []*actor.PID{p.directory, p.partitions, p.sessions} {
			p.send(to, &messages.MessagesLost{Node: m.Node})
		}
	case *link.Down:
		delete(p.up, m.Node)
		p.linkedWith(m.Node, "")
		down := &messages.NodeDown{Node: m.Node}
		if m.Gone {
			down.Gone = m.Incarnation
		}
		p.send(p.directory, down)
		p.send(p.sessions, down)
	case *messages.Announce:
		p.send(p.directory, &messages.NodesUp{Nodes: slices.Sorted(maps.Keys(p.up))})
	}
}

func (p *membership) send(to *actor.PID, message any) { p.system.Root().Send(to, message) }

// start goes on as what the folder says the node is. A folder that belongs to a cluster has everything it needs to take
// part; an empty one looks for its cluster.
func (p *membership) start() {
	switch {
	case p.cluster != "": // again
		p.enter(p.cluster)
		if p.network != nil {
			p.network.Announce()
		}
	case p.joining: // the answer is to come
	case p.identity.ClusterID != "":
		p.enter(p.identity.ClusterID)
	case p.network == nil || len(p.seeds) == 0:
		p.found()
	}
	p.look()
}

// look asks the seeds who they are, and who leads the metadata: until the node has the metadata, and after that, less
// often, until each of them is known by its id.
func (p *membership) look() {
	p.looks++
	p.maybeHasRead()
	complete := p.router.View().Complete
	again := !complete
	for _, seed := range p.seeds {
		if m := p.met[seed]; !complete || m == nil || m.Err != nil || m.Hello.Cluster != p.cluster {
			p.network.Probe(seed, p.self)
			again = true
		}
	}
	if again && p.network != nil {
		every := lookEvery
		if complete {
			every = lookRarely
		}
		p.system.After(every, p.self, &actors.Task{Of: p, Do: p.look})
	}
}

// maybeHasRead has this node link with others once its view has what its data folder knows of them: only then it can
// tell an older copy of another one's folder, whose votes would count as any other's, and others can tell by its
// greeting whether it has gone its own way. It does not wait for longer than ReadWithin, in which a process that stands
// still gets no older. Where a crash has left the rows of a snapshot, and not yet all of the log that they stand for,
// the view has them only when another node has sent the rest.
func (p *membership) maybeHasRead() {
	if p.network != nil && p.reading &&
		(p.router.View().Loaded || time.Duration(p.looks)*lookEvery >= ReadWithin) {
		p.reading = false
		p.network.HasRead()
		p.link()
	}
}

func (p *membership) meet(m *link.Met) {
	var refused *link.Refused
	if errors.As(m.Err, &refused) && p.cluster != "" {
		p.send(p.node, &refusal{m.Hello, refused, p.had[m.Hello.Node] == m.Hello.Store})
	}
	if m.Err == nil && m.Hello.Cluster == p.cluster && p.cluster != "" && m.Hello.Node != p.identity.NodeID {
		p.warnOfStranger(m)
		p.knocked[m.Hello.Node] = m.Hello.Address
		p.link()
	}
	if !slices.Contains(p.seeds, m.Address) {
		return
	}
	p.met[m.Address] = m
	if p.cluster != "" {
		p.checkCluster(m)
		p.link()
		return
	}
	if p.joining {
		return
	}
	v := foundOrJoin(link.Hello{Node: p.identity.NodeID, Store: p.identity.StoreID}, p.seeds, p.met)
	switch {
	case v.err != nil:
		p.endNode(v.err)
		p.joining = true
	case v.join != "":
		level.Info(p.system.Logger()).Log("msg", "joining the cluster of the seeds", "cluster", v.join, "data",
			p.dataDir)
		p.become(v.join, 0)
	case v.found:
		p.found()
	default:
		p.complain(v)
	}
}

// warnOfStranger says, once, that a node has come that nobody expects, where it did not have to prove anything.
func (p *membership) warnOfStranger(m *link.Met) {
	if !p.linksOpen || p.knocked[m.Hello.Node] == m.Hello.Address ||
		!isStranger(p.seeds, p.router.View().Image, p.identity.NodeID, m, p.met[m.Address]) {
		return
	}
	const words = "a node has come that is no seed and was not registered at its address, and it can change the " +
		"cluster and read all of it; if it is not yours, end it, and give your nodes a link.secret.file"
	level.Warn(p.system.Logger()).Log("msg", words, "node", m.Hello.Node, "address", m.Hello.Address)
}

// checkCluster ends a node that has come with the data of one cluster to the seeds of another. A node that has been
// there for a while goes on: it is the seed that is wrong.
func (p *membership) checkCluster(m *link.Met) {
	other, now := m.Hello.Cluster, p.system.Now()
	switch said, again := p.strangers[m.Address]; {
	case other == "" || other == p.cluster:
	case now.Sub(p.began) < strangerWithin:
		p.endNode(fmt.Errorf("the data folder belongs to cluster %s, and the node at %s to cluster %s: a node "+
			"joins another cluster only with an empty data folder", p.cluster, m.Address, other))
	case !again || now.Sub(said) >= strangerEvery:
		p.strangers[m.Address] = now
		level.Error(p.system.Logger()).Log(
			"msg", "a seed is a node of another cluster; correct the seeds of this node, or what runs there",
			"seed", m.Address, "node", m.Hello.Node, "its_cluster", other, "cluster", p.cluster)
	}
}

// complain says, now and then, what the node waits for.
func (p *membership) complain(v verdict) {
	now := p.system.Now()
	if p.complained.IsZero() {
		p.complained = now.Add(ComplainFirst - ComplainEvery)
	}
	if now.Sub(p.complained) >= ComplainEvery {
		p.complained = now
		p.waitsFor(strings.Join(append([]string{v.wait}, v.seeds...), ", "))
		level.Warn(p.system.Logger()).Log(
			"msg", "the data folder is empty, and whether to found a cluster or to join one is not known yet",
			"waiting_for", v.wait, "seeds", strings.Join(v.seeds, ", "))
	}
}

// found makes the node the first of a new cluster, and the first voter of its metadata.
func (p *membership) found() {
	nonce := p.system.Nonce()
	id := base64.RawURLEncoding.EncodeToString(nonce[:])
	level.Info(p.system.Logger()).Log("msg", "founding a cluster", "cluster", id, "data", p.dataDir)
	p.become(id, metadata.FounderRaftID)
}

// become has the data folder belong to a cluster.
func (p *membership) become(cluster string, replica uint64) {
	p.joining = true
	p.system.Work(p.self, func() any { return &joined{cluster, p.join(cluster, replica)} })
}

// enter is called once it is known which cluster the node is of.
func (p *membership) enter(cluster string) {
	p.cluster = cluster
	if p.network != nil {
		p.network.SetCluster(cluster)
		p.link()
	}
	p.send(p.node, &belongs{})
}

// link keeps links with the nodes that the metadata names, with those that said where they are, and with the seeds.
// Until the node has the metadata, the seeds say who leads it, as Kafka's bootstrap servers do (KIP-853).
func (p *membership) link() {
	if p.network == nil || p.cluster == "" || p.reading {
		return
	}
	peers, leaders := map[kafka.BrokerID]string{}, map[kafka.BrokerID]string{}
	view := p.router.View()
	for _, seed := range p.seeds {
		if m := p.met[seed]; m != nil && m.Err == nil && m.Hello.Cluster == p.cluster {
			if m.Hello.ControllerAddress != "" && !view.Complete {
				leaders[m.Hello.Controller] = m.Hello.ControllerAddress
			}
			peers[m.Hello.Node] = seed
		}
	}
	// It says itself where it is
	maps.DeleteFunc(leaders, func(id kafka.BrokerID, _ string) bool { return peers[id] != "" })
	for _, b := range view.Image.Brokers() {
		if b.Link != "" {
			peers[b.ID] = b.Link
		}
	}
	maps.Copy(peers, leaders) // they may have moved since the image was read
	for id, address := range p.knocked {
		if b := view.Image.Broker(id); b != nil && b.Link == address {
			delete(p.knocked, id) // the metadata knows it by now
			continue
		}
		peers[id] = address // newer than what the metadata says
	}
	for id, up := range p.up {
		if b := view.Image.Broker(id); b.Refusal(up.Peer.Store) != nil || isOlderCopy(b, up.Peer) {
			delete(peers, id) // it came before that was known here; when it calls again it is told
		}
	}
	delete(peers, p.identity.NodeID)
	if !maps.Equal(peers, p.peers) {
		p.peers = peers
		p.network.SetPeers(peers)
	}
}

// isOlderCopy tells whether a node with which there is a link has an older copy of its data folder. A row of the same
// process may be newer than the greeting with which the link began. A process that was replaced, and whose end is not
// known here yet, looks like one that was reverted together with its memory: only a new greeting tells them apart.
func isOlderCopy(b *metadata.Broker, h link.Hello) bool {
	return b != nil && b.Incarnation != h.Incarnation && b.CheckMarks(h.Store, h.Marks) != nil
}
