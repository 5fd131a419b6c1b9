package cluster

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors/coordinator"
	"troupe/partition"
	"troupe/partition/config"
	"troupe/partition/group"
	"troupe/partition/metadata"
	"troupe/partition/txn"
)

// Machines is the table of the kinds of machines that clients use: one more is one more row here. What other nodes ask
// it has rows in actors/wire (see actors/coordinator). The controller is none of them, because its log is there before
// any topic.
func Machines(s *config.Settings) []coordinator.Kind {
	groups := group.Options{
		MinSessionTimeout:      s.Millis("group.min.session.timeout.ms"),
		MaxSessionTimeout:      s.Millis("group.max.session.timeout.ms"),
		InitialRebalanceDelay:  s.Millis("group.initial.rebalance.delay.ms"),
		MaxSize:                int(s.Int("group.max.size")),
		OffsetMetadataMaxBytes: int(s.Int("offset.metadata.max.bytes")),
		OffsetsRetention:       s.Minutes("offsets.retention.minutes"),
		OffsetsCheckInterval:   s.Millis("offsets.retention.check.interval.ms"),
	}
	transactions := txn.Options{
		TimeoutMax: s.Millis("transaction.max.timeout.ms"), Expiration: s.Millis("transactional.id.expiration.ms"),
	}
	return []coordinator.Kind{{
		Name: "group", Topic: metadata.OffsetsTopic, KeyType: 0,
		Partitions:        int32(s.Int("offsets.topic.num.partitions")),
		ReplicationFactor: int16(s.Int("offsets.topic.replication.factor")),
		KeyOf:             group.KeyOf,
		New:               func(id string) partition.Machine { return group.New(id, groups) },
		IsNothing:         group.IsNothing,
		NotServing:        kerr.NotCoordinator,
		SweepEvery:        groups.OffsetsCheckInterval,
	}, {
		Name: "transaction", Topic: metadata.TransactionsTopic, KeyType: 1,
		Partitions:        int32(s.Int("transaction.state.log.num.partitions")),
		ReplicationFactor: int16(s.Int("transaction.state.log.replication.factor")),
		KeyOf:             txn.KeyOf,
		New:               func(id string) partition.Machine { return txn.New(id, transactions) },
		IsNothing:         txn.IsNothing,
		NotServing:        kerr.NotCoordinator,
		SweepEvery:        min(max(time.Second, transactions.Expiration), time.Hour), // for ids that have expired
	}}
}
