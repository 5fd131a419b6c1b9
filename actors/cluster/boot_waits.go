package cluster

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/go-kit/log/level"

	"troupe/partition/kafka"
)

// A wait is what keeps a node from serving clients, and what people can do about it.
type wait struct{ what, todo string }

var (
	forController = wait{
		what: "a leader of the cluster's metadata",
		todo: "start the nodes that are not there: most of those that vote on the metadata must be. Where most of " +
			"these have lost their data folders for ever, run `troupe partition recover` on a node that has its " +
			"own, and read `troupe manual failures` first",
	}
	forRegistration = wait{
		what: "the metadata up to its own registration, which the metadata's leader sends",
		todo: "nothing, as long as the other nodes stay there; more metadata takes longer. Where the log says that a " +
			"leader lacks some of what this replica has, read `troupe manual failures`",
	}
	forLeaders = wait{
		what: "leaders of the partitions that have a replica here",
		todo: "nothing, as long as the log has no errors; more partitions take longer",
	}
)

// complain says what the node waits for, again and again until it serves, and after that while it knows no leader of
// the metadata. An election is over when it looks the next time.
func (n *node) complain() {
	if n.leaving {
		return
	}
	n.after(ComplainEvery, n.complain)
	view := n.router.View()
	at, words, waits := level.Warn, "this node does not serve clients yet", n.waits
	if n.serving {
		_, isLed := view.Controller()
		before := n.leaderless
		if n.leaderless = !isLed; isLed || !before {
			return
		}
		at, waits = level.Error, forController
		words = "no leader of the cluster's metadata is known here: without one no topic is made, and no node that " +
			"starts serves clients"
	}
	var missing, without []kafka.BrokerID
	for _, other := range view.Image.Brokers() {
		if other.ID == n.me.ID || view.IsLive(other.ID) || other.Lost {
			continue
		}
		if n.admission.goesOnWithCopy(other.ID) {
			without = append(without, other.ID)
		} else {
			missing = append(missing, other.ID)
		}
	}
	others, todo := view.Others(), waits.todo
	switch {
	case n.network == nil && len(missing) > 0:
		todo = withoutLink
	case len(without) > 0:
		todo = leftBehind
	case waits != forController:
	case n.me.RaftID == 0 && n.identity.Former != nil:
		todo = beganAnew
	case n.me.RaftID == 0:
		todo = lookAtOthers
	case len(missing) == 0 && (len(others) > 0 || n.network == nil): // damaged metadata may not name the others
		todo = recoverHere
	}
	n.waitsFor(fmt.Sprintf("%s; nodes that are not there: %s; what to do: %s", waits.what,
		cmp.Or(list(missing), "none"), todo))
	at(n.system.Logger()).Log("msg", words, "waiting_for", waits.what, "nodes_there", list(others),
		"nodes_not_there", list(missing), "nodes_gone_on_without", list(without), "do", todo)
}

// nameLeaderless says that the node goes on without leaders of some of its partitions.
func (n *node) nameLeaderless() {
	view := n.router.View()
	numbers := Leaderless(view, n.me.ID)
	if len(numbers) == 0 {
		return
	}
	first, _ := view.Image.NameOf(numbers[0])
	const words = "partitions with a replica on this node have no leader, and the node serves clients without them"
	level.Warn(n.system.Logger()).Log("msg", words, "partitions", len(numbers), "first", first,
		"do", "start the nodes that are not there; `troupe cluster status` lists the partitions. Where all nodes "+
			"are there, or can't come back, read `troupe manual failures`")
}

const (
	// withoutLink is for a node that was started as a cluster of one, with the data folder of another cluster.
	withoutLink = "start this node with --link and --seeds, as before: its data folder is that of a cluster with " +
		"other nodes, and without link.address it reaches none of them"
	// leftBehind is for a node that knows what most others have lost: to start these, or to give them up, would end
	// what serves clients.
	leftBehind = "stop this node, keep a copy of its data folder, and start it with an empty one: the nodes that " +
		"have gone on without it had older copies of their data folders, and what they lack is in this one alone"
	// lookAtOthers is for a node that was never registered with the data folder that it has.
	lookAtOthers = "see that the seeds are up, and most of the nodes that vote on the metadata: `troupe cluster " +
		"status` with the address of one of them (-b) shows that. This node is new, and has nothing of the " +
		"metadata itself"
	// anotherFolder is for a node that has joined its cluster again with an empty folder. On purpose that is so where a
	// disk was lost.
	anotherFolder = "this node had another data folder before, and gets its replicas anew from other nodes. If the " +
		"disk of that folder is only not mounted, or --data is wrong, end the node now, and start it with the folder"
	// beganAnew is for a node whose data folder has lost its memory. Until the node is registered the folder on the
	// disk is still what it was (logstore.Store, BeginAnew).
	beganAnew = "see that those nodes are up that have said that this one's data folder does not count any more, " +
		"and most of those that vote on the metadata. Where all nodes say this, nobody has anything newer: stop " +
		"them all, start one of them alone, and run `troupe partition recover` on it before the others come back; " +
		"read `troupe manual failures` first"
	// recoverHere is for a cluster whose nodes are all there.
	recoverHere = "all nodes are there that this one knows. Where there is no leader in a minute, most of those that " +
		"vote on the metadata have lost it: run `troupe partition recover` on this node, and read `troupe manual " +
		"failures` first"
)

func list(ids []kafka.BrokerID) string {
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = strconv.Itoa(int(id))
	}
	return strings.Join(words, ",")
}
