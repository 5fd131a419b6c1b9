package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

const (
	// beginnersMax is how many replicas may be looking for a leader at once.
	beginnersMax = 512
	// beginnerPatience is how long one is waited for that does not find any. Where nodes are overloaded that takes
	// seconds, and more of them would only make it worse.
	beginnerPatience = 3 * time.Second
)

// Beginners are the replicas that were started and know of no leader yet. Their number is bounded: thousands of
// partitions that elect leaders all at once, after a topic was made or after the start of all nodes, ask each other
// over and over, and nodes are so busy with it that they take each other for dead. All nodes begin with the lowest
// numbers of those that may find a leader, so that the replicas of a partition begin together.
//
// The bound is worth its code: without it 5,000 new partitions take 1.5 to 2 times as long to be led. Campaigns that
// are staggered by a fixed time don't slow down with the machine: on one core they were not done after 30 s.
// benchmarks/results/load-notes.md says what the time is spent on (many-3).
type beginners struct {
	since     map[kafka.PartitionNumber]time.Time
	timerRuns bool // until the oldest of them has had its time
}

// room forgets the replicas that have a leader or have waited for beginnerPatience, and returns how many others may
// begin. That is 0 below a quarter of the bound, so that a wave shares its syncs.
func (b *beginners) room(view *topology.View, now time.Time) int {
	maps.DeleteFunc(b.since, func(number kafka.PartitionNumber, since time.Time) bool {
		_, isLed := view.LeaderOf(number)
		return isLed || now.Sub(since) >= beginnerPatience
	})
	if free := beginnersMax - len(b.since); free >= beginnersMax/4 {
		return free
	}
	return 0
}

// letBegin starts as many of the replicas that wait as there is room for. Those that may be led come first: the others
// would be waited for in vain.
func (p *partitions) letBegin(ctx actor.Context) {
	if len(p.waiting) == 0 {
		return
	}
	b, now := &p.beginners, p.system.Now()
	view := p.router.View() // one for both passes, so that each replica belongs to one of them
	room := b.room(view, now)
	for _, mayBeLed := range []bool{true, false} {
		if room == 0 {
			break
		}
		p.waiting = slices.DeleteFunc(p.waiting, func(w wantedPartition) bool {
			if room == 0 || p.mayBeLed(view, w.row) != mayBeLed {
				return false
			}
			room--
			b.since[w.row.Number] = now
			p.start(ctx, p.template.replicaOf(w))
			p.dismissSubstitute(w.row.Number)
			return true
		})
	}
	if len(p.waiting) > 0 && !b.timerRuns {
		b.timerRuns = true
		oldest := slices.MinFunc(slices.Collect(maps.Values(b.since)), time.Time.Compare)
		p.after(max(oldest.Add(beginnerPatience).Sub(now), beginnerPatience/10), func() {
			b.timerRuns = false
			p.reconcile(ctx) // the view may be one by which nothing may begin
		})
	}
}

// mayBeLed tells whether most nodes of a partition's replicas are there.
func (p *partitions) mayBeLed(view *topology.View, row *metadata.Partition) bool {
	replicas, there := row.All(), 0
	for _, r := range replicas {
		if r.Broker == p.nodeID || view.IsLive(r.Broker) {
			there++
		}
	}
	return 2*there > len(replicas)
}
