package logstoretest

import (
	"math/rand/v2"
	"testing"

	"troupe/partition"
	"troupe/partition/kafka"
)

func TestMemoryConforms(t *testing.T) {
	Conformance(t, func(*testing.T) *Harness {
		m := inline{NewMemory(func(func()) {})}
		return &Harness{Store: m, FailSync: func() { m.FailAfter = 1 }, Damage: m.Damage}
	})
}

// inline is a Memory that syncs before Append returns to its caller, so that a test can wait for it.
type inline struct{ *Memory }

func (m inline) Append(w *partition.Write) { m.Memory.Append(w); m.sync() }
func (m inline) Drop(p kafka.PartitionNumber, done func(error)) {
	m.Memory.Drop(p, done)
	m.sync()
}

func TestMemoryCrashes(t *testing.T) {
	for seed := range 60 {
		Crashes(t, uint64(seed), memoryCrasher)
	}
}

func TestMemoryLosesUnsyncedWrites(t *testing.T) { Unsynced(t, memoryCrasher) }

func memoryCrasher(*testing.T) *Crasher { return crasherOf(NewMemory(func(func()) {})) }

func crasherOf(m *Memory) *Crasher {
	return &Crasher{
		Store:  m,
		Settle: m.sync,
		Crash:  func(r *rand.Rand) (*Crasher, error) { return crasherOf(m.Crash(r, func(func()) {})), nil },
	}
}
