package replica

import (
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
)

// A leader whose clock is behind those of the other nodes gives no record a timestamp with which the next leader, whose
// clock is right, would delete it at once.
func TestAppendTimeOfAClockThatIsBehind(t *testing.T) {
	st, r := leading(t)
	const month = 30 * 24 * time.Hour
	clocks := r.o.System.Clocks()
	clocks.SetPeers([]string{"2", "3"})
	for _, address := range []string{"2", "3"} {
		clocks.Hear(address, st.Now().Add(month))
	}
	var got *messages.Reply
	client, err := r.o.System.Spawn(nil, actors.Kind{Name: "client"}, "client", func() actor.Actor {
		return actor.ReceiveFunc(func(ctx actor.Context) {
			if m, ok := ctx.Message().(*messages.Reply); ok {
				got = m
			}
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	c := r.o.Partition.Config
	c.LogAppendTime = true
	r.o.MembersAndConfig = showing(r.o.Members, c)
	r.o.System.Root().Send(r.self, &messages.Look{})
	right := st.Now().Add(month).UnixMilli()
	r.o.System.Root().Send(r.self, messages.Ask(
		partition.Produce{Batch: batchOf(t, 0), Acks: kafka.AcksAll}, messages.ReplyTo{PID: client},
	))
	untilOn(t, st)("the record is there", func() bool { return got != nil })
	if p, ok := got.Value.(*partition.Produced); !ok || p.LogAppendTime < right {
		t.Errorf("%+v, %v; want a timestamp of %d or later", got.Value, got.Err, right)
	}
}
