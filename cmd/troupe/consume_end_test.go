package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"hash/crc32"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A broker that is frozen and leads nothing of the topic does not keep a consumer from knowing that all is read.
func TestConsumeBesideAFrozenBroker(t *testing.T) {
	c := newCluster(t, 3)
	c.start(1, 2, 3)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c.createOn(ctx, "orders", []int32{3})
	c.write(ctx, c.client(), "orders", 0, 0, 1)
	var reading, ended sync.WaitGroup
	frozen := make(chan struct{})
	for range 8 { // a client that asks any broker would ask the frozen one in one of three cases
		reading.Add(1)
		ended.Go(func() {
			begun := sync.OnceFunc(reading.Done)
			defer begun()
			out := &firstWrite{before: func() { begun(); <-frozen }}
			var stderr processLog
			args := []string{"consume", "orders", "--from-beginning", "--timeout", "2s", "-b", c.kafka[0]}
			code := run(ctx, args, nil, out, &stderr)
			if code != exitOK || out.lines != 1 {
				t.Errorf("it ends with %d: %s", code, &stderr)
			}
		})
	}
	reading.Wait()
	if err := c.servers[1].cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Error(err)
	}
	defer c.servers[1].kill()
	close(frozen)
	ended.Wait()
}

// A consumer that still waits for a frozen leader has not read all, though the next leader answers.
func TestConsumeBehindAFrozenLeader(t *testing.T) {
	c := newCluster(t, 3)
	c.start(1, 2, 3)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c.createOn(ctx, "orders", []int32{3, 1, 2})
	c.awaitInSync(ctx, "orders", 3)
	c.write(ctx, c.client(), "orders", 0, 0, 1)
	defer c.servers[2].kill()
	out := &firstWrite{before: func() {
		_ = c.servers[2].cmd.Process.Signal(syscall.SIGSTOP)
		c.until(ctx, "nobody else takes a record", func() bool {
			code, _, _ := troupe(t, "a\n", "produce", "orders", "--timeout", "1s", "-b", c.kafka[0])
			return code == exitOK
		})
	}}
	var stderr processLog
	args := []string{"consume", "orders", "--from-beginning", "--timeout", "1s", "-b", c.kafka[0]}
	code := run(ctx, args, nil, out, &stderr)
	isTold := code == exitFailed && strings.Contains(stderr.String(), "more records: partition 0 of topic orders has")
	if isRead := code == exitOK && out.lines >= 2; !isRead && !isTold {
		t.Errorf("it ends with %d after %d records: %s", code, out.lines, &stderr)
	}
}

// A member has read all though the partition of another member has no leader.
func TestConsumeBesideAnotherMember(t *testing.T) {
	c := newCluster(t, 3, "--set", "group.initial.rebalance.delay.ms=0")
	c.start(1, 2, 3)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	admin := kadm.NewClient(c.client())
	var coordinator kadm.FindCoordinatorResponse
	c.until(ctx, "the group has no coordinator", func() bool {
		coordinator = admin.FindGroupCoordinators(ctx, "billing")["billing"]
		return coordinator.Err == nil
	})
	stays, ends := coordinator.NodeID, coordinator.NodeID%3+1
	c.createOn(ctx, "orders", []int32{stays}, []int32{ends})
	c.write(ctx, c.client(), "orders", 0, 0, 1)
	assigned, begin := context.WithCancel(ctx)
	defer begin()
	c.client(kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"), kgo.DisableAutoCommit(),
		kgo.Balancers(keepsSecond{kgo.CooperativeStickyBalancer()}),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { begin() }))
	<-assigned.Done()
	out := &firstWrite{before: c.servers[ends-1].kill}
	var stderr processLog
	args := strings.Fields("consume orders -g billing --from-beginning --timeout 1s -b " + c.kafka[stays-1])
	if code := run(ctx, args, nil, out, &stderr); code != exitOK || out.lines != 1 {
		t.Errorf("it ends with %d after %d records: %s", code, out.lines, &stderr)
	}
}

// keepsSecond gives partition 1 to the member that is not the command, and partition 0 to the command.
type keepsSecond struct{ kgo.GroupBalancer }

func (k keepsSecond) MemberBalancer(members []kmsg.JoinGroupResponseMember) (
	kgo.GroupMemberBalancer, map[string]struct{}, error,
) {
	b, err := kgo.NewConsumerBalancer(k, members)
	return b, b.MemberTopics(), err
}

func (keepsSecond) Balance(b *kgo.ConsumerBalancer, _ map[string]int32) kgo.IntoSyncAssignment {
	plan := b.NewPlan()
	b.EachMember(func(m *kmsg.JoinGroupResponseMember, _ *kmsg.ConsumerMemberMetadata) {
		if strings.HasPrefix(m.MemberID, "troupe") {
			plan.AddPartition(m, "orders", 0)
		} else {
			plan.AddPartition(m, "orders", 1)
		}
	})
	return plan
}

// However short the time-out is, all is read: of a partition that is added meanwhile too, and after deleted records.
func TestConsumeReadsOnToTheEnd(t *testing.T) {
	c := newCluster(t, 1, "--set", "group.initial.rebalance.delay.ms=0")
	c.start(1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c.createOn(ctx, "orders", []int32{1}, []int32{1}, []int32{1}) // the last stays empty
	c.write(ctx, c.client(), "orders", 0, 0, 5)
	c.write(ctx, c.client(), "orders", 1, 0, 2)
	admin := kadm.NewClient(c.client())
	committed, starts := kadm.Offsets{}, kadm.Offsets{}
	committed.AddOffset("orders", 0, 1, -1)
	starts.AddOffset("orders", 0, 2, -1)
	starts.AddOffset("orders", 1, 2, -1)
	_, err := admin.DeleteRecords(ctx, starts)
	if err := cmp.Or(err, admin.CommitAllOffsets(ctx, "billing", committed)); err != nil {
		t.Fatal(err)
	}
	expect := func(lines int, flags string, before func()) {
		t.Helper()
		out, stderr := &firstWrite{before: before}, &processLog{}
		args := strings.Fields("consume orders --timeout 1ms -b " + c.kafka[0] + " " + flags)
		if code := run(ctx, args, nil, out, stderr); code != exitOK || out.lines != lines {
			t.Errorf("with %q it ends with %d after %d records, not %d: %s", flags, code, out.lines, lines, stderr)
		}
	}
	expect(0, "", func() {})
	expect(3, "--group billing", func() {})
	expect(4, "--from-beginning", func() {
		if _, err := admin.CreatePartitions(ctx, 1, "orders"); err != nil {
			t.Error(err)
		}
		c.write(ctx, c.client(), "orders", 3, 0, 1)
	})
}

// Apache Kafka has offsets without records: a transaction's marker, and a batch that compaction has emptied.
func TestConsumeSkipsOffsetsWithoutRecords(t *testing.T) {
	const control = 0x30
	record := (&kmsg.Record{Length: 10, Key: []byte{0, 0, 0, 1}}).AppendTo(nil)
	l := partitionLeader{broker: batchesAt{
		0: {FirstOffset: 0, NumRecords: 1, Records: record},
		1: {FirstOffset: 1, NumRecords: 1, Records: record, Attributes: control},
		2: {FirstOffset: 4, LastOffsetDelta: 2},
	}}
	for position, want := range map[int64]int64{0: 0, 1: 7} {
		if got, err := l.nextRecord(t.Context(), position, 7); got != want || err != nil {
			t.Errorf("from %d it comes to %d, not %d: %v", position, got, want, err)
		}
	}
}

// batchesAt answers a fetch with the batch for its offset.
type batchesAt map[int64]kmsg.RecordBatch

func (bs batchesAt) Request(_ context.Context, r kmsg.Request) (kmsg.Response, error) {
	batch := bs[r.(*kmsg.FetchRequest).Topics[0].Partitions[0].FetchOffset]
	batch.Magic, batch.Length = 2, int32(49+len(batch.Records))
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{
		{Partitions: []kmsg.FetchResponseTopicPartition{{RecordBatches: b}}},
	}}, nil
}

// A member reads a partition from its start that is added while it runs, or between two runs.
func TestMemberReadsAnAddedPartition(t *testing.T) {
	c := newCluster(t, 1, "--set", "group.initial.rebalance.delay.ms=0")
	c.start(1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c.createOn(ctx, "orders", []int32{1})
	c.write(ctx, c.client(), "orders", 0, 0, 1)
	admin, committed := kadm.NewClient(c.client()), kadm.Offsets{}
	committed.AddOffset("orders", 0, 0, -1)
	if err := admin.CommitAllOffsets(ctx, "billing", committed); err != nil {
		t.Fatal(err)
	}
	add := func(partition int32) {
		if _, err := admin.CreatePartitions(ctx, 1, "orders"); err != nil {
			t.Error(err)
		}
		c.write(ctx, c.client(), "orders", partition, 0, 2)
	}
	expect := func(lines int, before func()) {
		t.Helper()
		out, stderr := &firstWrite{before: before}, &processLog{}
		args := strings.Fields("consume orders -g billing --timeout 1s -b " + c.kafka[0])
		if code := run(ctx, args, nil, out, stderr); code != exitOK || out.lines != lines {
			t.Errorf("it ends with %d after %d records, not %d: %s", code, out.lines, lines, stderr)
		}
	}
	expect(3, func() { add(1) })
	add(2)
	expect(2, func() {})
}

// What is published after the command has begun is read, also of a partition that had no leader then.
func TestConsumeBeginsWithoutLeader(t *testing.T) {
	c := newCluster(t, 3)
	c.start(1, 2, 3)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c.createOn(ctx, "orders", []int32{1}, []int32{3})
	c.write(ctx, c.client(), "orders", 1, 0, 1) // too early to be read
	c.servers[2].kill()
	reading, begun := context.WithCancel(ctx)
	defer begun()
	go func() { // the first of these that comes tells that the command has begun
		for client := c.client(); reading.Err() == nil; time.Sleep(100 * time.Millisecond) {
			client.ProduceSync(reading, &kgo.Record{Topic: "orders", Partition: 0})
		}
	}()
	var got bytes.Buffer
	out, stderr := &firstWrite{before: func() {
		begun()
		c.start(3)
		c.write(ctx, c.client(), "orders", 1, 1, 3)
	}}, &processLog{}
	args := strings.Fields("consume orders --print-offset --timeout 2s -b " + c.kafka[0])
	code := run(ctx, args, nil, io.MultiWriter(out, &got), stderr)
	if second := regexp.MustCompile(`(?m)^1:\d`).FindAllString(got.String(), -1); code != exitOK ||
		!slices.Equal(second, []string{"1:1", "1:2"}) {
		t.Errorf("it ends with %d after %v: %s", code, second, stderr)
	}
}

// A member keeps its partitions until it has printed and committed what it got, however slow its output is.
func TestSlowMemberCommitsBeforeARebalance(t *testing.T) {
	c := newCluster(t, 1, "--set", "group.initial.rebalance.delay.ms=0")
	c.start(1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c.createOn(ctx, "orders", []int32{1}, []int32{1})
	c.write(ctx, c.client(), "orders", 0, 0, 1)
	c.write(ctx, c.client(), "orders", 1, 0, 1)
	args := strings.Fields("consume orders -g billing --from-beginning --timeout 1s -b " + c.kafka[0])
	other, ended := &firstWrite{before: func() {}}, make(chan struct{})
	slow := &firstWrite{before: func() {
		go func() {
			defer close(ended)
			run(ctx, args, nil, other, io.Discard)
		}()
		select {
		case <-ended:
		case <-time.After(8 * time.Second): // two heartbeats, and the rebalances that they tell of
		}
	}}
	run(ctx, args, nil, slow, io.Discard)
	if <-ended; slow.lines+other.lines != 2 {
		t.Errorf("the members print %d and %d of 2 records", slow.lines, other.lines)
	}
}
