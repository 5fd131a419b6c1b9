// Package replica is the actor around one replica of a partition. The decisions are partition.Partition's; here they
// are carried out: writes go to the store, answers to sessions, committed records to the coordinator, leadership to the
// directory.
//
//	session, coordinator ── messages.Question ──► replica ── partition.Write ──► store
//	                     ◄── messages.Reply ──────────        ◄── replica.written ── (one per write, after its sync)
//
// The actor is batching: it hands its whole backlog to the partition, takes one set of effects, and carries them out in
// an order that matters: checkpoint, writes, raft's messages, committed records, leadership, answers. It waits for the
// disk only where raft reads entries that have left the memory, a bounded amount in a turn. Loading, reading the store
// and searching it for a timestamp are done by workers; a read's result goes from the worker to the asking actor.
//
// Records that have left the memory are read by the node's Reader. The replica tells a session where they are, and has
// no part in the rest, unless they are gone by the time at which the store is read. A session on another node sends
// messages.ReadCold to the replica, which hands it to the Reader.
//
// Before a transaction opens in a partition, the replica asks its coordinator (join.go).
//
// A replica reads its members, its settings and the state of other nodes from the view, when its parent sends Look
// (look.go).
//
// A replica that panics is made again from its log. Waiting clients are told to try again: whether a write
// survived is known only after the log is read. Store.Load waits for everything that was handed in before, and what the
// store reports to the old incarnation is not for the new one.
//
// A coordinator that fails for good fails its replica: a replica that leads without one would keep its groups from
// those who could serve them.
//
// A snapshot for another replica goes there part by part, on the lane for what may take its time: first what raft says,
// then the machine's rows, chunk by chunk from the store, two on their way at a time, and two snapshots of a node at a
// time. The receiver hands the whole to the partition. Whatever is lost, raft begins again.
//
// A replica whose partition sleeps has no timer but that of retention. It is woken by what happens to nodes: its
// leader's node is gone, or messages from there may be lost. A replica that leads and panics, or ends, or loses its
// vote, says so to the others (Resigned), since nobody would miss it.
//
// Where most voters of a partition are lost for ever, an operator has a replica go on alone: a replacement takes over
// within the same actor. A replica that was given up in such a recovery is replaced likewise. It takes no part in raft,
// and only says what it holds. Its data goes when the partition is led without it. Until then an operator can have it
// go on after all.
//
// An entry that the store finds damaged is fetched from another replica (mend.go). A replica that can't be loaded whole
// is incomplete, and stands by until that is done. Where no replica has the entry it asks the controller for a new raft
// id, once the others are a majority without it, and is made anew from them. So one of two voters never asks. For the
// metadata the whole node begins anew.
//
// It imports partition, actors, actors/messages and actors/topology. Who may read what, and from when on, is never
// decided here.
package replica
