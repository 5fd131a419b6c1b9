package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A partition is moved off a node that is cut off, loses its only replica, and is to move back. What that node's
// earlier replica holds is all that is left, and the others send the operator there.
func TestRecoveredWithAnEarlierReplica(t *testing.T) {
	calmSeeds(t, simShape{nodes: 5, stepsMax: 4_000_000}, func(t *testing.T, s *simulation) {
		x := newSimOperator(s)
		s.operator = x
		s.serve()
		ask := func(q kmsg.Request) {
			s.pass(15 * time.Second)
			if !x.ask(s.nodes[0], q) {
				t.Fatalf("%T is not answered", q)
			}
			s.pass(15 * time.Second)
		}
		earlier, only := s.nodes[3], s.nodes[4]
		ask(simNewTopic("moved", 1, 3))
		ask(simMove("moved", 0, 3, 4, 5))
		x.write()
		s.pass(time.Second)
		for _, n := range s.nodes {
			if n != earlier { // until the other disk is lost; the replica runs on meanwhile
				s.net.cutOff(earlier, n, 35*time.Second)
				s.net.cutOff(n, earlier, 35*time.Second)
			}
		}
		ask(simMove("moved", 0, 5))
		only.crash()
		only.format()
		only.boot()
		s.pass(30 * time.Second)
		out, err := only.tree.Operator(only.admission).Recover(t.Context(), []string{"moved"}, false)
		if err != nil || len(out.Failed) != 1 || !strings.Contains(out.Failed[0].Reason, "reassign the partition") {
			t.Fatalf("the recovery with the empty disk comes to %+v, %v", out, err)
		}

		ask(simMove("moved", 0, 5, 4))
		out, err = earlier.tree.Operator(earlier.admission).Recover(t.Context(), nil, true)
		if err != nil || len(out.Failed) != 1 || !strings.Contains(out.Failed[0].Reason, "went on without") {
			t.Fatalf("the recovery of all partitions, which must not take an older log, comes to %+v, %v", out, err)
		}
		out, err = earlier.tree.Operator(earlier.admission).Recover(t.Context(), []string{"moved"}, false)
		if err != nil || len(out.Failed) > 0 || out.Recovered[0].LogEnd != 1 {
			t.Fatalf("the recovery comes to %+v, %v", out, err)
		}
		x.mend()
		x.check()
	})
}
