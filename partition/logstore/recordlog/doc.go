// Package recordlog is the files in which a node keeps the entries of all its partitions: checksummed frames, written
// one after the other. It knows where a frame lies and whether it is whole. What frames mean, and which of them are
// still needed, is the matter of partition/logstore.
//
//	Writer.Append ──► aligned buffer ──► Writer.Flush ──► file ──► Writer.Sync
//	Log.Read ◄── a frame at a known Position          Log.Scan ◄── all writes from a Position on, at a start
//
// # Positions and files
//
// A Position counts the bytes of the log. A file is named for the position of its first byte, as Kafka names a segment
// for its first offset, and for a random seed. A file begins 8 positions after the end of the one before it, so the
// name of a file says where its predecessor ends.
//
// The top byte of a position is its generation. Generation 0 is the log proper: every write goes there, in order, and
// Scan replays it. Later generations hold copies of entries, which are only read by position.
//
// A file that is freed becomes a spare, of which there are at most two, and is renamed when it is used again. A synced
// write to blocks that were written before costs about half of one to blocks that are only allocated. So a new spare
// can be filled with zeros ahead (Log.FillSpare), and small writes move to it early (Writer.ExpectSmall).
//
// # Crashes
//
// A write is a list of frames that counts as a whole or not at all. It never spans files. A file is synced before the
// next one begins, and each process begins a file of its own. So only the newest file can have a torn tail, and what a
// crash has left there is never written over, nor taken for the continuation of later frames.
//
// Sync points tell a torn tail from damage. A sync point is a frame that says how far the log was synced when it was
// written. A bad frame is damage where a later sync point says that it was synced. Damage in the very last writes looks
// like a torn tail, until the next write or Writer.Seal.
//
// Rosters tell whom damage has hurt. A roster is a frame that names the partitions of the writes before it, and where
// each begins. One is written every 16 KiB, and each write stands in two. So Scan knows whose write it can't read, and
// where the next one is. A file ends with one more. Scan does not know that for the writes after the last roster, nor
// where damage takes both rosters.
//
// # Non-obvious
//
//   - A frame's checksum is seeded with its file's seed and its position. So the old frames of a reused file are not
//     valid, and a client can't hide a valid frame in a record.
//   - Of a record batch that checksum covers only the header. That holds the batch's own checksum, which covers
//     the records and was verified when the batch arrived. So records are not passed over a second time on their way
//     in. A transaction's marker is covered whole.
//   - On Linux files are written with O_DIRECT where the file system allows it: filling the page cache costs more CPU
//     than all else on the way of a record. Without O_DIRECT the same whole blocks go through the page cache.
//     So do the files that a reader is about to want (Log.NoteReader, Writer.CacheNext). A file is written in one way
//     from start to end.
//   - The last block of a file is written again with each flush, until it is full. The bytes that it had stay the same.
//
// It imports partition/kafka and partition/record. It does I/O, and starts no goroutine.
package recordlog
