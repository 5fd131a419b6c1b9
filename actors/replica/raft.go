package replica

import (
	"slices"
	"time"

	"github.com/go-kit/log/level"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
)

const (
	// A partition that is new has no leader whom anybody could wait for. Its first replica asks for votes when it
	// begins, and one that begins later gives its pre-vote unasked (Partition.AwaitFirst). That may be lost, so the
	// first also asks at growing intervals until it has won the pre-vote.
	foundingPause    = 200 * time.Millisecond
	foundingPauseMax = time.Second
	// foundingPatience is how long the others wait for it, as long as its node is there.
	foundingPatience = 3 * time.Second
	// returnPause is how long, at most, a replica of before waits for a leader to say something, before it asks for
	// votes.
	returnPause = 300 * time.Millisecond
	// Where the leader's node is dead, the followers ask for votes one after the other, so that the first has its
	// answers before the second asks.
	successorPause  = 60 * time.Millisecond
	successorJitter = 20 * time.Millisecond
	// Nodes hear of a death one after the other: who has asked too early is refused, and may be the only one with the
	// whole log. So each asks once more after this pause, which is less than an election timeout.
	refusedPause = 300 * time.Millisecond
	// handOverPause is the time between two hand-overs of a replica whose node is about to end: longer than a follower
	// has to catch up in before the leader goes on, and where all nodes are about to end they do not give it to each
	// other all the time.
	handOverPause = time.Second
	// Nodes do not learn of a death at the same time, so the turns alone don't keep replicas apart. Whoever was asked
	// for a vote lets the other one finish, for as long as three syncs may take: of two that ask at once neither may
	// win, and both wait for an election timeout then.
	electionPause = 150 * time.Millisecond
)

// join has a replica that was loaded take part.
func (r *replica) join() {
	r.wantMembers()
	founding := r.o.Partition.Founding
	switch {
	case len(founding) == 1 && founding[0] == r.o.Partition.RaftID && !r.peers.areOthers():
		r.p.Campaign()
	case r.p.IsNew():
		if founding[0] == r.o.Partition.RaftID {
			r.p.Campaign()
			r.after(foundingPause, func() { r.campaign(foundingPause) })
		} else if r.awaitsFirst() {
			r.p.AwaitFirst()
			r.after(foundingPatience, r.stopAwaiting)
		}
	default:
		r.after(time.Duration(r.o.System.Rand(int64(returnPause))), func() { r.campaign(0) })
	}
}

// awaitsFirst tells whether the first replica of the partition is there, to ask this one for its vote.
func (r *replica) awaitsFirst() bool {
	return slices.Contains(r.peers.liveReplicas(), r.o.Partition.Founding[0])
}

// stopAwaiting has a replica that still waits for the first one of its partition look for a leader by itself.
func (r *replica) stopAwaiting() {
	if r.p.IsNew() {
		r.p.Wake()
	}
}

// wantMembers tells the partition which configuration is wanted.
func (r *replica) wantMembers() {
	m := r.o.Members
	r.p.Want(m.Voters, m.Learners, m.Back)
	r.setPeers()
}

// setPeers tells the partition how the other replicas are, and which have full disks.
func (r *replica) setPeers() {
	r.p.SetLive(r.peers.liveReplicas())
	r.p.SetFull(r.peers.fullReplicas(r.o.Partition.RaftID))
}

// after has the replica do something after a while.
func (r *replica) after(d time.Duration, do func()) {
	r.o.System.After(d, r.self, &actors.Task{Of: r, Do: do})
}

// campaign asks for votes where nobody leads, and after a pause does so again while the partition is new; 0 for never.
func (r *replica) campaign(pause time.Duration) {
	if r.p == nil || r.leader != 0 || r.leaving || pause > 0 && !r.p.IsNew() {
		return
	}
	if left := electionPause - r.o.System.Now().Sub(r.solicited); left > 0 {
		r.after(left+time.Duration(r.o.System.Rand(int64(successorJitter))), func() { r.campaign(pause) })
		return
	}
	r.p.Campaign()
	if pause > 0 {
		pause = min(2*pause, foundingPauseMax)
		r.after(pause, func() { r.campaign(pause) })
	}
}

// keepTicking keeps raft's clock running, which neither who sleeps nor the only replica of a partition needs. Replicas
// must not all campaign in the same moment where nothing else tells them that nobody leads.
func (r *replica) keepTicking() {
	if !r.ticking && !r.givenUp && r.o.TickEvery > 0 && !r.p.IsAsleep() && r.peers.areOthers() {
		r.ticking = true
		r.after(r.o.TickEvery-time.Duration(r.o.System.Rand(int64(r.o.TickEvery/4))), r.tick)
	}
}

func (r *replica) tick() {
	r.ticking = false
	r.p.Tick(r.o.System.Now())
}

// step hands a message to raft. A message for another replica, an earlier one of this node, is dropped.
func (r *replica) step(m *messages.Step) {
	r.peers.heard(m.Message.GetFrom(), m.From)
	if t := m.Message.GetType(); t == pb.MsgPreVote || t == pb.MsgVote {
		r.solicited = r.o.System.Now()
	}
	r.p.Step(m.Message)
}

// died follows the death of a node. Its followers need not wait for a leader that was there, and nobody there waits for
// records any more.
func (r *replica) died(node kafka.BrokerID) {
	r.interrupt(node)
	for _, number := range r.tickets.withdrawOf(messages.AddressOf(node)) {
		r.p.EndFetch(number)
	}
	for _, id := range r.peers.on(node) {
		r.gone(id)
	}
}

// gone follows the end of a replica that may have been the leader.
func (r *replica) gone(id uint64) {
	if id != r.leader {
		return
	}
	r.p.ForgetLeader()
	r.leader = 0
	turn := r.turnAmongSuccessors()*successorPause + time.Duration(r.o.System.Rand(int64(successorJitter)))
	for _, pause := range []time.Duration{turn, turn + refusedPause} {
		r.after(pause, func() { r.campaign(0) })
	}
}

// turnAmongSuccessors is the place of this replica among those that may lead next, by their ids.
func (r *replica) turnAmongSuccessors() (turn time.Duration) {
	for _, id := range r.peers.liveReplicas() {
		if id < r.o.Partition.RaftID && slices.Contains(r.voters, id) {
			turn++
		}
	}
	return turn
}

// lost has the leader look again at how far the replicas of a node are, and a follower expect to hear of its leader:
// what either has said may be lost.
func (r *replica) lost(node kafka.BrokerID) {
	for _, id := range r.peers.on(node) {
		r.p.Unreachable(id)
		if id == r.leader {
			r.p.Wake()
		}
	}
	r.interrupt(node)
}

// sendRaft sends raft's messages to the other replicas. A message to a replica on no known node is dropped.
func (r *replica) sendRaft(e *partition.Effects) {
	for _, m := range e.Messages {
		r.tell(m.GetTo(), &messages.Step{Partition: r.o.Partition.Number, From: r.o.Broker, Message: m})
	}
	if e.Rest != nil {
		r.tellOthers(&messages.Rest{Partition: r.o.Partition.Number, Rest: *e.Rest})
	}
}

// tellOthers sends a message to all other replicas on live nodes.
func (r *replica) tellOthers(message any) {
	for _, id := range r.peers.liveReplicas() {
		r.tell(id, message)
	}
}

// tell sends a message to another replica, if anybody knows where it is.
func (r *replica) tell(id uint64, message any) {
	if pid := r.peers.pid(id); pid != nil {
		r.send(pid, message)
	}
}

// handOver gives leadership away, where this replica has it, and looks again while its node is about to end: a follower
// may have been too far behind, or the replica lead since.
func (r *replica) handOver() {
	r.p.HandOver()
	r.after(handOverPause, r.handOver)
}

// leadership follows who leads.
func (r *replica) leadership(l *partition.Leadership) {
	if l.Leader != r.leader && l.Leader != 0 && l.Leader != r.o.Partition.RaftID {
		level.Debug(r.o.System.Logger()).Log("msg", "follows", "partition", r.o.Partition.Name,
			"leader", r.peers.nodes[l.Leader], "epoch", l.Epoch)
	}
	replaced := slices.Contains(r.voters, l.Leader) && !slices.Contains(l.Voters, l.Leader)
	r.leader, r.voters = l.Leader, l.Voters
	if replaced {
		// It has led until it lost its vote, and leads no more. It says so (Resigned), but what it said before may come
		// later, and name it as the leader once more.
		r.gone(l.Leader)
	}
	began, ended := l.Serving && (!r.leads || r.led.Leader.Epoch != l.Epoch), !l.Serving && r.leads
	switch {
	case l.Serving:
		r.leads = true
		r.led = &messages.Led{Number: r.o.Partition.Number, Leader: messages.Leader{
			Broker: r.o.Broker, Epoch: l.Epoch, Replica: r.self, Coordinator: r.coordinator,
			InSync: r.peers.brokers(l.InSync),
			Voters: l.Voters, Learners: l.Learners, Settled: l.Settled, HighWatermark: r.high,
		}}
		r.send(r.o.Directory, r.led)
	case ended:
		r.stopLeading()
		if !slices.Contains(l.Voters, r.o.Partition.RaftID) {
			// It has led to the end of its vote; those who vote now need not wait for it
			r.tellOthers(&messages.Resigned{Partition: r.o.Partition.Number, Leader: r.o.Partition.RaftID})
		}
	}
	if r.attached && (began || ended) {
		r.tellLeading()
	}
}

// stopLeading tells the directory that this replica does not lead any more.
func (r *replica) stopLeading() {
	r.leads = false
	r.endSendings()
	r.send(r.o.Directory,
		&messages.Led{
			Number: r.o.Partition.Number, Leader: messages.Leader{Broker: r.o.Broker, Epoch: r.led.Leader.Epoch},
		})
}
