package recordlog

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A Position is where a frame begins in the log, in bytes. No frame lies at 0.
type Position uint64

const generationShift = 56

// Generation is 0 for the log proper, and higher for copies.
func (p Position) Generation() int { return int(p >> generationShift) }

// A Kind says what a frame holds.
type Kind uint8

// The kinds of frames, with the fields that they use beside Partition. The numbers are on disks.
const (
	syncPoint Kind = iota + 1 // Index: the position up to which the log was synced

	// Entries of a partition, in the order of consensus.Kind: Index, Term and Data. Commit, where not 0, is the
	// partition's new commit index.
	Empty
	Batch
	Command
	Reconfigure

	HardState // Data
	Snapshot  // Index, Term, and the state as Data
	Reset     // a Snapshot that voids the entries above it, too
	Chunk     // Data: the next chunk of the snapshot in the same write
	Drop      // everything of the partition is void
	Identity  // Data: whose the folder is
	Moved     // Data: where entries lie that were copied. Index is the last of them, and Commit its former position.

	roster // Data: whose the writes are that begin from the position in Index on (roster.go)
)

// IsEntry tells whether a frame of this kind is an entry of a partition's log.
func (k Kind) IsEntry() bool { return Empty <= k && k <= Reconfigure }

// A Frame is one thing in the log. On the disk it is a header, the data, and zeros up to a multiple of 8 bytes. The
// numbers are little-endian:
//
//	0  checksum u32, CRC-32C     8  partition u32                 16  index u64
//	4  length of the data u32   12  kind u8, is last u8, 0 u16    24  term u64       32  commit u64
type Frame struct {
	Kind                Kind
	Partition           kafka.PartitionNumber
	Index, Term, Commit uint64
	Data                []byte
	// Position is set by whoever writes or reads the frame.
	Position Position
}

const (
	headerBytes = 40
	alignment   = 8
)

// ErrDamaged is the cause of errors about bytes that are not what was written, on a disk that works.
var ErrDamaged = errors.New("the data is damaged")

// A Place is where a frame lies, and how long its data is.
type Place struct {
	Position  Position
	DataBytes int
}

// Place returns where the frame lies.
func (f *Frame) Place() Place { return Place{f.Position, len(f.Data)} }

// Bytes is how much of its file the frame takes.
func (p Place) Bytes() int64 { return roundUp(headerBytes+int64(p.DataBytes), alignment) }

// End is the position after the frame.
func (p Place) End() Position { return p.Position + Position(p.Bytes()) }

func roundUp(n, to int64) int64 { return (n + to - 1) / to * to }

// RecordBatch returns the frame's data where that is one whole record batch, and else nil.
func (f *Frame) RecordBatch() record.Batch {
	if b := record.Batch(f.Data); f.Kind == Batch && len(b) >= record.HeaderSize && b.Size() == len(b) {
		return b
	}
	return nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// encode writes the header of a frame that has its position. isLast says that the frame ends its write.
func (f *Frame) encode(header *[headerBytes]byte, seed uint32, isLast bool) {
	binary.LittleEndian.PutUint32(header[4:], uint32(len(f.Data)))
	binary.LittleEndian.PutUint32(header[8:], uint32(f.Partition))
	binary.LittleEndian.PutUint32(header[12:], uint32(f.Kind))
	if isLast {
		header[13] = 1
	}
	binary.LittleEndian.PutUint64(header[16:], f.Index)
	binary.LittleEndian.PutUint64(header[24:], f.Term)
	binary.LittleEndian.PutUint64(header[32:], f.Commit)
	binary.LittleEndian.PutUint32(header[0:], f.checksum(header[:], seed))
}

func (f *Frame) checksum(header []byte, seed uint32) uint32 {
	covered := f.Data
	if b := f.RecordBatch(); b != nil && !b.IsControl() { // a start reads the record of a marker
		covered = covered[:record.HeaderSize]
	}
	sum := crc32.Update(seed^uint32(f.Position), castagnoli, header[4:headerBytes])
	return crc32.Update(sum, castagnoli, covered)
}

// dataBytes is the length that a header announces, which nothing has verified yet.
func dataBytes(header []byte) int { return int(binary.LittleEndian.Uint32(header[4:])) }

// isLast tells whether a header is that of a write's last frame.
func isLast(header []byte) bool { return header[13] == 1 }

// decode returns the frame that b begins with, whose data is a part of b. ok is false where the frame's checksum does
// not fit. The records of a batch are not looked at.
func decode(b []byte, at Position, seed uint32) (f Frame, ok bool) {
	n := dataBytes(b)
	if n < 0 || n > len(b)-headerBytes || b[12] == 0 {
		return f, false
	}
	f = Frame{
		Kind: Kind(b[12]), Partition: kafka.PartitionNumber(binary.LittleEndian.Uint32(b[8:])),
		Index: binary.LittleEndian.Uint64(b[16:]), Term: binary.LittleEndian.Uint64(b[24:]),
		Commit: binary.LittleEndian.Uint64(b[32:]), Data: b[headerBytes : headerBytes+n : headerBytes+n], Position: at,
	}
	return f, f.checksum(b, seed) == binary.LittleEndian.Uint32(b)
}

// HasDamagedRecords tells whether the frame is a record batch whose own checksum does not fit.
func (f *Frame) HasDamagedRecords() bool {
	batch := f.RecordBatch()
	return batch != nil && batch.CRC() != batch.ComputeCRC()
}
