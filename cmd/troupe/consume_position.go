package main

import (
	"context"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These stand for a partition's ends, in a ListOffsets request and in a kgo.Offset.
const (
	latest   = -1
	earliest = -2
)

// positions has the next offset to print of each partition that the command reads now. A position is earliest or latest
// while its number is not known. The client changes a group's partitions from its own goroutines.
type positions struct {
	mu   sync.Mutex
	next map[int32]int64
}

func (ps *positions) begin(starts map[int32]kgo.Offset) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.next == nil {
		ps.next = map[int32]int64{}
	}
	for p, start := range starts {
		ps.next[p] = start.EpochOffset().Offset
	}
}

func (ps *positions) advance(printed *kgo.Record) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if _, ok := ps.next[printed.Partition]; ok { // the group may have taken it away since the poll
		ps.next[printed.Partition] = printed.Offset + 1
	}
}

func (ps *positions) forget(partitions []int32) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range partitions {
		delete(ps.next, p)
	}
}

func (ps *positions) now() map[int32]int64 {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return maps.Clone(ps.next)
}

func allAt(partitions []int32, start kgo.Offset) map[int32]kgo.Offset {
	starts := map[int32]kgo.Offset{}
	for _, p := range partitions {
		starts[p] = start
	}
	return starts
}

// findStarts checks what is asked for, and says where to begin unless a group does. It asks with a client of its own:
// only a client's first question goes to the broker that is known to answer, and the reading client needs that too.
func (b *broker) findStarts(ctx context.Context, q *consuming) ([]kgo.Opt, error) {
	client, err := b.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	if err := q.isThere(ctx, kadm.NewClient(client)); err != nil || q.group != "" {
		return nil, failed(err)
	}
	starts := allAt(q.there, q.start())
	if q.start().EpochOffset().Offset == latest {
		q.fixStarts(ctx, client, starts)
	}
	q.positions.begin(starts)
	return []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{q.topic: starts})}, nil
}

// takeUpNew has a client that reads the whole topic alone read the partitions that were added, too. All their records
// were published since the command began.
func (q *consuming) takeUpNew(client *kgo.Client, exists func(partition int32) bool) {
	if q.group != "" || len(q.partitions) > 0 {
		return
	}
	q.positions.mu.Lock()
	defer q.positions.mu.Unlock()
	for p := int32(len(q.positions.next)); exists(p); p++ {
		q.positions.next[p] = earliest
		client.AddConsumePartitions(map[string]map[int32]kgo.Offset{q.topic: {p: kgo.NewOffset().AtStart()}})
	}
}

// fixStarts puts numbers in the place of earliest and latest, and returns these: the client does not tell where it has
// begun. A partition that can't be asked at the moment is left as it is.
func (q *consuming) fixStarts(
	ctx context.Context, client *kgo.Client, starts map[int32]kgo.Offset,
) map[int32]kgo.EpochOffset {
	var open []kmsg.ListOffsetsRequestTopicPartition
	for partition, start := range starts {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		if p.Partition, p.Timestamp = partition, start.EpochOffset().Offset; p.Timestamp < 0 {
			open = append(open, p)
		}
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
	fixed := map[int32]kgo.EpochOffset{}
	for _, p := range response.Topics[0].Partitions {
		if p.ErrorCode == 0 {
			starts[p.Partition] = kgo.NewOffset().At(p.Offset)
			fixed[p.Partition] = starts[p.Partition].EpochOffset()
		}
	}
	return fixed
}

func listOffsets(topic string, partitions ...kmsg.ListOffsetsRequestTopicPartition) *kmsg.ListOffsetsRequest {
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: partitions}}
	return request
}
