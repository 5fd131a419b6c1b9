package supervisor_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors"
	"troupe/partition/record"
	"troupe/supervisor"
	"troupe/supervisor/troupetest"
)

const coldRecordBytes = 500_000

// coldNode starts a node with two partitions, of which nothing is in memory. Each has so many records, all of whose
// bytes are 'a' in the first, and 'b' in the second.
func coldNode(t *testing.T, records int) *supervisor.Node {
	dir := "data.dir=" + t.TempDir()
	n := troupetest.Start(t, dir)
	c := client(t, n, byHand(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if _, err := kadm.NewClient(c).CreateTopic(testContext(t), 2, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	for i := range 2 * records {
		value := bytes.Repeat([]byte{byte('a' + i%2)}, coldRecordBytes)
		r := &kgo.Record{Topic: "orders", Partition: int32(i % 2), Value: value}
		if err := c.ProduceSync(testContext(t), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	c.Close()
	troupetest.Stop(t, n)
	return troupetest.Start(t, dir)
}

// beginFetch asks for a partition, and returns the rest of the answer once the node writes that.
func beginFetch(t *testing.T, n *supervisor.Node, partition, maxBytes int32) io.Reader {
	t.Helper()
	q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.PartitionMaxBytes = partition, maxBytes
	q.Version = 11
	q.Topics = []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	for c := connect(t, n).(*net.TCPConn); ; {
		var length int32
		_ = c.SetReadBuffer(256 << 10) // which else grows, and takes the whole answer
		_, _ = c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1))
		if err := binary.Read(c, binary.BigEndian, &length); err != nil {
			t.Fatal(err)
		}
		answer := io.LimitReader(c, int64(length))
		if length > coldRecordBytes {
			return answer
		}
		_, _ = io.Copy(io.Discard, answer) // the partition is not loaded yet
	}
}

// The buffer of an answer that a client is slow to read is not used for another client's meanwhile.
func TestSlowReaderGetsItsOwnRecords(t *testing.T) {
	const records, maxBytes = 16, 8 << 20
	n := coldNode(t, records)
	slow := []io.Reader{beginFetch(t, n, 0, maxBytes), beginFetch(t, n, 0, maxBytes)}
	for range 4 {
		if _, err := io.Copy(io.Discard, beginFetch(t, n, 1, maxBytes)); err != nil {
			t.Fatal(err)
		}
	}
	for _, answer := range slow {
		got, err := io.ReadAll(answer)
		if own := bytes.Count(got, []byte{'a'}); err != nil || own < records*coldRecordBytes {
			t.Errorf("%d of %d bytes are its own: %v", own, len(got), err)
		}
	}
}

// Answers that nobody reads hold about as much memory as they have bytes, which is what their credits count. A client
// chooses by its limit how large a buffer they are read into.
func TestUnreadAnswersHoldLittleMore(t *testing.T) {
	const records, answers = 11, 10
	n := coldNode(t, records)
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // which empties the pools
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := heap()
	for range answers {
		beginFetch(t, n, 0, 8<<20+1)
	}
	if held := heap() - before; held > 2*answers*records*coldRecordBytes {
		t.Errorf("answers of %d bytes hold %d", answers*records*coldRecordBytes, held)
	}
}

// Large produce requests that leave nothing in their frames take no new memory for them.
func TestFramesArePooled(t *testing.T) {
	const requests = 200
	q := kmsg.NewPtrProduceRequest()
	q.Version, q.Acks = 7, -1
	none := kmsg.ProduceRequestTopicPartition{Records: make([]byte, 250_000)} // no batch, so that nothing is copied
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{none}}}
	frame := kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)
	c := connect(t, troupetest.Start(t))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range requests {
		var length int32
		_, _ = c.Write(frame)
		if err := binary.Read(c, binary.BigEndian, &length); err != nil {
			t.Fatal(err)
		}
		_, _ = io.CopyN(io.Discard, c, int64(length))
	}
	// The race detector has pools drop a quarter of what they are given.
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc >= uint64(requests*len(frame)) {
		t.Errorf("%d requests of %d bytes took %d", requests, len(frame), after.TotalAlloc-before.TotalAlloc)
	}
}

// Requests for two partitions at once are read into pooled buffers. Every batch stays as it was sent while later
// requests use these, also one that is nearly all of its request.
func TestBatchesOutliveTheirFrames(t *testing.T) {
	const requests, half = 30, 40_000
	n := troupetest.Start(t)
	c, ctx := client(t, n), testContext(t)
	if _, err := kadm.NewClient(c).CreateTopic(ctx, 2, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	publish(t, client(t, n, byHand()), "orders", 2, 0, 2) // both partitions are led now
	valueOf := func(partition int32, offset int64) []byte {
		size := half
		if offset == 1 {
			size = 1000 + 4*half*int(partition)
		} else if offset%3 == 0 {
			size += (2*int(partition) - 1) * (half - 1000)
		}
		return bytes.Repeat([]byte{byte(2*offset) + byte(partition)}, size)
	}
	conn := connect(t, n)
	for offset := int64(1); offset <= requests; offset++ {
		q := kmsg.NewPtrProduceRequest()
		q.Version, q.Acks, q.TimeoutMillis = 7, -1, 60_000
		q.Topics = []kmsg.ProduceRequestTopic{{Topic: "orders"}}
		for p := range int32(2) {
			var w record.Builder
			w.Add(record.Record{Timestamp: time.Now().UnixMilli(), Value: valueOf(p, offset)})
			b, err := w.Build()
			if err != nil {
				t.Fatal(err)
			}
			q.Topics[0].Partitions = append(q.Topics[0].Partitions,
				kmsg.ProduceRequestTopicPartition{Partition: p, Records: b})
		}
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)
		if offset == 1 { // a frame that is kept, and has the size of the others' buffers
			padding := strings.Repeat("x", actors.BufferBytes(2*half)-len(frame[4:]))
			frame = kmsg.NewRequestFormatter(kmsg.FormatterClientID(padding)).AppendRequest(nil, q, 1)
		}
		if _, err := conn.Write(frame); err != nil {
			t.Fatal(err)
		}
	}
	reader := client(t, n, kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for got := 0; got < 2*(1+requests); {
		f := reader.PollFetches(ctx)
		if err := f.Err(); err != nil {
			t.Fatalf("after %d records: %v", got, err)
		}
		f.EachRecord(func(r *kgo.Record) {
			if got++; r.Offset > 0 && !bytes.Equal(r.Value, valueOf(r.Partition, r.Offset)) {
				t.Errorf("offset %d of partition %d has changed", r.Offset, r.Partition)
			}
		})
	}
}
