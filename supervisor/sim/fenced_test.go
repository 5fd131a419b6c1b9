package sim

import (
	"testing"
	"time"

	"troupe/actors/cluster"
	"troupe/actors/messages"
	"troupe/partition/controller"
)

// A node stands still for a while, and the others fence it. The controller registers it again, and it is cut off once
// more before it hears of the row. When it hears of that it also hears, with some seeds at the same time, that it was
// fenced again. It registers once more.
func TestFencedBeforeItHasHeardOfItsRegistration(t *testing.T) {
	const away = cluster.FenceAfter + 2*time.Second
	for seed := range uint64(8) {
		s := newCalm(t, seed+1, simShape{nodes: 3, stepsMax: 500_000})
		s.serve()
		one, other := s.nodes[0], s.nodes[2]
		isFenced := func(on *simNode) func() bool {
			return func() bool { return on.tree.Router.View().Image.Broker(other.id).Fenced }
		}
		other.freeze(away)
		s.until("it knows that it is fenced", isFenced(other))
		other.late = true
		again := false
		other.sabotage = func(kind, _ string, message any) bool {
			if m, ok := message.(*messages.Reply); ok && kind == "node" && !again {
				if _, again = m.Value.(*controller.Registered); again {
					s.st.AfterFunc(0, func() { s.net.isolate(other, away) })
				}
			}
			return false
		}
		s.until("it is registered", func() bool { return again })
		s.until("it is fenced again", isFenced(one))
		s.until("it serves again", func() bool { return !isFenced(one)() })
	}
}
