package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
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

	from      int64           // where to begin in a partition: a number, earliest or latest
	began     time.Time       // latest is what has been published since
	id        kadm.TopicID    // tells the topic from a later one of its name
	atFirst   int             // how many partitions the topic had when the command, or its group, began
	assigned  context.Context // is done once the group has first said what to read
	positions positions
	added     additions
}

func newConsume(c *console) *cobra.Command {
	var q consuming
	cmd := &cobra.Command{
		Use:        "consume TOPIC",
		Short:      "Print the records of a topic, as they come",
		SuggestFor: []string{"sub", "subscribe", "read"},
		Long: `Print the values of a topic's records, one a line, as they come, until Ctrl+C.
Without --from-beginning it begins with what is published from now on; a group does so the first time, and later begins
where it stopped. Partitions that were added since are read from their starts.

With --timeout it ends with 0 once it has read its partitions to their ends. A group's member counts only those that
are assigned to it then. It ends with 1 where a leader does not answer, or has records that do not come.

A group commits what it has written out, also what a pipe has taken and nobody reads. So stop a member with -n, not
with head.

As by Kafka's default, records of transactions are printed whether or not they are committed.`,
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
		"end when all is read and nothing came for so long, such as 10s, once the group has begun; 0 for no end")
	f.BoolVar(&q.keys, "print-key", false, "print the key and a tab before the value")
	f.BoolVar(&q.headers, "print-headers", false, "print the headers as NAME=VALUE,… and a tab before the value")
	f.BoolVar(&q.places, "print-offset", false, "print PARTITION:OFFSET and a tab before the value")
	cmd.MarkFlagsMutuallyExclusive("from-beginning", "offset")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		q.topic, q.began = args[0], time.Now()
		if err := q.check(); err != nil {
			return err
		}
		ctx, stop := interruptible(cmd.Context())
		defer stop()
		// A write to a closed pipe then fails instead of ending the process, which has to leave its group.
		pipe := make(chan os.Signal, 1)
		signal.Notify(pipe, syscall.SIGPIPE)
		defer signal.Stop(pipe)
		o, err := b.whatToRead(ctx, &q)
		if err != nil {
			return err
		}
		client, err := b.connect(ctx, append(o,
			kgo.FetchMaxWait(fetchWait), kgo.KeepRetryableFetchErrors(), kgo.MetadataMaxAge(additionsWithin))...)
		if err != nil {
			return err
		}
		defer leave(client)
		if err := b.consume(ctx, client, &q); !isOutputClosed(err) {
			return failed(err)
		}
		return nil
	}
	return cmd
}

// isOutputClosed tells whether the reader of the output has had enough, as head does.
func isOutputClosed(err error) bool {
	write, ok := errors.AsType[*fs.PathError](err)
	return ok && errors.Is(write, syscall.EPIPE)
}

// fetchWait is how long a broker may wait for records before it answers. It is well below what --timeout may be: a
// client has one fetch at a time with each broker, and partitions whose offsets it has a moment later wait for that.
const fetchWait = 100 * time.Millisecond

// leave closes a client before the command ends. Brokers that do not answer, such as a group's coordinator that is not
// there, are not waited for: they miss the client later.
func leave(client *kgo.Client) {
	leaving, left := context.WithTimeout(context.Background(), patientFor)
	go func() {
		client.CloseAllowingRebalance()
		left()
	}()
	<-leaving.Done()
}

// check refuses flags that don't fit, and finds out where to begin.
func (q *consuming) check() error {
	number, err := strconv.ParseInt(q.offset, 10, 64)
	switch {
	case q.fromBeginning, q.offset == "earliest":
		q.from = earliest
	case q.offset == "", q.offset == "latest":
		q.from = latest
	case err == nil && number >= 0:
		q.from = number
	default:
		return fmt.Errorf("--offset %s: it must be a number, earliest or latest", q.offset)
	}
	switch {
	case q.count < 0:
		return fmt.Errorf("--max-messages %d: it must be a number of records, or 0 for no end", q.count)
	case q.timeout < 0:
		return fmt.Errorf("--timeout %s: it must be a time, or 0 for no end", q.timeout)
	case q.group != "" && (len(q.partitions) > 0 || q.offset != ""):
		return errors.New("a group decides by itself what is read from where: --group goes without " +
			"--partition and --offset")
	}
	return nil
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
	for unknownPolls := 0; ; {
		fetches = client.PollRecords(ctx, records)
		if fetches.NumRecords() == 0 {
			client.AllowRebalance()
		}
		if slices.ContainsFunc(fetches.Errors(), isOfUnknownTopic) {
			unknownPolls++
		}
		isNews := func(e kgo.FetchError) bool { return !isAskedAgain(e) }
		switch {
		case fetches.NumRecords() > 0 || ctx.Err() != nil || slices.ContainsFunc(fetches.Errors(), isNews):
			return fetches, ctx.Err() != nil && fetches.NumRecords() == 0
		case unknownPolls > unknownMax:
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

func (q *consuming) awaitsAssignment() bool { return q.group != "" && q.assigned.Err() == nil }

// onceAssigned calls f when it is known what to read, unless stop is called before.
func (q *consuming) onceAssigned(f func()) (stop func() bool) {
	if q.awaitsAssignment() {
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
	return !errors.As(err, &refused) || refused.Retriable || isThrownOut(err)
}

// isThrownOut tells whether a coordinator has refused a member since it has not waited for it any longer.
func isThrownOut(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration)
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
			q.positions.set(r.Partition, r.Offset+1) // still ours: a rebalance waits for the commit
			left--
		}
		if err := out.Flush(); err != nil {
			return fmt.Errorf("print records: %w", err)
		}
		if fetches.NumRecords() > 0 {
			unheard.Stop()
			b.lookout.hush(false)
			wait, giveUpAt = q.timeout, time.Time{}
			if err := q.commit(ctx, client); isThrownOut(err) { // the next poll says so, too
				b.lookout.tell("group %s has gone on without this member; its last records will come again", q.group)
			} else if err != nil {
				return fmt.Errorf("commit the group's offsets: %w", err)
			}
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case damage != nil:
			return damage
		case over && q.awaitsAssignment():
			return fmt.Errorf("group %s has not said within %s what to read; see 'troupe group describe %s'",
				q.group, joinWithin, q.group)
		case over:
			b.lookout.hush(true) // brokers are asked that nobody needs
			giveUpAt, wait = cmp.Or(giveUpAt, time.Now().Add(catchUpWithin)), askEndAgainAfter
			isLast := time.Now().After(giveUpAt)
			if err := q.checkAllRead(ctx, client); err == nil || ctx.Err() != nil {
				return nil
			} else if isLast || errors.Is(err, errDeleted) {
				return err
			}
			client.ForceMetadataRefresh() // the client may still wait for a leader of before, which is frozen
		}
	}
	return nil
}

// commit commits what a member has printed. Until then the member keeps its partitions: another one would print the
// records again. A coordinator that does not answer is soon replaced, and the next one is asked.
func (q *consuming) commit(ctx context.Context, client *kgo.Client) error {
	if q.group == "" {
		return nil
	}
	defer client.AllowRebalance()
	for giveUpAt := time.Now().Add(joinWithin); ; time.Sleep(askAgainAfter) {
		err := client.CommitUncommittedOffsets(context.WithoutCancel(ctx))
		if err == nil || errors.As(err, new(*kerr.Error)) || ctx.Err() != nil || time.Now().After(giveUpAt) {
			return err
		}
	}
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
	for _, p := range slices.Sorted(maps.Keys(q.positions.snapshot())) {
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
