package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

type consuming struct {
	topic                                string
	fromBeginning, keys, headers, places bool
	group, offset                        string
	partitions                           []int32
	count                                int
	timeout                              time.Duration
	id                                   kadm.TopicID    // tells the topic from a later one of its name
	there                                []int32         // the partitions to begin with, but for a group
	assigned                             context.Context // is done once the group has first said what to read
	positions                            positions
}

// numbered is where to begin as a number; -1 where it is none.
func (q *consuming) numbered() int64 {
	if n, err := strconv.ParseInt(q.offset, 10, 64); err == nil {
		return n
	}
	return -1
}

func newConsume(c *console) *cobra.Command {
	var q consuming
	cmd := &cobra.Command{
		Use:        "consume TOPIC",
		Short:      "Print the records of a topic, as they come",
		SuggestFor: []string{"sub", "subscribe", "read"},
		Long: `Print the values of a topic's records, one a line, as they come, until Ctrl+C.
Without --from-beginning it begins with what is published from now on; a group does so the first time, and later begins
where it stopped.

With --timeout it ends with 0 once all is read of its partitions; those of a group's member are the ones assigned to it
at that moment. It ends with 1 where a leader does not answer, or has records that do not come.`,
		Example: "  troupe consume orders --from-beginning\n  troupe consume orders --group billing -n 100 --json",
	}
	b := withBroker(c, cmd,
		"a line for each record, with topic, partition, offset, timestamp, key, value and headers; bytes that are "+
			"not UTF-8 come in base64, as value_base64 and the like")
	f := cmd.Flags()
	f.BoolVar(&q.fromBeginning, "from-beginning", false, "begin with the oldest record")
	f.StringVarP(&q.group, "group", "g", "", "read as a member of a consumer group, and commit how far it came")
	f.Int32SliceVar(&q.partitions, "partition", nil, "read only these partitions")
	f.StringVar(&q.offset, "offset", "", "where to begin in each partition: a number, earliest or latest")
	f.IntVarP(&q.count, "max-messages", "n", 0, "end after so many records; 0 for no end")
	f.DurationVar(&q.timeout, "timeout", 0,
		"end when nothing came for so long, such as 10s, once the group has begun; 0 for no end")
	f.BoolVar(&q.keys, "print-key", false, "print the key and a tab before the value")
	f.BoolVar(&q.headers, "print-headers", false, "print the headers as NAME=VALUE,… and a tab before the value")
	f.BoolVar(&q.places, "print-offset", false, "print PARTITION:OFFSET and a tab before the value")
	cmd.MarkFlagsMutuallyExclusive("from-beginning", "offset")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		q.topic = args[0]
		o, err := q.options()
		if err != nil {
			return err
		}
		ctx, stop := interruptible(cmd.Context())
		defer stop()
		starts, err := b.findStarts(ctx, &q)
		if err != nil {
			return err
		}
		o = append(o, starts...)
		client, err := b.connect(ctx, append(o, kgo.FetchMaxWait(fetchWait), kgo.KeepRetryableFetchErrors())...)
		if err != nil {
			return err
		}
		defer leave(client)
		return failed(b.consume(ctx, client, &q))
	}
	return cmd
}

// fetchWait is how long a broker may wait for records before it answers. It is well below what --timeout may be: a
// client has one fetch at a time with each broker, and partitions whose offsets it has a moment later wait for that.
const fetchWait = 100 * time.Millisecond

// leave closes a client before the command ends. Brokers that do not answer, such as a group's coordinator that is not
// there, are not waited for: they miss the client later.
func leave(client *kgo.Client) {
	leaving, left := context.WithTimeout(context.Background(), patientFor)
	go func() {
		client.Close()
		left()
	}()
	<-leaving.Done()
}

// isThere tells whether what is asked for exists. A consumer by itself would wait for it without a word.
func (q *consuming) isThere(ctx context.Context, a *kadm.Client) error {
	t, err := lookUp(ctx, a, q.topic)
	if err != nil {
		return err
	}
	q.id, q.there = t.ID, q.partitions
	if len(q.partitions) == 0 {
		q.there = t.Partitions.Numbers()
	}
	for _, p := range q.partitions {
		if _, ok := t.Partitions[p]; !ok {
			return fmt.Errorf("topic %s has no partition %d", q.topic, p)
		}
	}
	at := q.numbered()
	if at < 0 {
		return nil
	}
	// What fails with partitions that are not to be read is no matter
	starts, failedStarts := a.ListStartOffsets(ctx, q.topic)
	ends, failedEnds := a.ListEndOffsets(ctx, q.topic)
	for _, p := range q.there {
		start, hasStart := starts.Lookup(q.topic, p)
		end, hasEnd := ends.Lookup(q.topic, p)
		if !hasStart || !hasEnd || start.Err != nil || end.Err != nil {
			return refusal(fmt.Sprintf("partition %d of topic %s", p, q.topic),
				cmp.Or(start.Err, end.Err, failedStarts, failedEnds), "")
		}
		if at < start.Offset || at > end.Offset {
			return fmt.Errorf("--offset %d: partition %d of topic %s holds offsets from %d up to %d",
				at, p, q.topic, start.Offset, end.Offset)
		}
	}
	return nil
}

// start is where to begin in a partition, unless a group has committed an offset.
func (q *consuming) start() kgo.Offset {
	switch {
	case q.numbered() >= 0:
		return kgo.NewOffset().At(q.numbered())
	case q.fromBeginning, q.offset == "earliest":
		return kgo.NewOffset().AtStart()
	}
	return kgo.NewOffset().AtEnd()
}

// options leave it to the client where to go on once an offset is deleted: it takes the oldest record that is left.
func (q *consuming) options() ([]kgo.Opt, error) {
	switch {
	case q.numbered() < 0 && !slices.Contains([]string{"", "earliest", "latest"}, q.offset):
		return nil, fmt.Errorf("--offset %s: it must be a number, earliest or latest", q.offset)
	case q.count < 0:
		return nil, fmt.Errorf("--max-messages %d: it must be a number of records, or 0 for no end", q.count)
	case q.timeout < 0:
		return nil, fmt.Errorf("--timeout %s: it must be a time, or 0 for no end", q.timeout)
	case q.group != "" && (len(q.partitions) > 0 || q.offset != ""):
		return nil, errors.New("a group decides by itself what is read from where: --group goes without " +
			"--partition and --offset")
	case q.group != "":
		assigned, begin := context.WithCancel(context.Background())
		q.assigned = assigned
		var member *kgo.Client
		return []kgo.Opt{
			kgo.ConsumeTopics(q.topic), kgo.ConsumerGroup(q.group), kgo.ConsumeStartOffset(q.start()),
			kgo.DisableAutoCommit(),
			// Partitions that are lost with the group are kept: a member that was thrown out has not read all.
			kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
				q.positions.forget(gone[q.topic])
			}),
			kgo.OnPartitionsAssigned(func(_ context.Context, c *kgo.Client, added map[string][]int32) {
				member = c
				q.positions.begin(allAt(added[q.topic], kgo.NewOffset().AtEnd())) // not known until offsets are fetched
				begin()
			}),
			kgo.AdjustFetchOffsetsFn(func(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (
				map[string]map[int32]kgo.Offset, error,
			) {
				// The start is committed, as by Kafka's consumers (SubscriptionState.allConsumed): a group that gets
				// nothing now would miss what comes before it is there again.
				if fixed := q.fixStarts(ctx, member, offsets[q.topic]); len(fixed) > 0 {
					member.CommitOffsetsSync(ctx, map[string]map[int32]kgo.EpochOffset{q.topic: fixed}, nil)
				}
				q.positions.begin(offsets[q.topic])
				return offsets, nil
			}),
		}, nil
	case q.numbered() >= 0:
		return []kgo.Opt{kgo.ConsumeResetOffset(kgo.NoResetOffset())}, nil // an offset that is gone is not another one
	}
	return nil, nil
}

// joinWithin is how long a group may take to begin: members that have died are waited for.
const joinWithin = time.Minute

// poll waits for so many records at most. It is over when the context has ended, or none has come for as long as
// wait says. Of a group's time only what follows its first assignment counts: until then others may have to be
// waited for, for the coordinator's group.initial.rebalance.delay.ms at least.
func (q *consuming) poll(ctx context.Context, client *kgo.Client, records int, wait time.Duration) (
	fetches kgo.Fetches, over bool,
) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	if wait > 0 {
		silence := time.AfterFunc(joinWithin, end)
		defer silence.Stop()
		defer q.onceAssigned(func() { silence.Reset(wait) })()
	}
	for unknown := 0; ; {
		fetches = client.PollRecords(ctx, records)
		if slices.ContainsFunc(fetches.Errors(), isOfUnknownTopic) {
			unknown++
		}
		isNews := func(e kgo.FetchError) bool { return !isAskedAgain(e) }
		switch {
		case fetches.NumRecords() > 0 || ctx.Err() != nil || slices.ContainsFunc(fetches.Errors(), isNews):
			return fetches, ctx.Err() != nil && fetches.NumRecords() == 0
		case unknown > unknownMax:
			return kgo.NewErrFetch(errDeleted), false
		}
		select { // the client makes no pause after errors that it hands out
		case <-ctx.Done():
		case <-time.After(askAgainAfter):
		}
	}
}

const (
	askAgainAfter = 250 * time.Millisecond
	// unknownMax is how often brokers may not know the topic, as where it is new, before it counts as deleted.
	unknownMax = 8
)

var errDeleted = errors.New("it is deleted")

func isOfUnknownTopic(e kgo.FetchError) bool { return errors.Is(e.Err, kerr.UnknownTopicID) }

// isAskedAgain tells whether a partition's error is one that passes, such as that of a leader that has moved. A broker
// says CORRUPT_MESSAGE only of what no replica can mend.
func isAskedAgain(e kgo.FetchError) bool {
	refused, ok := e.Err.(*kerr.Error) //nolint:errorlint // errors of the group wrap theirs
	return ok && refused.Retriable && refused != kerr.CorruptMessage
}

// onceAssigned calls f when it is known what to read, unless stop is called before.
func (q *consuming) onceAssigned(f func()) (stop func() bool) {
	if q.group != "" && q.assigned.Err() == nil {
		return context.AfterFunc(q.assigned, f)
	}
	f()
	return func() bool { return false }
}

// silence says why nothing may have come.
func (q *consuming) silence() string {
	switch {
	case q.group != "":
		return "no record has come yet; 'troupe group reset-offsets' has a group read older ones, Ctrl+C ends"
	case q.fromBeginning, q.offset != "":
		return "no record has come yet; Ctrl+C ends"
	}
	return "no new record has come yet; --from-beginning shows older ones, Ctrl+C ends"
}

// joinsAgain tells whether an error is that a member has lost its group, and joins it again by itself: its broker has
// ended, or did not hear of it for too long. With --timeout the command fails then: it could not tell whether all is
// read.
func (q *consuming) joinsAgain(err error) bool {
	var lost *kgo.ErrGroupSession
	var refused *kerr.Error
	if q.timeout > 0 || !errors.As(err, &lost) {
		return false
	}
	return !errors.As(err, &refused) || refused.Retriable ||
		refused == kerr.UnknownMemberID || refused == kerr.IllegalGeneration
}

// consume prints records until there are as many as were wanted, nothing comes any more, or the context ends.
func (b *broker) consume(ctx context.Context, client *kgo.Client, q *consuming) error {
	out := bufio.NewWriter(b.c.out)
	reading, end := context.WithCancel(ctx)
	defer end()
	const waiting = "joining group %s: some seconds, or a minute after a member was killed"
	unassigned, unheard := b.c.hintLater(fmt.Sprintf(waiting, q.group)), b.c.hintLater(q.silence())
	defer unassigned.Stop()
	defer unheard.Stop()
	unheard.Stop() // until it is known what to read
	defer q.onceAssigned(func() { unassigned.Stop(); unheard.Reset(hintAfter) })()
	go q.watchLeaders(reading, client, b.lookout)
	wait := q.timeout
	var giveUpAt time.Time // is set while nothing comes though not all is read
	for left := cmp.Or(q.count, math.MaxInt); left > 0; {
		fetches, over := q.poll(reading, client, min(left, 10_000), wait)
		var damage error // what other partitions have given is printed first
		for _, e := range fetches.Errors() {
			if errors.Is(e.Err, kerr.CorruptMessage) {
				damage = q.errUnread(e.Partition)
			} else if !over && !isAskedAgain(e) && !q.joinsAgain(e.Err) {
				return refusal("topic "+q.topic, e.Err, "")
			}
		}
		for _, r := range fetches.Records() {
			if err := b.printRecord(out, r, q); err != nil {
				return err
			}
			q.positions.advance(r)
			left--
		}
		if err := out.Flush(); err != nil {
			return fmt.Errorf("print records: %w", err)
		}
		if fetches.NumRecords() > 0 {
			unheard.Stop()
			wait, giveUpAt = q.timeout, time.Time{}
		}
		if q.group != "" && fetches.NumRecords() > 0 {
			if err := client.CommitUncommittedOffsets(context.WithoutCancel(ctx)); err != nil {
				return fmt.Errorf("commit the group's offsets: %w", err)
			}
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case damage != nil:
			return damage
		case over && q.group != "" && q.assigned.Err() == nil:
			return fmt.Errorf("group %s has not said within %s what to read; see 'troupe group describe %s'",
				q.group, joinWithin, q.group)
		case over:
			b.lookout.hush() // brokers are asked that nobody needs
			giveUpAt, wait = cmp.Or(giveUpAt, time.Now().Add(catchUpWithin)), askEndAgainAfter
			isLast := time.Now().After(giveUpAt)
			if err := q.isRead(ctx, client); err == nil || ctx.Err() != nil {
				return nil
			} else if isLast || errors.Is(err, errDeleted) {
				return err
			}
			client.ForceMetadataRefresh() // the client may still wait for a leader of before, which is frozen
		}
	}
	return nil
}

// watchLeaders tells a person which partitions have had no leader for longer than a change of leaders takes, and when
// all have one again: the client waits for them without a word. It also takes up partitions that the client has found.
func (q *consuming) watchLeaders(ctx context.Context, client *kgo.Client, l *lookout) {
	var before, said string
	lookOften(ctx, func(time.Time) {
		q.takeUpNew(client, func(p int32) bool {
			leader, _, _ := client.PartitionLeader(q.topic, p)
			return leader >= 0
		})
		now := strings.Join(q.leaderless(client), "\n  ")
		switch {
		case now == said || now != before && now != "":
		case now == "":
			l.tell("what is read of topic %s has a leader again", q.topic)
			said = now
		default:
			l.tell("no leader, and so no records, for:\n  %s\n%s", now, seeStatus)
			said = now
		}
		before = now
	})
}

// leaderless names the partitions to read of which the client knows that they have no leader.
func (q *consuming) leaderless(client *kgo.Client) []string {
	var names []string
	for _, p := range slices.Sorted(maps.Keys(q.positions.now())) {
		if _, _, err := client.PartitionLeader(q.topic, p); errors.Is(err, kerr.LeaderNotAvailable) {
			names = append(names, fmt.Sprintf("%s-%d", q.topic, p))
		}
	}
	return runsOf(names)
}

func (q *consuming) errUnread(partition int32) error {
	return fmt.Errorf("the next records of %s-%d are damaged, or can't be read; its leader's log says at which offset "+
		"to go on, and 'troupe manual failures' what else to do", q.topic, partition)
}

func (b *broker) printRecord(w *bufio.Writer, r *kgo.Record, q *consuming) error {
	if b.c.json {
		if err := w.Flush(); err != nil {
			return err
		}
		return b.c.line(recordView(r))
	}
	if q.places {
		fmt.Fprintf(w, "%d:%d\t", r.Partition, r.Offset)
	}
	if q.headers {
		for i, h := range r.Headers {
			if i > 0 {
				_ = w.WriteByte(',') // the writer keeps its first error for Flush
			}
			fmt.Fprintf(w, "%s=%s", h.Key, h.Value)
		}
		_ = w.WriteByte('\t')
	}
	if q.keys {
		fmt.Fprintf(w, "%s\t", r.Key)
	}
	_, _ = w.Write(r.Value)
	return w.WriteByte('\n')
}

// recordView is a record as JSON. Headers are a list, since a name may come more than once.
func recordView(r *kgo.Record) map[string]any {
	headers := []map[string]any{}
	for _, h := range r.Headers {
		view := map[string]any{"key": h.Key}
		putBytes(view, "value", h.Value)
		headers = append(headers, view)
	}
	view := map[string]any{
		"topic": r.Topic, "partition": r.Partition, "offset": r.Offset, "timestamp": r.Timestamp.UnixMilli(),
		"headers": headers,
	}
	putBytes(view, "key", r.Key)
	putBytes(view, "value", r.Value)
	return view
}

// putBytes adds bytes under a name; JSON has text only, so what is none comes in base64 under another name.
func putBytes(view map[string]any, name string, b []byte) {
	switch {
	case b == nil:
		view[name] = nil
	case utf8.Valid(b):
		view[name] = string(b)
	default:
		view[name+"_base64"] = b // encoding/json's form of bytes
	}
}
