package sim

import (
	"context"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/cluster"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// TestSimulatedOperator has nodes lose their disks, or get older copies of them, until majorities are lost for ever,
// and an operator go on with what is left, as `troupe partition recover` does. Topics are made and reassigned
// meanwhile. Nobody waits until all is well again before the next thing happens.
//
// A record that was acknowledged stays for as long as a disk has it that a replica of its partition is on, and the
// operator has not gone on without that. When everybody is back the cluster is whole, with the operator's help alone.
func TestSimulatedOperator(t *testing.T) { simulateOperator(t, false) }

// TestSimulatedHarshOperator is TestSimulatedOperator with more that happens: links are cut, nodes freeze, processes
// crash in the midst of a recovery or as they begin anew, topics are deleted and made again, and a group commits.
func TestSimulatedHarshOperator(t *testing.T) { simulateOperator(t, true) }

func simulateOperator(t *testing.T, harsh bool) {
	for _, nodes := range []int{3, 4, 5} {
		calmSeeds(t, simShape{nodes: nodes, stepsMax: 20_000_000}, func(_ *testing.T, s *simulation) {
			x := newSimOperator(s)
			s.operator = x
			s.serve()
			if harsh {
				x.harsh = newSimHarsh(x)
			}
			x.createTopic()
			s.pass(time.Second)
			for range 20 {
				x.harsh.disturb()
				x.act()
			}
			x.mend()
			x.check()
			x.harsh.check()
		})
	}
}

// A simOperator is who looks after a cluster, and all that befalls it.
type simOperator struct {
	s         *simulation
	harsh     *simHarsh // nil where there is nothing else
	chance    *mathrand.Rand
	copies    map[*simNode]simBackup
	topics    int
	wrote     int
	owed      []simOwed
	newest    *metadata.Image // that any node has known
	upto      kafka.Offset
	recovered int64    // when the metadata was, last
	did       []string // for who reads what went wrong
}

// simOwed is a record that was acknowledged and is to be there in the end.
type simOwed struct {
	number kafka.PartitionNumber
	key    string
}

func newSimOperator(s *simulation) *simOperator {
	x := &simOperator{s: s, chance: s.chanceOf("operator"), copies: map[*simNode]simBackup{}}
	s.t.Cleanup(func() {
		if s.t.Failed() {
			s.t.Log(strings.Join(x.did, "\n"))
		}
	})
	return x
}

func (x *simOperator) note(format string, args ...any) {
	line := fmt.Sprintf("%v: ", x.s.st.Now().Sub(x.s.began).Round(time.Millisecond)) + fmt.Sprintf(format, args...)
	x.did = append(x.did, line)
	_ = x.s.logger.Log("operator", line)
}

// nodes are those that run, or those that don't.
func (x *simOperator) nodes(run bool) (out []*simNode) {
	for _, n := range x.s.nodes {
		if (n.system != nil) == run {
			out = append(out, n)
		}
	}
	return out
}

func (x *simOperator) any(of []*simNode) *simNode {
	if len(of) == 0 {
		return nil
	}
	return of[x.chance.IntN(len(of))]
}

// act does one thing, and lets some time pass.
func (x *simOperator) act() {
	x.look()
	x.write()
	up, down := x.any(x.nodes(true)), x.any(x.nodes(false))
	switch x.chance.IntN(12) {
	case 0, 1:
		if up != nil {
			x.note("node %d crashes", up.id)
			up.crash()
		}
	case 2:
		if up != nil && x.isKnownElsewhere(up) {
			x.note("node %d loses its disk", up.id)
			up.crash()
			x.copies[up] = up.backup() // it may be found
			up.format()
			x.forgive()
		}
	case 3, 4:
		if down != nil {
			x.note("node %d is back", down.id)
			down.boot()
		}
	case 5:
		x.createTopic()
	case 6:
		x.reassign()
	case 7, 8:
		x.harsh.calm() // who is only hidden is not lost
		if up != nil && up.system != nil {
			x.s.pass(cluster.GoneAfter + time.Second)
			x.recover(up)
		}
	case 9:
		x.copyOrRestore(up)
	case 10, 11:
		x.goOnWithOne()
	}
	x.write()
	x.s.pass(upTo(x.chance, 4*time.Second))
}

// isKnownElsewhere tells whether another disk has something of the cluster's metadata.
func (x *simOperator) isKnownElsewhere(n *simNode) bool {
	return slices.ContainsFunc(x.s.nodes, func(o *simNode) bool {
		held, err := o.store.Load(kafka.MetadataPartition)
		if x.harsh != nil && !o.tree.Router.View().Loaded { // it may have a part of a snapshot
			return false
		}
		return o != n && err == nil && held.Last > 0
	})
}

// replace gives a node that the cluster does not take an empty disk.
func (x *simOperator) replace(n *simNode) {
	if n.system == nil {
		return
	}
	x.note("node %d is not taken, and gets an empty disk", n.id)
	x.notTaken(n)
	n.crash()
	n.format()
	x.forgive()
	n.boot()
}

// notTaken: of two that have gone on without each other the later one is the cluster.
func (x *simOperator) notTaken(n *simNode) {
	if x.harsh == nil {
		return
	}
	own := n.tree.Router.View().Image.RecoveredMicros()
	for _, o := range x.nodes(true) {
		if o != n && o.tree.Router.View().Image.RecoveredMicros() > own {
			return
		}
	}
	x.fail("node %d is not taken, and has gone by the newest recovery of the metadata", n.id)
}

// beginsAnew: a node begins anew that was given up, or has lost something.
func (x *simOperator) beginsAnew(n *simNode, reason error) {
	x.note("node %d begins anew: %v", n.id, reason)
	if x.harsh == nil {
		return
	}
	own := n.tree.Router.View().Image
	newest := own
	for _, o := range x.nodes(true) {
		if i := o.tree.Router.View().Image; i.RecoveredMicros() > newest.RecoveredMicros() {
			newest = i
		}
	}
	b := newest.Broker(n.id)
	if !n.restored && newest.RecoveredMicros() == own.RecoveredMicros() && b != nil && b.StoreID == n.storeID() &&
		!b.Lost {
		x.fail("node %d has lost nothing, and begins anew: %v", n.id, reason)
	}
}

// look notes the newest metadata.
func (x *simOperator) look() {
	for _, n := range x.nodes(true) {
		if v := n.tree.Router.View(); v.Upto > x.upto {
			x.newest, x.upto = v.Image, v.Upto
		}
	}
}

func (x *simOperator) createTopic() {
	x.topics++
	replicas := []int16{3, 3, 2, 1}[x.chance.IntN(4)]
	name := fmt.Sprint("topic-", x.topics)
	if n := x.any(x.nodes(true)); n != nil && x.ask(n, simNewTopic(name, 1, replicas)) {
		x.note("topic %s is made with %d replicas", name, replicas)
	}
}

// ask asks the controller, and tells whether it has answered.
func (x *simOperator) ask(n *simNode, body any) bool {
	l, ok := n.tree.Router.View().Controller()
	if !ok || l.Coordinator == nil {
		return false
	}
	ctx, cancel := n.system.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, err := n.tree.Ask(ctx, l.Coordinator, func(to messages.ReplyTo) any {
		return &messages.Coordinate{Body: body, Broker: n.id, Reply: to}
	})
	return err == nil
}

func (x *simOperator) reassign() {
	n := x.any(x.nodes(true))
	if n == nil {
		return
	}
	topics := n.tree.Router.View().Image.Topics()
	topics = slices.DeleteFunc(topics, func(t *metadata.Topic) bool { return t.Internal })
	if len(topics) == 0 {
		return
	}
	topic := topics[x.chance.IntN(len(topics))]
	var nodes []int32
	for _, i := range x.chance.Perm(len(x.s.nodes))[:1+x.chance.IntN(3)] {
		nodes = append(nodes, int32(i+1))
	}
	if x.ask(n, simMove(topic.Name, 0, nodes...)) {
		x.note("%s is to be on %v", topic.Name, nodes)
	}
}

// write appends a record to each partition that is led, and notes those that are acknowledged. What somebody takes who
// was given up, or has not heard that the topic is deleted, is not owed.
func (x *simOperator) write() {
	n := x.any(slices.DeleteFunc(x.nodes(true), func(n *simNode) bool { return !n.ready }))
	if n == nil {
		return
	}
	view := n.tree.Router.View()
	for _, t := range view.Image.Topics() {
		if t.Internal {
			continue
		}
		number := t.Partitions[0].Number
		l, ok := view.LeaderOf(number)
		if !ok || l.Replica == nil || n.system == nil {
			continue
		}
		x.wrote++
		key := fmt.Sprint("record-", x.wrote)
		var b record.Builder
		b.Add(record.Record{Timestamp: x.s.st.Now().UnixMilli(), Key: []byte(key)})
		batch, err := b.Build()
		if err != nil {
			x.s.t.Fatal(err)
		}
		ctx, cancel := n.system.WithTimeout(context.Background(), time.Second)
		if _, err := n.tree.Ask(ctx, l.Replica, func(to messages.ReplyTo) any {
			return messages.Ask(partition.Produce{Batch: batch, Acks: kafka.AcksAll}, to)
		}); err == nil && view.Image.RecoveredMicros() == x.recovered && !x.harsh.hasDeleted(t.ID) {
			x.owed = append(x.owed, simOwed{number, key})
		}
		cancel()
	}
}

// has tells whether a node's disk has a record.
func (x *simOperator) has(n *simNode, r simOwed) bool {
	return slices.Contains(x.keys(n, r.number), r.key)
}

func (x *simOperator) keys(n *simNode, number kafka.PartitionNumber) (out []string) {
	stored, err := n.store.Load(number)
	if err != nil {
		return nil
	}
	entries, err := n.store.Entries(number, stored.Snapshot.Index+1, stored.Last+1, 1<<30)
	if err != nil {
		return nil
	}
	for _, e := range entries {
		if e.Kind != consensus.Batch {
			continue
		}
		for r, err := range record.Batch(e.Data).Records(1 << 20) {
			if err == nil {
				out = append(out, string(r.Key))
			}
		}
	}
	return out
}

// forgive takes out what no disk has any more that a replica of its partition is on.
func (x *simOperator) forgive() {
	x.look()
	x.owed = slices.DeleteFunc(x.owed, func(r simOwed) bool {
		tp, ok := x.newest.NameOf(r.number)
		if !ok {
			return true
		}
		return !slices.ContainsFunc(x.newest.Partition(tp).All(), func(on metadata.Replica) bool {
			return x.has(x.s.nodes[on.Broker-1], r)
		})
	})
}

// recover has a node recover what is lost, as far as it may without names, or only what is named. It tells whether
// something was recovered. Where the node crashes meanwhile it is started and told again, before anybody else comes.
func (x *simOperator) recover(n *simNode, names ...string) bool {
	if len(x.lost(n)) == 0 {
		return false
	}
	x.look()
	before, was := x.newest, n.tree.Router.View().Image.RecoveredMicros()
	x.harsh.threaten(n)
	done := x.recoverOnce(n, before, was, names)
	for n.system == nil {
		x.note("node %d has crashed as it recovered, and is back", n.id)
		n.boot()
		x.s.pass(cluster.GoneAfter + time.Second)
		if n.system == nil {
			return done
		}
		done = x.recoverOnce(n, before, was, names) || done
		x.goOnFrom(n, before)
	}
	return done
}

func (x *simOperator) recoverOnce(n *simNode, newest *metadata.Image, was int64, names []string) bool {
	out, err := n.tree.Operator(n.admission).Recover(context.Background(), names, len(names) == 0)
	if v := n.tree.Router.View(); v.Image.RecoveredMicros() != was && v.Image.RecoveredMicros() != x.recovered {
		// What is known from now on is what this node knows
		x.newest, x.upto, x.recovered = v.Image, v.Upto, v.Image.RecoveredMicros()
		x.goOnWithout(newest)
	}
	if err != nil {
		x.note("node %d can't recover: %v", n.id, err)
		return false
	}
	x.note("node %d has recovered %+v", n.id, *out)
	x.goOnWith(n, newest, out)
	return len(out.Recovered) > 0
}

// goOnFrom takes out what a node lacks of partitions that were recovered, though the answer has not come.
func (x *simOperator) goOnFrom(n *simNode, before *metadata.Image) {
	image := n.tree.Router.View().Image
	x.owed = slices.DeleteFunc(x.owed, func(r simOwed) bool {
		was, known := before.NameOf(r.number)
		is, ok := image.NameOf(r.number)
		return !ok || known && before.Partition(was).Since != image.Partition(is).Since && !x.has(n, r)
	})
}

// goOnWithout takes out what was written to partitions since they were recovered, where the metadata goes on without
// knowing of that.
func (x *simOperator) goOnWithout(newest *metadata.Image) {
	x.owed = slices.DeleteFunc(x.owed, func(r simOwed) bool {
		was, known := newest.NameOf(r.number)
		is, ok := x.newest.NameOf(r.number)
		return !ok || known && newest.Partition(was).Since != x.newest.Partition(is).Since
	})
}

// lost lists what is, as a node tells it.
func (x *simOperator) lost(n *simNode) []*cluster.LostPartition {
	lost, err := n.tree.Operator(n.admission).Lost(context.Background())
	if err != nil {
		x.note("node %d does not say what is lost: %v", n.id, err)
	}
	return lost
}

// goOnWith takes out what the operator has gone on without. Where a partition was to begin anew, without records, and
// that was interrupted, somebody who has some may have come back since.
func (x *simOperator) goOnWith(n *simNode, before *metadata.Image, out *cluster.Recovery) {
	image := n.tree.Router.View().Image
	for _, done := range out.Recovered {
		name, _ := strings.CutSuffix(done.Partition, "-0")
		if t := image.Topic(name); t != nil && !t.Internal {
			number, survivor := t.Partitions[0].Number, t.Partitions[0].Survivor
			was, known := before.NameOf(number)
			begun := known && before.Partition(was).Survivor == survivor && done.LogEnd == 0
			x.owed = slices.DeleteFunc(x.owed, func(r simOwed) bool {
				if r.number != number || x.has(n, r) {
					return false
				}
				if !begun {
					x.hasMost(n, r)
				}
				return true
			})
		}
	}
	x.owed = slices.DeleteFunc(x.owed, func(r simOwed) bool { _, ok := image.NameOf(r.number); return !ok })
}

// hasMost: a partition goes on with the replica that has most of it, of those that are there.
func (x *simOperator) hasMost(n *simNode, r simOwed) {
	view := n.tree.Router.View()
	for _, o := range x.nodes(true) {
		if o != n && !o.restored && view.IsLive(o.id) && x.has(o, r) {
			x.fail("node %d goes on with partition %d without %s, which node %d has", n.id, r.number, r.key, o.id)
		}
	}
}

// copyOrRestore copies a node's disk, or puts the copy in its place, or a disk that was lost and is found. That is
// noticed by those who know of a later registration, and so all others are there. Where the metadata was recovered on
// that disk and the others have gone on without, it is they who would be told that they were given up: nobody does
// that.
func (x *simOperator) copyOrRestore(n *simNode) {
	if n == nil {
		return
	}
	x.harsh.calm()
	b, ok := x.copies[n]
	if !ok {
		x.copies[n] = n.backup()
		x.note("node %d's disk is copied", n.id)
		return
	}
	delete(x.copies, n)
	for _, down := range x.nodes(false) {
		x.note("node %d is back", down.id)
		down.boot()
	}
	x.s.pass(5 * time.Second)
	if n.system == nil || !x.s.checks.registered(n) ||
		n.tree.Router.View().Image.CheckFork(n.id, b.recovered) != nil ||
		slices.Equal(b.identity.Marks, n.identity.Marks) {
		return
	}
	x.s.pass(time.Second)
	x.note("node %d gets the copy of its disk, store %s", n.id, b.identity.StoreID)
	n.crash()
	n.restore(b)
	n.restored = b.identity.Replica != 0 // otherwise nobody has taken it yet
	x.forgive()
	n.boot()
	x.s.pass(5 * time.Second)
}

// goOnWithOne has all nodes crash, and the operator go on with what one of them has. The others come back later.
func (x *simOperator) goOnWithOne() {
	x.harsh.calm()
	for _, n := range x.nodes(true) {
		n.crash()
	}
	n := x.any(x.s.nodes)
	x.note("all nodes have crashed, and node %d is back", n.id)
	n.boot()
	x.s.pass(cluster.GoneAfter + time.Second)
	if n.system != nil {
		x.recover(n)
	}
}

// mend brings everybody back, and recovers what is lost until the cluster is whole.
func (x *simOperator) mend() {
	x.harsh.calm()
	for _, n := range x.nodes(false) {
		x.note("node %d is back", n.id)
		n.boot()
	}
	missing := ""
	for round := range 12 {
		if round == 2 {
			x.harsh.end()
		}
		for _, n := range x.nodes(false) { // it has crashed as something was recovered
			n.boot()
		}
		x.s.pass(15 * time.Second)
		x.look()
		if missing = x.s.checks.whole(); missing == "" {
			return
		}
		recovered := false
		for _, n := range x.nodes(true) {
			recovered = n.system != nil && x.recover(n) || recovered
		}
		if !recovered {
			x.recoverByName()
		}
	}
	x.fail("the cluster is not whole: %s", missing)
}

// recoverByName recovers what an operator has to name, since nobody will come back with more of it: with what is left
// of it, or else without records.
func (x *simOperator) recoverByName() {
	for _, empty := range []bool{false, true} {
		for _, n := range x.nodes(true) {
			for _, l := range x.lost(n) {
				if l.AheadOn == nil && l.Empty == empty && x.recover(n, l.Partition) {
					return
				}
			}
		}
	}
}

func (x *simOperator) fail(format string, args ...any) {
	x.s.errorf(format, args...)
	x.s.t.Log(x.describe())
	x.s.t.FailNow()
}

// describe says what each node knows of itself and of the partitions.
func (x *simOperator) describe() string {
	var b strings.Builder
	for _, n := range x.nodes(true) {
		v := n.tree.Router.View()
		c, _ := v.Controller()
		fmt.Fprintf(&b, "node %d: store %s, replica %d, serves: %v, metadata up to %d, controller %d in epoch %d\n",
			n.id, n.storeID(), n.identity.Replica, n.ready, v.Upto, c.Broker, c.Epoch)
		for _, t := range v.Image.Topics() {
			for _, p := range t.Partitions {
				l, _ := v.LeaderOf(p.Number)
				fmt.Fprintf(&b, "\t%s %+v, led by %d in epoch %d, voters %d, learners %d, in sync %d\n",
					t.Name, p, l.Broker, l.Epoch, l.Voters, l.Learners, l.InSync)
			}
		}
	}
	return b.String()
}

// check looks for all records that are owed.
func (x *simOperator) check() {
	view := x.s.nodes[0].tree.Router.View()
	for _, r := range x.owed {
		l, ok := view.LeaderOf(r.number)
		if !ok || !x.has(x.s.nodes[l.Broker-1], r) {
			x.fail("%s of partition %d was acknowledged and is not there", r.key, r.number)
		}
	}
	if len(x.owed) == 0 && x.wrote == 0 {
		x.s.errorf("nothing was written")
	}
}
