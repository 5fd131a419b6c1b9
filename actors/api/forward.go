package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors/messages"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// leaderFor returns the leader of a partition, if this node may ask it. A node asks leaders on other nodes, which are
// actors like its own, where clients know one address for all nodes, and where it led the partition itself a moment
// ago, so that a move of the leader costs clients no more than a hop. Otherwise the client is told to go to the leader.
//
// That hop is for clients without KIP-951, which wait for their next metadata after a refusal. With franz-go held to
// Kafka 3.5's versions a move stops a producer for 1.0 to 3.8 s, and for 2.0 to 4.8 s without the hop. With KIP-951 it
// is some 15 ms either way.
func (r *Request) leaderFor(t *metadata.Topic, index int32) (messages.Leader, error) {
	p, l, err := r.partition(t, index)
	if err == nil && l.Broker != r.env.Broker && r.env.Single == nil &&
		!r.view.HasJustLeft(p.Number, r.env.System.Now()) {
		err = kerr.NotLeaderForPartition
	}
	return l, err
}

// singleBroker is the id of the one broker that clients are told of. No node has it.
const singleBroker kafka.BrokerID = 0

// advertised is a broker that leads as clients are told of it; nil where it is none that they may know. A broker that
// is cut off from the controller leads until others have taken over, and is to be found as long.
func (r *Request) advertised(image *metadata.Image, id kafka.BrokerID) *metadata.Broker {
	if s := r.env.Single; s != nil {
		return &metadata.Broker{ID: singleBroker, Host: s.Host, Port: s.Port}
	}
	if b := image.Broker(id); b != nil && (!b.Fenced || b.CutOff()) {
		return b
	}
	return nil
}

// brokers are all that clients are told of: those that are there, as far as this node knows, and that are not fenced
// or, where they are cut off, lead. A node that misses most of the others is cut off itself: it names them all the
// same, since a client that was told of this one alone would never ask another.
func (r *Request) brokers() []*metadata.Broker {
	if r.env.Single != nil {
		return []*metadata.Broker{r.advertised(nil, singleBroker)}
	}
	all, live := r.image().Brokers(), 0
	for _, b := range all {
		if r.isLive(b.ID) {
			live++
		}
	}
	return slices.DeleteFunc(r.image().Brokers(), func(b *metadata.Broker) bool {
		return b.Fenced && !(b.CutOff() && r.isLive(b.ID) && r.view.LeaderCount(b.ID) > 0) ||
			2*live > len(all) && !r.isLive(b.ID)
	})
}

// controller is the broker that clients are told is the controller.
func (r *Request) controller() kafka.BrokerID {
	l, ok := r.view.Controller()
	switch {
	case !ok:
		return kafka.NoBroker
	case r.env.Single != nil:
		return singleBroker
	}
	return l.Broker
}
