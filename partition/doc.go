// Package partition decides everything about one partition: what is appended where, who may read how far, who is
// answered when. It is a state machine: messages and the time go in, effects come out.
//
//	Ask(Produce, Fetch, ListOffsets, …) ──► Partition ──► Ready: Effects
//	Written, Step, Tick, Retain         ──►              writes for the store, messages for replicas, answers
//	SetLive, Want, …                    ──►
//
// Raft's log is the partition's log: an entry is a record batch, in the bytes in which the client sent it, or a command
// (move the log start, forget producers), told apart by its kind. The leader stamps a batch with its base offset and
// epoch, proposes it, and only then counts it. What is applied decides: the high watermark is the offset after the last
// applied entry, and offsets, epochs, producers and segments change when an entry is applied, on every replica alike.
// What the leader has proposed and not seen applied is an overlay that it drops when it stops leading.
//
// A ticket stands for whoever asked; the caller knows the address behind it. A Produce with acks=all is answered when
// the entry is applied and min.insync.replicas voters have it on their disks, or all voters where there are fewer. A
// Produce with acks=1 is answered when the leader's disk has it. A new leader answers nothing before it has applied an
// entry of its own epoch. A leader may have been replaced without knowing it. So an answer that could be stale waits
// until a majority has confirmed the leader (ReadIndex).
//
// Which replicas vote is part of the state too. The leader works toward what Want says: new replicas follow as
// learners, and when they have the log one change gives them the vote and takes it from others. A replica that needs
// entries from before the log begins with a snapshot: the state at the index before the log or, with a machine, at the
// one that its stored rows are from, together with them. The caller says with SetLive which replicas are on live nodes.
// Where most voters are lost for ever nothing but Recover helps, on an operator's word: one replica goes on alone with
// what it has. A replica whose store has lost some of its log to damage is incomplete (IsIncomplete). It takes no part
// until actors/replica has mended it or made it anew; meanwhile Recover counts it as lost.
//
// A transaction opens with a producer's first transactional batch, on its coordinator's word (join.go), and ends with a
// marker (markers.go). The last stable offset is where the oldest open one begins. It changes in apply like all else,
// so a follower serves read_committed too. A marker names what it has aborted; the tail and the store index that for
// readers (aborted.go).
//
// A new question is a type with the method ask, beside its answer: OffsetForLeaderEpoch and EpochEnd (offsets.go) are
// an example of one that needs proof of leadership. What else it takes is told by actors/messages.
//
// The package also declares what it needs of its surroundings: Store, what keeps partitions on disk
// (partition/logstore) as a Log, a Reader, a Cache and a Mender, and Machine, the state machine of one key of an
// internal partition (partition/controller, partition/group, partition/txn; partition/machinetest is a small example).
//
// # Non-obvious
//
//   - A batch belongs to the partition from Ask on, and is read only from then on: the same bytes go to the store, to
//     followers and to consumers.
//   - An offset is not an index: the empty entry of a new leader and commands have an index and no offset.
//   - A duplicate of a batch that is still on its way waits for the first one's answer, and shares its fate.
//   - Nothing of an idempotent producer is appended before what it sent earlier, though a producer that is not known
//     may begin with any sequence number (order.go).
//   - While 64 MiB of a leader's batches are not applied, or leadership is being handed over, appends wait in their
//     order; they are not refused.
//   - The high watermark that a client sees does not go back with the leader's answers, whoever leads, if the client
//     names the newest epoch that it has heard of (KIP-320). A follower that is read (KIP-392) tells its own, which may
//     be a little less than what the leader has told before, as in Kafka, or more, while the leader's disk is slower.
//     A follower that misses its leader, or has a full disk, refuses fetches with NOT_LEADER_OR_FOLLOWER.
//   - On a full disk (SetFull) only records are refused or left out. Commands and votes go on, since they make room or
//     choose who has it.
//   - Two replicas have the same state after the same entry, with three exceptions: where segments begin is each
//     replica's own decision, by its settings, on a full disk a replica moves its log start by itself (Retain), and
//     the log of one that began with a snapshot starts there.
//   - A snapshot on this replica's disk has a newer state than its index, because the log behind it is there. Another
//     replica gets the state at the index (state.at).
//   - Between the moment when raft accepts a snapshot and the one when it is durable the log is the new one and the
//     state the old one: nothing is noted meanwhile.
//   - An idle partition sleeps (quiescence.go): the leader tells its followers with Rest, and no replica needs ticks.
//     The caller then has to tell a follower that its leader is gone (ForgetLeader, Wake), and a leader that its
//     followers are (SetLive). A heartbeat without news does not wake a follower.
//   - A leader that was replaced learns of it within two election time-outs, as long as it reaches a replica of the
//     majority that has elected another one: a replica that is asked for its vote wakes the leader. A leader that is
//     cut off from the majority steps down within the same time, counted from when its node misses the others. Until
//     then it may answer Fetch, as in Kafka, and DescribeQuorum with an old high watermark. A DeleteRecords that
//     changes nothing needs no proof. Everything else that could be old waits for a ReadIndex round (questions.go).
//   - The age of records does not go by a leader's clock that is ahead of those of the other nodes, and the timestamps
//     that it gives not by one that is behind them (SetSkew).
//   - Retention moves the log start by a command and lets the store drop what lies below; segments are a count of bytes
//     and of time, not files.
//   - The newest batches are kept in memory within a budget of all partitions together (Tails); what lies before them
//     is read by a reader from the store, never through the partition.
//
// It imports partition/consensus, partition/metadata, partition/record and partition/kafka. It knows no clock,
// goroutine, channel, randomness or I/O.
package partition
