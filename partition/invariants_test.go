package partition

import (
	"fmt"
	"strings"
	"testing"
)

// No effect leaves a partition that contradicts itself, and the panic names the invariant.
func TestBrokenInvariants(t *testing.T) {
	for invariant, damage := range map[string]func(*Partition){
		"logStart <=":       func(p *Partition) { p.state.logStart = 2 },
		"the tail ends":     func(p *Partition) { p.state.highWatermark = 0 },
		"at a leader only":  func(p *Partition) { p.serving, p.waiting.disk = false, []waiting{{upto: 2}} },
		"stored <= logEnd":  func(p *Partition) { p.stored = 2 },
		"unapplied is what": func(p *Partition) { p.logEnd = 2 },
		"batch in flight":   func(p *Partition) { p.appending[7] = &appending{} },
		"wait for offsets":  func(p *Partition) { p.waiting.commits = []waiting{{upto: 1}} },
	} {
		t.Run(invariant, func(t *testing.T) {
			h := newHarness(t)
			h.p.Campaign()
			h.sync()
			h.append(t, 10)
			h.sync()
			damage(h.p)
			defer func() {
				if said := fmt.Sprint(recover()); !strings.Contains(said, invariant) {
					t.Errorf("Ready panics with %s", said)
				}
			}()
			h.p.Ready(h.now)
		})
	}
}
