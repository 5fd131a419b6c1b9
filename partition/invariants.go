package partition

import "fmt"

// checkInvariants panics where the partition contradicts itself. Ready calls it before any effect leaves, in production
// too: the replica then begins anew from its log, and no client is told a wrong offset. Each check takes constant time.
func (p *Partition) checkInvariants() {
	high, commits, recent := p.state.highWatermark, p.waiting.commits, p.tail.batches
	p.assert(p.state.logStart <= high, "logStart <= highWatermark")
	p.assert(len(recent) == 0 || recent[len(recent)-1].NextOffset() == high, "the tail ends at highWatermark")
	p.assert(p.state.firstOpen() <= high, "transactions open below highWatermark")
	if w := &p.waiting; !p.serving {
		p.assert(len(commits)+len(w.disk)+len(w.replicas)+len(w.markers)+len(w.joins) == 0,
			"producers wait at a leader only")
		return
	}
	p.assert(max(high, p.stored) <= p.logEnd, "highWatermark, stored <= logEnd")
	p.assert(p.unapplied >= 0 && (p.unapplied == 0) == (p.logEnd == high), "unapplied is what lies above highWatermark")
	p.assert(p.unapplied > 0 || len(p.appending) == 0, "a producer's batch in flight is unapplied")
	p.assert(len(commits) == 0 || high < commits[0].upto && commits[len(commits)-1].upto <= p.logEnd,
		"producers wait for offsets between highWatermark and logEnd")
}

func (p *Partition) assert(holds bool, invariant string) {
	if !holds {
		panic(fmt.Sprintf("%s: broken invariant: %s (entry %d, logStart %d, highWatermark %d, logEnd %d)",
			p.o.Name, invariant, p.state.applied, p.state.logStart, p.state.highWatermark, p.logEnd))
	}
}
