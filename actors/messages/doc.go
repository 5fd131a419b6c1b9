// Package messages is what troupe's actors say to each other: the requests of sessions to partitions and coordinators,
// their answers, and what raft and the directories of two nodes say to each other.
//
// A message is immutable once sent. Byte slices in it are handed over: the sender forgets them. A message that
// wants an answer carries a ReplyTo, and its comment names the type of the answer's Value.
//
// One envelope carries every question to a partition (Question), as one does to a coordinator's machine (Coordinate).
// Links look at the envelope alone. A replica looks at the body only for questions that append, wait or survey
// (replica.ask, replica.refuse). So a new question touches these files, here those of OffsetForLeaderEpoch:
//
//	partition/offsets.go                     the question, its answer, and how one leads to the other
//	actors/wire/questions.go                 how both stand on the wire: a row among questions, one among answers
//	actors/api/offset_for_leader_epoch.go    the handler that asks it for a client
//	actors/api/apis.go                       the handler's row
//
// A question that appends also needs its case in replica.ask (actors/replica/serve.go), which clears replica.quiet and
// tells the partition the clock's skew.
//
// A node of an earlier version can't read a new question, and does not answer. So the question needs a new featureLevel
// (actors/cluster/boot.go), and is asked only once Image.Level says that every broker knows it.
//
// It imports partition and what lies below it. actors/wire says how messages stand on the wire.
package messages
