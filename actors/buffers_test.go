package actors

import "testing"

// A buffer has the room that was asked for, whatever was given back before: also buffers that were never taken.
func TestBuffers(t *testing.T) {
	for _, n := range []int{1 << 16, 1<<16 + 1, 100_000, 1 << 20, 1<<20 + 1, 1 << 24} {
		for _, given := range []int{0, 1 << 16, 1<<20 - 1, 1 << 20, 1 << 25} {
			GiveBuffer(make([]byte, given))
		}
		for range 3 {
			b := TakeBuffer(n)
			if len(b) != 0 || cap(b) < n+n/4 || cap(b) > 3*n {
				t.Fatalf("for %d bytes there are %d of %d", n, len(b), cap(b))
			}
			GiveBuffer(append(b, 1))
		}
	}
	for _, n := range []int{-1, 0, 1<<16 - 1, 1<<24 + 1} {
		if b := TakeBuffer(n); b != nil {
			t.Errorf("for %d bytes there are %d", n, cap(b))
		}
	}
}
