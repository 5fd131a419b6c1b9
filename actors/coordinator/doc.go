// Package coordinator is the actor that owns the records of an internal partition: the cluster's metadata, the
// groups of one partition of __consumer_offsets, or the transactional ids of one of __transaction_state. Each key has a
// partition.Machine that decides, in an actor of its own below the coordinator, so that a panic in one group is nothing
// to its neighbours.
//
//	session ── Coordinate ──► coordinator ──► key ── Machine.Handle ─┐
//	   ▲ ▲                        │  ◄──────── records, answers ─────┤
//	   │ │                        ├── AppendRows ──► replica ── Applied, Reply ──► coordinator
//	   │ └─────── Reply ──────────┘  (when what the machine had proposed is applied, and the replica led then)
//	   └───────── Reply: what may leave at once ─────────────────────┘
//
// The coordinator keeps the committed rows of every key, on followers too: it reads the snapshot and the log behind it
// once, and from then on gets batches as they are applied. Actors of keys are made when there is something to do and go
// when they are idle, so ten thousand groups are rows. A request that lists them, or asks about one that does not
// exist, is answered by a machine that is made for the question. While the replica leads, what a machine wants recorded
// is proposed in the order in which it comes here, one batch for each outcome. An answer, an error too, is parked until
// the last record that its machine had proposed when it was given is applied: it may tell of what that record says.
// Where an append fails, the machine knows things that never happened: it is dropped and made again from the rows. What
// is proposed late, when another leader may have recorded something in between, is refused by its epoch.
//
// A coordinator that was frozen, or is cut off, may have been replaced without knowing it. So an answer without records
// of its own leaves only once a majority has said that the replica still leads, whatever it tells: offsets, members,
// that there is no such group. That proof is a ReadIndex round of raft, which the coordinator gets by asking its
// replica for the latest offset (proof.go). Answers that come during a round share the next one. Only those that a
// machine marks (partition.Reply, AtOnce) wait for nothing and go straight to the session: a heartbeat's plain 'go on'.
//
// A machine can ask others, partitions and machines of other keys. Such a question waits like an answer: it leaves when
// what the machine had recorded is applied.
//
// A machine that has an actor hears of each change of the metadata. The coordinator sweeps the others (idle_keys.go)
// when it begins to serve, when partitions were deleted, and every Kind.SweepEvery: it restores each machine from its
// rows, and gives it an actor if it has something to do. That is how an idle group forgets offsets.
//
// To add a kind of machine takes:
//
//   - a package with the machine, named among the deterministic ones in .ci/layers;
//   - a Kind in the table of the node (actors/cluster, Machines);
//   - rows for what other nodes ask it (actors/wire, values). A body that is a kmsg request needs a row in versions
//     (actors/wire/kmsg.go). A node of an earlier version would not answer, so these rows come with a new feature level
//     (partition/metadata/levels.go).
//
// partition/machinetest is such a package, and TestMachineOfOneRow in supervisor/sim adds its Kind. A handler of
// actors/api asks any kind with Request.askMachine.
//
// Whoever has a request answers it: the actor of the key from when it comes there until the machine has answered, then
// the coordinator. When either ends it refuses the requests that it still has, and so does the mailbox of an actor that
// has ended. A key whose actor has panicked too often is out of service for as long as this replica leads, and its
// siblings go on.
//
// It imports partition, actors, actors/messages and actors/topology.
package coordinator
