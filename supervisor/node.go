package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/go-kit/log"
	"github.com/go-kit/log/level"

	"troupe/actors"
	"troupe/actors/cluster"
	"troupe/actors/link"
	"troupe/actors/messages"
	"troupe/actors/session"
	"troupe/partition"
	"troupe/partition/config"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
)

// ErrStoreDead is why a node ended that can't write to its data folder, or read from it. What the disk holds after a
// failed write is unknown, so nothing but a start of the process finds out.
var ErrStoreDead = errors.New("the store is dead")

// Options is what a node is made of.
type Options struct {
	Settings *config.Settings
	Logger   log.Logger // nil: nothing is logged
	// Fault is actors.Options.Fault, for tests that want to see what becomes of a panic.
	Fault func(kind, id string, message any)
}

// A Node is a running node. Its methods may be called from any goroutine.
type Node struct {
	o       Options
	store   *logstore.Store
	system  *actors.System
	tree    *cluster.Tree
	metrics *metrics
	links   *link.Links // nil for a cluster of one
	admin   *admin
	adminAt string

	mu       sync.Mutex
	listener *session.Listener
	kafkaAt  string
	waitsFor string // where it does not serve yet, as its log says
	draining bool
	ending   bool
	ready    chan struct{}

	ended   context.Context // is done once the node has ended by itself; its cause is why
	endedBy context.CancelCauseFunc
}

// Start opens the data folder, brings up the node's actors and listeners, and returns when it serves clients. The
// context bounds the start alone.
func Start(ctx context.Context, o Options) (*Node, error) { return startOn(ctx, o, nil) }

// A memoryLoss is a cluster.ErrMemoryLost with what the node knew: when the cluster's metadata was recovered last
// (metadata.Image, RecoveredMicros).
type memoryLoss struct {
	error
	recovered int64
}

// Unwrap returns the reason.
func (l *memoryLoss) Unwrap() error { return l.error }

// startOn starts a node on a file system; nil is the disk.
func startOn(ctx context.Context, o Options, fs vfs.FS) (*Node, error) {
	if o.Logger == nil {
		o.Logger = log.NewNopLogger()
	}
	for _, w := range o.Settings.Warnings {
		level.Warn(o.Logger).Log("msg", w)
	}
	if err := checkPorts(o.Settings); err != nil {
		return nil, err
	}
	n, err := begin(ctx, o, fs, nil)
	if !errors.Is(err, cluster.ErrMemoryLost) {
		return n, err
	}
	level.Error(o.Logger).Log("msg", "the node begins anew, with replicas that have no vote until they have caught up "+
		"with others", "err", err)
	return begin(ctx, o, fs, err)
}

// begin starts a node, as one whose data folder has lost its memory where lost says so.
func begin(ctx context.Context, o Options, fs vfs.FS, lost error) (*Node, error) {
	n := &Node{o: o, ready: make(chan struct{}), waitsFor: "what its data folder holds"}
	n.ended, n.endedBy = context.WithCancelCause(context.Background())
	if err := n.start(fs, lost); err != nil {
		n.end()
		return nil, err
	}
	select {
	case <-n.ready:
		return n, nil
	case <-n.ended.Done():
	case <-ctx.Done():
	}
	err := cmp.Or(n.end(), n.Err())
	switch {
	case err == nil:
		err = fmt.Errorf("the node did not come up: %w", context.Cause(ctx))
	case errors.Is(err, cluster.ErrMemoryLost):
		err = &memoryLoss{err, n.tree.Router.View().Image.RecoveredMicros()}
	}
	return nil, err
}

func (n *Node) start(fs vfs.FS, lost error) (err error) {
	s := n.o.Settings
	var admission *cluster.Admission // it needs the store, which is left alone where certificates can't be read
	encryption, err := linkTLS(s, func(host string) error { return cluster.ExpectsHost(s, admission.Image(), host) })
	if err != nil {
		return err
	}
	machines := cluster.Machines(s)
	n.metrics = newMetrics(machines, n.partitions, n.sessions, func() *partition.Tails { return n.tree.Tails })
	if err := n.openStore(fs, lost); err != nil {
		return err
	}
	identity := n.store.Identity()
	s = s.With("node.id", strconv.Itoa(int(identity.NodeID)), "the data folder")
	// A store that can't open a file is dead, so connections leave it the other half.
	s = s.With("max.connections", strconv.Itoa(openFilesMax()/2), "half of the files that the process may open")
	incarnation := rand.Uint64()
	n.system = actors.NewSystem(actors.Options{
		Address: messages.AddressOf(identity.NodeID), Incarnation: incarnation, Logger: n.o.Logger,
		Policies: cluster.Policies, Fault: n.o.Fault,
		OnRestart: func(kind string) { n.metrics.restarts.WithLabelValues(kind).Inc() },
		OnFailed:  func(kind string, failed int) { n.metrics.failed.WithLabelValues(kind).Set(float64(failed)) },
		OnGivenUp: n.actorFailed,
	})
	dir, err := filepath.Abs(s.Get("data.dir"))
	if err != nil {
		return fmt.Errorf("data.dir: %w", err)
	}
	if fs == nil && isPublic(dir) {
		level.Warn(n.o.Logger).Log("msg", "other users of this machine can enter the data folder, where all records "+
			"are", "mend_it_with", closing(dir, 0o700))
	}
	admission = cluster.NewAdmission(n.system.Now)
	o := cluster.Options{
		Settings: s, Store: n.store, Machines: machines, Incarnation: incarnation,
		DataDir: dir, Disk: func() (int64, int64) { return diskOf(fs, dir) },
		Admission: admission,
		Listen:    func() (net.Listener, error) { return net.Listen("tcp", s.Get("listener.address")) },
		Ready:     n.serving,
		EndNode:   n.fail,
		WaitsFor:  n.waitFor,
		Observe:   n.metrics.request,
	}
	if s.Get("link.address") != "" {
		if n.links, err = startLinks(n.system, s, identity, incarnation, admission, encryption); err != nil {
			return err
		}
		o.Network, o.LinkAddress = n.links, n.links.Hello().Address
	}
	if n.tree, err = cluster.Build(n.system, o); err != nil {
		return err
	}
	n.metrics.registry.MustRegister(n.tree.Lags, clockGauge(n.system.Clocks()))
	n.metrics.registry.MustRegister(clusterMetrics(n.tree.Router, identity.NodeID)...)
	if n.links != nil {
		n.metrics.registry.MustRegister(linkMetrics(n.links)...)
	}
	if err := n.startAdmin(s, admission); err != nil {
		return err
	}
	if fs == nil {
		n.admin.serveSocket(dir)
	}
	return nil
}

// openStore opens the data folder, as one that has lost its memory where lost says so.
func (n *Node) openStore(fs vfs.FS, lost error) (err error) {
	s := n.o.Settings
	var id kafka.BrokerID // whatever the folder says
	if s.IsSet("node.id") {
		id = kafka.BrokerID(s.Int("node.id"))
	}
	if fs == nil {
		if err := checkMounted(s.Get("data.dir"), "/etc/fstab", "/proc/self/mountinfo"); err != nil {
			return err
		}
	}
	n.store, err = logstore.Open(logstore.Options{
		Dir: s.Get("data.dir"), FS: fs, NodeID: id, Logger: n.o.Logger, ReserveBytes: s.Int("disk.reserve.bytes"),
		OpenFilesMax: openFilesMax() / 8,
		OnDeath:      func(err error) { n.fail(fmt.Errorf("%w: %w", ErrStoreDead, err)) },
		OnSync:       func(took time.Duration) { n.metrics.fsyncs.Observe(took.Seconds()) },
		OnGroup:      func(_, bytes int) { n.metrics.written.Add(float64(bytes)) },
	})
	if err != nil {
		return err
	}
	if loss := (*memoryLoss)(nil); errors.As(lost, &loss) {
		n.store.BeginAnew(errors.Is(lost, cluster.ErrOlderCopy), loss.recovered)
	}
	n.metrics.registry.MustRegister(diskGauges(n.store.Disk)...)
	n.metrics.registry.MustRegister(storeMetrics(n.store.Stats)...)
	return nil
}

// startAdmin opens the port of health and metrics, once there is a tree to tell of.
func (n *Node) startAdmin(s *config.Settings, a *cluster.Admission) error {
	socket, err := net.Listen("tcp", s.Get("admin.address"))
	if err != nil {
		return fmt.Errorf("open the admin listener: %w", err)
	}
	n.adminAt = socket.Addr().String()
	n.admin = &admin{o: adminOptions{
		Gatherer: n.metrics.registry, Alive: n.Err, Ready: n.isReady, Tree: n.system.Tree, Logger: n.o.Logger,
		Hosts:    s.List("admin.hosts"),
		Operator: n.tree.Operator(a),
	}}
	n.admin.servePort(socket)
	return nil
}

// diskOf tells how large the disk of a folder is and how much of it can be used; -1 where the file system does not say.
// Asking it takes no longer than a look at memory.
func diskOf(fs vfs.FS, dir string) (total, usable int64) {
	if fs == nil {
		fs = vfs.Default
	}
	u, err := fs.GetDiskUsage(dir)
	if err != nil {
		return -1, -1
	}
	return int64(u.TotalBytes), int64(u.AvailBytes)
}

// serving is called once the node serves.
func (n *Node) serving(l *session.Listener) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listener, n.kafkaAt = l, l.Addr().String()
	close(n.ready)
}

// actorFailed is called when an actor is given up. The node goes on without it, unless it can't.
func (n *Node) actorFailed(kind, id string, reason *actors.Panic) {
	if cluster.IsVital(kind, id) {
		n.fail(fmt.Errorf("the actor %s failed too often: %w", id, reason))
	}
}

// fail ends the node's service, with the first reason.
func (n *Node) fail(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.Err() != nil || n.ending {
		return
	}
	switch {
	case !errors.Is(err, cluster.ErrMemoryLost):
		level.Error(n.o.Logger).Log("msg", "the node can't go on", "err", err)
	case n.listener != nil: // otherwise it begins anew with this process
		level.Error(n.o.Logger).Log("msg", "the node ends: start it again, and it begins anew", "err", err)
	}
	n.endedBy(err)
}

// Drain ends the node: it accepts no more connections, answers what is being asked until the context ends, notes where
// each partition stands, and closes the data folder. It returns what went wrong, nil for an orderly end; that clients
// had to be cut off is a line in the log, since nothing acknowledged is lost by it.
func (n *Node) Drain(ctx context.Context) error {
	n.mu.Lock()
	n.draining = true
	listener := n.listener
	n.mu.Unlock()
	if listener != nil && n.Err() == nil {
		n.leave(ctx)
		select {
		case <-listener.Close():
		case <-ctx.Done():
			level.Warn(n.o.Logger).Log("msg", "clients were cut off", "sessions", listener.Count())
		case <-n.ended.Done():
		}
	}
	return cmp.Or(n.end(), n.Err())
}

// leave has others take over what the node leads, for as long as it has not ended by itself.
func (n *Node) leave(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ended, cancel)()
	n.tree.Leave(ctx)
}

// stopWithin is how long the actors have to end, and stopDeadWithin where some of them may wait for a disk that will
// not come back.
const (
	stopWithin     = 20 * time.Second
	stopDeadWithin = 2 * time.Second
)

// end takes down whatever has come up.
func (n *Node) end() error {
	n.mu.Lock()
	again, listener := n.ending, n.listener
	n.ending = true
	n.mu.Unlock()
	if again {
		return nil
	}
	if listener != nil {
		listener.Close()
	}
	if n.Err() != nil {
		n.closeLinks() // the others go on without this node at once: it does nothing for them any more
	}
	if n.system != nil {
		within := stopWithin
		if errors.Is(n.Err(), ErrStoreDead) {
			within = stopDeadWithin
		}
		if left := n.system.Shutdown(within); len(left) > 0 {
			level.Warn(n.o.Logger).Log("msg", "some actors did not end", "actors", len(left), "first", left[0])
		}
	}
	n.closeLinks()
	if n.admin != nil {
		n.admin.Close()
	}
	if n.store == nil {
		return nil
	}
	if err := n.store.Close(); err != nil && n.Err() == nil {
		return fmt.Errorf("close the data folder: %w", err)
	}
	return nil
}

// closeLinks ends the links with other nodes, where there are any.
func (n *Node) closeLinks() {
	if n.links != nil {
		n.links.Close()
	}
}

// Done is closed when the node has ended by itself; Err says why.
func (n *Node) Done() <-chan struct{} { return n.ended.Done() }

// Err returns why the node has ended by itself, nil while it has not. errors.Is(err, ErrStoreDead) tells that its data
// folder can't be written.
func (n *Node) Err() error { return context.Cause(n.ended) }

// KafkaAddr returns HOST:PORT of the listener for Kafka's clients, with the port that was taken for port 0.
func (n *Node) KafkaAddr() string { return n.kafkaAt }

// AdminAddr returns HOST:PORT of the admin listener.
func (n *Node) AdminAddr() string { return n.adminAt }

// NodeID returns the node's id.
func (n *Node) NodeID() int32 { return int32(n.store.Identity().NodeID) }

// ClusterID returns the id of the cluster that the node belongs to.
func (n *Node) ClusterID() string { return n.tree.Router.View().Image.ClusterID() }

// waitFor notes what keeps the node from serving clients.
func (n *Node) waitFor(what string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.waitsFor = what
}

// isReady returns why clients can't be served; nil where they can.
func (n *Node) isReady() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.Err() != nil:
		return n.Err()
	case n.ending:
		return errors.New("the node is ending")
	case n.draining:
		return errors.New("the node is draining: it takes no more connections")
	case n.listener == nil:
		return fmt.Errorf("the node does not serve clients yet; it waits for %s", n.waitsFor)
	}
	return nil
}

func (n *Node) partitions() float64 {
	return float64(n.tree.Router.View().LeaderCount(n.store.Identity().NodeID))
}

func (n *Node) sessions() float64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listener == nil {
		return 0
	}
	return float64(n.listener.Count())
}
