package replica

import (
	"fmt"
	"runtime"
	"testing"
	"time"
	"weak"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A node that has lost its disk gets another replica. The one of before is not there any more, though its node is.
func TestReplicasOfLostDisksAreNotLive(t *testing.T) {
	router := topology.NewRouter()
	router.Set(router.View().WithNodeUp(2).WithNodeUp(3))
	p := newPeers(&Options{
		Broker: 1, Router: router, Partition: partition.Options{Number: 7},
		Members: &topology.Members{Nodes: map[uint64]kafka.BrokerID{1: 1, 2: 2, 3: 3}},
	})
	if got := fmt.Sprint(p.liveReplicas()); got != "[2 3]" {
		t.Error(got)
	}
	p.set(&topology.Members{Nodes: map[uint64]kafka.BrokerID{1: 1, 4: 2, 3: 3}})
	if got := fmt.Sprint(p.liveReplicas()); got != "[3 4]" {
		t.Error(got)
	}
	p.heard(5, 3) // before the metadata names it
	p.heard(3, 3) // what was on its way
	if got := fmt.Sprint(p.liveReplicas()); got != "[4 5]" {
		t.Error(got)
	}
	failed := []messages.Led{{Number: 7, Leader: messages.Leader{Broker: 3, OutOfService: true}}}
	view := router.View().WithRemoteLeaders(time.Time{}, &messages.Leaders{Node: 3, Led: failed})
	p.seen = view.Nodes // what failed there is what is there
	if got := fmt.Sprint(p.liveReplicas()); got != "[4]" {
		t.Error(got)
	}
	p.seen = view.WithNodeDown(time.Time{}, 3, 0).Nodes
	if got := fmt.Sprint(p.liveReplicas()); got != "[4]" {
		t.Error(got)
	}
}

// Between two looks a replica keeps what has become of nodes, and not the metadata of that time: thousands of replicas
// that began one after the other would keep as many versions of it.
func TestReplicasKeepNoOldMetadata(t *testing.T) {
	_, r := leading(t)
	old := weak.Make(r.o.Router.View().Image)
	r.o.Router.Set(topology.NewView(metadata.NewImage()))
	runtime.GC()
	if old.Value() != nil {
		t.Error("the metadata of the last look is kept")
	}
	runtime.KeepAlive(r)
}
