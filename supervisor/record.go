// # Follow one record
//
// A Produce with acks=all, from the socket to the disk and back. Each line names a folder and a function; » says that
// it runs in another goroutine, or in another actor, than the line above. Package api has no actor: from Calls.Serve on
// it runs in the session's. Package partition runs in the replica's actor.
//
//	actors/session       conn.readRequest       reads a frame, and takes credits for it before it is decoded
//	actors/api           Decoder.Decode         parses the request, and checks its batches
//	actors/session     » session.serve          keeps the answers of the connection in the order of the requests
//	actors/api           Calls.Serve            looks up the view of the cluster, and calls the handler of the API
//	actors/api           producing.append       finds the partition's leader, and asks it: partition.Produce
//	actors/replica     » replica.ask            notes where the answer goes, and asks the partition
//	partition            Partition.append       checks the producer, stamps offset and epoch, proposes to raft
//	partition            Partition.Ready        collects what has come of a burst of questions: writes and messages
//	actors/replica       replica.turn           hands the writes to the store, and the messages to the links
//	partition/logstore » Store.writeGroups      one write to the record log, for all partitions that have something
//	partition/logstore » Store.finish           syncs, notes in the index where the entry lies, and tells the replica
//	actors/replica     » replica.written        tells raft, which commits the entry once a majority has it
//	partition            Partition.apply        moves the high watermark; fetches that wait are answered
//	partition            Partition.replicated   answers the Produce once min.insync.replicas voters have the record
//	actors/api         » producing.answer       fills in the partition's part of the response
//	actors/api           producing.finish       has the response encoded, after the last answer
//	actors/session     » conn.writeAll          writes the answers whose turn it is
//
// The files are those of partition/logstore/recordlog: Writer.Append, Flush and Sync on the way in, Log.Read on the way
// out. Store.finish may run in the goroutine of Store.writeGroups.
//
// On a follower the entry comes to replica.handle as a messages.Step, and takes the same way from Partition.Ready to
// replica.written. Then its answer goes to the leader, as a Step too: with it raft may have the majority.
//
// A Fetch takes the way of a Produce up to Calls.Serve, and leaves by conn.writeAll. Its questions pass replica.ask,
// too. The newest records come from memory. For older ones the partition says where they are (partition.ColdRead), and
// the session has the node's Reader read them:
//
//	actors/api           fetching.ask           asks the leaders of all its partitions at once: partition.Fetch
//	partition          » Partition.read         batches below the high watermark, or what to read from the store
//	actors/api         » fetching.maybePick     waits for more where there is less than min.bytes
//	actors/api           fetching.pick          takes what the limits allow, in the order of the partitions
//	actors/api           fetching.read          asks for what is not in memory; on another node through the replica
//	actors/replica       Reader.Read            has a worker take credits and a pooled buffer, and read the store
//	partition/logstore » Store.Read             finds the batches' places in the index, and has them read and checked
//	actors/api         » fetching.finish        puts the response together; the batches are sent as they are stored
//
// An OffsetCommit goes to the state machine of its group (partition.Machine), and its record then takes the way of a
// Produce:
//
//	actors/api           Request.askMachine     finds the coordinator of the group, and asks it
//	actors/coordinator » coordinator.coordinate makes the actor of the group where there is none
//	actors/coordinator » key.handle             has the group's machine decide
//	partition/group      Group.commit           checks the member, and returns a record and an answer
//	actors/coordinator » coordinator.propose    asks the replica to append the record: partition.AppendRows
//	actors/coordinator   coordinator.park       keeps the answer with that proposal
//	actors/coordinator » coordinator.settle     gives the answer once the record is committed
//
// An OffsetFetch takes the same way to key.handle. Its answer has no record, and so needs proof of leadership:
//
//	partition/group      offsets.fetch          answers from memory
//	actors/coordinator » coordinator.park       keeps the answer until the group's earlier records are applied
//	actors/coordinator   coordinator.beginProof asks the replica, for all answers that wait: partition.ListOffsets
//	partition          » Partition.confirmReads wakes the leader, and begins a ReadIndex round of raft
//	partition            Partition.confirmed    answers once a majority has answered the round's heartbeats
//	actors/coordinator » coordinator.endProof   gives the answers, or NOT_COORDINATOR
//
// An election begins where links do. Node 1 leads a partition that sleeps, and its link with node 2 is cut. The first
// five steps happen on node 2:
//
//	actors/link          peer.tick                 misses the other node, and says so: link.Down
//	actors/cluster     » membership.handle         tells the directory: messages.NodeDown
//	actors/cluster     » directory.handle          makes a view without it
//	actors/cluster     » partitions.notifyReplicas has the replicas look at the view
//	actors/replica     » replica.gone              forgets the leader, and asks for votes in its turn
//	partition          » Partition.wakeLeader      on node 3: does not vote, as node 1 is there, and wakes the leader
//	partition          » Partition.Step            on node 1: sends heartbeats again, and hears of any later term
package supervisor
