// Package wire is how the messages that cross nodes stand on the wire. What has no kind can't leave its node.
//
//	link ── actors/messages ──► Codec.Encode ──► kind, lane, bytes ──► link ──► Codec.Decode ──► actors/messages
//
// A message is a block, its head, which is led by its length, and behind it the large byte slices whose lengths the
// head says. Structs in a list and the bodies and values of requests and answers are blocks as well. A message gets a
// new field at the end of its block, read only where there is more: an older reader leaves alone what it does not know,
// a newer one takes what is not there as zero. What a message has from its beginning must be there. Kinds are numbers
// that never change and are never used again.
//
// Messages have their kinds in one table (kinds), and so has every body, value and answer in them (values). Record
// batches are not copied on the way: they go out from where they are, and come in as parts of what was read.
//
// A question without a reply address is refused, except a Produce with acks=0.
//
// It imports actors/messages and what lies below it.
package wire
