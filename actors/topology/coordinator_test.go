package topology

import (
	"math"
	"testing"
	"unicode/utf16"
)

// Groups are on the partition that Kafka would have them on. The expected values are from Java's String.hashCode.
func TestPartitionOfAGroupIsJavas(t *testing.T) {
	for key, want := range map[string]int32{
		"": 0, "a": 47, "hello": 22, "console-consumer-1": 24, "größe": 7, "𝄞": 44, "polygenelubricants": 0,
	} {
		if got := PartitionFor(key, 50); got != want {
			t.Errorf("%q is on partition %d, want %d", key, got, want)
		}
	}
}

// Wherever in a key its letters of ASCII end, the hash is that of Java's UTF-16.
func TestPartitionForMixedKeys(t *testing.T) {
	const letters, partitions = "billing-of-the-orders", math.MaxInt32
	for n := range len(letters) {
		for _, other := range []string{"", "é", "€", "😀"} {
			key, h := letters[:n]+other+letters[:n], int32(0)
			for _, unit := range utf16.Encode([]rune(key)) {
				h = 31*h + int32(unit)
			}
			if got := PartitionFor(key, partitions); got != max(h, -h) {
				t.Errorf("%q: %d, want %d", key, got, max(h, -h))
			}
		}
	}
}
