package coordinator

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/go-kit/log/level"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// loadedRows is what a worker read: the snapshot's rows and those of the log, in their order.
type loadedRows struct {
	rows []record.KeyValue
	upto partition.Position
	err  error
}

const (
	readBytes     = 4 << 20
	chunkBytes    = 1 << 20
	unpackedBytes = 1 << 30
	retryAfter    = 50 * time.Millisecond
)

// attach asks the replica for what is committed from now on, and how far that goes back.
func (c *coordinator) attach() { c.send(c.replica, &messages.Attach{}) }

// load reads what was committed before the coordinator was attached.
func (c *coordinator) load(m *messages.Attached) {
	c.loaded, c.later, c.isIncomplete = false, nil, m.Incomplete
	result := &loadedRows{upto: m.To}
	c.reading = result
	c.o.System.Work(c.self, func() any {
		result.rows, result.err = read(c.o.Store, c.o.Number, m.To.Offset)
		return &actors.Task{Of: c, Do: func() {
			if result == c.reading { // else the replica has attached it again
				c.take(result)
			}
		}}
	})
}

var errNotThereYet = errors.New("the store does not show all committed records yet")

// read returns the rows of the stored snapshot and of the log from where they end: what comes before says of a row what
// is older. Where a newer snapshot takes its place meanwhile, records that this one stands for may be gone from the log
// before they were read: that is errNotThereYet.
func read(
	store partition.Store, number kafka.PartitionNumber, to kafka.Offset,
) (rows []record.KeyValue, err error) {
	end, next, err := rowsOf(store, number)
	switch {
	case err != nil:
		return nil, err
	case end > to: // a snapshot of the leader's has replaced the log, and the replica does not know yet
		return nil, errNotThereYet
	}
	err = store.Chunks(number, func(chunk []byte) error {
		rows, err = appendChunk(rows, chunk)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the snapshot's rows: %w", err)
	}
	for from := next; from < to; {
		b, err := store.Read(number, from, to, readBytes, nil)
		if err != nil {
			return nil, fmt.Errorf("read rows from offset %d: %w", from, err)
		}
		if len(b) == 0 {
			return nil, errNotThereYet
		}
		for batch, err := range record.Batches(b) {
			if err == nil {
				rows, err = appendRows(rows, batch)
			}
			if err != nil {
				return nil, fmt.Errorf("read rows from offset %d: %w", from, err)
			}
			from = batch.NextOffset()
		}
	}
	switch newer, _, err := rowsOf(store, number); {
	case err != nil:
		return nil, err
	case newer != end:
		return nil, errNotThereYet
	}
	return rows, nil
}

// rowsOf returns where the rows of the stored snapshot end, and where the log goes on.
func rowsOf(store partition.Log, number kafka.PartitionNumber) (end, next kafka.Offset, err error) {
	s, _, err := store.Chunk(number, 0)
	if err != nil {
		return 0, 0, fmt.Errorf("read the snapshot: %w", err)
	}
	return s.RowsOf()
}

func appendRows(rows []record.KeyValue, b record.Batch) ([]record.KeyValue, error) {
	for r, err := range b.Records(unpackedBytes) {
		if err != nil {
			return rows, err
		}
		rows = append(rows, record.KeyValue{Key: r.Key, Value: r.Value})
	}
	return rows, nil
}

// take makes what was read the coordinator's rows, and what was applied meanwhile.
func (c *coordinator) take(m *loadedRows) {
	c.reading = nil
	if errors.Is(m.err, errNotThereYet) {
		c.o.System.After(retryAfter, c.self, &actors.Task{Of: c, Do: func() {
			if c.reading == nil && !c.loaded { // else the replica has attached it again
				c.attach()
			}
		}})
		return
	}
	if m.err != nil {
		panic(m.err)
	}
	c.loaded, c.upto = true, m.upto
	for _, o := range c.keys {
		clear(o.rows)
	}
	c.set(m.rows)
	for _, o := range c.sorted() {
		c.forgetIfEmpty(o)
	}
	c.tellAll()
	later := c.later
	c.later = nil
	for _, m := range later {
		c.apply(m)
	}
	if c.snapshotDue {
		c.snapshotDue = false
		c.send(c.replica, &messages.Snapshot{Chunks: c.snapshot(), Upto: c.upto})
	}
	c.maybeBegin()
}

func (c *coordinator) applied(m *messages.Applied) {
	switch {
	case c.loaded:
		c.apply(m)
	case c.reading != nil:
		c.later = append(c.later, m)
	}
	c.maybeBegin()
	if c.begun && (c.sinceBytes >= c.o.SnapshotBytes || c.sinceRecords >= c.o.SnapshotRecords) {
		c.sinceBytes, c.sinceRecords = 0, 0
		c.send(c.replica, &messages.Shrink{})
	}
}

func (c *coordinator) apply(m *messages.Applied) {
	for _, b := range m.Batches {
		rows, err := appendRows(nil, b)
		if err != nil {
			panic(fmt.Errorf("the batch at offset %d: %w", b.BaseOffset(), err))
		}
		c.sinceBytes += len(b)
		c.sinceRecords += len(rows)
		c.set(rows)
		if c.o.Committed != nil {
			c.o.Committed(Committed{Rows: rows, Upto: b.NextOffset()})
		}
	}
	c.upto = m.Upto
}

// set changes the rows.
func (c *coordinator) set(rows []record.KeyValue) {
	for _, kv := range rows {
		key, ok := c.o.KeyOf(kv.Key)
		if !ok {
			level.Warn(c.o.System.Logger()).Log("msg", "a record of an unknown kind was left alone",
				"partition", c.o.Number, "key", fmt.Sprintf("%x", kv.Key))
			continue
		}
		o := c.owner(key)
		if kv.Value == nil {
			delete(o.rows, string(kv.Key))
			c.forgetIfEmpty(o)
			continue
		}
		o.rows[string(kv.Key)] = kv.Value
	}
}

// tellAll tells every row.
func (c *coordinator) tellAll() {
	if c.o.Committed == nil || !c.loaded {
		return
	}
	var all []record.KeyValue
	for _, o := range c.sorted() {
		all = append(all, sortedRows(o.rows)...)
	}
	c.o.Committed(Committed{Rows: all, Whole: true, Upto: c.upto.Offset, Incomplete: c.isIncomplete})
}

// snapshot writes the rows as chunks: each a sequence of keys and values, each led by its length.
func (c *coordinator) snapshot() [][]byte {
	chunks := [][]byte{{}}
	for _, o := range c.sorted() {
		for _, kv := range sortedRows(o.rows) {
			last := chunks[len(chunks)-1]
			if len(last) > chunkBytes {
				last = nil
				chunks = append(chunks, nil)
			}
			for _, field := range [][]byte{kv.Key, kv.Value} {
				last = append(binary.AppendUvarint(last, uint64(len(field))), field...)
			}
			chunks[len(chunks)-1] = last
		}
	}
	return chunks
}

var errTorn = errors.New("a chunk ends in the middle of a row")

func appendChunk(rows []record.KeyValue, chunk []byte) ([]record.KeyValue, error) {
	for len(chunk) > 0 {
		var row record.KeyValue
		for _, field := range []*[]byte{&row.Key, &row.Value} {
			n, size := binary.Uvarint(chunk)
			if size <= 0 || n > uint64(len(chunk)-size) {
				return nil, errTorn
			}
			end := size + int(n)
			*field, chunk = chunk[size:end:end], chunk[end:]
		}
		rows = append(rows, row)
	}
	return rows, nil
}
