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
//	                           leader sleeps; Resigned: it leads no more; SnapshotPart, SnapshotAck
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
//	replica ──► partitions     GivenUp: it is to go; Forgotten: the disk is an older copy
//	partitions ──► coordinator   MetadataChanged, which goes on to keys: groups forget offsets in topics that are gone
//	partitions ──► replica     Look: at the view, in which something has become of other nodes; Members, Configure,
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
//	store ──► replica          each write once it is durable; a worker ──► whoever asked: what it has read or loaded
//	connection ──► session     session.Arrived, session.Closed; sessions ──► session: that the node drains
//	all of them ──► who asked  Reply
//
// An actor on another node is sent to like one here: its PID has the node's id as the address, and a link encodes the
// message (wire.Codec). What reaches nobody, because the node is not there or too much waits for it, is answered as
// if the actor had ended; raft repeats what it loses.
//
// Nobody waits for an answer that nobody will give: an actor that panics answers whom it holds, and who is sent to an
// actor that has ended is told so (actors.Undeliverable).
//
// # Becoming a member
//
// A node with an empty folder asks its seeds who they are (formation.go). Any member of the cluster says where the
// node is that leads the metadata, so one seed is enough to join (membership.go). The node registers at the controller
// fenced, with the incarnation of its process, until its view of the metadata has that row: then it has everything
// that was committed before it came, wherever the controller is, and may drop what is no more. Until then its replicas
// delete nothing by retention, neither as leaders nor as followers on a full disk: the settings that it knows may be
// older than those by which the others keep their records. One that is cut off from the metadata later goes on by the
// settings that it has. When its partitions are led it opens its listener and registers as one that serves. A node
// that ends has others lead first (drain.go).
//
// Where nodes have certificates, one is let in only from a host at which the others expect it; where they have to prove
// nothing, one that nobody expects is a warning (expected.go).
//
// # A node that has lost its memory
//
// A data folder may be an older copy of what it was, such as a restored backup or the disk of a reverted machine: it
// lacks what its replicas have voted and acknowledged since. Three things tell, each where the one before it can't:
//
//   - Marks. A mark is a counter together with a random number of the process (metadata.AddMark). The folder gets one
//     before the node registers: at its start, after it was fenced, and every ten minutes. The node's row in the
//     metadata has the newest one. A folder that lacks the mark of that row is refused: by another node in its answer
//     to the greeting (admission.go), and by the controller when the node registers.
//   - A leader's heartbeat, where the copy has the newest mark. A leader that goes on has the answers of the replicas
//     that were on the disk (partition/consensus, Ready.Forgotten). Where the copy has a replica that was given up
//     since, in a recovery, it is enough that the leader counts on the next one (failed.go).
//   - A note in the folder of what a heartbeat has proved (logstore, NoteOlderCopy), since the next process may find
//     other leaders. It greets others with the folder's first mark only, so that they refuse it for its marks.
//
// Package link refuses what two greetings alone show, such as another cluster's id. Admission.Admit refuses by what the
// metadata says, and node.heed (refusal.go) is what the refused node does then. A link that was made before the
// metadata showed the older copy is closed (membership.link). The controller checks the same marks when a node
// registers.
//
// What follows is the same: the node's actors end, and it begins anew with the folder as another store (supervisor,
// Start; logstore, BeginAnew), without a vote, like a node whose disk was replaced. As it registers the controller
// gives it replicas with new raft ids (controller.RegisterBroker), which follow, and vote once they have the log. One
// that serves clients already ends, and begins anew when it is started again. What its partitions have stays in the
// folder: where it is all that is left, an operator can have it go on.
//
// A machine that is reverted together with its memory goes on with the same process. Each greeting names the folder's
// newest marks, so that this process ends when its links connect again, and the next one has an older copy.
//
// Where no node is there that knows more, nothing can tell, and the cluster goes on with the older copy. A node that
// knows more and comes later is left behind. It refuses links with the nodes that have older copies, where their marks
// tell; elsewhere its replicas follow no leader that lacks what they have (partition/consensus). A node with an older
// copy that was registered, and has a controller, notes the stores of those that refuse it (LeaveBehind), so that it
// does not believe them when it starts again, until they have joined the cluster again.
//
// A node that was given up with the metadata (recover.go) is told so when it comes back, and begins anew likewise. But
// what its replicas have voted counts, so that they go on as they were (metadata.FormerStore), unless another one went
// on without them. So partitions that no other node has are back with all records, unless the metadata was recovered
// once more, by a node that did not know of that: then an operator has to have them go on, too. The log of a partition
// of which only the lost majority knew stays in the folder, and nobody serves it any more (orphans.go).
//
// Where two nodes have gone on with the metadata, and neither knew of the other, the later one is the cluster. Both may
// have given the same numbers, and so nothing of the other one is taken, nor of those that have joined it: they end,
// and are to start with empty folders. Greetings and registrations say which recovery a node, or its folder, has gone
// by last (metadata.Image, CheckFork).
//
// # Clocks
//
// Records and committed offsets are deleted for their age by the lower median of the clocks of all registered nodes
// that this one hears, its own among them, where that is behind its own (clock.go, actors.Clocks): of two clocks the
// one behind counts, and one of three that is years off counts for nothing. After a start nothing is deleted for its
// age before another node is heard, where there is one. A node alone has only its own clock.
//
// # Partitions that are lost
//
// Where most replicas of a partition are lost for ever nothing goes on by itself. An operator says so on the machine of
// a node whose replica is left (Operator): that replica goes on alone, and the others are given up (recover.go). They
// keep what they hold until the partition is led without them: where the one that went on is lost before, another one
// can go on. Who is no actor asks by questions, actors that live for one round of messages.
//
// What fails is restarted by the policy of its kind (kinds.go), alone.
//
// It imports the other packages of actors, and what lies below them.
package cluster
