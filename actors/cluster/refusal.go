package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-kit/log/level"

	"troupe/actors/link"
	"troupe/partition/kafka"
)

// refusal is another node's word that it does not link with this one.
type refusal struct {
	by  link.Hello
	why *link.Refused
	had bool // this process was linked with that folder before
}

// ErrMemoryLost is why a node ends whose data folder is an older copy, has damaged metadata, or was given up. It begins
// anew with the same folder, as another store; where it served clients already, with the next process.
var ErrMemoryLost = errors.New("this node has lost its memory")

// ErrOlderCopy is ErrMemoryLost where another node has proved that the folder is an older copy.
var ErrOlderCopy = fmt.Errorf("%w", ErrMemoryLost)

// ErrNotTaken is why a node ends that the cluster would refuse the next time, too.
var ErrNotTaken = errors.New("the cluster does not take this node")

func notTaken(refusal error) error { return fmt.Errorf("%w: %w", ErrNotTaken, refusal) }

// heed does what another node's refusal asks for, and tells whether the node ends.
//
//	BeginAnew          its data folder is an older copy, or was given up on an operator's word: it begins anew, unless
//	                   it is the other node that was left behind (judge)
//	Passing            it asks again
//	Final              the cluster never takes it: it ends
//	words alone        people have to do something: it ends, unless it has the cluster's metadata already
func (n *node) heed(r *refusal) (ends bool) {
	var reason error
	switch {
	case r.why.BeginAnew && n.hasLeft(r):
	case r.why.BeginAnew:
		reason = n.judge(r)
	case r.why.Passing:
	case r.why.Final, !n.router.View().Complete:
		reason = notTaken(r.why)
	}
	if reason != nil {
		n.endNode(reason)
	}
	return reason != nil
}

// A claim is the time in which another node has said that this one's data folder is not the cluster's, while neither
// has found a controller, or lost it.
type claim struct {
	asking
	controller, another bool
}

// settledWithin is how long both must be as they are before the node goes by it: one that has just stood still does not
// know yet that others have gone on without it.
const settledWithin = 3 * time.Second

// judge returns why the node begins anew, on the word of another one that knows what its folder lacks, or that it was
// given up. It is nil where the cluster goes on with this node: then the other one was left behind, with what it knows.
//
//	the node has a controller, and the other one none, or the same    the other one was left behind
//	the other one has another controller                              the node begins anew
//	nobody has one                                                    the node waits: it serves nobody either
//
// The table holds once the claim has lasted for settledWithin. In three cases the node begins anew at once:
//
//   - It has not been registered yet, and so has no cluster.
//   - It hears that it was given up: an operator has said so.
//   - This process was linked with the other node's folder before: only a machine that was reverted together with its
//     memory is refused after that.
//
// The last two don't count where the other node has an older copy itself, such as one that has gone on alone.
func (n *node) judge(r *refusal) error {
	view := n.router.View()
	older := view.Image.Broker(r.by.Node).CheckMarks(r.by.Store, r.by.Marks)
	controller, ok := view.Controller()
	another := r.by.Controller != 0 && (r.by.Controller != controller.Broker || r.by.Node == controller.Broker)
	told := n.claimed(r.by.Node, ok, another)
	switch {
	case !view.Complete, older == nil && (r.had || r.why.Final):
	case told < settledWithin, !ok && !another:
		return nil
	case !another:
		n.leave(r)
		return nil
	}
	if r.why.Final {
		return fmt.Errorf("%w: %w", ErrMemoryLost, r.why)
	}
	return fmt.Errorf("%w: %w", ErrOlderCopy, r.why)
}

// claimed returns for how long another node has made its claim.
func (n *node) claimed(by kafka.BrokerID, controller, another bool) time.Duration {
	was := n.claims[by]
	if was.controller != controller || was.another != another {
		was = claim{controller: controller, another: another}
	}
	was.asking = was.again(n.system.Now())
	n.claims[by] = was
	return was.last.Sub(was.since)
}

// hasLeft tells whether the node has noted that the other one was left behind. The version before noted the store
// alone.
func (n *node) hasLeft(r *refusal) bool {
	return slices.Contains(n.identity.LeftBehind, behindName(r)) ||
		!r.why.Final && !n.router.View().Complete && slices.Contains(n.identity.LeftBehind, r.by.Store)
}

// behindName names what a node that was left behind knows: the newest registration of this one, and the last recovery
// of the metadata. It knows more when it has joined the cluster again, and when an operator has the cluster go on with
// it.
func behindName(r *refusal) string {
	return fmt.Sprintf("%s@%x@%d", r.by.Store, r.why.Mark, r.by.Recovered)
}

// leave notes that the cluster has gone on without a node.
func (n *node) leave(r *refusal) {
	level.Error(n.system.Logger()).Log("msg", "a node was left behind: it knows of what the cluster has gone on "+
		"without; start it with an empty folder", "node", r.by.Node)
	name := behindName(r)
	n.identity.LeftBehind = append(slices.Clip(n.identity.LeftBehind), name)
	n.system.Work(n.self, func() any {
		if err := n.store.LeaveBehind(name); err != nil {
			n.endNode(err)
		}
		return nil
	})
}
