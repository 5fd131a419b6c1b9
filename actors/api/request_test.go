package api

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// What is named again and again is answered once: a few kilobytes would have an answer of a gigabyte otherwise.
func TestNamedAgain(t *testing.T) {
	const times = 100
	groups := kmsg.NewPtrDescribeGroupsRequest()
	groups.Groups = make([]string, times)
	configs := kmsg.NewPtrDescribeConfigsRequest()
	configs.Version = 4
	configs.Resources = slices.Repeat([]kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
	}, times)
	offsets := kmsg.NewPtrOffsetFetchRequest()
	offsets.Version = 8
	offsets.Groups = make([]kmsg.OffsetFetchRequestGroup, times)

	b := newBench(t, nil)
	if b.send(fetchRequest(11, make([]int32, times)...)); len(b.asked) != 1 {
		t.Errorf("a partition is asked %d times", len(b.asked))
	}
	if a := response[*kmsg.DescribeGroupsResponse](b, b.send(groups)); len(a.Groups) != 1 {
		t.Errorf("a group is described %d times", len(a.Groups))
	}
	if a := response[*kmsg.DescribeConfigsResponse](b, b.send(configs)); len(a.Resources) != 1 ||
		len(a.Resources[0].Configs) == 0 {
		t.Errorf("a node's settings are told %d times", len(a.Resources))
	}
	if a := response[*kmsg.OffsetFetchResponse](b, b.send(offsets)); len(a.Groups) != 1 {
		t.Errorf("a group's offsets are told %d times", len(a.Groups))
	}
}

// Of small questions with large answers a client has few at once, however little they are.
func TestLargeAnswersCostMuch(t *testing.T) {
	configs := kmsg.NewPtrDescribeConfigsRequest()
	configs.Version, configs.IncludeDocumentation = 4, true
	configs.Resources = []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
	}
	b := newBench(t, nil)
	for _, q := range []kmsg.Request{configs, kmsg.NewPtrMetadataRequest(), kmsg.NewPtrListGroupsRequest()} {
		r := b.send(q)
		if answer := len(slices.Concat(*b.served[r]...)); r.Cost() < answer || r.Cost() < b.env.FetchBytesMax {
			t.Errorf("%s of %d bytes costs %d, and has an answer of %d", r.API.Name(), r.Size, r.Cost(), answer)
		}
	}
}

// The first of equal names stays, in its place among the others. Null stays null.
func TestOnlyOnce(t *testing.T) {
	if got := onlyOnce(nil, itself); got != nil {
		t.Errorf("null has become %v", got)
	}
	random := rand.New(rand.NewPCG(1, 1))
	for n := range 300 {
		var named, want []string
		for range n {
			name := fmt.Sprint(random.IntN(n))
			if named = append(named, name); !slices.Contains(want, name) {
				want = append(want, name)
			}
		}
		if got := onlyOnce(slices.Clone(named), itself); !slices.Equal(got, want) {
			t.Fatalf("of %v it leaves %v", named, got)
		}
	}
}

func BenchmarkOnlyOnce(b *testing.B) {
	named := make([]string, 60_000)
	for i := range named {
		named[i] = fmt.Sprintf("%064d", i)
	}
	for b.Loop() {
		onlyOnce(named, itself)
	}
}
