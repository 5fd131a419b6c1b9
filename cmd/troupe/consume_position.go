package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// These stand for a partition's ends, in a ListOffsets request and in a kgo.Offset.
	latest   = -1
	earliest = -2
	// unknown is the position in a partition whose committed offset is being fetched.
	unknown = -3
)

// positions has the next offset to print of each partition that the command reads now. A position is earliest, latest
// or unknown while it has no number. The client changes a group's partitions from its own goroutines.
type positions struct {
	mu   sync.Mutex
	next map[int32]int64
}

func (ps *positions) set(partition int32, position int64) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.next == nil {
		ps.next = map[int32]int64{}
	}
	ps.next[partition] = position
}

// extend adds the partitions that exist after the last one, at their starts, and returns them.
func (ps *positions) extend(exists func(partition int32) bool) (added []int32) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for p := int32(len(ps.next)); exists(p); p++ {
		ps.next[p], added = earliest, append(added, p)
	}
	return added
}

func (ps *positions) forget(partitions []int32) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range partitions {
		delete(ps.next, p)
	}
}

func (ps *positions) snapshot() map[int32]int64 {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return maps.Clone(ps.next)
}

// whatToRead checks what is asked for, and returns the options with which a client reads it. It asks with a client of
// its own: only a client's first question goes to the broker that is known to answer, and the reading client needs that
// too.
func (b *broker) whatToRead(ctx context.Context, q *consuming) ([]kgo.Opt, error) {
	client, err := b.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	partitions, err := q.partitionsToRead(ctx, kadm.NewClient(client))
	if err != nil {
		return nil, failed(err)
	}
	if q.group != "" {
		q.atFirst = cmp.Or(q.committedPartitions(ctx, kadm.NewClient(client)), q.atFirst)
		return q.groupOptions(), nil
	}
	starts := map[int32]kgo.Offset{}
	for _, p := range partitions {
		starts[p] = kgo.NewOffset().At(q.from)
	}
	q.beginAt(ctx, client, starts)
	o := []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{q.topic: starts})}
	if q.from >= 0 { // otherwise the client goes on with the oldest record, where its position was deleted
		o = append(o, kgo.ConsumeResetOffset(kgo.NoResetOffset()))
	}
	return o, nil
}

// partitionsToRead checks that what is asked for exists. A consumer by itself would wait for it without a word.
func (q *consuming) partitionsToRead(ctx context.Context, a *kadm.Client) ([]int32, error) {
	t, err := lookUp(ctx, a, q.topic)
	if err != nil {
		return nil, err
	}
	q.id, q.atFirst, q.added.seen = t.ID, len(t.Partitions), len(t.Partitions)
	partitions := q.partitions
	if len(partitions) == 0 {
		partitions = t.Partitions.Numbers()
	}
	for _, p := range partitions {
		if _, ok := t.Partitions[p]; !ok {
			return nil, fmt.Errorf("topic %s has no partition %d", q.topic, p)
		}
	}
	if q.from < 0 {
		return partitions, nil
	}
	// What fails with partitions that are not to be read is no matter
	starts, failedStarts := a.ListStartOffsets(ctx, q.topic)
	ends, failedEnds := a.ListEndOffsets(ctx, q.topic)
	for _, p := range partitions {
		start, hasStart := starts.Lookup(q.topic, p)
		end, hasEnd := ends.Lookup(q.topic, p)
		if !hasStart || !hasEnd || start.Err != nil || end.Err != nil {
			return nil, refusal(fmt.Sprintf("partition %d of topic %s", p, q.topic),
				cmp.Or(start.Err, end.Err, failedStarts, failedEnds), "")
		}
		if q.from < start.Offset || q.from > end.Offset {
			return nil, fmt.Errorf("--offset %d: partition %d of topic %s holds offsets from %d up to %d",
				q.from, p, q.topic, start.Offset, end.Offset)
		}
	}
	return partitions, nil
}

// committedPartitions is how many partitions the topic had for the group, by the last one in which the group has an
// offset. It is 0 where the group has none, or can't be asked.
func (q *consuming) committedPartitions(ctx context.Context, a *kadm.Client) (n int) {
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	offsets, _ := a.FetchOffsets(ctx, q.group) // joining tells what is wrong with the group
	for p, o := range offsets[q.topic] {
		if o.Err == nil && o.At >= 0 {
			n = max(n, int(p)+1)
		}
	}
	return n
}

// groupOptions have the positions follow a member's assignment.
func (q *consuming) groupOptions() []kgo.Opt {
	assigned, begin := context.WithCancel(context.Background())
	q.assigned = assigned
	var member *kgo.Client
	return []kgo.Opt{
		kgo.ConsumeTopics(q.topic), kgo.ConsumerGroup(q.group), kgo.ConsumeStartOffset(kgo.NewOffset().At(q.from)),
		// A member whose output is blocked holds up a rebalance, but not for as long as the others wait for one.
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.RebalanceTimeout(joinWithin / 3),
		// Only revoked partitions are forgotten. Lost ones stay: a member that was thrown out has not read them.
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
			q.positions.forget(gone[q.topic])
		}),
		kgo.OnPartitionsAssigned(func(_ context.Context, c *kgo.Client, added map[string][]int32) {
			member = c
			for _, p := range added[q.topic] {
				q.positions.set(p, unknown)
			}
			q.added.awaited.Store(false)
			begin()
		}),
		kgo.AdjustFetchOffsetsFn(func(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (
			map[string]map[int32]kgo.Offset, error,
		) {
			// The start is committed, as by Kafka's consumers (SubscriptionState.allConsumed): a group that gets
			// nothing now would miss what comes before it is there again.
			if found := q.beginAt(ctx, member, offsets[q.topic]); len(found) > 0 {
				member.CommitOffsetsSync(ctx, map[string]map[int32]kgo.EpochOffset{q.topic: found}, nil)
			}
			return offsets, nil
		}),
	}
}

// additionsWithin is how soon a client notices partitions that were added to the topic.
const additionsWithin = 10 * time.Second

// additions is what a member knows of partitions that were added to its topic.
type additions struct {
	seen    int         // how many partitions the topic had at the last look
	awaited atomic.Bool // the group has not rebalanced since there are so many
}

// areUnassigned tells whether the group may not have assigned all of so many partitions yet, and then has it do so.
func (a *additions) areUnassigned(member *kgo.Client, partitions int) bool {
	if partitions > a.seen {
		a.seen = partitions
		a.awaited.Store(true)
		member.ForceRebalance()
	}
	return a.awaited.Load()
}

// takeUpNew adds the partitions that were made since the command began, from their starts. It does nothing with --group
// or --partition.
func (q *consuming) takeUpNew(client *kgo.Client, exists func(partition int32) bool) {
	if q.group != "" || len(q.partitions) > 0 {
		return
	}
	for _, p := range q.positions.extend(exists) {
		client.AddConsumePartitions(map[string]map[int32]kgo.Offset{q.topic: {p: kgo.NewOffset().AtStart()}})
	}
}

// beginAt sets the positions to where the client is to begin. The client does not tell where earliest and latest were,
// so it is given numbers in their place; beginAt returns those. A partition that can't be asked for its end now may
// have grown when it can. It is read from the time at which the command began, as far as its records' timestamps tell.
func (q *consuming) beginAt(
	ctx context.Context, client *kgo.Client, starts map[int32]kgo.Offset,
) map[int32]kgo.EpochOffset {
	var open []kmsg.ListOffsetsRequestTopicPartition
	for partition, start := range starts {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = partition, start.EpochOffset().Offset
		if p.Timestamp == latest && int(partition) >= q.atFirst {
			p.Timestamp, starts[partition] = earliest, kgo.NewOffset().AtStart()
		}
		if p.Timestamp == latest {
			starts[partition] = kgo.NewOffset().AfterMilli(q.began.UnixMilli())
		}
		if p.Timestamp == latest || p.Timestamp == earliest && q.group != "" { // only a group has to commit that
			open = append(open, p)
		}
		q.positions.set(partition, p.Timestamp)
	}
	if len(open) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	response, _ := listOffsets(q.topic, open...).RequestWith(ctx, client) // it has what did not fail
	if response == nil || len(response.Topics) == 0 {
		return nil
	}
	found := map[int32]kgo.EpochOffset{}
	for _, p := range response.Topics[0].Partitions {
		if p.ErrorCode == 0 {
			starts[p.Partition] = kgo.NewOffset().At(p.Offset)
			found[p.Partition] = starts[p.Partition].EpochOffset()
			q.positions.set(p.Partition, p.Offset)
		}
	}
	return found
}

func listOffsets(topic string, partitions ...kmsg.ListOffsetsRequestTopicPartition) *kmsg.ListOffsetsRequest {
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: partitions}}
	return request
}
