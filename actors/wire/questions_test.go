package wire

import (
	"bytes"
	"encoding/hex"
	"testing"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// What partitions are asked and answer stands on the wire byte for byte as in earlier versions, so that nodes of both
// serve clients together. The bytes here change only by a new field at the end of a block.
func TestPartitionsAreAskedAsBefore(t *testing.T) {
	w := record.Builder{Producer: &record.Producer{ID: 7, Sequence: 3}}
	w.Add(record.Record{Timestamp: 1, Value: []byte("v")})
	b, err := w.Build()
	if err != nil {
		t.Fatal(err)
	}
	cold := partition.ColdRead{Partition: 54, From: 3, To: 9, MaxBytes: 100}
	for _, c := range []struct {
		kind    uint16
		hex     string
		message any
	}{
		{10, "0000000c460101013201730501017801000000000000000000000039ffffffff02664adc8200000000000000000000000000" +
			"0100000000000000010000000000000007000000000003000000010e00000001027600",
			messages.Ask(partition.Produce{
				Batch: b, Acks: kafka.AcksAll, Behind: true, TransactionalID: "x", Adds: true,
			}, asker)},
		{
			10,
			"0000000746000000000000000000000000000000000039ffffffff02664adc82000000000000000000000000000100000000" +
				"000000010000000000000007000000000003000000010e00000001027600",
			messages.Ask(partition.Produce{Batch: b, Acks: kafka.AcksNone}, messages.ReplyTo{}),
		},
		{11, "0000001112808080010e0c02010101320173050120", messages.Ask(partition.Fetch{
			Offset: 9, MaxBytes: 1 << 20, LeaderEpoch: 7, LastFetchedEpoch: 6, Isolation: kafka.ReadCommitted,
			Wait: true, AnyReplica: true, MaxBatches: 16,
		}, asker)},
		{12, "00000006010132017305", &messages.FetchEnd{Reply: asker}},
		{13, "00000009050e02010132017305", messages.Ask(partition.ListOffsets{
			Timestamp: partition.MaxTimestamp, LeaderEpoch: 7, Isolation: kafka.ReadCommitted,
		}, asker)},
		{14, "000000080e0a010132017305", messages.Ask(partition.OffsetForLeaderEpoch{
			CurrentEpoch: 7, Epoch: 5,
		}, asker)},
		{15, "00000008d804010132017305", messages.Ask(partition.DeleteRecords{Before: 300}, asker)},
		{16, "0000000c360612c80101013201730500", &messages.ReadCold{ColdRead: cold, Reply: asker}},
		{17, "0000000702010132017305", messages.Ask(partition.Transfer{To: 2}, asker)},
		{18, "00000006010132017305", messages.Ask(partition.DescribeReplica{}, asker)},
		{30, "00000006010132017305", messages.Ask(partition.SurveyReplica{}, asker)},
		{3, "0000000a050a0000000312010400", &messages.Reply{
			Slot: 5, Value: &partition.Produced{BaseOffset: 9, LogAppendTime: -1, LogStartOffset: 2},
		}},
		{3, "00000020050b0000001912100402000000020e0602460100000006360612c80100080c00000000000000000000000039ffffff" +
			"ff02664adc82000000000000000000000000000100000000000000010000000000000007000000000003000000010e000000" +
			"01027600", &messages.Reply{Slot: 5, Value: &partition.Fetched{
			HighWatermark: 9, LastStableOffset: 8, LogStartOffset: 2,
			Aborted: []partition.AbortedTransaction{{ProducerID: 7, FirstOffset: 3}},
			Batches: []record.Batch{b}, Cold: &cold, DivergingEpoch: 4, DivergingEnd: 6,
		}}},
		{3, "0000000b050c0000000412d00f0e00", &messages.Reply{
			Slot: 5, Value: &partition.ListedOffset{Offset: 9, Timestamp: 1000, LeaderEpoch: 7},
		}},
		{3, "00000009050d000000020a1200", &messages.Reply{Slot: 5, Value: &partition.EpochEnd{Epoch: 5, End: 9}}},
		{3, "00000008050e000000011200", &messages.Reply{Slot: 5, Value: &partition.LogStart{Offset: 9}}},
		{3, "00000018050f00000011041214d00f0200000007020112d20fd00f00",
			&messages.Reply{Slot: 5, Value: &partition.ReplicaDescription{
				LogStart: 2, HighWatermark: 9, LogEnd: 10, Bytes: 1000,
				Progress: []partition.ReplicaProgress{
					{RaftID: 2, Learner: true, LogEnd: 9, ContactMillis: 1001, CaughtUpMillis: 1000},
				},
			}}},
		{3, "00000098053c0000009190017b22526166744944223a312c224c6561646572223a322c22566f74657273223a5b312c325d2c" +
			"224f7574676f696e67223a5b335d2c224c6561726e657273223a5b345d2c224c6f675374617274223a322c22486967685761" +
			"7465726d61726b223a392c224c6f67456e64223a31302c224c617374223a31322c224c6173745465726d223a362c22546572" +
			"6d223a377d00", &messages.Reply{Slot: 5, Value: &partition.Survey{
			RaftID: 1, Leader: 2, Voters: []uint64{1, 2}, Outgoing: []uint64{3}, Learners: []uint64{4},
			LogStart: 2, HighWatermark: 9, LogEnd: 10, Last: 12, LastTerm: 6, Term: 7,
		}}},
	} {
		kind, lane, pieces, ok := Codec{}.Encode(c.message)
		if got := hex.EncodeToString(bytes.Join(pieces, nil)); !ok || kind != c.kind || lane != actors.Data ||
			got != c.hex {
			t.Errorf("%T is of kind %d, on lane %v: %s", c.message, kind, lane, got)
		}
		if got := travel(t, c.message); !same(got, c.message) {
			t.Errorf("%+v became %+v", c.message, got)
		}
	}
}

// A version that knows no MaxBatches asks without a bound on them.
func TestFetchOfAnEarlierVersion(t *testing.T) {
	b, _ := hex.DecodeString("0000001012808080010e0c020101013201730501")
	want := messages.Ask(partition.Fetch{
		Offset: 9, MaxBytes: 1 << 20, LeaderEpoch: 7, LastFetchedEpoch: 6, Isolation: kafka.ReadCommitted,
		Wait: true, AnyReplica: true,
	}, asker)
	if got, err := (Codec{}).Decode(11, b); err != nil || !same(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}
