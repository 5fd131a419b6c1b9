// Package actors is the ground that troupe's actors stand on: protoactor-go behind five seams. It knows nothing of
// brokers.
//
// A System owns the actors of one node. Spawn makes one under a parent, with a kind and a name; the path of names is
// its id, led by the node's incarnation, because ids come back after a process restart. What an actor gets from outside
// goes through the System:
//
//	time        Clock, After: a timer is a message; Clocks, for what goes by the time of day
//	mailbox     one for all actors; it hands a Batching actor its whole backlog as one *Batch
//	other nodes actor.ProcessRegistry's address resolver, with Options.Address
//	storage     an interface of the packages above; what blocks goes through Work and comes back as a message
//	randomness  Rand
//
// A Task is a function that an actor runs later, when a timer is due or work is done. It belongs to the actor's
// incarnation that made it: after a panic the next incarnation drops it.
//
// What the node's clients take of its memory is counted in Credits. A question to an actor that is not there is
// answered (Undeliverable). Which actors there are, who spawns whom and who sends what to whom is the business of the
// packages above: for a node it stands in actors/cluster.
//
// What is read from the store for a client lies in a pooled buffer (TakeBuffer). It travels as partition.Fetched.Buffer
// and api.Request.Buffers, and the connection's writer gives it back. The frame of a produce request may lie in one
// too, which the connection's reader gives back. The pool is the process's, not a System's.
//
// Time is measured by the node's own clock. Its date is another matter: a machine may have started with one that is
// years off. Clocks compares it with what the peers' clocks say, so that what is deleted when it is old does not go by
// one node.
//
// With Options.Stepper all of that runs in one thread, in an order that a seed decides, in simulated time: the
// simulator runs the very actors that production runs. Therefore no actor uses go, time.Now, math/rand, net or os by
// itself.
//
// An actor that panics is restarted by its parent's strategy: at once, or after the least pause of its kind, then after
// a growing one; past its budget it is stopped, stays in Tree as failed, and everybody else goes on. A fault that the
// node can't live with is a message, never an escalated panic.
//
// # Non-obvious
//
//   - Of a Batch, the message that panicked is lost, and only that: the new incarnation gets the rest first.
//   - A panic in the handler of Stopping, Stopped or Restarting, and of what comes while children end, is caught: it
//     would leave an actor that nobody can stop. An actor that was told to stop is not restarted, whenever it has
//     panicked.
//   - protoactor's Stop drops the mailbox without a word: ours answers for what was in it.
//   - A PID is known before Started is posted, and before its mailbox knows whom it serves; what comes in that moment
//     waits for Started.
//   - protoactor's strategies, ReceiveTimeout, Future and Stash are not used: they read the wall clock, race, or
//     reorder.
//   - At most a fixed number of actors have a turn at once, and one that has always more to do lets others in. Those
//     that may wait for the disk take no place from others, and those of prompt kinds, such as a link's, wait for
//     nobody.
//   - A *Batch belongs to the mailbox; it is not valid after Receive returned.
package actors
