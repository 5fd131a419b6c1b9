// Package session is the connections of Kafka's clients: the listener, and one supervised actor for each connection.
//
//	socket ──► reader: frame, decoded request ──► session actor ──► api.Calls
//	socket ◄── writer ◄── answers in the order of the requests ◄────────┘
//
// A connection has two goroutines, because a socket blocks: the reader cuts frames and decodes them, the writer writes
// what is answered. Both are this package's seam to the network; the actor between them sees messages and a Conn. Many
// requests of a connection are in flight; their answers leave in the order in which they came.
//
// Memory is bounded where it comes in. A reader stops reading when its connection has too many requests or bytes in
// flight; after a second of that the fetches among them wait no longer. What the connections take together are credits
// (actors.Credits) of these kinds, by stage:
//
//	reading    the buffer of a request of which 64 KiB have come; it grows as bytes arrive, so a client that
//	           announces much and sends little takes little
//	finishing  all the rest of a buffer that has to grow when there are no reading credits left
//	requests   what a whole request takes until it is answered, or waits for other clients; that is known before it is
//	           decoded (api.Request.Weight)
//	heavy      the same for small requests that weigh more than 128 KiB
//	waiting    what a request takes while it waits for records, or for other members of its group
//	answers    what is read from the store for an answer, and every finished answer until it is written
//
// A request that waits for one stage holds nothing of that stage or a later one, so that requests can't deadlock. The
// first four have half of queued.max.request.bytes each, and waiting has all of it. The limit of answers comes with
// api.Env. No request waits for waiting credits. Without them a connection's fetches may still wait for about 60
// partitions together. Any other is answered at once with what there is; where that is nothing, its connection is
// muted for 50 ms.
//
// Only a read from the store waits for answer credits. Any other answer is made at once and takes its credits
// afterwards, even beyond the limit. So the limit does not bound answers that clients do not read: only the limits of
// each connection do, and the cutting of stalled connections.
//
// A small request has at most 64 KiB, which name no more than about a thousand things. To read it takes no credits, and
// it never waits for large ones. Up to 128 KiB of weight, about 60 things, it waits for no other connection. While
// there are no credits for requests, each connection may still have one of these served, and further ones while it
// holds less than 64 KiB. Heavier small requests wait for each other: a thousand connections would take gigabytes.
//
// While the reading, finishing or answer credits are out, the listener cuts every connection that holds some of them
// and has stalled (Listener.cutStalled): its client sends the request, or reads the answers, at a trickle or not at
// all. With a stalled request go those that have waited as long for finishing credits. A connection that holds next to
// nothing of the answers' memory is left alone.
//
// The batches of a request for many partitions are copied out of it. Such requests of 64 KiB to 2 MiB are read into
// pooled buffers (api.Decoder.WillCopy), which saves a twelfth of the CPU at full speed. A frame that is mostly one
// batch becomes that batch, and is not pooled. That would save an eighth at most, and tail, raft, links and fetches
// would all have to count references: one wrong count would change records that are acknowledged.
//
// A frame that can't be understood ends the connection with one line in the log that says why, and so does a client
// that shuts down its side: what came before is answered first. A panic while a request is served, or read, ends that
// session; it is not restarted, because the client opens another one.
//
// It imports actors/api and what lies below it.
package session
