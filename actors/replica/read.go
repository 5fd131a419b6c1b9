package replica

import (
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"slices"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/go-kit/log/level"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// A Reader reads from the store what the partitions of a node don't have in memory. The bytes go from its workers to
// who asked, without a replica in between. It is safe for use by all replicas and sessions at once.
type Reader struct {
	System *actors.System
	Store  partition.Reader
	Router *topology.Router // knows what partitions are called
	// Answers are the node's credits for what is read into answers; nil: without a limit.
	Answers *actors.Credits
}

// Read reads a stretch of the log with which a replica of this node has answered a fetch. What lies below the high
// watermark can't change meanwhile, but it can be gone: deleted by retention, or with the replica. Then the replica
// is asked again, and answers in the reader's place. One that has left the node answers that it does not lead.
func (r *Reader) Read(replica *actor.PID, m *messages.ReadCold) {
	r.work(m.Partition, m.Reply, func() (any, error) {
		if r.Answers != nil {
			// While clients are slow to read what was read before, nothing is added to it.
			r.Answers.Await(m.MaxBytes, nil)
			defer r.Answers.Give(m.MaxBytes) // the session takes what the answer really has
		}
		b, aborted, err := r.read(&m.ColdRead, actors.TakeBuffer(m.MaxBytes))
		if err != nil {
			return nil, err
		}
		if large := b; len(b) < cap(b)/4*3 { // an answer's credits count its bytes, and not the room behind them
			b = slices.Clone(b)
			actors.GiveBuffer(large)
		}
		f := &partition.Fetched{
			Buffer: b, Aborted: aborted, DivergingEpoch: kafka.NoEpoch, DivergingEnd: kafka.NoOffset,
		}
		for batch, err := range record.Batches(b) {
			if err != nil {
				return nil, err
			}
			f.Batches = append(f.Batches, batch)
		}
		if len(f.Batches) > 0 && f.Batches[0].BaseOffset() <= m.From {
			return f, nil
		}
		r.System.Root().Send(replica, messages.Ask(partition.Fetch{
			Offset: m.From, MaxBytes: m.MaxBytes, Isolation: m.Isolation, AnyReplica: true,
			LeaderEpoch: kafka.NoEpoch, LastFetchedEpoch: kafka.NoEpoch,
		}, m.Reply))
		return nil, nil
	})
}

func (r *Reader) read(c *partition.ColdRead, dst []byte) ([]byte, []partition.AbortedTransaction, error) {
	if c.Isolation == kafka.ReadCommitted {
		return r.Store.ReadCommitted(c.Partition, c.From, c.To, c.MaxBytes, dst)
	}
	dst, err := r.Store.Read(c.Partition, c.From, c.To, c.MaxBytes, dst)
	return dst, nil, err
}

// searchBytes is how much is read at once in search of a timestamp.
const searchBytes = 256 << 10

// lookUp finds the first record with a timestamp.
func (r *Reader) lookUp(l partition.Lookup, to messages.ReplyTo) {
	r.work(l.Partition, to, func() (any, error) { return search(r.Store, l) })
}

// work has a worker answer, unless there is neither a value nor an error. Bytes that can't be read or don't add up are
// an error that names the place. So is a panic.
func (r *Reader) work(number kafka.PartitionNumber, to messages.ReplyTo, f func() (any, error)) {
	r.System.Work(to.PID, func() any {
		value, err := guarded(f)
		switch {
		case err != nil:
			return &messages.Reply{Slot: to.Slot, Err: r.unread(number, err)}
		case value == nil:
			return nil
		}
		return &messages.Reply{Slot: to.Slot, Value: value}
	})
}

// unread returns what a client is told of a read that has failed. It asks again after KAFKA_STORAGE_ERROR, and by then
// a damaged entry may be mended. Where no other replica has a copy it gets CORRUPT_MESSAGE, which its application sees.
func (r *Reader) unread(number kafka.PartitionNumber, err error) error {
	image := r.Router.View().Image
	name, isKnown := image.NameOf(number)
	level.Error(r.System.Logger()).Log("msg", "can't read the log", "partition", name, "number", number, "err", err)
	if isKnown && errors.As(err, new(*partition.Damage)) {
		if p := image.Partition(name); len(p.Replicas)-len(p.Adding) == 1 { // a new replica has nothing to give
			return kerr.CorruptMessage
		}
	}
	return kerr.KafkaStorageError
}

// guarded makes an error of a panic.
func guarded[T any](f func() (T, error)) (value T, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return f()
}

// search looks for the record that a lookup wants.
func search(store partition.Reader, l partition.Lookup) (found *partition.ListedOffset, err error) {
	none := &partition.ListedOffset{Offset: kafka.NoOffset, Timestamp: -1, LeaderEpoch: kafka.NoEpoch}
	if l.Largest {
		if found, err = largest(store, l); found != nil || err != nil {
			return found, err
		}
		if l.Then == nil {
			return none, nil
		}
		l = *l.Then
	}
	from, err := store.SeekTimestamp(l.Partition, l.From, l.To, l.Timestamp)
	if err != nil {
		return nil, err
	}
	for b, err := range stretch(store, l.Partition, from, l.To) {
		if err != nil {
			return nil, err
		}
		if found, err := first(b, l); found != nil || err != nil {
			return found, err
		}
	}
	return none, nil
}

// largest reads a stretch through. Batches that can't have what is wanted are not unpacked.
func largest(store partition.Reader, l partition.Lookup) (best *partition.ListedOffset, err error) {
	least := l.Timestamp
	for b, err := range stretch(store, l.Partition, l.From, l.To) {
		if err != nil {
			return nil, err
		}
		if b.MaxTimestamp() < least {
			continue
		}
		err := b.Timestamps(unpackedBytesMax, func(o kafka.Offset, timestamp int64) bool {
			if o >= l.From && timestamp >= least {
				best = &partition.ListedOffset{Offset: o, Timestamp: timestamp, LeaderEpoch: b.LeaderEpoch()}
				least = timestamp + 1
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return best, nil
}

// stretch walks over the batches of [from, to), which live until the next one.
func stretch(store partition.Reader, p kafka.PartitionNumber, from, to kafka.Offset) iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		var buffer []byte
		var err error
		for from < to {
			if buffer, err = store.Read(p, from, to, searchBytes, buffer[:0]); err != nil {
				yield(nil, err)
				return
			}
			if len(buffer) == 0 {
				return
			}
			for b, broken := range record.Batches(buffer) {
				if !yield(b, broken) || broken != nil {
					return
				}
				from = b.NextOffset()
			}
		}
	}
}

// unpackedBytesMax bounds what one batch may unpack to while it is searched; more than when it was appended.
const unpackedBytesMax = 1 << 30

// first returns the first record of a batch that a lookup may mean.
func first(b record.Batch, l partition.Lookup) (found *partition.ListedOffset, err error) {
	if b.MaxTimestamp() < l.Timestamp {
		return nil, nil
	}
	err = b.Timestamps(unpackedBytesMax, func(o kafka.Offset, timestamp int64) bool {
		if o >= l.From && timestamp >= l.Timestamp {
			found = &partition.ListedOffset{Offset: o, Timestamp: timestamp, LeaderEpoch: b.LeaderEpoch()}
		}
		return found == nil
	})
	return found, err
}
