// Package txn is the state machine of one transactional id (KIP-98). It gives its producer an id and an epoch, knows
// what takes part in the transaction, and sees to it that a decision reaches all of that. A Machine is a
// partition.Machine: its key is the transactional id, and its one row is in __transaction_state (records.go).
//
//	Empty ──Join──► Ongoing ──End, time-out, Init──► PrepareCommit ──all have answered──► CompleteCommit
//	  ▲                ▲                              PrepareAbort                         CompleteAbort
//	  └─────Init───────┴──────────────────────Join───────────────────────────────────────────────┘
//
// The states are Kafka's. A request changes the state at once, and its answer waits for the row.
//
// # The end of a transaction
//
// The row of a Prepare state is the decision. Once it is applied the client is answered, each partition is asked for a
// marker (partition.EndTransaction), and each group to take or drop its offsets (partition.Ending). Whoever has not
// answered is asked again, also by a machine that is restored on another node. That is safe because transactions have
// numbers: a participant ends a number once, and opens nothing for a number that has ended.
//
// # Two protocols
//
// Clients of KIP-890's second part (Java, franz-go) add nothing themselves: a partition or a group does that for them
// (partition.Join). Each end raises their epoch, so nothing of one transaction can pass for the next. Older clients
// (librdkafka, sarama, KafkaJS) add partitions and groups by request, which these then have confirmed. They keep their
// epoch. So a request of theirs that arrives during a later transaction counts for that one, as in Kafka.
//
// # Where it differs from Kafka
//
//   - A request that comes while the transaction before is ending waits for that, up to a second. Kafka answers
//     CONCURRENT_TRANSACTIONS at once, after which clients sleep. An End that comes again is answered at once.
//   - The row of a Complete state waits up to a second for that of the next transaction, which replaces it.
//   - A commit after the coordinator's own abort gets PRODUCER_FENCED and not INVALID_TXN_STATE, which ends a thread of
//     Kafka Streams (KAFKA-20785).
//   - A transaction is aborted when its time is up. Kafka looks every ten seconds.
//   - The coordinator epoch in markers is 0: the number fences what an earlier coordinator still says.
//
// The package imports partition, partition/kafka and below.
package txn
