package cluster

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors/link"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
	"troupe/partition/metadata"
)

// An Admission decides whom a node lets link with it. It is used by the goroutines of the links.
type Admission struct {
	router *topology.Router // what this node knows of the cluster, which is nothing while it starts
	now    func() time.Time
	linked sync.Map // broker id to the id of the folder with which it is linked

	mu     sync.Mutex
	copies map[kafka.BrokerID]asking
}

// asking is the time in which a node has asked another one for links, and was refused, without a pause as long as
// GoneAfter.
type asking struct{ since, last time.Time }

// again returns the time with one more refusal.
func (a asking) again(now time.Time) asking {
	if now.Sub(a.last) >= GoneAfter {
		a.since = now
	}
	return asking{a.since, now}
}

// NewAdmission is for a node that knows nothing of the cluster yet.
func NewAdmission(now func() time.Time) *Admission {
	return &Admission{router: topology.NewRouter(), now: now, copies: map[kafka.BrokerID]asking{}}
}

// Image is what the node knows of the cluster's metadata.
func (a *Admission) Image() *metadata.Image { return a.router.View().Image }

// linkedWith notes the store id of a node that is linked; an empty one says that the link is down.
func (a *Admission) linkedWith(id kafka.BrokerID, store string) { a.linked.Store(id, store) }

// Admit refuses a caller by what the metadata says of it, before it asks to be registered. What the caller does then
// stands at node.heed.
//
//   - The caller is to end where the metadata was recovered on both sides and its recovery is the earlier one, where
//     the cluster can't have its version any more, and where its process was reverted together with its memory.
//   - The caller is to begin anew where it was given up (givenUp), or has an older copy of its folder. It is refused
//     only for now while it still reads its metadata, since its next store has to name the last recovery in there. So
//     is a caller that was given up and has a later recovery than this node: then this node is to begin anew.
//   - The caller's id is taken where it is registered with another folder, and that folder's node is linked. This does
//     not hold for a caller at the registered address: the other node can't be there any more, though this node, which
//     may have been frozen, has not noticed.
func (a *Admission) Admit(h link.Hello) error {
	image := a.router.View().Image
	b, recovered := image.Broker(h.Node), image.RecoveredMicros()
	never := cmp.Or(image.CheckFork(h.Node, min(h.Recovered, recovered)), image.CheckLevel(h.Node, h.Level),
		b.CheckMemory(h.Store, h.Incarnation, h.Marks))
	gone, older := givenUp(image, h), b.CheckMarks(h.Store, h.Marks)
	there, _ := a.linked.Load(h.Node)
	switch {
	case never != nil:
		return &link.Refused{Words: *kafka.Message(never), Final: true}
	case h.Reading && (gone != nil || older != nil):
		const words = "node %d still reads what its data folder knows of the cluster"
		return &link.Refused{Words: fmt.Sprintf(words, h.Node), Passing: true}
	case gone != nil && h.Recovered > recovered:
		const words = "node %d was given up, and has gone on itself since"
		return &link.Refused{Words: fmt.Sprintf(words, h.Node), Passing: true}
	case gone != nil:
		return &link.Refused{Words: *kafka.Message(gone), Final: true, BeginAnew: true, Mark: b.Mark}
	case older != nil:
		a.refusedCopy(h.Node)
		return &link.Refused{Words: *kafka.Message(older), BeginAnew: true, Mark: b.Mark}
	case b != nil && b.StoreID != h.Store && b.Link != h.Address && there == b.StoreID:
		return fmt.Errorf("node id %d is taken by the node at %s, which is there and has another data folder; "+
			"give every node a --node-id of its own", h.Node, b.Link)
	}
	return nil
}

// refusedCopy notes that a node has come with an older copy of its folder.
func (a *Admission) refusedCopy(id kafka.BrokerID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.copies[id] = a.copies[id].again(a.now())
}

// asksAgain is how long such a time must be before the node counts as one that goes on with its copy. Any other node
// has begun anew by then, and asks no more.
const asksAgain = time.Second

// goesOnWithCopy tells whether a node goes on with an older copy of its folder, and without this node.
func (a *Admission) goesOnWithCopy(id kafka.BrokerID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	was := a.copies[id]
	return was.last.Sub(was.since) >= asksAgain && a.now().Sub(was.last) < GoneAfter
}

// givenUp is why a node's data folder was given up when the metadata was recovered; nil where it was not. The node's
// row says so until the node is registered with another folder. After that the folder of before is known by the
// metadata that it holds, which names it and lacks the recovery; a folder that has just replaced it holds none. By its
// old metadata the node may need nobody else to go on with what the cluster was.
func givenUp(image *metadata.Image, h link.Hello) error {
	b := image.Broker(h.Node)
	if b == nil || b.StoreID == h.Store {
		return b.Refusal(h.Store)
	}
	if (h.Registered || h.Reading) && h.Recovered < image.RecoveredMicros() {
		return kafka.Errorf(kerr.StaleBrokerEpoch, "the cluster went on without the data folder that broker %d has "+
			"(store %s), and has registered the broker with another one since", h.Node, h.Store)
	}
	return nil
}

// Introduce has a greeting tell what this node knows of the metadata: who leads it, when it was recovered, and whether
// it names the node's data folder.
func (a *Admission) Introduce(h *link.Hello) {
	view := a.router.View()
	h.Recovered = max(h.Recovered, view.Image.RecoveredMicros())
	me := view.Image.Broker(h.Node)
	h.Registered = me != nil && me.StoreID == h.Store
	l, _ := view.Controller()
	if b := view.Image.Broker(l.Broker); b != nil {
		h.Controller, h.ControllerAddress = b.ID, b.Link
	}
}

// HasLeft tells whether an incarnation of a node has served clients and was fenced since, as one that is asked to end
// is by its own wish (Tree.Leave).
func (a *Admission) HasLeft(id kafka.BrokerID, incarnation uint64) bool {
	b := a.router.View().Image.Broker(id)
	return b != nil && b.Incarnation == incarnation && b.CutOff()
}

// Greeting is how a node greets others, whose data folder that is. They reach its links at the address.
func Greeting(id logstore.Identity, incarnation uint64, address string) link.Hello {
	return link.Hello{
		Cluster: id.ClusterID, Node: id.NodeID, Store: id.StoreID, Incarnation: incarnation, Address: address,
		Level: metadata.NewestLevel, LeastLevel: metadata.LeastLevel, Marks: id.MarksToTell(),
		Reading: id.Replica != 0, Recovered: id.Recovered,
	}
}
