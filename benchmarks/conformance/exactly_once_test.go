package conformance

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// copied is how many records a copier copies.
const copied = 500

// A copier copies the one partition of a topic to another topic, in transactions that commit its group's offset too. It
// aborts some of them. Its group and its transactional id are called as the second topic.
type copier func(t *testing.T, bootstrap, from, to string)

// Whichever client copies, a consumer with read_committed sees each record once, from memory and after a crash from the
// disk.
func TestExactlyOnce(t *testing.T) {
	b := start(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*within)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.bootstrap))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin, from := kadm.NewClient(client), fmt.Sprint("original-", time.Now().UnixMilli())
	if _, err := admin.CreateTopic(ctx, 1, -1, nil, from); err != nil {
		t.Fatal(err)
	}
	var records []*kgo.Record
	for i := range copied {
		records = append(records, &kgo.Record{Topic: from, Key: fmt.Append(nil, i), Value: fmt.Append(nil, i)})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	var copies []string
	for name, c := range map[string]copier{
		"franz-go": copyWithFranzGo, "sarama": copyWithSarama, "librdkafka": copyWithLibrdkafka, "java": copyWithJava,
	} {
		t.Run(name, func(t *testing.T) {
			to := from + "-" + name
			if _, err := admin.CreateTopic(ctx, partitions, -1, nil, to); err != nil {
				t.Fatal(err)
			}
			c(t, b.bootstrap, from, to)
			checkCopy(t, ctx, b.bootstrap, from, to)
			copies = append(copies, to)
		})
	}
	b.restart()
	for _, to := range copies {
		checkCopy(t, ctx, b.bootstrap, from, to)
	}
}

// checkCopy reads each partition of a copy to its end, and the offset of its group.
func checkCopy(t *testing.T, ctx context.Context, bootstrap, from, to string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ConsumeTopics(to),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxPartitionBytes(2000),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for p := range int32(partitions) { // behind all records of the copier
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: to, Partition: p}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	seen := map[string]int{}
	for ended := map[int32]bool{}; len(ended) < partitions; {
		f := client.PollFetches(ctx)
		if err := f.Err(); err != nil {
			t.Fatalf("%s, after %d records: %v", to, len(seen), err)
		}
		for r := range f.RecordsAll() {
			if seen[string(r.Value)]++; r.Value == nil {
				ended[r.Partition] = true
			}
		}
	}
	for i := range copied {
		if n := seen[fmt.Sprint(i)]; n != 1 {
			t.Fatalf("%s has record %d %d times", to, i, n)
		}
	}
	for {
		offsets, err := kadm.NewClient(client).FetchOffsets(kadm.RequireStable(ctx), to)
		if o, _ := offsets.Lookup(from, 0); o.At == copied && o.Err == nil {
			return
		} else if err == nil && o.Err == nil || ctx.Err() != nil { // else the group may not know the end yet
			t.Fatalf("group %s is at %+v: %v", to, o, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func copyWithFranzGo(t *testing.T, bootstrap, from, to string) {
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(bootstrap), kgo.TransactionalID(to), kgo.ConsumerGroup(to),
		kgo.ConsumeTopics(from), kgo.DefaultProduceTopic(to), kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for n, turn := 0, 0; n < copied; turn++ {
		var records []*kgo.Record
		for r := range s.PollRecords(ctx, 100).RecordsAll() {
			records = append(records, &kgo.Record{Key: r.Key, Value: r.Value})
		}
		if err := s.Begin(); err != nil {
			t.Fatal(err)
		}
		produced := s.ProduceSync(ctx, records...).FirstErr()
		committed, err := s.End(ctx, produced == nil && turn%2 == 1)
		if err != nil || ctx.Err() != nil {
			t.Fatalf("after %d records: %v, %v", n, produced, err)
		}
		if committed {
			n += len(records)
		}
	}
}

// copyWithSarama knows what the first topic holds, and does not read it.
func copyWithSarama(t *testing.T, bootstrap, from, to string) {
	c := sarama.NewConfig()
	c.Version, c.Net.MaxOpenRequests = sarama.V4_0_0_0, 1
	c.Producer.Return.Successes, c.Producer.Idempotent, c.Producer.RequiredAcks = true, true, sarama.WaitForAll
	c.Producer.Transaction.ID, c.Producer.Retry.Max, c.Metadata.Retry.Max = to, 50, 50
	p, err := sarama.NewSyncProducer([]string{bootstrap}, c)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for first := 0; first < copied; first += 100 {
		for _, end := range []func() error{p.AbortTxn, p.CommitTxn} {
			var all []*sarama.ProducerMessage
			for i := first; i < first+100; i++ {
				text := sarama.StringEncoder(fmt.Sprint(i))
				all = append(all, &sarama.ProducerMessage{Topic: to, Key: text, Value: text})
			}
			check(p.BeginTxn())
			check(p.SendMessages(all))
			next := []*sarama.PartitionOffsetMetadata{{Offset: int64(first + 100)}}
			check(p.AddOffsetsToTxn(map[string][]*sarama.PartitionOffsetMetadata{from: next}, to))
			check(end())
		}
	}
}

func copyWithLibrdkafka(t *testing.T, bootstrap, from, to string) {
	runTool(t, "", confluentKafka(t), script(t, "copier.py"), bootstrap, from, to, fmt.Sprint(copied))
}

// copyWithJava runs Kafka's own copier, and has kafka-transactions.sh list it.
func copyWithJava(t *testing.T, bootstrap, from, to string) {
	class := kafkaClass(t)
	runTool(t, "", class, "org.apache.kafka.tools.TransactionalMessageCopier", "--broker-list", bootstrap,
		"--input-topic", from, "--input-partition", "0", "--output-topic", to, "--transactional-id", to,
		"--consumer-group", to, "--transaction-size", "50", "--enable-random-aborts")
	out := runTool(t, "", class, transactionsCommand, "--bootstrap-server", bootstrap, "list")
	for line := range strings.Lines(out) {
		if f := strings.Fields(line); len(f) == 4 && f[0] == to && f[3] == "CompleteCommit" {
			return
		}
	}
	t.Errorf("kafka-transactions.sh prints %q", out)
}
