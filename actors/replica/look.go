package replica

import (
	"reflect"
	"slices"

	"troupe/actors/topology"
)

// look follows what has changed in the view since the last look.
func (r *replica) look() {
	members, config := r.o.Members, r.o.Partition.Config
	r.followNodes(r.o.Router.View().Nodes)
	r.readView()
	if r.o.Partition.Config != config {
		r.followConfig()
	}
	if !reflect.DeepEqual(r.o.Members, members) {
		r.followMembers() // last: a replacement may take over
	}
}

// readView notes the partition's members and settings, for the next incarnation too.
func (r *replica) readView() {
	if r.o.MembersAndConfig == nil {
		return
	}
	if members, config := r.o.MembersAndConfig(); members != nil {
		r.o.Members, r.o.Partition.Config = members, config
		r.shared.Members, r.shared.Partition.Config = members, config
	}
}

// followNodes follows what has become of other nodes.
func (r *replica) followNodes(now topology.Nodes) {
	was := r.peers.seen
	r.peers.seen = now
	if r.p == nil || !r.takesPart() {
		return
	}
	r.setPeers()
	if r.p.IsNew() && !r.awaitsFirst() {
		r.p.Wake()
	}
	gone, came := now.NodesSince(&was)
	for _, node := range gone {
		r.died(node)
	}
	for _, node := range came {
		r.lost(node)
	}
	if r.peers.isOutOfService(r.leader) {
		r.gone(r.leader)
	}
	if !slices.Equal(was.FullDisks(), now.FullDisks()) {
		r.deleteOld() // if anything may go, then now
	}
}

// followConfig gives the partition its new settings.
func (r *replica) followConfig() {
	if r.p == nil || !r.takesPart() {
		return
	}
	r.p.Configure(r.o.Partition.Config)
	if len(r.peers.seen.FullDisks()) > 0 { // somebody may have shortened the retention for that
		r.deleteOld()
	}
}

// followMembers follows new members. They may say that this replica was given up.
func (r *replica) followMembers() {
	r.peers.set(r.o.Members)
	switch {
	case r.isGivenUpAndNamed():
	case r.p != nil && r.isGivenUp():
		r.giveUp()
	case r.givenUp && r.o.Partition.RaftID == 0: // the node was to have none, and is to have one again
		r.replaceGivenUp()
	case r.p != nil && r.takesPart():
		r.wantMembers()
	}
}
