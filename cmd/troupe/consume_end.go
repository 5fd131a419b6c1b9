package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// isRead tells, once nothing has come for a while, whether that was for want of records.
func (q *consuming) isRead(ctx context.Context, client *kgo.Client) error {
	if q.group != "" && q.assigned.Err() == nil {
		return fmt.Errorf("group %s has not said within %s what to read; see 'troupe group describe %s'",
			q.group, joinWithin, q.group)
	}
	if len(q.unread) > 0 {
		return q.errUnread(q.unread[0])
	}
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	t, err := describeNow(ctx, client, q.topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return refusal("topic "+q.topic, errDeleted, "")
	} else if err != nil {
		return refusal("there may be more records", err, "")
	}
	answers := map[int32]bool{-1: false} // by leader
	for _, p := range t.Partitions {
		if len(q.partitions) > 0 && !slices.Contains(q.partitions, p.Partition) {
			continue
		}
		if _, asked := answers[p.Leader]; !asked {
			_, err := client.Broker(int(p.Leader)).RetriableRequest(ctx, kmsg.NewPtrApiVersionsRequest())
			answers[p.Leader] = err == nil
		}
		if !answers[p.Leader] {
			return fmt.Errorf("there may be more records: partition %d of topic %s has no leader that answers",
				p.Partition, q.topic)
		}
		// The client may still wait for a leader of before, which is frozen.
		if known, _, _ := client.PartitionLeader(q.topic, p.Partition); known != p.Leader && known != -1 {
			return fmt.Errorf("there may be more records: partition %d of topic %s has just got another leader",
				p.Partition, q.topic)
		}
	}
	return nil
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
