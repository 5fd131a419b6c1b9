package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/logstore/recordlog"
)

// writeMarked writes records like testCluster.write, each in a batch of about 1 KB by which damage finds it.
func (c *testCluster) writeMarked(ctx context.Context, from, to int, topics ...string) {
	c.t.Helper()
	client := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0))
	for i := from; i < to; i++ {
		for _, topic := range topics {
			r := &kgo.Record{Topic: topic, Key: markOf(topic, i), Value: fmt.Append(nil, i)}
			if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func markOf(topic string, record int) []byte { return fmt.Appendf(nil, "%1000s %d.", topic, record) }

// A spot is some bytes of a frame: how many, and how far from its beginning.
type spot struct{ at, bytes int }

var (
	inHeader  = spot{16, 1}
	inRecords = spot{110, 1}
	// farAndWide takes both rosters that say whose write it was.
	farAndWide = spot{16, 40 << 10}
)

// damage changes the first frame that has a mark in it, in the folder of a node that does not run.
func (c *testCluster) damage(node int, mark []byte, where spot) {
	c.t.Helper()
	dir := filepath.Join(c.dir, fmt.Sprint(node), "records")
	log, err := recordlog.Open(recordlog.Options{FS: vfs.Default, Dir: dir})
	if err != nil {
		c.t.Fatal(err)
	}
	var position recordlog.Position
	_, err = log.Scan(0, 0, func(write []recordlog.Frame) error {
		for _, f := range write {
			if position == 0 && f.RecordBatch() != nil && bytes.Contains(f.Data, mark) {
				position = f.Position
			}
		}
		return nil
	}, func(recordlog.Loss) error { return nil })
	if err != nil || position == 0 {
		c.t.Fatalf("node %d does not have %q: %v", node, bytes.TrimSpace(mark), err)
	}
	file, _ := log.FileOf(position)
	f, err := os.OpenFile(filepath.Join(dir, file.Name()), os.O_RDWR, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	_, err = f.WriteAt(bytes.Repeat([]byte{0xa5}, where.bytes), int64(position-file.Base)+int64(where.at))
	if err = errors.Join(err, f.Close()); err != nil {
		c.t.Fatal(err)
	}
}

// awaitEverywhere waits until all nodes have synced what was acknowledged, and a little more behind it.
func (c *testCluster) awaitEverywhere(ctx context.Context, topic string, record int) {
	c.t.Helper()
	for node := range c.servers {
		c.until(ctx, "a node lacks a record", func() bool {
			files, _ := filepath.Glob(filepath.Join(c.dir, fmt.Sprint(node+1), "records", "00*.log")) // no copies
			newest, _ := os.ReadFile(files[len(files)-1])
			return bytes.Contains(newest, markOf(topic, record))
		})
	}
}

// Each of three nodes has another record damaged, so that none has the whole log. Nothing is lost: they mend each
// other's, at their starts after a crash, and when a consumer comes to them after an orderly end.
func TestDamagedRecordsAreMended(t *testing.T) {
	ctx, c := threeWithOrders(t, 1)
	for round, end := range []func(*process){(*process).kill, func(p *process) { p.stop() }} {
		first := 40 * round
		c.writeMarked(ctx, first, first+40, "orders")
		c.awaitEverywhere(ctx, "orders", first+39)
		for node, server := range c.servers {
			end(server)
			c.damage(node+1, markOf("orders", first+10*node+5), inRecords)
		}
		c.start(1, 2, 3)
		c.read(ctx, "orders", 0, first+40)
		c.awaitInSync(ctx, "orders", 3)
		c.until(ctx, "nobody says that an entry is mended", func() bool {
			return slices.ContainsFunc(c.servers, func(p *process) bool {
				return strings.Contains(p.log.String(), "is mended with") && p.metric(t, "troupe_log_mends_total") > 0
			})
		})
	}
}

// Where all replicas have the same record damaged, a consumer gets those before it, and does not end as if that were
// all.
func TestConsumeSaysWhatCantBeRead(t *testing.T) {
	ctx, c := threeWithOrders(t, 1)
	c.writeMarked(ctx, 0, 20, "orders")
	c.awaitEverywhere(ctx, "orders", 19)
	for node, server := range c.servers {
		server.stop()
		c.damage(node+1, markOf("orders", 10), inRecords)
	}
	c.start(1, 2, 3)
	c.read(ctx, "orders", 0, 10)
	c.until(ctx, "consume does not tell of the damage", func() bool { // on a slow machine no answer may come in time
		code, out, stderr := troupe(t, "", "consume", "orders", "--from-beginning", "--timeout", "2s", "-b", c.kafka[0])
		return code == exitFailed && strings.Count(out, "\n") == 10 && strings.Contains(stderr, "orders-0 are damaged")
	})
}

// A node loses a write to damage while it is down. The replica whose write it was is made anew, and no other. Where
// nothing says whose it was, the whole node begins anew.
func TestLostWriteCostsItsReplica(t *testing.T) {
	ctx, c := threeWithOrders(t, 1)
	c.create(ctx, "payments", 1, nil)
	c.awaitInSync(ctx, "payments", 3)
	for round, where := range []spot{inHeader, farAndWide} {
		written := 40 * (round + 1)
		c.writeMarked(ctx, written-40, written, "orders", "payments")
		c.awaitEverywhere(ctx, "payments", written-1)
		c.servers[2].kill()
		c.damage(3, markOf("orders", written-35), where)
		c.awaitInSync(ctx, "orders", 2)
		c.start(3)
		c.awaitInSync(ctx, "orders", 3)
		c.awaitInSync(ctx, "payments", 3)
		said := fmt.Sprint(c.servers[2].log)
		if strings.Contains(said, "the node begins anew") != (where == farAndWide) ||
			strings.Contains(said, "look at its disk") != (where == farAndWide) || strings.Contains(said, "backup") ||
			strings.Contains(said, "recover`\" partition=payments-0") != (where == farAndWide) {
			t.Fatalf("damage of %d bytes", where.bytes)
		}
	}
	c.awaitVoters(ctx, 1, 2, 3)
	c.servers[0].kill()
	c.writeMarked(ctx, 80, 81, "orders", "payments")
	c.read(ctx, "orders", 0, 81)
	c.read(ctx, "payments", 0, 81)
}

// A node whose log of the metadata ends before it knows any other node gets the entry all the same.
func TestDamagedMetadataIsMended(t *testing.T) {
	ctx, c := threeWithOrders(t, 1)
	c.servers[2].kill()
	c.damage(3, nil, inRecords)
	c.start(3)
	c.servers[2].awaitLog(ctx, "is mended with", "__cluster_metadata-0")
}

// The only node whose metadata is damaged waits for an operator, after an orderly end too. The recovery waits for the
// replicas that are loaded once there is metadata.
func TestDamagedMetadataOfTheOnlyNode(t *testing.T) {
	for name, end := range map[string]func(*process){"stop": func(p *process) { p.stop() }, "kill": (*process).kill} {
		t.Run(name, func(t *testing.T) {
			ctx, c, args := oneNode(t)
			c.createOn(ctx, "wide", slices.Repeat([][]int32{{1}}, 1000)...)
			for i := range 5 { // more entries than a recovery writes
				c.createOn(ctx, fmt.Sprint("later-", i), []int32{1})
			}
			end(c.servers[0])
			c.damage(1, []byte("topic/later-0"), inRecords)
			c.servers[0] = begin(t, args...)
			if said := c.awaitLost(ctx, 1, "__cluster_metadata-0"); !strings.Contains(said, "EVERY TOPIC") {
				t.Errorf("the operator is told: %s", said)
			}
			code, out, stderr := c.recover(1, "__cluster_metadata-0", "--accept-data-loss")
			if code != exitOK || !strings.Contains(out, "recovered") {
				t.Fatal(code, out, stderr)
			}
			c.read(ctx, "orders", 0, 40)
		})
	}
}

// oneNode starts a node without others, with two topics that have 40 records each.
func oneNode(t *testing.T) (context.Context, *testCluster, []string) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	t.Cleanup(cancel)
	c := newCluster(t, 1)
	args := []string{"--data", filepath.Join(c.dir, "1"), "--listen", c.kafka[0], "--admin", c.admin[0]}
	c.servers[0] = launch(t, args...)
	c.createOn(ctx, "orders", []int32{1})
	c.createOn(ctx, "payments", []int32{1})
	c.writeMarked(ctx, 0, 40, "orders", "payments")
	return ctx, c, args
}

// The only replica says CORRUPT_MESSAGE of a damaged record, and serves those before and after it, after a crash too.
func TestDamagedRecordOfTheOnlyReplica(t *testing.T) {
	ctx, c, args := oneNode(t)
	c.servers[0].kill()
	c.damage(1, markOf("orders", 10), inRecords)
	c.servers[0] = launch(t, args...)
	code, out, stderr := troupe(t, "", "consume", "orders", "--from-beginning", "--timeout", "30s", "-b", c.kafka[0])
	if code != exitFailed || strings.Count(out, "\n") != 10 || !strings.Contains(stderr, "orders-0 are damaged") {
		t.Errorf("consume ends with %d: %s%s", code, out, stderr)
	}
	c.servers[0].awaitLog(ctx, "partition=orders-0", "records go on at offset 11")
	if n := c.servers[0].metric(t, "troupe_log_damaged_reads_total"); n == 0 {
		t.Error("the metrics know of no damage")
	}
	client := c.client()
	id, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
	if err != nil {
		t.Fatal(err)
	}
	for offset, want := range map[int64]error{9: nil, 10: kerr.CorruptMessage, 11: nil} {
		q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
		for _, topic := range id.Topics {
			if *topic.Topic == "orders" {
				q.Topics = []kmsg.FetchRequestTopic{
					{Topic: "orders", TopicID: topic.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{p}},
				}
			}
		}
		a, err := q.RequestWith(ctx, client.SeedBrokers()[0])
		if err != nil {
			t.Fatal(err)
		}
		got := a.Topics[0].Partitions[0]
		if err := kerr.ErrorForCode(got.ErrorCode); !errors.Is(err, want) ||
			want == nil && !bytes.Contains(got.RecordBatches, markOf("orders", int(offset))) {
			t.Errorf("offset %d: %d bytes, and %v", offset, len(got.RecordBatches), err)
		}
	}
}

// The only replica that can't be loaded whole waits for an operator, who is told what is kept. Other partitions are
// served meanwhile, unless nothing says whose write is lost.
func TestOnlyReplicaIsIncomplete(t *testing.T) {
	for name, damage := range map[string]struct {
		where spot
		lost  string
	}{
		"a lost write":            {inHeader, "orders-0"},
		"a lost write of anybody": {farAndWide, "__cluster_metadata-0"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, c, args := oneNode(t)
			c.servers[0].kill()
			c.damage(1, markOf("orders", 10), damage.where)
			if damage.where == inHeader {
				c.servers[0] = launch(t, args...)
				c.read(ctx, "payments", 0, 40)
				c.servers[0].kill()
			}
			c.servers[0] = begin(t, args...)
			if said := c.awaitLost(ctx, 1, damage.lost); !strings.Contains(said, "damaged data") ||
				damage.where == inHeader && !strings.Contains(said, "kept: records from offset 0 up to 9") {
				t.Errorf("the operator is told: %s", said)
			}
			c.until(ctx, "it is not recovered", func() bool {
				code, _, _ := c.recover(1, "--all", "--accept-data-loss")
				return code == exitOK
			})
			c.writeMarked(ctx, 10, 50, "orders")
			c.servers[0].kill()
			c.servers[0] = launch(t, args...)
			c.read(ctx, "orders", 0, 50)
		})
	}
}

// A consumer that waits out errors does not wait for a topic that is deleted, nor end as if it had read all of it.
func TestConsumeEndsWithItsTopic(t *testing.T) {
	ctx, c, _ := oneNode(t)
	for topic, timeout := range map[string]string{"orders": "0", "payments": "1500ms"} {
		deleting := &firstWrite{before: func() {
			if code, _, stderr := troupe(t, "", "topic", "delete", topic, "-b", c.kafka[0]); code != exitOK {
				t.Error(stderr)
			}
		}}
		var stderr processLog
		args := []string{"consume", topic, "--from-beginning", "--timeout", timeout, "-b", c.kafka[0]}
		code := exitOK
		for deleting.lines == 0 && ctx.Err() == nil { // on a slow machine no record may come in time
			code = run(ctx, args, nil, deleting, &stderr)
		}
		if code != exitFailed || !strings.Contains(stderr.String(), topic+": it is deleted") {
			t.Errorf("with --timeout %s it ends with %d: %s", timeout, code, &stderr)
		}
	}
}
