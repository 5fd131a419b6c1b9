package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A controller that leaves hands the metadata over, so that for a moment there is none. It waits until there is, and
// asks the new one to fence it, again where that does not hear it at first.
func TestControllerThatLeavesIsFenced(t *testing.T) {
	view, err := viewOf(t, "").WithMetadata([]record.KeyValue{
		{Key: []byte("broker/1"), Value: []byte(`{"store":"a","incarnation":"7","host":"one","port":9}`)},
	}, false, 2)
	if err != nil {
		t.Fatal(err)
	}
	system := actors.NewSystem(actors.Options{Address: "1", Incarnation: 7})
	defer system.Shutdown(time.Second)
	router := topology.NewRouter()
	led := func(broker kafka.BrokerID, epoch kafka.LeaderEpoch, by *actor.PID) messages.Led {
		return messages.Led{
			Number: kafka.MetadataPartition,
			Leader: messages.Leader{Broker: broker, Epoch: epoch, Replica: by, Coordinator: by},
		}
	}
	asked := 0
	player, err := system.Spawn(nil, actors.Kind{Name: "player"}, "player", func() actor.Actor {
		return actor.ReceiveFunc(func(ctx actor.Context) {
			switch m := ctx.Message().(type) {
			case *messages.HandOver: // this node leads nothing any more
				router.Set(view)
				system.After(50*time.Millisecond, ctx.Self(), "elected")
			case string:
				router.Set(view.WithRemoteLeaders(system.Now(),
					&messages.Leaders{Node: 2, Led: []messages.Led{led(2, 2, ctx.Self())}}))
			case *messages.Coordinate:
				q, ok := m.Body.(*controller.FenceBroker)
				if !ok || *q != (controller.FenceBroker{ID: 1, Incarnation: 7}) {
					t.Errorf("the controller is asked for %+v", m.Body)
				}
				if asked++; asked > 1 {
					fenced, err := router.View().WithMetadata([]record.KeyValue{
						{
							Key:   []byte("broker/1"),
							Value: []byte(`{"store":"a","incarnation":"7","fenced":true,"host":"one","port":9}`),
						},
					}, false, 3)
					if err != nil {
						t.Error(err)
					}
					router.Set(fenced)
				}
			}
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	router.Set(view.WithLocalLeaders(system.Now(), led(1, 1, player)))
	tree := &Tree{
		NodeID: 1, Incarnation: 7, Router: router, Node: player, Partitions: player, Membership: player, system: system,
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	tree.Leave(ctx)
	if !router.View().Image.Broker(1).Fenced {
		t.Error("it leaves, and clients are not told")
	}
}
