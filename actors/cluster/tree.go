package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/api"
	"troupe/actors/coordinator"
	"troupe/actors/messages"
	"troupe/actors/replica"
	"troupe/actors/session"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/config"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
	"troupe/partition/metadata"
)

// Options are what a node's actors are built with.
type Options struct {
	Settings *config.Settings
	Store    Store
	Machines []coordinator.Kind // see Machines
	// Incarnation tells this run of the node from earlier ones.
	Incarnation uint64
	// Network is how the node reaches others, LinkAddress where they reach it; nil and empty for a cluster of one.
	Network     Network
	LinkAddress string
	// Admission is whom the network lets link with the node. Its router shows what the node knows of the cluster.
	Admission *Admission
	// Listen opens the listener for Kafka's clients. Where it is nil there is none, and sessions are spawned by hand.
	Listen func() (net.Listener, error)
	// Ready is called once, when the node serves, and EndNode when it can't go on.
	Ready   func(*session.Listener)
	EndNode func(reason error)
	// WaitsFor is told for what the node waits that does not serve yet, as often as its log says that.
	WaitsFor func(what string)
	// DataDir is the data folder as an absolute path, and Disk, where not nil, how large its disk is and how much of it
	// can be used.
	DataDir string
	Disk    func() (total, usable int64)
	// Observe, where not nil, is told of each answered request.
	Observe func(api string, code int16, took time.Duration)
	// MachineSegmentBytes and MachineSnapshotRecords, where not 0, take the place of the constants of these names: a
	// simulation has smaller ones.
	MachineSegmentBytes    int64
	MachineSnapshotRecords int
}

// A Store is a data folder: its partitions, whose it is, and whether its disk is full. See logstore.Store, whose
// methods may block.
type Store interface {
	partition.Store
	Identity() logstore.Identity
	Join(clusterID string, replica uint64) error
	Mark() ([]uint64, error)
	LeaveBehind(name string) error
	NoteOlderCopy() error
	WatchFull(tell func(full bool)) (full bool)
}

// A Tree is the actors of a node, as its metrics, the operator's commands and a simulation see them.
type Tree struct {
	NodeID      kafka.BrokerID
	Incarnation uint64
	Router      *topology.Router // what the node knows of the cluster
	Env         *api.Env
	Tails       *partition.Tails
	Lags        *lags // metrics of consumer groups

	Node, Membership, Directory, Partitions, Balance, Sessions *actor.PID

	system    *actors.System
	questions *questions
	network   Network
}

// Ask asks an actor for who is none. It returns the answer to the message, which carries the ReplyTo.
func (t *Tree) Ask(ctx context.Context, to *actor.PID, message func(messages.ReplyTo) any) (any, error) {
	return t.questions.one(ctx, to, message)
}

const (
	// tailBytes is how much of the newest records all partitions keep in memory together.
	tailBytes = 256 << 20
	// answerBytes is how much may be read for clients and not be written to them yet.
	answerBytes = 256 << 20
)

// Build starts the node's actors. Each of them is handed here what it depends on.
func Build(system *actors.System, o Options) (*Tree, error) {
	identity, err := identityOf(o.Store)
	if err != nil {
		return nil, err
	}
	s, router, id := o.Settings, o.Admission.router, identity.NodeID
	top := system.Actors().NewLocalPID(actors.TopName(nodeName(id), o.Incarnation))
	at := func(name string) *actor.PID { return system.Actors().NewLocalPID(top.Id + "/" + name) }
	t := &Tree{
		NodeID: id, Incarnation: o.Incarnation, Router: router, system: system, questions: &questions{system: system},
		Tails: partition.NewTails(tailBytes), Lags: newLags(router, id),
		Node: top, Membership: at("membership"), Directory: at("directory"), Partitions: at("partitions"),
		Balance: at("balance"), Sessions: at("sessions"), network: o.Network,
	}
	answers := actors.NewCredits(answerBytes)
	env := apiSettings(s)
	env.System, env.Router, env.Directory, env.Broker = system, router, t.Directory, id
	env.LogDir, env.Disk, env.Observe, env.Answers = o.DataDir, o.Disk, o.Observe, answers
	reader := &replica.Reader{System: system, Store: o.Store, Router: router, Answers: answers}
	env.ReadCold, env.Machines = reader.Read, o.Machines
	t.Env = api.NewEnv(env)
	tellOfDamage(system, o.Store, id)
	live := &liveSettings{start: s, nodeID: id, router: router, logger: system.Logger()}
	template := newReplicaTemplate(replica.Options{
		System: system, Router: router, Store: o.Store, Broker: id, Directory: t.Directory,
		Partition: partition.Options{Tails: t.Tails}, Reader: reader,
	}, live, t.Lags, o.Machines)
	template.machineConfig.SegmentBytes = cmp.Or(o.MachineSegmentBytes, template.machineConfig.SegmentBytes)
	template.snapshotRecords = cmp.Or(o.MachineSnapshotRecords, template.snapshotRecords)

	newMembership := membership{
		system: system, router: router, identity: identity,
		network: o.Network, seeds: s.List("seeds"), linksOpen: AreLinksOpen(s), linkedWith: o.Admission.linkedWith,
		join: o.Store.Join, endNode: o.EndNode, dataDir: o.DataDir, waitsFor: o.WaitsFor,
		node: t.Node, directory: t.Directory, partitions: t.Partitions, sessions: t.Sessions,
	}.producer()
	newDirectory := func() actor.Actor {
		return &directory{
			system: system, router: router, nodeID: id, incarnation: o.Incarnation, watchFull: o.Store.WatchFull,
			membership: t.Membership, partitions: t.Partitions, balance: t.Balance,
		}
	}
	newPartitions := func() actor.Actor {
		return &partitions{
			system: system, router: router, nodeID: id, identity: o.Store.Identity, store: o.Store,
			template: template, lags: t.Lags, noteOlderCopy: o.Store.NoteOlderCopy, endNode: o.EndNode,
			directory: t.Directory,
		}
	}
	newBalance := func() actor.Actor {
		return &balance{
			system: system, router: router, nodeID: id,
			autoRebalance:          s.Bool("auto.leader.rebalance.enable"),
			imbalanceCheckInterval: s.Seconds("leader.imbalance.check.interval.seconds"),
		}
	}
	newNode := func() actor.Actor {
		return &node{
			system: system, router: router, identity: identity,
			me: metadata.Broker{
				ID: id, StoreID: identity.StoreID, Incarnation: o.Incarnation, Link: o.LinkAddress,
				Level: metadata.NewestLevel, Fenced: true,
			},
			network: o.Network, admission: o.Admission, store: o.Store, endNode: o.EndNode,
			dataDir: o.DataDir, waitsFor: o.WaitsFor, listen: o.Listen, ready: o.Ready,
			claims:    map[kafka.BrokerID]claim{},
			advertise: func(me *metadata.Broker, socket net.Listener) error { return advertise(s, me, socket) },
			sessions: session.Options{
				Env: t.Env, Limits: live.connectionLimits, IdleMax: s.Millis("connections.max.idle.ms"),
				RequestBytesMax: int(s.Int("socket.request.max.bytes")),
				QueuedBytesMax:  s.Int("queued.max.request.bytes"),
			},
			newMembership: newMembership, newDirectory: newDirectory, newBalance: newBalance,
			newPartitions: newPartitions, directory: t.Directory, partitions: t.Partitions,
		}
	}
	_, err = system.Spawn(nil, actors.Kind{Name: "node"}, nodeName(id), newNode)
	return t, err
}

// tellOfDamage has each replica of a node hear of the damaged entries that the store meets in its log.
func tellOfDamage(system *actors.System, store partition.Mender, node kafka.BrokerID) {
	store.WatchDamage(func(d *partition.Damage) {
		to := actors.At(messages.AddressOf(node), messages.ReplicaName(d.Partition))
		system.Root().Send(to, &messages.Damaged{Damage: d})
	})
}

// identityOf returns whose a data folder is, with the replicas that it has from the store that it was.
func identityOf(store Store) (logstore.Identity, error) {
	id := store.Identity()
	if id.Former == nil {
		return id, nil
	}
	numbers, err := store.Partitions()
	if err != nil {
		return id, err
	}
	former := *id.Former
	former.Partitions, former.Replicas = numbers, nil
	for _, number := range numbers {
		held, err := store.Load(number)
		if err != nil {
			return id, err
		}
		former.Replicas = append(former.Replicas,
			metadata.FormerReplica{Number: number, RaftID: held.Hard.Replica, Since: held.Hard.Since})
	}
	id.Former = &former
	return id, nil
}

func nodeName(id kafka.BrokerID) string { return fmt.Sprintf("node-%d", id) }

// MembershipOf is where the network tells a node about others; it is known before the actor is there.
func MembershipOf(system *actors.System, id kafka.BrokerID, incarnation uint64) *actor.PID {
	return system.Actors().NewLocalPID(actors.TopName(nodeName(id), incarnation) + "/membership")
}
