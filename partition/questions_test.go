package partition

import (
	"strings"
	"testing"

	"troupe/partition/kafka"
)

// A round that began before a question came proves nothing for it: the leader may have been replaced in between.
func TestReadIsNotProvedByAnEarlierRound(t *testing.T) {
	c := newCluster(t, 3, 3)
	h := c.node(1)
	h.p.Campaign()
	c.settle()
	list := func(who Ticket) {
		h.p.Ask(h.now, &ListOffsets{Timestamp: Latest, LeaderEpoch: kafka.NoEpoch}, who)
		h.turn()
	}
	list(100)
	c.deliver() // the answers of the first round are on their way
	c.cuts[[2]uint64{1, 2}], c.cuts[[2]uint64{1, 3}] = true, true
	list(101)
	c.settle()
	if said := c.transcript(); !strings.Contains(said, "100: offset") || strings.Contains(said, "101: offset") {
		t.Error(said)
	}
}
