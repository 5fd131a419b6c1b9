// Package link is what carries messages between the nodes of a cluster: a PID of another node leads here, whatever the
// message.
//
//	ctx.Send(pid) ─► remote: Codec.Encode ─► outbox of its lane ─► outbound: writev ─► socket
//	root.Send(pid) ◄─ Codec.Decode ◄─ receive: frame ◄─────────────────────────────── socket
//
// A node dials each of its peers once for each lane, and is the only one that talks on the connections that it has
// dialed, once both have greeted; peers dial it for what they send. A lane keeps its order, and never waits for another
// one. Each connection has goroutines, because sockets block. That of an accepted one decides whether the other node is
// let in (accept.go). Whether a peer is up is decided by actors: "links" is the parent of all peers, and "peer-N" dials
// the node N.
//
// A message to a node is sent at most once. A message that can't be sent is treated like a message to an actor that is
// not there (actors.Undeliverable): the node is no peer or down, too much waits for it in that lane, or the Codec does
// not know it. An answer that is too large is sent shortened, since its sender has nobody to tell (Codec). Nothing
// blocks. A sender must live with losses where a connection ends: a Lost tells both sides of one that was replaced, a
// Down of the end of all. What was not handed to the socket whole before a connection was replaced is sent on the new
// one. Where a message has found no room in the control lane, that lane's connection is replaced as soon as nothing
// waits there any more.
//
// A peer is up while all lanes are connected, it is heard (heartbeats on the control lane), and says that it hears this
// node and can answer: links work both ways or not at all. When a connection ends it is made again at once. Where that
// is refused, the peer's process is dead, and Down comes within a millisecond. A peer that is frozen or cut off is down
// after SilentMax, or after up to five times that where its heartbeats were late shortly before (patience): three nodes
// on one core that made 5,000 partitions took each other for dead again and again, and never came to an end. If this
// node was frozen itself, it gives the others that time anew, once until it hears of them.
//
// Heartbeats tell what their sender's clock says, for actors.Clocks.
//
// Nodes greet each other with a Hello. It has the newest marks of the node's data folder, and tells a new node who
// leads the cluster's metadata. The accepting node checks in this order (accept.go):
//
//   - With TLS, the handshake: the caller proves that it has the cluster's secret (TLSFromSecret), or a certificate of
//     the authority that is fit for servers and clients (TLSFromFiles). Beyond that it gets no byte before it greets.
//   - With certificates, the host in the greeting: the certificate must be for it, and a node must be expected there. A
//     caller that fails here is told why, and gets an empty Hello.
//   - That it has read what its own folder knows of the others (HasRead): before that it could not tell whom to refuse,
//     and lets only probes in, which ask for a Hello and nothing else.
//   - The two greetings: node ids, feature levels and cluster ids.
//   - Options.Admit, by which the owner refuses an older copy of a folder, or a process that was reverted.
//
// The caller's side is Links.greet (dial.go). Package actors/cluster explains marks, and has the owner's part:
// Admission.Admit and Admission.Introduce. supervisor/links.go connects these with Options.Admit and Options.Knows.
//
// A node whose greeting is refused is told why, and both nodes log it, once a minute.
//
// # Why not gRPC
//
// Its streams, one on a connection of its own for each lane, with a codec that passes bytes through and windows of 8
// MiB, are no reason against it: two processes in turns on a busy machine, medians of seven, this package beside them:
// 64 KiB 1,378 and 1,083 MB/s, 1 MiB 1,402 and 1,391, a request of 100 B 26 and 66 µs (both swing between 17 and 70),
// behind bulk 19 and 19 with a p99 of 3.7 and 5.3 ms; CPU of both processes 1.0 and 1.35 s per GB. What decided is what
// is ours to bound here: what waits is in one place with its credits, goes on over a new connection, and comes back to
// its sender; and the end of a process is seen at once.
//
// # Non-obvious
//
//   - PIDs remember what they lead to, so a node's remote is never replaced, whatever becomes of its peer.
//   - A reader remembers PIDs by id. A PID that is an alias must lead to an actor's own process, or look its target up
//     each time: protoactor looks again only where an actor has ended.
//   - A new connection of a lane is not read before the old one's reader has ended: nothing overtakes.
//   - TLS can't go on after a write that has timed out, so patience is below it (patient), and a socket is closed
//     without TLS's farewell, which can block.
//   - The lanes are open to messages as soon as they are connected, which is a little before Up: answers to a peer that
//     has seen Up first must not be lost.
package link
