package config

import (
	"fmt"
	"slices"
	"strings"
)

// foreign are Kafka's settings that have no meaning here: names, and prefixes that end in a dot. They are accepted with
// a warning, so that a Kafka server.properties loads.
var foreign = []string{
	"zookeeper.", "process.roles", "controller.", "inter.broker.", "security.inter.broker.protocol",
	"broker.id.generation.enable", "reserved.broker.max.id", "early.start.listeners", "control.plane.listener.name",
	"initial.broker.registration.timeout.ms", "broker.heartbeat.interval.ms", "broker.session.timeout.ms", "metadata.",
	"unstable.", "server.max.startup.time.ms",
	"num.network.threads", "num.io.threads", "num.replica.fetchers", "num.replica.alter.log.dirs.threads",
	"num.recovery.threads.per.data.dir", "background.threads",
	"queued.max.requests", "socket.send.buffer.bytes", "socket.receive.buffer.bytes", "socket.listen.backlog.size",
	"socket.connection.", "request.timeout.ms",
	"connection.failed.authentication.delay.ms", "max.connection.creation.rate", "max.connections.per.ip.overrides",
	"connections.max.reauth.ms",
	"log.cleaner.", "log.flush.", "log.dir.failure.timeout.ms", "log.initial.task.delay.ms",
	"log.message.downconversion.enable", "log.message.format.version",
	"message.format.version", "message.downconversion.enable", "log.message.timestamp.difference.max.ms",
	"log.roll.jitter.hours",
	"replica.", "fetch.purgatory.purge.interval.requests", "producer.purgatory.purge.interval.requests",
	"delete.records.purgatory.purge.interval.requests",
	"leader.replication.", "leader.imbalance.per.broker.percentage", "follower.", "transaction.",
	"add.partitions.to.txn.", "share.", "group.share.", "group.consumer.",
	"group.streams.", "group.coordinator.", "group.protocol",
	"offsets.topic.compression.codec", "offsets.topic.segment.bytes", "offsets.load.buffer.size", "offsets.commit.",
	"producer.id.expiration.check.interval.ms", "password.encoder.", "delegation.token.", "quota.",
	"replication.quota.", "alter.log.dirs.", "client.quota.callback.class", "controlled.shutdown.",
	"ssl.", "sasl.", "principal.builder.class", "security.providers",
	"metric.reporters", "metrics.", "auto.include.jmx.reporter", "kafka.metrics.", "telemetry.", "remote.",
	"log.remote.copy.",
	"max.decompressed.message.bytes", "errors.deadletterqueue.", "confluent.", "eligible.leader.replicas.",
	"node.rack", "cordoned.log.dirs", "listener.name.",
}

// isForeign tells whether a name is one of Kafka's settings that have no meaning here.
func isForeign(name string) bool {
	return slices.ContainsFunc(foreign, func(f string) bool {
		return name == f || strings.HasSuffix(f, ".") && strings.HasPrefix(name, f)
	})
}

// otherNodes are those by which a node of Kafka finds its cluster.
var otherNodes = []string{"controller.quorum.voters", "controller.quorum.bootstrap.servers", "zookeeper.connect"}

// refuseAlone refuses the settings of a node that has others in Kafka, and would be a cluster by itself here, with one
// copy of each record.
func (s *Settings) refuseAlone(Sources) error {
	for _, name := range otherNodes {
		if at := s.kafka[name]; len(splitList(at.value)) > 1 && !s.IsSet("seeds") {
			return fmt.Errorf("%s: %s=%s is for a cluster of several machines, and without seeds this one is a "+
				"cluster by itself; set link.address and seeds, or leave it out ('troupe manual operate' has more)",
				at.place.origin, name, at.value)
		}
	}
	return nil
}

// foreignDynamic are those that Kafka lets be altered while a broker runs (DynamicBrokerConfig). So that tools which
// set them work, they are accepted and shown here too.
var foreignDynamic = []string{
	"background.threads", "num.io.threads", "num.network.threads", "num.replica.fetchers",
	"num.recovery.threads.per.data.dir",
	"log.cleaner.threads", "log.cleaner.dedupe.buffer.size", "log.cleaner.io.buffer.load.factor",
	"log.cleaner.io.buffer.size",
	"log.cleaner.io.max.bytes.per.second", "log.cleaner.backoff.ms",
	"leader.replication.throttled.rate", "follower.replication.throttled.rate",
	"replica.alter.log.dirs.io.max.bytes.per.second",
	"max.connection.creation.rate", "max.connections.per.ip.overrides",
}

// foreignProperty describes a setting of Kafka's that has no meaning here.
func foreignProperty(name string) *Property {
	return &Property{
		Name: name, Type: String, Dynamic: true, Doc: "A setting of Apache Kafka's that has no meaning in troupe.",
		Effect: "Accepted, without effect.",
	}
}
