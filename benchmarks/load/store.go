package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/benchmarks/cluster"
)

// pebbleCommit is the last version of troupe that kept records in Pebble.
const pebbleCommit = "9844bca1a19977a02fa8e39d833ddde94043f38f"

// store measures acknowledgements at 5 MB/s, first by themselves. Then two topics fill the same files, and the larger
// one is deleted: what the other one has is copied, to give the space back.
func store(e *turn) error {
	c, err := e.loaded()
	if err != nil {
		return err
	}
	defer c.Close()
	acks := func(d time.Duration) ([]time.Duration, error) {
		if e.nodes > 1 {
			return stream(c, d, kgo.ProducerLinger(0))
		}
		return trickle(c, topic, latencyPerSecond, latencySize, d)
	}
	if _, err := acks(3 * time.Second); err != nil {
		return err
	}
	took, err := acks(10 * time.Second)
	if err != nil {
		return err
	}
	e.noteAcks(took, " of the store")

	if err := errors.Join(fresh(c, "kept"), fresh(c, "deleted")); err != nil {
		return err
	}
	for range 30 / e.nodes { // 1.5 GB on all nodes together, of which a quarter is kept
		if err := errors.Join(
			pump(c, "kept", 2, bulkRecords, bulkSize), pump(c, "deleted", 6, bulkRecords, bulkSize),
		); err != nil {
			return err
		}
	}
	if err := settle(e.dir); err != nil {
		return err
	}
	before, err := diskUse(c)
	if err = errors.Join(err, deleteTopic(c, "deleted")); err != nil {
		return err
	}
	if took, err = acks(20 * time.Second); err != nil { // the cleaner begins within ten
		return err
	}
	e.noteAcks(took, " of the store while it cleans")
	after, err := diskUse(c)
	e.note("disk that is given back meanwhile", "MB", float64(before-after)/mb)
	return err
}

func deleteTopic(c *cluster.Cluster, topic string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...))
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = kadm.NewClient(client).DeleteTopic(context.Background(), topic)
	return err
}

// diskUse is how many bytes the nodes' data folders take.
func diskUse(c *cluster.Cluster) (bytes int64, err error) {
	for _, n := range c.Nodes {
		err = errors.Join(err, filepath.Walk(n.Data(), func(_ string, info fs.FileInfo, err error) error {
			if err == nil {
				bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
			} else if !errors.Is(err, fs.ErrNotExist) { // it was freed meanwhile
				return err
			}
			return nil
		}))
	}
	return bytes, err
}

const (
	soakMinutes        = 15
	soakRetentionBytes = 500 << 20 // of a partition
	soakSegmentBytes   = 64 << 20
	// soakDiskBytes is what the manual allows: a quarter more than retention keeps, and half a GiB.
	soakDiskBytes = partitions*(soakRetentionBytes+soakSegmentBytes)*5/4 + 512<<20
)

var soakSettings = []string{
	fmt.Sprint("log.retention.bytes=", soakRetentionBytes), fmt.Sprint("log.segment.bytes=", soakSegmentBytes),
	"log.retention.check.interval.ms=1000",
}

// soak writes 100 MB/s in requests of 100 kB. Each measure has a value for each minute, and is flat where its median
// in the last third of the time is that of the first third.
func soak(e *turn) error {
	c, err := e.loaded()
	if err != nil {
		return err
	}
	defer c.Close()
	const perSecond, size = 1000, 100_000
	var p99s, memories, disks []float64
	for range soakMinutes {
		began := time.Now()
		took, err := trickle(c, topic, perSecond, size, time.Minute)
		if err != nil {
			return err
		}
		e.note("soak: produce", "MB/s", float64(len(took)*size)/mb/time.Since(began).Seconds())
		memory, err := c.Memory()
		if err != nil {
			return err
		}
		disk, err := diskUse(c)
		if err != nil {
			return err
		}
		p99 := took[len(took)*99/100].Seconds() * 1000
		e.note("soak: ack p99", "ms", p99)
		e.note("soak: memory", "MB", float64(memory)/mb)
		e.note("soak: disk, of what is allowed", "", float64(disk)/soakDiskBytes)
		p99s, memories, disks = append(p99s, p99), append(memories, float64(memory)), append(disks, float64(disk))
	}
	e.noteDrift("soak: ack p99", p99s)
	e.noteDrift("soak: memory", memories)
	e.noteDrift("soak: disk", disks)
	return nil
}

func (e *turn) noteDrift(measure string, values []float64) {
	_, first, _ := spread(values[:len(values)/3])
	_, last, _ := spread(values[len(values)-len(values)/3:])
	e.note(measure+", last third to first", "", last/first)
}
