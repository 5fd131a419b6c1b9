package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors"
	"troupe/actors/coordinator"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// Of the replicas that are there the one with most of the log goes on. Those that were given up for another one don't
// go first while that one is there, though it may have less.
func TestWhoGoesFirst(t *testing.T) {
	m := &topology.Members{Survivor: 1, Since: 50_007}
	has := func(id uint64, term consensus.Term, last consensus.Index) *partition.Survey {
		s := &partition.Survey{RaftID: id, Term: term, LastTerm: term, Last: last}
		if term == 0 || term > m.Since { // its log has begun since the recovery, or has gone through it
			s.Since = m.Since
		}
		return s
	}
	for _, test := range []struct {
		name       string
		one, other *partition.Survey
		oneFirst   bool
		otherFirst bool
	}{
		{"of two that were given up the one with more", has(4, 7, 10), has(5, 7, 9), true, false},
		{"of two that have as much none", has(4, 7, 10), has(5, 7, 10), false, false},
		{"the one that is to go on before what was given up", has(1, 7, 9), has(4, 7, 10), true, false},
		{"the one that went on before what was given up", has(1, 150_007, 12), has(4, 7, 20), true, false},
		{"one that was made anew before the one that went on", has(4, 150_009, 12), has(1, 150_008, 11), true, false},
		{"what was given up before one that has nothing yet", has(4, 7, 10), has(5, 0, 0), true, false},
	} {
		if got := goesFirst(m, test.one, test.other); got != test.oneFirst {
			t.Errorf("%s: the first goes first: %v", test.name, got)
		}
		if got := goesFirst(m, test.other, test.one); got != test.otherFirst {
			t.Errorf("%s: the second goes first: %v", test.name, got)
		}
	}
}

// A recovery that has begun is to be ended, whoever could lead in a term of before.
func TestRecoveryHasBegun(t *testing.T) {
	for _, test := range []struct {
		survivor, id uint64
		since, has   consensus.Term
		want         bool
	}{{1, 1, 50_007, 0, true}, {1, 1, 50_007, 50_007, false}, {1, 4, 50_007, 0, false}, {0, 1, 0, 0, false}} {
		m := &topology.Members{Survivor: test.survivor, Since: test.since}
		if got := isBegun(m, &partition.Survey{RaftID: test.id, Since: test.has}); got != test.want {
			t.Errorf("%+v: %v", test, got)
		}
	}
}

// A partition is recovered several times, and then the metadata on a node that has heard of none of that, and with it
// the partition once more. Its epochs are later than all that clients have seen.
func TestEpochsOfWhichTheMetadataHasNotHeard(t *testing.T) {
	orders := func(since consensus.Term) record.KeyValue {
		row := fmt.Sprintf(`{"partitions": [{"number": 5, "survivor": 1, "since": %d}]}`, since)
		return record.KeyValue{Key: []byte("topic/orders"), Value: []byte(row)}
	}
	apply := func(image *metadata.Image, rows ...record.KeyValue) *metadata.Image {
		t.Helper()
		next, err := image.Apply(rows)
		if err != nil {
			t.Fatal(err)
		}
		return next
	}
	next := record.KeyValue{Key: []byte("counter/partition"), Value: []byte("6")}
	knows := apply(metadata.NewImage(), orders(0), next)
	seen := consensus.Term(0)
	for lost := range 3 {
		image := knows
		for again := range 10 {
			l := &LostPartition{number: 5, term: 7}
			l.passOver(image)
			since := consensus.RecoveredSince(l.term)
			if since <= seen {
				t.Fatalf("%d majorities of the metadata were lost, and the partition was recovered %d times since: "+
					"it goes on after term %d, and was in %d", lost, again, since, seen)
			}
			image, seen = apply(image, orders(since)), since+consensus.RecoveredTerms+1000 // some elections follow
		}
		knows = apply(knows, knows.GiveUp(nil, 1_000_000, 0)...)
	}
}

// Two nodes go on, each with the metadata that it has, and recover the same partition. No client takes the epochs of
// one for those of the other.
func TestEpochsOfRecoveriesThatDoNotKnowOfEachOther(t *testing.T) {
	after := func(random int64) consensus.Term {
		image, err := metadata.NewImage().Apply(metadata.NewImage().GiveUp(nil, 1_767_225_653_729_794, random))
		if err != nil {
			t.Fatal(err)
		}
		return image.UnheardTerms()
	}
	a, b := after(1_000_000), after(7_300_000)
	if apart := max(a, b) - min(a, b); apart < 2*consensus.RecoveredTerms {
		t.Errorf("the partition goes on after term %d and after %d", a, b)
	}
}

// A broker that only the uncommitted end of the metadata's log names is given up with it: what is uncommitted goes on,
// too.
func TestLostBrokerOfWhichOnlyTheLogKnows(t *testing.T) {
	st := actors.NewStepper(1, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	system := actors.NewSystem(actors.Options{Address: "1", Incarnation: 7, Stepper: st, Rand: st.Rand()})
	defer st.Kill(system)
	r := &Operator{questions: &questions{system: system}, router: topology.NewRouter(), nodeID: 1}
	image, err := metadata.NewImage().Apply([]record.KeyValue{
		{Key: []byte("broker/1"), Value: []byte(`{"store":"a","raft":1}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	r.router.Set(topology.NewView(image))
	row := record.KeyValue{Key: []byte("broker/5"), Value: []byte(`{"store":"e","raft":3}`)}
	pending := []record.Batch{coordinator.BatchOf([]record.KeyValue{row}, system.Now())}
	out := &Recovery{}
	written, err := r.giveUp(pending, nil, out)
	if err != nil || !slices.Equal(out.LostNodes, []int32{5}) {
		t.Fatalf("lost are %v, %v", out.LostNodes, err)
	}
	if image, err = image.Read(slices.Concat(pending, written)); err != nil || !image.Broker(5).Lost {
		t.Errorf("broker 5 is %+v, %v", image.Broker(5), err)
	}
}

// What is given up is named in the order of the nodes, whatever ids its replicas have: of many partitions the same is
// to be said in the same words.
func TestGoneReplicasAreInOrder(t *testing.T) {
	l := &LostPartition{}
	l.give(&partition.Survey{RaftID: 1, Voters: []uint64{1, 5, 6, 7}},
		heldReplica{members: &topology.Members{Nodes: map[uint64]kafka.BrokerID{1: 3, 5: 2, 6: 1}}},
		&heldReplicas{}, topology.NewView(metadata.NewImage()))
	var ids []uint64
	for _, g := range l.Gone {
		ids = append(ids, g.Replica)
	}
	if want := []uint64{7, 6, 5}; !slices.Equal(ids, want) {
		t.Errorf("given up are %d, want %d", ids, want)
	}
}

// A topic's name stands for all its partitions that are lost. One that is a partition's as well stands for that alone.
func TestNamesOfWhatIsLost(t *testing.T) {
	image, err := metadata.NewImage().Apply([]record.KeyValue{{
		Key: []byte("topic/orders"), Value: []byte(`{"partitions": [{}, {}, {}, {}]}`),
	}})
	if err != nil {
		t.Fatal(err)
	}
	var lost []*LostPartition
	for _, name := range []string{"orders-3-0", "orders-2", "orders-3", "orders-1-0", "orders-4-0"} {
		lost = append(lost, &LostPartition{Partition: name, Topic: unambiguous(image, name[:len(name)-2])})
	}
	for _, test := range []struct {
		names   string
		named   []*LostPartition
		unknown []string
	}{
		{"orders-2", lost[1:2], nil},
		{"orders", lost[1:3], nil},
		{"orders-3", lost[2:3], nil},
		{"orders-1", nil, []string{"orders-1"}}, // a partition that is not lost
		{"orders-4", lost[4:], nil},             // there is no such partition
		{"orders-3-0", lost[:1], nil},
		{"order orders-3 orders orders-2 orders-9", lost[1:3], []string{"order", "orders-9"}},
	} {
		named, unknown := Named(lost, strings.Fields(test.names))
		if !slices.Equal(named, test.named) || !slices.Equal(unknown, test.unknown) {
			t.Errorf("%s: they stand for %d partitions, and %q for none", test.names, len(named), unknown)
		}
	}
}
