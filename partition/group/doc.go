// Package group is the state machine of one consumer group: it turns requests and deadlines that have passed into
// records and answers, and does nothing else. It serves the classic protocol, in which the members join, one of them
// assigns the partitions, and all sync; and the group's committed offsets, which a client may also use without ever
// joining.
//
//	Empty ──join──► PreparingRebalance ──all joined, or time is up──► CompletingRebalance ──leader's sync──► Stable
//	  ▲                   ▲  │ nobody is left                              │ join, leave, time is up         │
//	  └───────────────────┼──┘                                             ▼                                 ▼
//	                      └──────────────────────────────────────────────────────────────────────────────────┘
//
// The rules, the errors and the order of the checks are those of Apache Kafka's ClassicGroup, GroupMetadataManager and
// OffsetMetadataManager (4.3); a comment names the KIP where a rule came with one. A Group is a partition.Machine: its
// key is the group's id, its rows are the records that Kafka keeps in __consumer_offsets, in Kafka's formats
// (records.go).
//
// A Group has two parts that know nothing of each other: its membership, and its offsets. What needs both, such as who
// may commit, is in commit.go.
//
// What is written when: the members with their assignments once the leader has synced, an empty group when the last
// member has gone, a static member's new id, and every committed offset. A group that is restored with members is
// Stable, and gives each of them its whole session timeout; a rebalance that was under way begins again, because the
// members' requests fail.
//
// An offset belongs to a topic and not to its name: its record has the topic's id and the partition's number too. A
// group forgets it when the topic is gone (MetadataChanged), and never because some node does not know the topic, which
// may be new. A client that asks by name, or for all offsets, is told of the newest topic of a name, also through a
// node that has heard only of an earlier one (FetchOffsets).
//
// An offset in a transaction is pending until that ends (transactions.go). The group asks the transaction's coordinator
// before it takes one, and is told of the end by it. So the log holds only rows, and no markers as Kafka's does.
//
// Sessions and rebalances are counted by the clock of the node that coordinates. How old an offset is goes by the
// clocks of all nodes (SetSkew): neither a coordinator whose clock is ahead nor an earlier one whose clock was behind
// has it expire.
//
// The package imports partition, partition/kafka and below.
package group
