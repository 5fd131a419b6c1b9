// Package messages is what troupe's actors say to each other: the requests of sessions to partitions and coordinators,
// their answers, and what raft and the directories of two nodes say to each other.
//
// A message is immutable once sent. Byte slices in it are handed over: the sender forgets them. A message that
// wants an answer carries a ReplyTo, and its comment names the type of the answer's Value.
//
// One envelope carries every question to a partition (Question), as one does to a coordinator's machine (Coordinate).
// Links look at the envelope alone. A replica looks at the body only of a fetch, which may wait, and of a survey, which
// it answers before it is loaded. ReadCold and ReadEntries are no questions to a partition: the store answers them.
// Neither is RecoverReplica, which replaces the partition.
//
// So a new question touches four files, whether it reads or appends. Here they are for OffsetForLeaderEpoch:
//
//	partition/offsets.go                    the question, its answer, and how one leads to the other
//	actors/wire/questions.go                how both stand on the wire: a row among questions, one among answers
//	actors/api/offset_for_leader_epoch.go   who asks it
//	partition/metadata/levels.go            a new feature level; this question is older than the levels
//
// A node of an earlier version would not answer, so the asker waits until Image.Level has reached that level. Where the
// asker is a new request of Kafka's protocol, that request needs its row in the table of actors/api as well.
//
// It imports partition and what lies below it. actors/wire says how messages stand on the wire.
package messages
