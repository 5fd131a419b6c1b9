// Package messages is what troupe's actors say to each other: the requests of sessions to partitions and coordinators,
// their answers, and what raft and the directories of two nodes say to each other.
//
// A message is immutable once sent. Byte slices in it are handed over: the sender forgets them. A message that
// wants an answer carries a ReplyTo, and its comment names the type of the answer's Value.
//
// One envelope carries every question to a partition (Question), as one does to a coordinator's machine (Coordinate).
// Links look at the envelope alone. A replica looks at the body only for questions that append, wait or survey
// (replica.ask, replica.refuse). ReadCold and ReadEntries are no questions to a partition: the store answers them.
// Neither is RecoverReplica, which replaces the partition.
//
// So a new question touches these files, here with those of OffsetForLeaderEpoch:
//
//	partition/offsets.go           the question, its answer, and how one leads to the other
//	actors/wire/questions.go       how both stand on the wire: a row among questions, one among answers
//	partition/metadata/levels.go   a new feature level: a node of an earlier version would not answer
//	actors/replica/serve.go        only where it appends: its case in replica.ask
//
// It is asked only once Image.Level has reached that level. A new request of Kafka's protocol that asks it is one file
// and one row of its own (actors/api).
//
// It imports partition and what lies below it. actors/wire says how messages stand on the wire.
package messages
