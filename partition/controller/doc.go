// Package controller decides about the cluster: which topics, partitions, replicas, brokers, settings and producer ids
// there are. It is the machine (partition.Machine) of __cluster_metadata, and runs where that partition's leader is.
//
//	CreateTopics, RegisterBroker, … ──► Controller.Handle ──► rows of package metadata, and an answer
//
// Raft ids are given here, each once: to a broker's store for the metadata partition, and to each replica of a topic's
// partition. A broker that comes with another store gets new ones, but for replicas whose votes still count
// (metadata.FormerStore). Rows say what is wished; who votes now is in each partition's own log, and its leader works
// toward the wish. A replica that is not wished for any more stays in the row until the leader does without it
// (ReassignmentsDone). Quorum is the wish for the metadata partition, which has no row.
//
// Where a partition's majority is lost for ever, one replica goes on (RecoverPartitions); where the metadata's own is,
// the brokers that are given up are lost in their rows, which stand in the log of the replica that goes on. Numbers and
// ids that the lost ones may have given are passed over from then on. One replica that is damaged gets a new raft id
// (RenewReplica).
//
// A topic grows where nobody has said how many replicas it has: each partition has one while there are fewer than three
// brokers, and three from then on. It never has two, which would stop with either broker. Both new replicas come in one
// reassignment, and neither votes before both can. No replica is given up because a broker is away.
//
// A broker that is being drained counts as long as it has replicas. Where the others are too few it keeps those that it
// has, and gets new ones: a topic that is made while one of three is drained has three replicas, like those that were
// there. They go with the others when another broker comes. A broker whose drain has left it without any replica gets
// none any more.
//
// Moves are reassignments that nobody asks for: of brokers that are being drained, and of topics that grow. A setting
// of the broker says that it is being drained.
//
// The package imports partition and what lies below it. It knows no clock and no randomness: topic ids come from the
// request's Nonce.
package controller
