// Package cluster is a node's part in its cluster: the tree of actors with which it finds the others, registers, runs
// the replicas that the metadata gives it, and keeps leaders and voters where they should be. Build makes the tree, for
// a node as for a simulated one, out of a store, links with other nodes, settings, and a system with its clock and
// chance.
//
//	links               a service: the parent of the links with other nodes; none in a cluster of one
//	└── peer-2          a link with another node
//	node                what must be done in an order: find the cluster, register, wait for leaders, open the listener
//	├── membership      a service: finds the cluster or founds it, and says which other nodes are there
//	├── directory       a service: the view of the cluster, from rows of the metadata log, and who leads what
//	├── partitions      a service: a replica for each partition that the view says is here
//	│   ├── substitute  answers for replicas that can't begin yet
//	│   ├── __cluster_metadata-0:1 ── coordinator ── controller
//	│   ├── orders-0:54
//	│   └── __consumer_offsets-7:11 ── coordinator ── group:billing
//	├── balance         a service, at work where the metadata is led: reassignments, who should lead, silent brokers;
//	│                   elsewhere it takes over from leaders whose brokers are cut off, or do not come to serve
//	└── sessions        a service: a session for each connection
//
// Who spawns whom is that tree. Who sends what (the messages are those of actors/messages, where no package is named):
//
//	session ──► replica        Question, with what package partition can be asked; FetchEnd; ReadCold, to other nodes:
//	                           on its own one a session has the node's reader go to the store
//	session ──► coordinator    Coordinate, CoordinateMany, CoordinateAll
//	session ──► directory      topology.Await: for what the controller has answered, or leaders that were told to hand
//	                           over
//	coordinator ──► key        Coordinate, its rows, and that what it proposed was not appended
//	key ──► coordinator        what its machine wants recorded, and what it answers
//	key ──► session            an answer that tells nothing new, such as a heartbeat's
//	key ──► replica, coordinator   what its machine asks others
//	coordinator ──► replica    Attach, Shrink, Snapshot; Question: AppendRows, or ListOffsets for proof that it leads
//	replica ──► replica        Step: raft's messages to the other replicas of the partition, on their nodes; Rest: its
//	                           leader sleeps; Resigned: it leads no more; SnapshotPart, SnapshotAck; ReadEntries
//	replica ──► controller     RenewReplica: it has lost some of its log to damage
//	replica ──► coordinator    Attached, Applied, Leading, SnapshotDue
//	coordinator ──► directory  coordinator.Committed: rows of the metadata log, as they are applied
//	replica, partitions ──► directory   Led: who leads, or that a replica is out of service, or in service again
//	directory ──► directory    Leaders, TellLeaders: what each node leads, which replicas are out of service, and
//	                           whether its disk is full, told to all others
//	links ──► membership       link.Up, Down, Lost, Met
//	links ──► node             link.Met: whether another node knows that this one has an older copy of its folder
//	membership ──► directory   NodeUp, NodeDown, NodesUp; ──► sessions: NodeDown; ──► directory, partitions, sessions:
//	                           MessagesLost
//	membership ──► node        that the data folder is that of a cluster, and what others say that refuse it
//	replica ──► partitions     GivenUp: it is to go; Forgotten: the disk is an older copy, or its metadata damaged
//	partitions ──► coordinator   MetadataChanged, which goes on to keys: groups forget offsets in topics that are gone
//	partitions ──► replica     Look: other nodes, or its partition's row or settings, have changed;
//	                           MessagesLost, HandOver, RecoverReplica
//	question ──► replica       Question: SurveyReplica, here and on other nodes, or its substitute while it waits to
//	                           begin; ──► controller: controller.RecoverPartitions
//	directory ──► membership, partitions, balance   that there is a new view
//	directory ──► membership, partitions   Announce, after a restart; from partitions it goes on to replicas and
//	                           coordinators
//	balance ──► controller     ReassignmentsDone, MoveReplicas, FenceBroker; ──► replica: Question: Transfer
//	node ──► directory         topology.Await: for the view to be as it needs it
//	node ──► partitions        that the folder has got a replica of the metadata; that the view is complete, so that
//	                           data of which it does not know can go
//	node ──► controller        RegisterBroker; before it a FenceBroker of nobody, for proof that the controller leads
//	store ──► directory        DiskFull
//	store ──► replica          each write once it is durable; Damaged
//	a worker ──► who asked     what it has read or loaded
//	connection ──► session     session.Arrived, session.Closed; sessions ──► session: that the node drains
//	all of them ──► who asked  Reply
//
// A replica reads its members and settings from the view that its parent follows, when that sends Look. A node has
// thousands of replicas, so the parent sends Look only to those that a change concerns. The metadata's replica gets one
// with each view, and every ReviewEvery.
//
// An actor on another node is sent to like one here: its PID has the node's id as the address, and a link encodes the
// message (wire.Codec). What reaches nobody, because the node is not there or too much waits for it, is answered as
// if the actor had ended; raft repeats what it loses.
//
// Nobody waits for an answer that nobody will give: an actor that panics answers the requests that it holds, and a
// request to an actor that has ended is answered with an error (actors.Undeliverable).
//
// # Becoming a member
//
// A node with an empty folder asks its seeds who they are (formation.go). Any member of the cluster says where the
// node is that leads the metadata, so one seed is enough to join (membership.go). The node registers at the controller
// fenced, with the incarnation of its process. It waits until its view of the metadata has that row. Then it has
// everything that was committed before it came, wherever the controller is, and may drop the data of deleted
// partitions. Until then its replicas delete nothing by retention, neither as leaders nor as followers on a full disk:
// the settings that it knows may be older than those by which the others keep their records. A node that is cut off
// from the metadata later goes on by the settings that it has. When its partitions are led it opens its listener and
// registers again, unfenced. Before a node ends it hands its leaderships over (drain.go).
//
// Where nodes have certificates, a caller is let in only from a host at which a node is expected. Where nodes have to
// prove nothing, an unexpected caller is logged with a warning (expected.go).
//
// # A node that has lost its memory
//
// Raft relies on a replica to remember its votes and the entries that it has acknowledged. The words used here:
//
//   - A store is a data folder under one store id. A node registers with that id.
//   - An older copy is a folder that was set back in time, such as a restored backup or the disk of a reverted machine.
//     It lacks what its replicas have voted and acknowledged since.
//   - A mark is a counter together with a random number of the process (metadata.AddMark). The folder gets a new mark
//     before each registration: at the node's start, after it was fenced, and every ten minutes. The node's row in the
//     metadata has the mark of the last registration.
//   - A node begins anew when it gives its folder a new store id (logstore.Store.BeginAnew). The cluster then treats it
//     like a node whose disk was replaced.
//
// An older copy is detected in three ways:
//
//   - By its marks. The folder lacks the mark in the node's row. Other nodes then refuse its greeting (Admission.Admit)
//     and close the links that they have with it (membership.link). The controller refuses its registration. What the
//     refused node does stands at node.heed.
//   - By a partition's leader, if the copy has the newest mark. The leader's heartbeat names a commit index beyond the
//     replica's log (consensus.Ready.Forgotten). Or the leader has a voter on this node, and the folder holds only that
//     voter's predecessor, which was given up in a recovery (isCountedOn).
//   - By a note in the folder, after a restart. The node writes down what a leader has proved
//     (logstore.Store.NoteOlderCopy), because a later leader could not prove it again. The next process greets with the
//     folder's first mark only, and so is refused for its marks.
//
// In each case the node's actors end. A node that is still starting begins anew in the same process (supervisor.Start).
// A node that serves clients ends, and begins anew at its next start. The controller gives its replicas new raft ids
// (controller.RegisterBroker): they follow as learners, and vote once they have the log. The old logs of its partitions
// stay in the folder, so that an operator can recover a partition of which nothing else is left. A node whose log of
// the metadata is damaged, and can't be mended, takes the same way (actors/replica, mend.go).
//
// A machine may be reverted together with its RAM, and so run the same process again. That process is refused for its
// marks when its links reconnect, and ends. The next process has an ordinary older copy.
//
// # A node that is left behind
//
// An older copy is not detected while all nodes that know better are down. The cluster then goes on with the copy. A
// node that knows better and comes back later is left behind:
//
//   - If the marks show the older copy, the late node refuses to link with the copy's node. The copy's node does not
//     begin anew, provided that it is registered and has a controller, and the late node has no other (node.judge). It
//     notes the late node's store (logstore.Store.LeaveBehind). From then on it ignores that store's refusals, after a
//     restart too, until the late node has joined the cluster again.
//   - If the marks show nothing, the nodes link. The late node's replicas then follow no leader that lacks their
//     committed entries (partition/consensus).
//
// # Partitions that are lost
//
// A partition that has lost most of its replicas for ever has no leader until an operator recovers it. The operator
// does so on a node whose replica is left (Operator, recover.go). That replica goes on as the only voter, and the
// others are given up. They keep their logs until the partition is led without them, in case the recovered replica is
// lost before that. An Operator is no actor: it asks through actors that live for one round of messages (questions.go).
//
// The metadata can be recovered, too. That gives up whole nodes. Such a node is refused when it comes back, and begins
// anew. But its folder has forgotten nothing (metadata.FormerStore):
//
//   - Its replicas keep their raft ids and votes, unless their partition was recovered without them. So a partition
//     that only this node has is back with all records.
//   - The metadata may have been recovered once more, by a node that did not know of that. Then an operator has to
//     recover those partitions, too.
//   - A partition of which only the lost majority knew is not served. Its log stays in the folder (orphans.go).
//
// If two nodes have each recovered the metadata without knowing of the other, the later recovery is the cluster. Both
// sides may have given the same numbers to different things. So all nodes of the earlier recovery are refused: they
// end, and have to start with empty folders. Greetings and registrations name the last recovery that a node or its
// folder knows (metadata.Image.CheckFork).
//
// # Clocks
//
// A clock that is ahead must not expire records and committed offsets early. So a node takes the lower median of its
// own clock and the clocks of the registered nodes that it hears (clock.go, actors.Clocks). Ages go by that median, or
// by the node's own clock if that is earlier. Of two clocks the earlier counts; of three, a clock that is years ahead
// counts for nothing. After a start a node deletes nothing for its age until it has heard another node. A cluster of
// one has only its own clock.
//
// # Failures and imports
//
// An actor that fails is restarted alone, by the policy of its kind (kinds.go).
//
// The package imports the other packages of actors, and what lies below them.
package cluster
