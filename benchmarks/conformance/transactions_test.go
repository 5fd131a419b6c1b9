package conformance

import (
	"cmp"
	"context"
	bigendian "encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The scripts in testdata/transactions are requests that no client's API lets one send, with what Apache Kafka 4.4.0
// answers: they are written with BOOTSTRAP and -rewrite. Each has one transactional id, one group, and a topic of two
// partitions. The producer's id and epoch are the last ones that were answered, unless epoch=N or other-id=N (so much
// higher) says otherwise.
//
//	init [again] [timeout=MS] [v=N]    (again: with the producer's id and epoch)
//	add partitions=(N,…) [v=N]    add-offsets    end [commit] [v=N]
//	produce seq=N [partition=N] [plain] [v=N]    (plain: not transactional)
//	commit-offset offset=N [generation=N] [plain] [v=N]    fetch-offset [stable]
//	read [from=N] [partition=N] [uncommitted]    describe    producers    await state=NAME
//	marker [coordinator=N] [transaction-version=N]
//
// Requests are sent again after errors that say so. After each, the markers that it has caused are waited for.
func TestTransactionProtocol(t *testing.T) {
	b := start(t)
	client, err := kgo.NewClient(kgo.SeedBrokers(b.bootstrap), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	datadriven.Walk(t, "testdata/transactions", func(t *testing.T, path string) {
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		name := fmt.Sprint(filepath.Base(path), time.Now().UnixMilli())
		s := &protocolScript{t: t, ctx: ctx, client: client, name: name}
		created, err := kadm.NewClient(client).CreateTopic(ctx, 2, -1, nil, name)
		if err != nil {
			t.Fatal(err)
		}
		s.topic = created.ID
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.t, s.d = t, d
			out := s.do()
			s.until(func() bool { return !strings.HasPrefix(s.describe().State, "Prepare") })
			return out + "\n"
		})
	})
}

type protocolScript struct {
	t      *testing.T
	d      *datadriven.TestData
	ctx    context.Context
	client *kgo.Client
	name   string // of the transactional id, the group and the topic
	topic  [16]byte
	id     int64
	epoch  int16
}

func (s *protocolScript) number(name string, or int) int {
	s.d.MaybeScanArgs(s.t, name, &or)
	return or
}

func (s *protocolScript) do() string {
	epoch, index := int16(s.number("epoch", int(s.epoch))), int32(s.number("partition", 0))
	id := s.id + int64(s.number("other-id", 0))
	switch s.d.Cmd {
	case "init":
		q := &kmsg.InitProducerIDRequest{
			TransactionalID: &s.name, TransactionTimeoutMillis: int32(s.number("timeout", 60_000)),
			ProducerID: -1, ProducerEpoch: -1,
		}
		if s.d.HasArg("again") {
			q.ProducerID, q.ProducerEpoch = id, epoch
		}
		r, said := ask(s, s.coordinator(1), q, 5, func(r *kmsg.InitProducerIDResponse) int16 { return r.ErrorCode })
		return said + s.take(r.ErrorCode, r.ProducerID, r.ProducerEpoch)
	case "add":
		return s.add(id, epoch)
	case "add-offsets":
		q := &kmsg.AddOffsetsToTxnRequest{TransactionalID: s.name, ProducerID: id, ProducerEpoch: epoch, Group: s.name}
		_, said := ask(s, s.coordinator(1), q, 3, func(r *kmsg.AddOffsetsToTxnResponse) int16 { return r.ErrorCode })
		return said
	case "end":
		q := &kmsg.EndTxnRequest{
			TransactionalID: s.name, ProducerID: id, ProducerEpoch: epoch, Commit: s.d.HasArg("commit"),
		}
		r, said := ask(s, s.coordinator(1), q, 5, func(r *kmsg.EndTxnResponse) int16 { return r.ErrorCode })
		if r.Version < 5 {
			return said
		}
		return said + s.take(r.ErrorCode, r.ProducerID, r.ProducerEpoch)
	case "produce":
		return s.produce(id, epoch, index)
	case "commit-offset":
		return s.commitOffset(id, epoch)
	case "fetch-offset":
		return s.fetchOffset()
	case "read":
		return s.read(index)
	case "marker":
		return s.marker(id, epoch, index)
	case "producers":
		return s.producers(index)
	case "await":
		var state string
		s.d.ScanArgs(s.t, "state", &state)
		s.until(func() bool { return s.describe().State == state })
	case "describe":
	default:
		s.d.Fatalf(s.t, "no command %q", s.d.Cmd)
	}
	d := s.describe()
	if d.ErrorCode != 0 {
		return codeName(d.ErrorCode)
	}
	var parts []string
	for _, t := range d.Topics {
		if t.Topic == s.name {
			parts = append(parts, fmt.Sprint(" partitions ", slices.Sorted(slices.Values(t.Partitions))))
		} else {
			parts = append(parts, " "+t.Topic)
		}
	}
	slices.Sort(parts)
	return fmt.Sprintf("%s epoch %d%s", d.State, d.ProducerEpoch, strings.Join(parts, ""))
}

// take goes on with the producer of an answer.
func (s *protocolScript) take(code int16, id int64, epoch int16) string {
	if code != 0 {
		return ""
	}
	s.id, s.epoch = id, epoch
	return fmt.Sprint(" epoch ", epoch)
}

func (s *protocolScript) add(id int64, epoch int16) string {
	t := kmsg.AddPartitionsToTxnRequestTopic{Topic: s.name}
	var indexes []int
	s.d.ScanArgs(s.t, "partitions", &indexes)
	for _, i := range indexes {
		t.Partitions = append(t.Partitions, int32(i))
	}
	q := &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: s.name, ProducerID: id, ProducerEpoch: epoch, Topics: []kmsg.AddPartitionsToTxnRequestTopic{t},
	}
	var said []string
	ask(s, s.coordinator(1), q, 3, func(r *kmsg.AddPartitionsToTxnResponse) (code int16) {
		said = nil
		for _, p := range r.Topics[0].Partitions {
			if said = append(said, fmt.Sprint(p.Partition, ":", codeName(p.ErrorCode))); p.Partition == 0 {
				code = p.ErrorCode
			}
		}
		return code
	})
	slices.Sort(said)
	return strings.Join(said, " ")
}

func (s *protocolScript) produce(id int64, epoch int16, index int32) string {
	record := kmsg.Record{Value: []byte("v")}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	b := kmsg.RecordBatch{
		Magic: 2, Attributes: 0x10, FirstTimestamp: now, MaxTimestamp: now, ProducerID: id, ProducerEpoch: epoch,
		FirstSequence: int32(s.number("seq", 0)), NumRecords: 1, Records: record.AppendTo(nil),
	}
	if s.d.HasArg("plain") {
		b.Attributes = 0
	}
	b.Length = int32(len(b.AppendTo(nil)) - 12)
	b.CRC = int32(crc32.Checksum(b.AppendTo(nil)[21:], crc32.MakeTable(crc32.Castagnoli)))
	q := &kmsg.ProduceRequest{TransactionID: &s.name, Acks: -1, TimeoutMillis: 10_000}
	q.Topics = []kmsg.ProduceRequestTopic{
		{Topic: s.name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: index, Records: b.AppendTo(nil)}}},
	}
	r, said := ask(s, s.leader(index), q, 12,
		func(r *kmsg.ProduceResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
	if p := r.Topics[0].Partitions[0]; p.ErrorCode == 0 {
		return fmt.Sprint("at ", p.BaseOffset)
	}
	return said
}

func (s *protocolScript) commitOffset(id int64, epoch int16) (said string) {
	offset, generation := int64(s.number("offset", 0)), int32(s.number("generation", -1))
	if s.d.HasArg("plain") {
		q := &kmsg.OffsetCommitRequest{Group: s.name, Generation: generation, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: s.name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}},
		}}
		_, said = ask(s, s.coordinator(0), q, 9,
			func(r *kmsg.OffsetCommitResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
		return said
	}
	q := &kmsg.TxnOffsetCommitRequest{
		TransactionalID: s.name, Group: s.name, ProducerID: id, ProducerEpoch: epoch, Generation: generation,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{
			{
				Topic: s.name, TopicID: s.topic,
				Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset}},
			},
		},
	}
	_, said = ask(s, s.coordinator(0), q, 6,
		func(r *kmsg.TxnOffsetCommitResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
	return said
}

func (s *protocolScript) fetchOffset() string {
	q := &kmsg.OffsetFetchRequest{
		Group: s.name, RequireStable: s.d.HasArg("stable"),
		Topics: []kmsg.OffsetFetchRequestTopic{{Topic: s.name, Partitions: []int32{0}}},
	}
	r, _ := ask(s, s.coordinator(0), q, 7, func(r *kmsg.OffsetFetchResponse) int16 { return r.ErrorCode })
	p := r.Topics[0].Partitions[0]
	return fmt.Sprint(codeName(p.ErrorCode), " offset ", p.Offset)
}

// read shows each batch: r for records, and c or a for a marker, then its offset and epoch.
func (s *protocolScript) read(index int32) string {
	q := kmsg.NewPtrFetchRequest()
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = index, int64(s.number("from", 0)), 1<<20
	q.Topics = []kmsg.FetchRequestTopic{{Topic: s.name, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	if q.MaxWaitMillis = 1000; !s.d.HasArg("uncommitted") {
		q.IsolationLevel = 1
	}
	r, _ := ask(s, s.leader(index), q, 12,
		func(r *kmsg.FetchResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
	got := r.Topics[0].Partitions[0]
	out := fmt.Sprintf("high watermark %d, stable %d:", got.HighWatermark, got.LastStableOffset)
	for rest := got.RecordBatches; len(rest) > 0; {
		var b kmsg.RecordBatch
		var first kmsg.Record
		if err := cmp.Or(b.ReadFrom(rest), first.ReadFrom(b.Records)); err != nil {
			s.t.Fatal(err)
		}
		kind := "r"
		if rest = rest[12+b.Length:]; b.Attributes&0x20 != 0 {
			kind = []string{"a", "c"}[first.Key[3]]
		}
		out += fmt.Sprintf(" %s%d/%d", kind, b.FirstOffset, b.ProducerEpoch)
	}
	for _, a := range got.AbortedTransactions {
		out += fmt.Sprint(", aborted from ", a.FirstOffset)
	}
	return out
}

func (s *protocolScript) marker(id int64, epoch int16, index int32) string {
	q := &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: id, ProducerEpoch: epoch, CoordinatorEpoch: int32(s.number("coordinator", 0)),
		TransactionVersion: int8(s.number("transaction-version", 0)),
		Topics:             []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: s.name, Partitions: []int32{index}}},
	}}}
	_, said := ask(s, s.leader(index), q, 2,
		func(r *kmsg.WriteTxnMarkersResponse) int16 { return r.Markers[0].Topics[0].Partitions[0].ErrorCode })
	return said
}

func (s *protocolScript) producers(index int32) string {
	q := &kmsg.DescribeProducersRequest{
		Topics: []kmsg.DescribeProducersRequestTopic{{Topic: s.name, Partitions: []int32{index}}},
	}
	r, out := ask(s, s.leader(index), q, 0,
		func(r *kmsg.DescribeProducersResponse) int16 { return r.Topics[0].Partitions[0].ErrorCode })
	for _, p := range r.Topics[0].Partitions[0].ActiveProducers {
		out += fmt.Sprintf(", epoch %d, last sequence %d, open from %d, has a marker %v, has a time %v",
			p.ProducerEpoch, p.LastSequence, p.CurrentTxnStartOffset, p.CoordinatorEpoch >= 0, p.LastTimestamp > 0)
	}
	return out
}

func (s *protocolScript) describe() kmsg.DescribeTransactionsResponseTransactionState {
	r, _ := askIn(s, s.coordinator(1), &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{s.name}},
		func(r *kmsg.DescribeTransactionsResponse) int16 { return r.TransactionStates[0].ErrorCode })
	return r.TransactionStates[0]
}

func (s *protocolScript) until(holds func() bool) {
	for !holds() {
		if s.ctx.Err() != nil {
			s.d.Fatalf(s.t, "it takes too long")
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// coordinator returns what finds the address of the group's coordinator (0) or the transaction's (1).
func (s *protocolScript) coordinator(keyType int8) func() string {
	return func() string {
		q := &kmsg.FindCoordinatorRequest{CoordinatorType: keyType, CoordinatorKeys: []string{s.name}}
		r, err := q.RequestWith(s.ctx, s.client)
		if err != nil {
			return ""
		}
		return fmt.Sprint(r.Coordinators[0].Host, ":", r.Coordinators[0].Port)
	}
}

// leader returns what finds the address of a partition's leader.
func (s *protocolScript) leader(index int32) func() string {
	return func() string {
		q := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &s.name}}}
		r, err := q.RequestWith(s.ctx, s.client)
		if err != nil {
			return ""
		}
		for _, p := range r.Topics[0].Partitions {
			for _, b := range r.Brokers {
				if p.Partition == index && p.Leader == b.NodeID {
					return fmt.Sprint(b.Host, ":", b.Port)
				}
			}
		}
		return ""
	}
}

// ask sends a request in the script's version, or else in the given one. It returns the name of the answer's code too.
func ask[R kmsg.Response](s *protocolScript, to func() string, q kmsg.Request, v int, code func(R) int16) (R, string) {
	q.SetVersion(int16(s.number("v", v)))
	return askIn(s, to, q, code)
}

// askIn sends a request in its own version, until the answer is not one that has clients ask again.
func askIn[R kmsg.Response](s *protocolScript, to func() string, q kmsg.Request, code func(R) int16) (R, string) {
	r := q.ResponseKind().(R)
	s.until(func() bool {
		if exchange(to(), q, r) != nil {
			return false
		}
		return !kerr.IsRetriable(kerr.ErrorForCode(code(r))) && code(r) != kerr.ConcurrentTransactions.Code
	})
	return r, codeName(code(r))
}

// exchange sends one request on a connection of its own.
func exchange(address string, q kmsg.Request, r kmsg.Response) error {
	c, err := net.DialTimeout("tcp", address, within)
	if err != nil {
		return err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(within))
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)); err != nil {
		return err
	}
	var length [4]byte
	if _, err := io.ReadFull(c, length[:]); err != nil {
		return err
	}
	frame := make([]byte, bigendian.BigEndian.Uint32(length[:]))
	if _, err := io.ReadFull(c, frame); err != nil {
		return err
	}
	if frame = frame[4:]; r.IsFlexible() {
		frame = frame[1:] // no tags
	}
	return r.ReadFrom(frame)
}

func codeName(code int16) string {
	if e := kerr.TypedErrorForCode(code); e != nil {
		return e.Message
	}
	return "ok"
}
