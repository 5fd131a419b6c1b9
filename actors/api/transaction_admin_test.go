package api

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"troupe/actors/topology"
	"troupe/partition/metadata"
	"troupe/partition/record"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Who asks for transactions is told what is wrong with the question.
func TestListTransactions(t *testing.T) {
	b := newBench(t, nil)
	for _, c := range []struct {
		name, pattern string
		states        []string
		unknown       []string
		err           *kerr.Error
	}{
		{name: "all"},
		{name: "states", states: []string{"Ongoing", "PrepareEpochFence"}},
		{name: "a state that there is not", states: []string{"Ongoing", "ongoing"}, unknown: []string{"ongoing"}},
		{name: "pattern", pattern: "a.*"},
		{name: "what is no pattern", pattern: "a(", err: kerr.InvalidRegularExpression},
		{name: "a long pattern", pattern: strings.Repeat("x{1000}", 100), err: kerr.InvalidRegularExpression},
	} {
		q := kmsg.NewPtrListTransactionsRequest()
		q.Version, q.StateFilters = 2, c.states
		if c.pattern != "" {
			q.TransactionalIDPattern = &c.pattern
		}
		got := response[*kmsg.ListTransactionsResponse](b, b.send(q))
		if len(got.TransactionStates) > 0 || !slices.Equal(got.UnknownStateFilters, c.unknown) ||
			(got.ErrorCode != 0) != (c.err != nil) || c.err != nil && got.ErrorCode != c.err.Code {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}

// A pattern matches whole ids. One that would be large is refused before it is compiled.
func TestPatterns(t *testing.T) {
	if p, _ := compile(new("a|b.")); !p.MatchString("bx") || p.MatchString("ax") || p.MatchString("xbx") {
		t.Errorf("%v matches a part", p)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, isLargeOK := compile(new(strings.Repeat("x{1000}", 36)))
	_, ok := compile(new("x{1000}"))
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; isLargeOK || !ok || took > 1<<20 {
		t.Errorf("they are patterns: %v and %v, and take %d bytes", isLargeOK, ok, took)
	}
}

// A topic that an earlier version has let a client make under the name of the transactions' log holds no decisions.
func TestTransactionsNeedTheirOwnTopic(t *testing.T) {
	for _, isInternal := range []bool{true, false} {
		image, err := metadata.NewImage().Apply([]record.KeyValue{
			metadata.BrokerRow(&metadata.Broker{ID: 1, Level: metadata.TransactionLevel}),
			metadata.TopicRow(&metadata.Topic{Name: metadata.TransactionsTopic, Internal: isInternal}),
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := (&Request{view: topology.NewView(image)}).checkTransactions(); (err == nil) != isInternal {
			t.Errorf("internal %v: %v", isInternal, err)
		}
	}
}
