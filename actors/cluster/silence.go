package cluster

import (
	"time"

	"troupe/actors/topology"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// FenceAfter is how long a broker may be silent before it is fenced, so that new replicas go to others, and it can be
// unregistered. One whose process is known to be dead is fenced at once.
const FenceAfter = 10 * time.Second

// watchSilent notes since when brokers are not there.
func (p *balance) watchSilent(view *topology.View) {
	p.silent = p.since(view, p.silent, FenceAfter, func(b *metadata.Broker) bool {
		return b.ID != p.nodeID && !view.IsLive(b.ID)
	})
}

// since returns since when the condition holds for brokers, from what was known before. Where it begins to hold, the
// view is looked at again after a while.
func (p *balance) since(
	view *topology.View, before map[kafka.BrokerID]time.Time, again time.Duration, is func(*metadata.Broker) bool,
) map[kafka.BrokerID]time.Time {
	now := p.system.Now()
	out := map[kafka.BrokerID]time.Time{}
	for _, b := range view.Image.Brokers() {
		if !is(b) {
			continue
		}
		since, ok := before[b.ID]
		if !ok {
			since = now
			p.after(again, p.lookSoon)
		}
		out[b.ID] = since
	}
	return out
}

// toFence returns the requests that fence the brokers that have been silent for long, or are dead. A broker that comes
// back registers again.
func (p *balance) toFence(view *topology.View) (out []*controller.FenceBroker) {
	for _, b := range view.Image.Brokers() {
		since, silent := p.silent[b.ID]
		if silent && !b.Fenced && (p.system.Now().Sub(since) >= FenceAfter || view.IsGone(b.ID, b.Incarnation)) {
			out = append(out, &controller.FenceBroker{ID: b.ID, Incarnation: b.Incarnation})
		}
	}
	return out
}
