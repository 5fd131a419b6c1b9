package cluster

import (
	"context"
	"time"

	"github.com/go-kit/log/level"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/controller"
)

const (
	handOverWithin = 10 * time.Second
	fenceWithin    = 2 * time.Second
	fenceAgain     = 250 * time.Millisecond
	drainLook      = 5 * time.Millisecond
)

// Leave has others take over what the node leads, and tells the cluster that clients should not come here any more.
// Clients are served meanwhile. Where others don't take over in time it returns all the same: that is what happens when
// a node dies. What has no other voter is not waited for. It returns early when the context ends.
func (t *Tree) Leave(ctx context.Context) {
	if len(t.Router.View().Others()) == 0 {
		return
	}
	t.system.Root().Send(t.Node, &leaving{})
	t.system.Root().Send(t.Partitions, &messages.HandOver{})
	t.await(ctx, handOverWithin, func(v *topology.View) bool {
		return v.LedWithOthers(t.NodeID) == 0 || len(v.Others()) == 0
	})
	if v := t.Router.View(); v.LeaderCount(t.NodeID) > 0 && len(v.Others()) > 0 {
		level.Warn(t.system.Logger()).Log("msg", "this node ends as the leader of some partitions; they are "+
			"without one until another replica takes over, or this node is back", "partitions", v.LeaderCount(t.NodeID))
	}
	t.beFenced(ctx)
}

// beFenced has the controller say that clients should not come here any more. Where it was on this node another one has
// to be elected first, and where that is new it may not serve yet.
func (t *Tree) beFenced(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, fenceWithin)
	defer cancel()
	isOver := func(v *topology.View) bool {
		me := v.Image.Broker(t.NodeID)
		return me == nil || me.Fenced || len(v.Others()) == 0
	}
	for ctx.Err() == nil && !isOver(t.Router.View()) {
		var leader messages.Leader
		t.await(ctx, fenceAgain, func(v *topology.View) (ok bool) {
			leader, ok = v.Controller()
			return ok && leader.Coordinator != nil
		})
		if leader.Coordinator == nil {
			continue
		}
		t.system.Root().Send(leader.Coordinator, &messages.Coordinate{
			Body:   &controller.FenceBroker{ID: t.NodeID, Incarnation: t.Incarnation},
			Broker: t.NodeID, Reply: messages.ReplyTo{PID: t.Membership},
		})
		t.await(ctx, fenceAgain, isOver)
	}
}

// await waits until the view is as wanted; false where that takes too long.
func (t *Tree) await(ctx context.Context, within time.Duration, holds func(*topology.View) bool) bool {
	ctx, cancel := t.system.WithTimeout(ctx, within)
	defer cancel()
	t.system.Let(func() bool { return holds(t.Router.View()) || ctx.Err() != nil })
	ticker := time.NewTicker(drainLook)
	defer ticker.Stop()
	for !holds(t.Router.View()) {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return false
		}
	}
	return true
}
