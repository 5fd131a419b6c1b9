package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// catchUpWithin is how long the command reads on in vain, once --timeout is over and not all is read. A record may
	// just have been published, or a leader may be about to change.
	catchUpWithin    = 5 * time.Second
	askEndAgainAfter = time.Second
)

// checkAllRead compares the positions with what the leaders have now. The error names the first partition that is in
// doubt.
func (q *consuming) checkAllRead(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	t, err := describeNow(ctx, client, q.topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) || err == nil && t.TopicID != q.id {
		return refusal("topic "+q.topic, errDeleted, "")
	}
	// Any other error leaves t without partitions, and is returned below.
	q.takeUpNew(client, func(p int32) bool { return int(p) < len(t.Partitions) })
	if q.group != "" && q.added.areUnassigned(client, len(t.Partitions)) {
		return fmt.Errorf("there may be more records: topic %s has new partitions, which group %s has not assigned",
			q.topic, q.group)
	}
	positions := q.positions.snapshot()
	doubts := make([]error, len(positions))
	var asking sync.WaitGroup // all at once: a frozen leader must not use up the time of the others
	for i, p := range slices.Sorted(maps.Keys(positions)) {
		j := slices.IndexFunc(t.Partitions, func(d kmsg.MetadataResponseTopicPartition) bool {
			return d.Partition == p
		})
		if j < 0 || t.Partitions[j].Leader < 0 {
			return q.errNoAnswer(p, cmp.Or[error](err, kerr.LeaderNotAvailable))
		}
		l := partitionLeader{client.Broker(int(t.Partitions[j].Leader)), q.topic, q.id, p, t.Partitions[j].LeaderEpoch}
		asking.Go(func() { doubts[i] = q.checkPartitionRead(ctx, l, positions[p]) })
	}
	asking.Wait()
	return cmp.Or(doubts...)
}

// checkPartitionRead returns an error unless a leader has no record at or after a position.
func (q *consuming) checkPartitionRead(ctx context.Context, l partitionLeader, position int64) error {
	if position == unknown {
		return fmt.Errorf("there may be more records: group %s has not said where to begin in partition %d of topic %s",
			q.group, l.partition, q.topic)
	}
	end, err := l.offset(ctx, latest)
	if err == nil && position == latest {
		if position, err = l.offset(ctx, q.began.UnixMilli()); position < 0 {
			position = end
		}
	}
	if err == nil && position < end {
		var start int64
		start, err = l.offset(ctx, earliest)
		position = max(position, start) // what is deleted can't be read
	}
	if err == nil {
		position, err = l.nextRecord(ctx, position, end)
	}
	switch {
	case errors.Is(err, kerr.KafkaStorageError), errors.Is(err, kerr.CorruptMessage):
		return q.errUnread(l.partition)
	case err != nil:
		return q.errNoAnswer(l.partition, err)
	case position < end:
		return fmt.Errorf("there are more records: partition %d of topic %s has some from offset %d on, and they "+
			"do not come; %s", l.partition, q.topic, position, seeStatus)
	}
	return nil
}

func (q *consuming) errNoAnswer(partition int32, why error) error {
	if errors.Is(why, context.DeadlineExceeded) {
		why = errors.New("no answer in time")
	}
	return refusal(fmt.Sprintf("there may be more records: partition %d of topic %s has no leader that answers",
		partition, q.topic), why, "")
}

// A partitionLeader sends requests straight to the leader of one partition. The client would first ask any broker,
// which may be frozen. The epoch makes a former leader refuse.
type partitionLeader struct {
	broker           kmsg.Requestor
	topic            string
	id               [16]byte
	partition, epoch int32
}

// offset returns the partition's earliest or latest offset, or the first one from a time on; -1 where there is none.
func (l partitionLeader) offset(ctx context.Context, which int64) (int64, error) {
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.Timestamp = l.partition, l.epoch, which
	response, err := listOffsets(l.topic, p).RequestWith(ctx, l.broker)
	if err != nil {
		return 0, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return 0, errNotInAnswer
	}
	listed := response.Topics[0].Partitions[0]
	return listed.Offset, kerr.ErrorForCode(listed.ErrorCode)
}

var errNotInAnswer = errors.New("the answer leaves it out")

// nextRecord skips the offsets that have no record, up to end. Transaction markers and compaction leave such offsets,
// and the client passes them without a word.
func (l partitionLeader) nextRecord(ctx context.Context, offset, end int64) (int64, error) {
	for offset < end {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = l.partition, l.epoch, offset, 64<<10
		request := kmsg.NewPtrFetchRequest()
		request.Topics = []kmsg.FetchRequestTopic{
			{Topic: l.topic, TopicID: l.id, Partitions: []kmsg.FetchRequestTopicPartition{p}},
		}
		response, err := request.RequestWith(ctx, l.broker)
		if err != nil {
			return 0, err
		}
		if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
			return 0, cmp.Or(kerr.ErrorForCode(response.ErrorCode), errNotInAnswer)
		}
		fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset},
			&response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if len(fetched.Records) > 0 || fetched.Err != nil || next <= offset {
			return offset, fetched.Err
		}
		offset = next
	}
	return offset, nil
}

// describeNow asks all brokers about a topic, and returns the first answer. The client itself would answer from its
// cache, or ask any one broker, which may be frozen.
func describeNow(ctx context.Context, client *kgo.Client, topic string) (t kmsg.MetadataResponseTopic, err error) {
	type result struct {
		*kmsg.MetadataResponse
		err error
	}
	brokers := append(client.SeedBrokers(), client.DiscoveredBrokers()...)
	results := make(chan result, len(brokers))
	for _, b := range brokers {
		go func() {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
			response, err := request.RequestWith(ctx, b)
			results <- result{response, err}
		}()
	}
	for range brokers {
		r := <-results
		if err = r.err; err == nil && len(r.Topics) == 1 {
			return r.Topics[0], kerr.ErrorForCode(r.Topics[0].ErrorCode)
		}
	}
	return t, cmp.Or(err, errors.New("no broker tells of the topic"))
}
