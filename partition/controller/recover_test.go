package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// recoverOn has a replica go on that is in a term.
func recoverOn(
	broker kafka.BrokerID, raftID uint64, term consensus.Term, others ...kafka.PartitionNumber,
) *RecoverPartitions {
	q := &RecoverPartitions{Broker: broker, Survivors: []Survivor{{RaftID: raftID, Term: term}}}
	for _, number := range others {
		q.Survivors = append(q.Survivors, Survivor{Number: number, RaftID: raftID, Term: term})
	}
	return q
}

// Each script begins with a partition on brokers 1, 2 and 3 of six.
func TestRecoverPartitions(t *testing.T) {
	type step struct {
		body any
		want string // the answer
		row  string // what the partition is then; empty where it does not matter
	}
	for _, test := range []struct {
		name  string
		steps []step
	}{
		{
			"others get new ids",
			[]step{
				{recoverOn(2, 2, 7), "written", "1:4 2:2 3:5 since 50007 but 2"},
				{recoverOn(3, 5, 1), "written", "1:6 2:7 3:5 since 50007 but 5"},
			},
		},
		{"one that comes is given up, one that goes stays", []step{
			{alter(1, 4, 5), "written", "1:1 +4:4 +5:5 -2:2 -3:3"},
			{recoverOn(3, 3, 1), "written", "1:6 +4:7 +5:8 -2:9 -3:3 since 50001 but 3"},
			{reached(6, 7, 8), "written", "1:6 4:7 5:8 since 50001 but 3"},
		}},
		{
			"one that comes is the only one",
			[]step{
				{alter(1, 4, 5), "written", ""},
				{recoverOn(4, 4, 1), "written", "1:6 +4:4 +5:7 -2:8 -3:9 since 50001 but 4"},
			},
		},
		{"of those that leave only the one that is left stays", []step{
			{alter(4, 5, 6), "written", ""}, {alter(), "written", "1:1 2:2 3:3 | 4:4 5:5 6:6"},
			{recoverOn(5, 5, 1), "written", "1:7 2:8 3:9 | 5:5 since 50001 but 5"},
			{reached(7, 8, 9), "written", "1:7 2:8 3:9 since 50001 but 5"},
		}},
		{"two want to go on at once", []step{
			{recoverOn(1, 1, 1), "written", "1:1 2:4 3:5 since 50001 but 1"},
			{
				recoverOn(2, 2, 1),
				"INVALID_REQUEST: The replica of t-0 on broker 2 was given up: another one goes on.",
				"1:1 2:4 3:5 since 50001 but 1",
			},
			{recoverOn(1, 1, 3), "written", "1:1 2:6 3:7 since 50003 but 1"},
		}},
		{"the only one comes back with a folder of before", []step{
			{alter(4), "written", ""}, {reached(4), "written", "4:4"},
			{recoverOn(4, 4, 7), "written", "4:4 since 50007 but 4"},
			{
				&RegisterBroker{Broker: metadata.Broker{ID: 4, StoreID: "found", Level: metadata.SurvivorLevel}},
				"7, written",
				"4:5 since 50007 but 4",
			},
			{recoverOn(4, 5, 1), "written", "4:5 since 50007 but 5"},
		}},
		{"a damaged replica is renewed once, and not after it has gone on alone", []step{
			{&RenewReplica{Broker: 2, RaftID: 2}, "written", "1:1 2:4 3:3"},
			{&RenewReplica{Broker: 2, RaftID: 2}, "", "1:1 2:4 3:3"},
			{recoverOn(3, 3, 1), "written", "1:5 2:6 3:3 since 50001 but 3"},
			{&RenewReplica{Broker: 3, RaftID: 3}, "", "1:5 2:6 3:3 since 50001 but 3"},
		}},
		{"refusals", []step{
			{recoverOn(4, 4, 1), "INVALID_REQUEST: Broker 4 has no replica of t-0.", "1:1 2:2 3:3"},
			{recoverOn(2, 2, 1, 9), "UNKNOWN_TOPIC_OR_PARTITION: There is no partition of number 9.", "1:1 2:2 3:3"},
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			l := newLab(t, 1, 2, 3, 4, 5, 6)
			l.upgrade(1, 2, 3, 4, 5, 6)
			q := topic("t", -1)
			q.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{
				{Replicas: []int32{1, 2, 3}}, {Partition: 1, Replicas: []int32{1, 2, 3}},
			}
			l.create(q)
			number := l.c.image.Topic("t").Partitions[0].Number
			for i, s := range test.steps {
				l.restart()
				switch body := s.body.(type) {
				case *ReassignmentsDone:
					body.Reached[0].Number = number
				case *RenewReplica:
					body.Number = number
				case *RecoverPartitions:
					body.Survivors[0].Number = number
				}
				if got := saidOfReassignment(l.ask(s.body)); got != s.want {
					t.Errorf("step %d: %q, want %q", i, got, s.want)
				}
				p := &l.c.image.Topic("t").Partitions[0]
				if got := replicasOf(p) + sinceOf(p); s.row != "" && got != s.row {
					t.Errorf("step %d: %s, want %s", i, got, s.row)
				}
			}
			if other := replicasOf(&l.c.image.Topic("t").Partitions[1]); other != "1:1 2:2 3:3" {
				t.Errorf("the other partition has %s", other)
			}
		})
	}
}

// A broker of an older version would let given-up replicas vote. One that is not there is no hindrance, but has to be
// upgraded before it comes back, as long as there is a partition that was recovered.
func TestRecoverBesideOlderVersion(t *testing.T) {
	l := newLab(t, 1, 2)
	l.upgrade(1)
	q := topic("t", -1)
	q.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}}
	l.create(q)
	recover := recoverOn(1, 1, 7)
	recover.Survivors[0].Number = l.c.image.Topic("t").Partitions[0].Number
	want := "UNSUPPORTED_VERSION: Broker 2 is of an older version (feature level 0), which does not know of " +
		"partitions that are recovered; start this version there first."
	if got := saidOfReassignment(l.ask(recover)); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	l.ask(&FenceBroker{ID: 2, Incarnation: l.c.image.Broker(2).Incarnation})
	if got := saidOfReassignment(l.ask(recover)); got != "written" {
		t.Errorf("%q when the older one is gone", got)
	}
	register := func(level int32) string {
		b := *l.c.image.Broker(2)
		b.Fenced, b.Level = false, level
		return saidOfReassignment(l.ask(&RegisterBroker{Broker: b}))
	}
	want = "UNSUPPORTED_VERSION: Broker 2 is of an older version (feature level 1) than the cluster has already " +
		"(2); start the version that the other brokers run."
	if got := register(1); got != want {
		t.Errorf("%q when it comes back", got)
	}
	if got := register(metadata.SurvivorLevel); got != "2, written" {
		t.Errorf("%q when it comes back upgraded", got)
	}
}

// upgrade has brokers register as those of the version that recovers partitions.
func (l *lab) upgrade(brokers ...kafka.BrokerID) {
	l.t.Helper()
	for _, id := range brokers {
		b := *l.c.image.Broker(id)
		b.Level = metadata.SurvivorLevel
		if _, err, _ := l.ask(&RegisterBroker{Broker: b}); err != nil {
			l.t.Fatal(err)
		}
	}
}

// sinceOf says which terms were given up, and of which replica not.
func sinceOf(p *metadata.Partition) string {
	if p.Since == 0 {
		return ""
	}
	return fmt.Sprintf(" since %d but %d", p.Since, p.Survivor)
}

// Who has registered in a part of the log that is not known to be committed is known when the image has read that, too.
func TestGivingUpWhatIsPending(t *testing.T) {
	var b record.Builder
	for _, row := range []record.KeyValue{
		metadata.BrokerRow(&metadata.Broker{ID: 2, StoreID: "b2", RaftID: 5}),
		metadata.BrokerRow(&metadata.Broker{ID: 3, StoreID: "c", RaftID: 6}),
		metadata.NextRaftIDRow(7),
	} {
		b.Add(record.Record{Key: row.Key, Value: row.Value})
	}
	pending, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	image, err := metadata.NewImage().Apply([]record.KeyValue{
		metadata.BrokerRow(&metadata.Broker{ID: 2, StoreID: "b", RaftID: 2}), metadata.NextRaftIDRow(5),
	})
	if err != nil {
		t.Fatal(err)
	}
	next, err := image.Read([]record.Batch{pending})
	if err == nil {
		next, err = next.Apply(next.GiveUp([]kafka.BrokerID{2, 3}, 1_000_000, 0))
	}
	if err != nil {
		t.Fatal(err)
	}
	for id, store := range map[kafka.BrokerID]string{2: "b2", 3: "c"} {
		if next.Broker(id).Refusal(store) == nil {
			t.Errorf("broker %d is taken with its store", id)
		}
	}
	if n := next.NextRaftID(); n != 1_000_000 {
		t.Errorf("the next replica is %d", n)
	}
}

// A broker that was given up comes back with its data folder as another store. The replicas of which the folder holds
// the logs are those that they were, and all others are new. So are all of a folder that is an older copy, and those
// that have gone through another recovery of their partition. Where the lost majority had given the broker a newer
// replica, or one of a partition that has none there now, others may count on it.
func TestReplicasOfLostBrokers(t *testing.T) {
	const allNew = "1:1 2:1000000, 1:1 2:1000000, 1:1"
	whole := func(replicas ...metadata.FormerReplica) *metadata.FormerStore {
		f := &metadata.FormerStore{StoreID: "b", Marks: []uint64{0, 7 << 32}, Replicas: replicas}
		for i := range replicas {
			replicas[i].Number = kafka.PartitionNumber(2 + i)
		}
		return f
	}
	held := []metadata.FormerReplica{{Number: 2, RaftID: 2}, {Number: 3, RaftID: 2}}
	for _, test := range []struct {
		name   string
		former *metadata.FormerStore
		want   string
	}{
		{"it has one of two logs", whole(metadata.FormerReplica{RaftID: 2}), "1:1 2:2, 1:1 2:1000000, 1:1"},
		{
			"it does not say whose they are",
			whole(metadata.FormerReplica{}, metadata.FormerReplica{}, metadata.FormerReplica{}),
			"1:1 2:2, 1:1 2:2, 1:1",
		},
		{
			"one of them is newer", whole(metadata.FormerReplica{RaftID: 5}, metadata.FormerReplica{RaftID: 2}),
			"1:1 2:5, 1:1 2:2, 1:1",
		},
		{"one is of before its replica here", whole(metadata.FormerReplica{RaftID: 1}), allNew},
		{"one was recovered", whole(metadata.FormerReplica{RaftID: 2, Since: 50_001}), allNew},
		{
			"it has one of a partition that is elsewhere",
			whole(metadata.FormerReplica{RaftID: 2}, metadata.FormerReplica{RaftID: 2},
				metadata.FormerReplica{RaftID: 4}),
			"1:1 2:2, 1:1 2:2, 1:1 | 2:4",
		},
		{
			"it is an older copy",
			&metadata.FormerStore{StoreID: "b", Marks: []uint64{0, 6 << 32}, Replicas: held}, allNew,
		},
		{
			"it was another folder",
			&metadata.FormerStore{StoreID: "a", Marks: []uint64{0, 7 << 32}, Replicas: held}, allNew,
		},
		{"it is empty", nil, allNew},
	} {
		l := newLab(t)
		l.ask(&RegisterBroker{Broker: metadata.Broker{ID: 1, StoreID: "a", RaftID: 1, Host: "h"}})
		l.ask(&RegisterBroker{Broker: metadata.Broker{ID: 2, StoreID: "b", Host: "h"}, Marks: []uint64{7 << 32}})
		q := topic("t", -1)
		for p := range int32(2) {
			a := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{1, 2}}
			q.ReplicaAssignment = append(q.ReplicaAssignment, a)
		}
		l.create(q)
		alone := topic("alone", -1)
		alone.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}}
		l.create(alone)
		l.rows = append(l.rows, l.c.image.GiveUp([]kafka.BrokerID{2}, 1_000_000, 0)...)
		l.restart()
		replicas := func() string {
			two, one := l.c.image.Topic("t").Partitions, l.c.image.Topic("alone").Partitions[0]
			return replicasOf(&two[0]) + ", " + replicasOf(&two[1]) + ", " + replicasOf(&one)
		}
		for range 2 { // the first answer may be lost
			back := &RegisterBroker{
				Broker: metadata.Broker{ID: 2, StoreID: "c", Host: "h"},
				Marks:  []uint64{0, 1 << 32}, Former: test.former,
			}
			if _, err, _ := l.ask(back); err != nil {
				t.Fatal(err)
			}
			if got := replicas(); got != test.want {
				t.Errorf("%s: %s, want %s", test.name, got, test.want)
			}
		}
	}
}

// Brokers that were given up are refused with the store that they had, in the way that has them begin anew, and taken
// with another one, with new ids everywhere.
func TestLostBrokers(t *testing.T) {
	l := newLab(t)
	for id, store := range []string{"a", "b", "c", "d"} {
		b := metadata.Broker{ID: kafka.BrokerID(id + 1), StoreID: store, RaftID: uint64(1 - min(id, 1)), Host: "h"}
		l.ask(&RegisterBroker{Broker: b})
	}
	q := topic("t", -1)
	q.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2, 3}}}
	l.create(q)
	before := l.c.image.NextPartition()
	rows := l.c.image.GiveUp([]kafka.BrokerID{2, 3, 9}, 1_000_000, 0)
	l.rows = append(l.rows, rows...)
	l.restart()
	next := l.c.image.NextPartition()
	if next <= before {
		t.Errorf("partition %d may have been given to another topic", next)
	}
	for number, want := range map[kafka.PartitionNumber]bool{
		before - 1: false, before: true, next - 1: true, next: false,
	} {
		if got := l.c.image.IsUnheard(number); got != want {
			t.Errorf("the lost majority may have given %d: %v", number, got)
		}
	}
	only := func(ids ...kafka.BrokerID) string { return fmt.Sprint(l.c.image.OnlyOn(ids)) }
	if both, all := only(2, 3), only(3, 2, 1); both != "[]" || all != "[t-0]" {
		t.Errorf("only on 2 and 3: %s, only on 1, 2 and 3: %s", both, all)
	}
	const refused = "STALE_BROKER_EPOCH: the cluster went on without broker 2, whose data folder (store b) was given up"
	for i, s := range []struct {
		b    metadata.Broker
		want string
		lost bool
	}{
		{metadata.Broker{ID: 2, StoreID: "b", RaftID: 2}, refused, true},
		{metadata.Broker{ID: 2, StoreID: "b"}, refused, true},
		{metadata.Broker{ID: 4, StoreID: "d", RaftID: 4}, "4", false},
		{metadata.Broker{ID: 2, StoreID: "b2", Lost: true}, "1000000, written", false},
		{metadata.Broker{ID: 2, StoreID: "b2", RaftID: 1000000}, "1000000", false},
		{metadata.Broker{ID: 5, StoreID: "e"}, "1000001, written", false},
	} {
		s.b.Host = "h"
		if got := said(l.ask(&RegisterBroker{Broker: s.b})); got != s.want {
			t.Errorf("step %d: %q, want %q", i, got, s.want)
		}
		b := l.c.image.Broker(s.b.ID)
		if b.Lost != s.lost || s.lost && (!b.Fenced || b.RaftID != 0) {
			t.Errorf("step %d: the row is %+v", i, *b)
		}
		l.restart()
	}
	if got := replicasOf(&l.c.image.Topic("t").Partitions[0]); got != "1:1 2:1000000 3:3" {
		t.Errorf("replicas %s", got)
	}
}

// A node is of this cluster's past or of its future, or the metadata was recovered on both and they have parted.
func TestForks(t *testing.T) {
	const apart = 2 * metadata.ApartMicros
	image := metadata.NewImage()
	for _, at := range []int64{1 * apart, 2 * apart} {
		next, err := image.Apply(image.GiveUp(nil, at, 0))
		if err != nil {
			t.Fatal(err)
		}
		image = next
	}
	earlier, err := metadata.NewImage().Apply([]record.KeyValue{
		{Key: []byte("counter/unheard/2"), Value: []byte("10002")},
		{Key: []byte("counter/unheard/10007"), Value: []byte("20007")},
		{Key: []byte("counter/recovered"), Value: []byte("200")},
	})
	if err != nil {
		t.Fatal(err)
	}
	if !earlier.IsUnheard(10_001) || earlier.IsUnheard(10_002) || !earlier.IsUnheard(10_007) ||
		earlier.RecoveredMicros() != 200 {
		t.Errorf("the rows of an earlier version are read as %+v", earlier.Recoveries())
	}
	for _, test := range []struct {
		recovered int64
		forked    bool // as any image has it
		refused   bool // by the controller
	}{
		{0, false, false}, {1 * apart, false, false}, {1*apart + 1, true, true}, {2 * apart, false, false},
		{3 * apart, false, true},
	} {
		if err := image.CheckFork(3, min(test.recovered, image.RecoveredMicros())); (err != nil) != test.forked {
			t.Errorf("recovered at %d: %v", test.recovered, err)
		}
		if err := image.CheckFork(3, test.recovered); (err != nil) != test.refused {
			t.Errorf("recovered at %d: the controller says %v", test.recovered, err)
		}
	}
}

// The metadata goes on with what a broker has of it that had just joined, or had come with another disk: its copy ends
// before it was registered so. The controller on that broker takes it, with the replica that it runs on.
func TestOwnBrokerOfAController(t *testing.T) {
	for _, before := range []string{"", "another"} {
		l := newLab(t, 1)
		if before != "" {
			l.ask(&RegisterBroker{Broker: metadata.Broker{ID: 2, StoreID: before, Host: "h"}})
		}
		l.broker = 2
		l.rows = append(l.rows, l.c.image.GiveUp([]kafka.BrokerID{1}, 1_000_000, 0)...)
		l.restart()
		if got := said(l.ask(&RegisterBroker{Broker: metadata.Broker{ID: 2, StoreID: "b", RaftID: 7,
			Host: "h"}})); got != "7, written" {
			t.Errorf("after store %q it is answered %s", before, got)
		}
		l.restart()
		if got := said(l.ask(&RegisterBroker{Broker: metadata.Broker{ID: 3, StoreID: "c", RaftID: 7,
			Host: "h"}})); !strings.HasPrefix(got, "STALE_BROKER_EPOCH") {
			t.Errorf("another one is answered %s", got)
		}
	}
}

// The majority that is lost had made the first topic, and given the first producer its id, and the one that is left has
// heard of neither. Nobody gets these numbers again.
func TestFirstNumbersOfALostMajority(t *testing.T) {
	l := newLab(t)
	for id, store := range []string{"a", "b", "c"} {
		b := metadata.Broker{ID: kafka.BrokerID(id + 1), StoreID: store, RaftID: uint64(1 - min(id, 1)), Host: "h"}
		l.ask(&RegisterBroker{Broker: b})
	}
	before, err := metadata.NewImage().Apply(l.rows)
	if err != nil {
		t.Fatal(err)
	}
	given := func() (kafka.PartitionNumber, int64) {
		l.create(topic("orders", 1))
		response, _, _ := l.ask(kmsg.NewPtrInitProducerIDRequest())
		return l.c.image.Topic("orders").Partitions[0].Number, response.(*kmsg.InitProducerIDResponse).ProducerID
	}
	upto := len(l.rows)
	lostNumber, lostProducer := given()
	l.rows = append(l.rows[:upto:upto], before.GiveUp([]kafka.BrokerID{2, 3}, 1_000_000, 0)...)
	l.restart()
	if number, producer := given(); number <= lostNumber || producer <= lostProducer {
		t.Errorf("partition %d and producer %d were given, and are given again: %d and %d",
			lostNumber, lostProducer, number, producer)
	}
	if !l.c.image.IsUnheard(lostNumber) {
		t.Errorf("nobody knows that partition %d may have been given", lostNumber)
	}
}

// The majority that is lost had given a partition new replicas, and its leader counts on them, whatever the metadata
// says since. The one that is left has not heard of them. Nobody gets their raft ids again: with an empty disk it would
// have the vote of a replica that has the records.
func TestRaftIDsOfALostMajority(t *testing.T) {
	for name, ask := range map[string]func(lost int32) any{
		"a reassignment": func(lost int32) any { return alter(1, 2, 4-lost%2) },
		"a recovery":     func(int32) any { return recoverOn(1, 1, 7) },
		"a broker without its disk": func(lost int32) any {
			return &RegisterBroker{Broker: metadata.Broker{
				ID: 2, StoreID: fmt.Sprint("another", lost), Host: "localhost", Port: 9092,
				Level: metadata.SurvivorLevel,
			}}
		},
	} {
		l := newLab(t, 1, 2, 3, 4)
		l.upgrade(1, 2, 3, 4)
		q := topic("t", -1)
		q.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2, 3}}}
		l.create(q)
		row := func() *metadata.Partition { return &l.c.image.Topic("t").Partitions[0] }
		finish := func() { l.ask(&ReassignmentsDone{[]Reached{{Number: row().Number, Voters: row().WishedVoters()}}}) }
		highest := func() (id uint64) {
			for _, r := range row().Replicas {
				id = max(id, r.RaftID)
			}
			return id
		}
		for lost := range int32(3) {
			before, upto := l.c.image, len(l.rows)
			for _, to := range []int32{4, 3, 4, 3} {
				l.ask(alter(1, 2, to))
				finish()
			}
			given := highest()
			l.rows = append(l.rows[:upto:upto], before.GiveUp(nil, 1_000_000*int64(lost+1), 0)...)
			l.restart()
			was, body := row().Replicas, ask(lost)
			if q, ok := body.(*RecoverPartitions); ok {
				q.Survivors[0].Number = row().Number
			}
			l.ask(body)
			finish()
			if highest() <= given {
				t.Errorf("%s: there is no new replica", name)
			}
			for _, r := range row().Replicas {
				if !slices.Contains(was, r) && r.RaftID <= given {
					t.Errorf("%s after %d lost majorities: broker %d gets raft id %d, and those up to %d were given",
						name, lost+1, r.Broker, r.RaftID, given)
				}
			}
		}
	}
}

// The metadata was recovered by a clock that was ahead. Then it is recovered again, by one that is right, on a broker
// that had heard of the first recovery and not of what was given since: none of that is given again.
func TestRecoveredTwiceByClocksThatDiffer(t *testing.T) {
	l := newLab(t)
	l.ask(&RegisterBroker{Broker: metadata.Broker{ID: 1, StoreID: "a", RaftID: 1, Host: "h"}})
	l.rows = append(l.rows, l.c.image.GiveUp(nil, 9_000_000_000, 0)...)
	l.restart()
	behind := slices.Clone(l.rows)
	given := map[uint64]kafka.BrokerID{}
	join := func(id kafka.BrokerID, store string) {
		t.Helper()
		value, err, _ := l.ask(&RegisterBroker{Broker: metadata.Broker{ID: id, StoreID: store, Host: "h"}})
		if err != nil {
			t.Fatal(err)
		}
		raftID := value.(*Registered).RaftID
		if other, ok := given[raftID]; ok {
			t.Errorf("broker %d gets replica %d of the metadata, which broker %d had", id, raftID, other)
		}
		given[raftID] = id
	}
	join(2, "b")
	join(3, "c")
	l.rows = behind
	l.restart()
	l.rows = append(l.rows, l.c.image.GiveUp([]kafka.BrokerID{2, 3}, 500_000, 0)...)
	l.restart()
	join(4, "d")
	join(5, "e")
}

// After such a recovery two brokers go on without each other, at different times. They are told apart.
func TestForksAfterAClockThatWasAhead(t *testing.T) {
	recovered := func(i *metadata.Image, micros, random int64) *metadata.Image {
		next, err := i.Apply(i.GiveUp(nil, micros, random))
		if err != nil {
			t.Fatal(err)
		}
		return next
	}
	both := recovered(metadata.NewImage(), 9_000_000_000, 0)
	one, other := recovered(both, 500_000, 7), recovered(both, 600_000, 8)
	if one.CheckFork(2, other.RecoveredMicros()) == nil {
		t.Errorf("both have gone on by the recovery %d, and are taken for one cluster", one.RecoveredMicros())
	}
}
