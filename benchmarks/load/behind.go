package main

import (
	"errors"
	"sync/atomic"
	"time"

	"troupe/benchmarks/cluster"
)

// behindRecords is how many a partition gets: 1.2 GB in all, far more than troupe keeps in memory.
const behindRecords = 200_000

// behind measures consumers that read records for the first time, which were written a moment ago. Kafka has all of
// them in the page cache, and troupe all but its first files (logstore.Store.noteLate).
func behind(e *turn) error {
	c, err := e.loaded()
	if err != nil {
		return err
	}
	defer c.Close()
	for _, of := range []struct {
		topic, measure string
		records        int // of a batch
		isEarly        bool
	}{
		{"large", "consume from behind, 1 MB batches", bulkRecords, false},
		{"small", "consume from behind, 16 KiB batches", 16, false},
		{"large-early", "consume after falling behind, 1 MB batches", bulkRecords, true},
		{"small-early", "consume after falling behind, 16 KiB batches", 16, true},
	} {
		if err := fresh(c, of.topic); err != nil {
			return err
		}
		rate, err := catchUpWith(c, of.topic, of.isEarly, func() error {
			return errors.Join(pump(c, of.topic, behindRecords/of.records, of.records, bulkSize), settle(e.dir))
		})
		if err != nil {
			return err
		}
		e.note(of.measure, "MB/s", rate/mb)
	}
	return nil
}

// catchUpWith returns how many bytes a second a consumer reads once a topic is written. An early consumer is there
// while it is written, and takes half a second for each fetch until then; another one comes afterwards.
func catchUpWith(c *cluster.Cluster, topic string, isEarly bool, write func() error) (float64, error) {
	var began time.Time
	var failed error
	written := make(chan struct{})
	go func() {
		failed, began = write(), time.Now()
		close(written)
	}()
	if !isEarly {
		<-written
	}
	const earlyBytesMax = 300 * mb // where writing takes long, the consumer would not fall behind
	var early, read atomic.Int64
	err := consume(c, topic, behindRecords, func(bytes int) {
		select {
		case <-written:
			read.Add(int64(bytes))
			return
		default:
		}
		var next <-chan time.Time
		if early.Add(int64(bytes)) < earlyBytesMax {
			next = time.After(500 * time.Millisecond)
		}
		select {
		case <-written:
		case <-next:
		}
	})
	<-written
	return float64(read.Load()) / time.Since(began).Seconds(), errors.Join(failed, err)
}
