package supervisor

import (
	"github.com/prometheus/client_golang/prometheus"

	"troupe/actors"
	"troupe/actors/cluster"
	"troupe/actors/link"
	"troupe/actors/topology"
	"troupe/partition/kafka"
	"troupe/partition/logstore"
)

// clusterMetrics count what is not as it should be, as this node sees it.
func clusterMetrics(router *topology.Router, self kafka.BrokerID) []prometheus.Collector {
	counted := func(name, help string, count func(v *topology.View) int) prometheus.Collector {
		return gauge(name, help, func() float64 { return float64(count(router.View())) })
	}
	return []prometheus.Collector{
		counted("troupe_nodes_up", "Nodes of the cluster that are there, this one among them.",
			func(v *topology.View) int { return 1 + len(v.Others()) }),
		counted("troupe_under_replicated_partitions",
			"Partitions that this node leads with fewer replicas in sync than they have.",
			func(v *topology.View) (n int) {
				for _, l := range v.LedBy(self) {
					if name, ok := v.Image.NameOf(l.Number); ok &&
						len(l.Leader.InSync) < len(v.Image.Partition(name).Replicas) {
						n++
					}
				}
				return n
			}),
		counted("troupe_leaderless_partitions", "Partitions with a replica on this node of which it reaches no leader.",
			func(v *topology.View) int { return len(cluster.Leaderless(v, self)) }),
	}
}

// linkMetrics count what goes over the links with other nodes.
func linkMetrics(l *link.Links) []prometheus.Collector {
	counter := func(name, help string, count func(link.Counts) int64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help},
			func() float64 { return float64(count(l.Counts())) })
	}
	return []prometheus.Collector{
		counter("troupe_link_sent_bytes_total", "Bytes sent to other nodes.",
			func(c link.Counts) int64 { return c.BytesSent }),
		counter("troupe_link_received_bytes_total", "Bytes that came from other nodes.",
			func(c link.Counts) int64 { return c.BytesReceived }),
		counter("troupe_link_sent_messages_total", "Messages sent to other nodes.",
			func(c link.Counts) int64 { return c.FramesSent }),
		counter("troupe_link_received_messages_total", "Messages that came from other nodes.",
			func(c link.Counts) int64 { return c.FramesReceived }),
		counter("troupe_link_undelivered_total",
			"Messages to other nodes that were dropped, because the node was not there or too much waited for it.",
			func(c link.Counts) int64 { return c.Undelivered }),
		counter("troupe_link_unreadable_total", "Messages from other nodes that could not be read.",
			func(c link.Counts) int64 { return c.Unreadable }),
	}
}

// clockGauge shows how far the node's clock is off.
func clockGauge(clocks *actors.Clocks) prometheus.Collector {
	const help = "Seconds that the node's clock is ahead of those of most nodes, negative where it is behind; " +
		"0 while no other was heard."
	return gauge("troupe_clock_ahead_seconds", help, func() float64 {
		ahead, behind := clocks.Skew()
		if ahead == actors.Unheard {
			return 0
		}
		return (ahead - behind).Seconds()
	})
}

// diskGauges show what is left of the disk. That it is full does not make the node unready: it serves reads, and who
// would send clients elsewhere for that takes those away from it too.
func diskGauges(disk func() (free int64, full bool)) []prometheus.Collector {
	return []prometheus.Collector{
		gauge("troupe_disk_free_bytes",
			"Bytes of the data folder's disk that are free, beside the ballast; -1 where the file system does not say.",
			func() float64 { free, _ := disk(); return float64(free) }),
		gauge("troupe_disk_full",
			"1 while less than disk.reserve.bytes is free, so that the node takes no records, else 0.",
			func() float64 {
				if _, full := disk(); full {
					return 1
				}
				return 0
			}),
	}
}

// storeMetrics show how cleaning goes, and whether data is damaged.
func storeMetrics(stats func() logstore.Stats) []prometheus.Collector {
	counter := func(name, help string, value func() int64) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help},
			func() float64 { return float64(value()) })
	}
	return []prometheus.Collector{
		gauge("troupe_log_live_bytes", "Bytes that are needed in the record log's files, without the newest one.",
			func() float64 { return float64(stats().LiveBytes) }),
		gauge("troupe_log_waste_bytes", "Bytes that are not needed any more in these files.",
			func() float64 { return float64(stats().WasteBytes) }),
		counter("troupe_log_copied_bytes_total", "Bytes that were copied within the record log, mostly to free files.",
			func() int64 { return stats().CopiedBytes }),
		counter("troupe_log_damaged_reads_total", "Reads of the record log or its index that have met damage.",
			func() int64 { return stats().DamagedReads }),
		counter("troupe_log_mends_total", "How often damaged entries were replaced by the copies of another replica.",
			func() int64 { return stats().Mends }),
	}
}
