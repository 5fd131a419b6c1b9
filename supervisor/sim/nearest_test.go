package sim

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/record"
)

// A replica that hears no leader stops answering fetches, also those of a client with a rack.
func TestRackFetchBehindACut(t *testing.T) {
	for _, name := range []string{"leader cut off", "one cable", "the other cable"} {
		t.Run(name, func(t *testing.T) {
			s := newCalm(t, 1, simShape{nodes: 3, stepsMax: 4_000_000})
			s.idle()
			number := s.nodes[0].tree.Router.View().Image.Topic("orders").Partitions[0].Number
			leader := func() *simNode { return s.nodes[s.leadersOf(number)[0]-1] }
			call := func(n *simNode, q kmsg.Request) (a kmsg.Response) {
				s.clientOf([]*simNode{n}, func(c *simClient) {
					if a == nil {
						c.send(q, func(r kmsg.Response) { a = r })
					}
				})
				s.until("it is answered", func() bool { return a != nil })
				return a
			}
			write := func() {
				b := record.Builder{}
				b.Add(record.Record{Timestamp: s.st.Now().UnixMilli(), Value: []byte("1")})
				a := call(leader(), s.simProduce("orders", 0, &b)).(*kmsg.ProduceResponse)
				if code := a.Topics[0].Partitions[0].ErrorCode; code != 0 {
					t.Fatal(code)
				}
			}
			fetch := func(n *simNode, rack string, epoch int32) kmsg.FetchResponseTopicPartition {
				q := simFetch("orders", 0, 1)
				q.Rack, q.Topics[0].Partitions[0].CurrentLeaderEpoch = rack, epoch
				return call(n, q).(*kmsg.FetchResponse).Topics[0].Partitions[0]
			}
			cut := func(a, b *simNode) { s.net.cutOff(a, b, time.Hour); s.net.cutOff(b, a, time.Hour) }
			write()
			s.pass(5 * time.Second)
			old := leader()
			l, _ := old.tree.Router.View().LeaderOf(number)
			stale, other := old, s.nodes[old.id%3]
			if name == "the other cable" {
				other = s.nodes[other.id%3]
			}
			cut(old, other)
			if name == "leader cut off" {
				cut(old, s.nodes[other.id%3])
			}
			s.pass(20 * time.Second)
			if leader() == old {
				stale = other
			}
			for range 5 {
				write()
			}
			s.pass(2 * time.Minute)
			for _, epoch := range []int32{int32(l.Epoch), -1} {
				want, got := fetch(leader(), "", -1), fetch(stale, "a", epoch)
				if got.ErrorCode == 0 && got.HighWatermark < want.HighWatermark {
					t.Errorf("epoch %d: node %d says high watermark %d, no error; it has been %d for 2 min",
						epoch, stale.id, got.HighWatermark, want.HighWatermark)
				}
			}
		})
	}
}
