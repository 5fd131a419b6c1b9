package replica

import (
	"errors"
	"slices"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A shelf is a reader that holds batches of one partition, and no index.
type shelf struct {
	partition.Reader
	batches []record.Batch
}

func (s *shelf) SeekTimestamp(_ kafka.PartitionNumber, from, _ kafka.Offset, _ int64) (kafka.Offset, error) {
	return from, nil
}

func (s *shelf) Read(_ kafka.PartitionNumber, from, to kafka.Offset, _ int, dst []byte) ([]byte, error) {
	for _, b := range s.batches {
		if b.NextOffset() > from && b.BaseOffset() < to {
			return append(dst, b...), nil // one at a time
		}
	}
	return dst, nil
}

func (s *shelf) add(t *testing.T, codec record.Codec, timestamps ...int64) {
	t.Helper()
	w := record.Builder{Codec: codec}
	for _, at := range timestamps {
		w.Add(record.Record{Timestamp: at})
	}
	b, err := w.Build()
	if err != nil {
		t.Fatal(err)
	}
	var base kafka.Offset
	if n := len(s.batches); n > 0 {
		base = s.batches[n-1].NextOffset()
	}
	b.Stamp(base, 1)
	s.batches = append(s.batches, b)
}

func TestSearch(t *testing.T) {
	s := &shelf{}
	s.add(t, record.None, 900, 100, 300) // offset 0
	s.add(t, record.Gzip, 200, 300, 150) // offset 3
	s.add(t, record.None, 250)           // offset 6
	for _, c := range []struct {
		name   string
		lookup partition.Lookup
		want   kafka.Offset
	}{
		{"the first that is late enough", partition.Lookup{From: 1, To: 7, Timestamp: 200}, 2},
		{"none is late enough", partition.Lookup{From: 1, To: 7, Timestamp: 301}, -1},
		{"the largest, first of two", partition.Lookup{From: 1, To: 7, Largest: true}, 2},
		{"the largest after the start", partition.Lookup{From: 3, To: 6, Largest: true}, 4},
		{
			"the largest is not enough",
			partition.Lookup{
				From: 5, To: 6, Largest: true, Timestamp: 250, Then: &partition.Lookup{From: 6, To: 7, Timestamp: 250},
			}, 6,
		},
		{"nothing is left", partition.Lookup{From: 5, To: 6, Largest: true, Timestamp: 250}, -1},
	} {
		t.Run(c.name, func(t *testing.T) {
			found, err := search(s, c.lookup)
			if err != nil || found.Offset != c.want {
				t.Errorf("found %+v, %v; want offset %d", found, err, c.want)
			}
		})
	}
}

// What a replica said may be read can be gone by the time at which the store is read. The client is told why, by
// whoever knows it; and damaged bytes are an error of their own.
func TestColdReadOfWhatIsGone(t *testing.T) {
	st, r := leading(t)
	until := untilOn(t, st)
	system := r.o.System
	var heard *messages.Reply
	client, err := system.Spawn(nil, actors.Kind{Name: "client"}, "client", func() actor.Actor {
		return actor.ReceiveFunc(func(ctx actor.Context) {
			if m, ok := ctx.Message().(*messages.Reply); ok {
				heard = m
			}
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	to := messages.ReplyTo{PID: client, Slot: 1}
	store := &shelf{}
	reader := &Reader{System: system, Store: store, Router: topology.NewRouter()}
	read := func(want error) *partition.Fetched {
		t.Helper()
		heard = nil
		cold := partition.ColdRead{Partition: 5, To: 3, MaxBytes: 1000}
		reader.Read(r.self, &messages.ReadCold{ColdRead: cold, Reply: to})
		until("an answer", func() bool { return heard != nil })
		if !errors.Is(heard.Err, want) {
			t.Fatalf("%v, want %v", heard.Err, want)
		}
		f, _ := heard.Value.(*partition.Fetched)
		return f
	}
	store.add(t, record.None, 1, 2, 3)
	if f := read(nil); len(f.Batches) != 1 || f.Batches[0].BaseOffset() != 0 {
		t.Errorf("read %+v", f)
	}
	r.o.Reader, heard = reader, nil
	cold := partition.ColdRead{Partition: 5, To: 3, MaxBytes: 1000}
	system.Root().Send(r.self, &messages.ReadCold{ColdRead: cold, Reply: to}) // from another node
	until("the replica has it read", func() bool { return heard != nil })
	if f, ok := heard.Value.(*partition.Fetched); !ok || len(f.Batches) != 1 {
		t.Errorf("read %+v, %v", heard.Value, heard.Err)
	}
	whole := store.batches[0]
	store.batches[0] = slices.Clone(whole)
	clear(store.batches[0][8:12]) // no batch has a length of 0
	read(kerr.KafkaStorageError)
	store.batches[0] = whole

	system.Root().Send(r.self, messages.Ask(partition.Produce{Batch: whole, Acks: kafka.AcksAll}, to))
	until("the records are there", func() bool { return r.high.Load() == 3 })
	system.Root().Send(r.self, messages.Ask(partition.DeleteRecords{Before: 3}, to))
	until("they are deleted", func() bool {
		_, deleted := heard.Value.(*partition.LogStart)
		return deleted
	})
	store.batches = nil
	read(kerr.OffsetOutOfRange)
	system.Root().Stop(r.self)
	read(kerr.NotLeaderForPartition)
}
