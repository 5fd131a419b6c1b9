package actors

import (
	"math/bits"
	"sync"
)

// Buffers are pooled in sizes of 2^n bytes and a quarter more, so that one of a round size has room for headers.
const (
	bufferShiftMin = 16
	bufferShiftMax = 24
)

var buffers [bufferShiftMax + 1]sync.Pool // of *[]byte

func bytesOfShift(shift int) int { return 5 << shift / 4 }

// BufferBytes is the capacity of what TakeBuffer returns for n bytes; 0 where that is nil.
func BufferBytes(n int) int {
	if n < 1<<bufferShiftMin || n > 1<<bufferShiftMax {
		return 0
	}
	return bytesOfShift(bits.Len(uint(n - 1)))
}

// TakeBuffer returns an empty slice with room for at least n bytes, whose memory may hold anything. It is nil where n
// is too small or too large for a pool to pay. New memory has to be cleared and mapped, and is not in the processor's
// cache: that costs about as much as to fill it from the page cache.
func TakeBuffer(n int) []byte {
	if BufferBytes(n) == 0 {
		return nil
	}
	shift := bits.Len(uint(n - 1))
	if b, ok := buffers[shift].Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return make([]byte, 0, bytesOfShift(shift))
}

// GiveBuffer hands back what TakeBuffer has returned, once nobody refers to its bytes. Nobody has to: a buffer that is
// not given back is garbage like any other.
func GiveBuffer(b []byte) {
	shift := bits.Len(uint(cap(b))) - 1
	if bufferShiftMin <= shift && shift <= bufferShiftMax && cap(b) == bytesOfShift(shift) {
		buffers[shift].Put(&b)
	}
}
