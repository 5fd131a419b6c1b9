package cluster

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors/coordinator"
	"troupe/actors/replica"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// A replicaTemplate says how the replicas of a node are made.
type replicaTemplate struct {
	common     replica.Options // of all of them
	settings   *liveSettings
	lags       *lags // hears of each committed offset
	machines   []coordinator.Kind
	controller controller.Options // but for the cluster's id
	// machineConfig is for the log of a machine, which is bounded by snapshots and not by time. A snapshot is due after
	// machineSnapshotBytes or snapshotRecords.
	machineConfig   partition.Config
	snapshotRecords int
	// followed is the view in which replicas find their members and settings; reconcile sets it. It is not the router's
	// newest one. The parent sends Look where two views that it has seen differ. A replica that read one in between
	// would be left with a setting that was taken back.
	followed atomic.Pointer[topology.View]
}

const (
	// TickEvery is the period of raft's logical clock; each tick comes up to a quarter earlier. So a leader sends a
	// heartbeat every 150 to 200 ms, and a follower campaigns after 600 to 1,400 ms without one. The clock is slow
	// because the death of a node is noticed by its link, and because thousands of replicas that are awake at once,
	// after a node has come or gone, would be busy with heartbeats.
	TickEvery                     = 200 * time.Millisecond
	ElectionTicks, heartbeatTicks = 4, 1

	// A machine's log is cut where a snapshot stands for it, segment by segment.
	machineSegmentBytes    = 16 << 20
	machineSnapshotBytes   = 64 << 20
	machineSnapshotRecords = 100_000
)

// newReplicaTemplate completes what all replicas have in common by the settings of the node's start.
func newReplicaTemplate(
	common replica.Options, live *liveSettings, lags *lags, machines []coordinator.Kind,
) *replicaTemplate {
	s := live.start
	common.TickEvery, common.RetainEvery = TickEvery, s.Millis("log.retention.check.interval.ms")
	common.Partition.ElectionTicks, common.Partition.HeartbeatTicks = ElectionTicks, heartbeatTicks
	common.Partition.Level = func() int32 { return live.router.View().Image.Level() }
	common.Snapshots, common.Pace = &replica.Snapshots{}, replica.NewPace(s.Int("replica.catchup.bytes.per.second"))
	return &replicaTemplate{
		common: common, settings: live, lags: lags, snapshotRecords: machineSnapshotRecords, machines: machines,
		controller: controller.Options{
			DefaultPartitions:        int32(s.Int("num.partitions")),
			DefaultReplicationFactor: int16(s.Int("default.replication.factor")),
			DeleteTopics:             s.Bool("delete.topic.enable"),
			InternalTopics:           coordinator.Topics(machines),
			Broker:                   common.Broker, Static: s.Static(),
		},
		machineConfig: partition.Config{
			SegmentBytes: machineSegmentBytes, SegmentMillis: 1 << 62, RetentionBytes: -1, RetentionMillis: -1,
			MinInsyncReplicas: 1, ProducerExpiry: 24 * time.Hour,
			ReplicaLagTimeMax: s.Millis("replica.lag.time.max.ms"),
		},
	}
}

// partitionConfig is what a topic's settings come to for its partitions. changesBetween must compare all that it reads.
func (t *replicaTemplate) partitionConfig(view *topology.View, topic *metadata.Topic) partition.Config {
	if topic.Internal {
		return t.machineConfig
	}
	s := t.settings
	c := view.Image.TopicConfig(topic.Name, s.nodeID, s.start.Static())
	if !view.Complete { // retention may have been made longer since
		c.RetentionBytes, c.RetentionMillis = -1, -1
	}
	return partition.Config{
		SegmentBytes: c.SegmentBytes, SegmentMillis: c.SegmentMillis,
		RetentionBytes: c.RetentionBytes, RetentionMillis: c.RetentionMillis,
		MinInsyncReplicas: c.MinInsyncReplicas, LogAppendTime: c.LogAppendTime,
		ReplicaLagTimeMax: s.start.Millis("replica.lag.time.max.ms"),
		ProducerExpiry:    time.Duration(s.numberIn(view.Image, "producer.id.expiration.ms")) * time.Millisecond,
	}
}

// replicaOf is the replica of a topic's partition, which the followed view has on this node.
func (t *replicaTemplate) replicaOf(w wantedPartition) replica.Options {
	// The function below must not hold w: its row would keep all rows of the topic, as they are now.
	o, name, number := t.common, w.name, w.row.Number
	p := &o.Partition
	p.Number, p.Name, p.RaftID, p.Founding = number, name, w.raftID, w.row.Founding()
	o.MembersAndConfig = func() (*topology.Members, partition.Config) {
		view := t.followed.Load()
		row := view.Image.Partition(name)
		if row == nil || row.Number != number { // the topic is deleted
			return nil, partition.Config{}
		}
		return topology.MembersOf(row), t.partitionConfig(view, view.Image.Topic(name.Topic))
	}
	o.Members, p.Config = o.MembersAndConfig()
	i := slices.Index(coordinator.Topics(t.machines), w.name.Topic)
	if i < 0 {
		return o
	}
	// An earlier version has let clients make a topic of that name.
	if topic := t.followed.Load().Image.Topic(metadata.TransactionsTopic); topic != nil && !topic.Internal &&
		name.Topic == topic.Name {
		return o
	}
	machine := coordinator.Options{Kind: t.machines[i]}
	if machine.Topic == metadata.OffsetsTopic {
		machine.Committed = func(m coordinator.Committed) { t.lags.note(number, m) }
	}
	return t.coordinated(o, machine)
}

// metadataReplica is the replica of the cluster's metadata, which is there before there is any metadata.
func (t *replicaTemplate) metadataReplica(cluster string, members metadataMembers) replica.Options {
	o := t.common
	p := &o.Partition
	p.Number, p.Name = kafka.MetadataPartition, kafka.TopicPartition{Topic: metadata.MetadataTopic}
	p.RaftID, p.Founding = members.raftID, []uint64{metadata.FounderRaftID}
	o.MembersAndConfig = func() (*topology.Members, partition.Config) {
		return members.in(t.common.Router.View()), t.machineConfig // it gets a Look for each view
	}
	o.Members, p.Config = o.MembersAndConfig()
	options := t.controller
	options.ClusterID = cluster
	return t.coordinated(o, coordinator.Options{
		Kind: coordinator.Kind{
			Name: "controller", KeyOf: func([]byte) (string, bool) { return "", true }, NotServing: kerr.NotController,
			New: func(string) partition.Machine { return controller.New(options) },
		},
		Committed: func(m coordinator.Committed) { o.System.Root().Send(o.Directory, &m) },
	})
}

// coordinated has the records of a replica belong to a machine.
func (t *replicaTemplate) coordinated(o replica.Options, c coordinator.Options) replica.Options {
	c.System, c.Store, c.Router = o.System, o.Store, t.settings.router
	c.Broker, c.Number = o.Broker, o.Partition.Number
	c.SnapshotBytes, c.SnapshotRecords = machineSnapshotBytes, t.snapshotRecords
	o.Partition.Machine = true
	o.Coordinator = func(parent actor.Context) (*actor.PID, error) { return coordinator.Spawn(parent, c) }
	return o
}
