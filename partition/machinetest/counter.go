// Package machinetest has a small partition.Machine as an example of how one is added: this package, and one row in the
// table of a node (coordinator.Kind; the table is actors/cluster/machines.go, and a test adds the row). The whole
// recipe is in actors/coordinator/doc.go.
package machinetest

import (
	"encoding/json"
	"fmt"
	"time"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// Count asks a counter to count one more. Answer: *Counted.
type Count struct{}

// Counted answers Count.
type Counted struct {
	Count int
	End   kafka.Offset // of the partition's log, when that was counted or later
}

// A Counter counts for its key, and asks a partition for the end of its log each time.
type Counter struct {
	key     string
	of      kafka.PartitionNumber
	row     row
	waiting []partition.Ticket // until the partition has answered
	again   time.Time          // when it is asked again, because it did not
}

// A row is what a counter records. A counter that is Asking goes on with that after a restart.
type row struct {
	Counted
	Asking bool
}

var _ partition.Machine = (*Counter)(nil)

// pause is the time after which a partition that did not answer is asked again.
const pause = 100 * time.Millisecond

// NewCounter returns the counter of a key, to be restored.
func NewCounter(key string, of kafka.PartitionNumber) *Counter { return &Counter{key: key, of: of} }

// KeyOf returns the key that a record belongs to: it is the record's own.
func KeyOf(recordKey []byte) (key string, ok bool) { return string(recordKey), true }

// Restore takes over the only row.
func (c *Counter) Restore(_ time.Time, rows []record.KeyValue) (out partition.Outcome, err error) {
	if len(rows) > 0 {
		err = json.Unmarshal(rows[0].Value, &c.row)
	}
	if c.row.Asking {
		c.ask(&out)
	}
	return out, err
}

// Handle counts, and keeps the answer until the partition has given its own.
func (c *Counter) Handle(_ time.Time, r *partition.Request) (out partition.Outcome) {
	if _, ok := r.Body.(*Count); !ok {
		out.Replies = []partition.Reply{{Ticket: r.Ticket, Err: fmt.Errorf("a counter serves no %T", r.Body)}}
		return out
	}
	c.waiting = append(c.waiting, r.Ticket)
	c.row.Count++
	c.row.Asking = true
	c.write(&out)
	c.ask(&out)
	return out
}

// Answered takes the partition's answer. Only that to the newest question counts, by which all are answered.
func (c *Counter) Answered(now time.Time, ask uint64, response any, err error) (out partition.Outcome) {
	switch {
	case ask != uint64(c.row.Count):
	case err != nil:
		c.again = now.Add(pause)
	default:
		c.row.End, c.row.Asking = response.(*partition.ListedOffset).Offset, false
		c.write(&out)
		for _, t := range c.waiting {
			out.Replies = append(out.Replies, partition.Reply{Ticket: t, Response: new(c.row.Counted)})
		}
		c.waiting = nil
	}
	return out
}

// Tick asks again.
func (c *Counter) Tick(time.Time) (out partition.Outcome) {
	c.ask(&out)
	return out
}

// Deadline is when the partition is to be asked again.
func (c *Counter) Deadline() time.Time { return c.again }

// MetadataChanged does nothing: a counter goes by no metadata.
func (c *Counter) MetadataChanged(time.Time, partition.Cluster) (out partition.Outcome) { return out }

// Idle tells whether nothing is asked: the row has the rest.
func (c *Counter) Idle() bool { return !c.row.Asking }

func (c *Counter) write(out *partition.Outcome) {
	value, err := json.Marshal(c.row)
	if err != nil {
		panic(err) // there is nothing in it that JSON does not have
	}
	out.Records = []record.KeyValue{{Key: []byte(c.key), Value: value}}
}

func (c *Counter) ask(out *partition.Outcome) {
	c.again = time.Time{}
	question := &partition.ListOffsets{Timestamp: partition.Latest, LeaderEpoch: kafka.NoEpoch}
	out.Asks = []partition.Ask{{ID: uint64(c.row.Count), Partition: c.of, Body: question}}
}
