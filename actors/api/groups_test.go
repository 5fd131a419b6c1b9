package api

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/messages"
	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/controller"
	"troupe/partition/group"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// newGroupBench is a bench with a topic of groups' offsets, whose one coordinator the test plays.
func newGroupBench(t *testing.T) *bench { return newCoordinatorsBench(t, 1) }

// newCoordinatorsBench is a bench whose topic of groups' offsets has so many partitions. The test plays the
// coordinators.
func newCoordinatorsBench(t *testing.T, partitions int32) *bench {
	b := newBench(t, nil)
	c := controller.New(controller.Options{
		ClusterID: "the cluster", DefaultPartitions: 1, DefaultReplicationFactor: 1,
	})
	out, err := c.Restore(epoch, nil)
	if err != nil {
		t.Fatal(err)
	}
	rows := out.Records
	create := kmsg.NewPtrCreateTopicsRequest()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "orders", 3, 1
	create.Topics = append(create.Topics, topic)
	for _, body := range []any{
		&controller.RegisterBroker{Broker: metadata.Broker{ID: 1, StoreID: "a", RaftID: 1, Host: "here", Port: 9092}},
		create,
		&controller.CreateInternalTopic{Topic: metadata.OffsetsTopic, Partitions: partitions, ReplicationFactor: 1},
	} {
		rows = append(rows,
			c.Handle(epoch, &partition.Request{Body: body, Nonce: [16]byte{byte(len(rows)), 2}}).Records...)
	}
	image, err := topology.NewRouter().View().Image.Apply(rows)
	if err != nil {
		t.Fatal(err)
	}
	var led []messages.Led
	for _, p := range image.Topic(metadata.OffsetsTopic).Partitions {
		l := messages.Leader{Broker: 1, Epoch: 1, Replica: b.leader, Coordinator: b.leader}
		led = append(led, messages.Led{Number: p.Number, Leader: l})
	}
	b.env.Router.Set(topology.NewView(image).WithLocalLeaders(epoch, led...))
	return b
}

// A group waits for its slowest member, and a member for its group.
func TestMembersWaitWithoutAnEnd(t *testing.T) {
	b := newGroupBench(t)
	join, sync := kmsg.NewPtrJoinGroupRequest(), kmsg.NewPtrSyncGroupRequest()
	join.Version, join.Group, join.RebalanceTimeoutMillis = 9, "g", 1000
	sync.Version, sync.Group = 5, "g"
	joins, syncs := b.send(join), b.send(sync)
	b.at(24 * time.Hour)
	if b.served[joins] != nil || b.served[syncs] != nil {
		t.Fatal("a member was sent away while its group waited")
	}
	joined := kmsg.NewPtrJoinGroupResponse()
	joined.Generation = 3
	b.reply(next[*messages.Coordinate](b).Reply, joined, nil)
	if a := response[*kmsg.JoinGroupResponse](b, joins); a.Generation != 3 {
		t.Errorf("joined: %+v", a)
	}
	b.reply(next[*messages.Coordinate](b).Reply, nil, kerr.NotCoordinator)
	if a := response[*kmsg.SyncGroupResponse](b, syncs); a.ErrorCode != kerr.NotCoordinator.Code {
		t.Errorf("synced: %+v", a)
	}
}

func TestRefusedJoin(t *testing.T) {
	b := newGroupBench(t)
	for version := int16(0); version <= 9; version++ {
		q := kmsg.NewPtrJoinGroupRequest()
		q.Version, q.Group, q.MemberID = version, "g", "me"
		r := b.send(q)
		b.reply(next[*messages.Coordinate](b).Reply, nil, kerr.NotCoordinator)
		a := response[*kmsg.JoinGroupResponse](b, r)
		if a.ErrorCode != kerr.NotCoordinator.Code || a.Generation != -1 || a.MemberID != "me" ||
			(a.Protocol == nil) != (version >= 7) {
			t.Errorf("version %d: %+v", version, a)
		}
	}
}

// A group's machine gets the id of each topic, whichever way the client names it, so that a topic that is made anew
// inherits no offsets, and with a commit the numbers of the partitions.
func TestOffsetsBelongToTopicIDs(t *testing.T) {
	b := newGroupBench(t)
	orders := b.env.Router.View().Image.Topic("orders")
	id, numbers := orders.ID, []kafka.PartitionNumber{orders.Partitions[2].Number, orders.Partitions[1].Number}
	for version := int16(2); version <= 10; version++ {
		q := kmsg.NewPtrOffsetCommitRequest()
		q.Version, q.Group = version, "g"
		topic := kmsg.OffsetCommitRequestTopic{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{
			{Partition: 2, Offset: 5}, {Partition: 3}, {Partition: 1, Offset: 5}, // there is no 3
		}}
		if version >= 10 {
			topic.Topic, topic.TopicID = "", id
		}
		q.Topics = append(q.Topics, topic)
		b.send(q)
		commit := next[*messages.Coordinate](b).Body.(*group.CommitOffsets)
		if got := commit.Request.Topics[0]; got.Topic != "orders" || got.TopicID != id {
			t.Errorf("commit version %d: %+v", version, got)
		}
		if !slices.Equal(commit.Numbers, numbers) {
			t.Errorf("commit version %d: in the partitions %v, want %v", version, commit.Numbers, numbers)
		}
	}
	for version := int16(1); version <= 10; version++ {
		q := kmsg.NewPtrOffsetFetchRequest()
		q.Version, q.Group = version, "g"
		q.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: []int32{1}}}
		topic := kmsg.OffsetFetchRequestGroupTopic{Topic: "orders", Partitions: []int32{1}}
		if version >= 10 {
			topic.Topic, topic.TopicID = "", id
		}
		q.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{topic}}}
		b.send(q)
		fetch := next[*messages.Coordinate](b).Body.(*group.FetchOffsets)
		if got := fetch.Topics[0]; got.Topic != "orders" || got.TopicID != id {
			t.Errorf("fetch version %d: %+v", version, got)
		}
		var want kafka.PartitionNumber
		if version < 10 {
			want = b.env.Router.View().Image.NextPartition()
		}
		if fetch.NextPartition != want {
			t.Errorf("fetch version %d: up to partition %d, want %d", version, fetch.NextPartition, want)
		}
	}
}

// A client that asks for all offsets of a group is told of those in the newest topic of a name, whether this node has
// heard of that topic or not. By name it gets none of an earlier topic; by id each belongs to the topic that it was
// committed in, and without any id it can't be told (KafkaApis.fetchAllOffsetsForGroup).
func TestAllOffsets(t *testing.T) {
	b := newGroupBench(t)
	image := b.env.Router.View().Image
	orders := image.Topic("orders").ID
	other := kafka.TopicID{77}
	for version := int16(2); version <= 10; version++ {
		q := kmsg.NewPtrOffsetFetchRequest()
		q.Version, q.Group = version, "g"
		q.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g"}}
		r := b.send(q)
		asked := next[*messages.Coordinate](b)
		fetch, want := asked.Body.(*group.FetchOffsets), image.NextPartition()
		if version >= 10 {
			want = 0
		}
		if !fetch.All || fetch.NextPartition != want {
			t.Errorf("version %d: asked %+v, want all and up to partition %d", version, fetch, want)
		}
		found := &kmsg.OffsetFetchResponseGroup{Group: "g"}
		for n, topic := range []kmsg.OffsetFetchResponseGroupTopic{
			{Topic: "orders"}, {Topic: "orders", TopicID: orders}, {Topic: "orders", TopicID: other},
			{Topic: "unknown"}, {Topic: "unknown", TopicID: other},
		} {
			p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
			p.Partition, p.Metadata = int32(n), new(string)
			topic.Partitions = append(topic.Partitions, p)
			found.Topics = append(found.Topics, topic)
		}
		b.reply(asked.Reply, found, nil)
		var got []string
		a := response[*kmsg.OffsetFetchResponse](b, r)
		for _, topic := range a.Topics {
			got = append(got, fmt.Sprintf("%s/%d", topic.Topic, topic.Partitions[0].Partition))
		}
		for _, g := range a.Groups {
			for _, topic := range g.Topics {
				name := map[kafka.TopicID]string{orders: "id of orders", other: "other id"}[topic.TopicID]
				got = append(got, fmt.Sprintf("%s/%d", cmp.Or(topic.Topic, name), topic.Partitions[0].Partition))
			}
		}
		told := []string{"orders/0", "orders/1", "unknown/3", "unknown/4"}
		if version >= 10 {
			told = []string{"id of orders/0", "id of orders/1", "other id/2", "other id/4"}
		}
		if !slices.Equal(got, told) {
			t.Errorf("version %d: told %q, want %q", version, got, told)
		}
	}
}

func TestAuthorizedOperationsOfGroups(t *testing.T) {
	b := newGroupBench(t)
	describe := func(version int16, asked bool, code int16) int32 {
		q := kmsg.NewPtrDescribeGroupsRequest()
		q.Version, q.Groups, q.IncludeAuthorizedOperations = version, []string{"g"}, asked
		r := b.send(q)
		found := kmsg.NewDescribeGroupsResponseGroup()
		found.ErrorCode = code
		b.reply(next[*messages.Coordinate](b).Reply, &found, nil)
		return response[*kmsg.DescribeGroupsResponse](b, r).Groups[0].AuthorizedOperations
	}
	if got := describe(3, true, 0); got != 3400 {
		t.Errorf("asked for, they are %d", got)
	}
	if got := describe(6, false, 0); got != notAsked {
		t.Errorf("not asked for, they are %d", got)
	}
	if got := describe(6, true, kerr.GroupIDNotFound.Code); got != notAsked {
		t.Errorf("of no group they are %d", got)
	}
}

// Of a group that there is not a client is told that it is dead, since version 6 with an error (KIP-1043).
func TestDescribeNoGroup(t *testing.T) {
	b := newGroupBench(t)
	for version, code := range map[int16]int16{5: 0, 6: kerr.GroupIDNotFound.Code} {
		q := kmsg.NewPtrDescribeGroupsRequest()
		q.Version, q.Groups = version, []string{"g"}
		r := b.send(q)
		b.reply(next[*messages.Coordinate](b).Reply, nil, nil)
		g := response[*kmsg.DescribeGroupsResponse](b, r).Groups[0]
		if g.Group != "g" || g.State != "Dead" || g.ErrorCode != code || (g.ErrorMessage != nil) != (code != 0) {
			t.Errorf("version %d: %+v", version, g)
		}
	}
}

func TestDeleteGroupsTwice(t *testing.T) {
	b := newGroupBench(t)
	q := kmsg.NewPtrDeleteGroupsRequest()
	q.Version, q.Groups = 2, []string{"a", "b", "a"}
	r := b.send(q)
	asked := next[*messages.CoordinateMany](b)
	if len(asked.Keys) != 2 {
		t.Errorf("%d groups are deleted", len(asked.Keys))
	}
	b.reply(asked.Reply, []partition.Reply{{}, {Err: kerr.NonEmptyGroup}}, nil)
	a := response[*kmsg.DeleteGroupsResponse](b, r)
	if a == nil || len(a.Groups) != 2 || a.Groups[0].ErrorCode != 0 || a.Groups[1].Group != "b" ||
		a.Groups[1].ErrorCode != kerr.NonEmptyGroup.Code {
		t.Errorf("%+v", a)
	}
}

// manyGroups are requests that each name so many groups, and who reads the groups and their errors from the answers.
func manyGroups(n int) map[string]struct {
	q    kmsg.Request
	read func(kmsg.Response) (ids []string, codes []int16)
} {
	describe, remove := kmsg.NewPtrDescribeGroupsRequest(), kmsg.NewPtrDeleteGroupsRequest()
	offsets := kmsg.NewPtrOffsetFetchRequest()
	offsets.Version = 8
	for i := range n {
		id := fmt.Sprint("group-", i)
		describe.Groups, remove.Groups = append(describe.Groups, id), append(remove.Groups, id)
		offsets.Groups = append(offsets.Groups, kmsg.OffsetFetchRequestGroup{Group: id})
	}
	return map[string]struct {
		q    kmsg.Request
		read func(kmsg.Response) ([]string, []int16)
	}{
		"DescribeGroups": {describe, func(a kmsg.Response) (ids []string, codes []int16) {
			for _, g := range a.(*kmsg.DescribeGroupsResponse).Groups {
				ids, codes = append(ids, g.Group), append(codes, g.ErrorCode)
			}
			return ids, codes
		}},
		"DeleteGroups": {remove, func(a kmsg.Response) (ids []string, codes []int16) {
			for _, g := range a.(*kmsg.DeleteGroupsResponse).Groups {
				ids, codes = append(ids, g.Group), append(codes, g.ErrorCode)
			}
			return ids, codes
		}},
		"OffsetFetch": {offsets, func(a kmsg.Response) (ids []string, codes []int16) {
			for _, g := range a.(*kmsg.OffsetFetchResponse).Groups {
				ids, codes = append(ids, g.Group), append(codes, g.ErrorCode)
			}
			return ids, codes
		}},
	}
}

// answerGroups answers whatever was asked about groups, each with the same error and its name, and returns how many
// coordinators were asked.
func (b *bench) answerGroups(err *kerr.Error) int {
	b.t.Helper()
	coordinators := map[int32]bool{}
	refuse := func(key string) error {
		of, _, _ := b.env.Router.View().CoordinatorOf(metadata.OffsetsTopic, key)
		coordinators[of] = true
		return kafka.Errorf(err, "%s", key)
	}
	asked := b.asked
	b.asked = nil
	for _, m := range asked {
		answer := &messages.Reply{}
		switch m := m.(type) {
		case *messages.Coordinate:
			answer.Slot, answer.Err = m.Reply.Slot, refuse(m.Key)
		case *messages.CoordinateMany:
			var replies []partition.Reply
			for _, key := range m.Keys {
				replies = append(replies, partition.Reply{Err: refuse(key)})
			}
			answer.Slot, answer.Value = m.Reply.Slot, replies
		}
		b.env.System.Root().Send(b.pid, answer)
	}
	b.settle()
	return len(coordinators)
}

// A request that names many groups leaves room for others: it keeps few coordinators busy at once, wherever they are.
func TestManyGroups(t *testing.T) {
	const n, partitions = 3 * keysAtOnce, 6
	for name, c := range manyGroups(n) {
		for _, elsewhere := range []bool{false, true} {
			b := newCoordinatorsBench(t, partitions)
			if elsewhere {
				b.env.Broker, b.env.Single = 7, &Endpoint{Host: "front", Port: 9000}
			}
			r := b.send(c.q)
			for b.served[r] == nil {
				if busy := b.answerGroups(kerr.InvalidGroupID); busy == 0 || busy > partitions/2 {
					t.Fatalf("%s: %d coordinators are asked at once", name, busy)
				}
			}
			ids, codes := c.read(response[kmsg.Response](b, r))
			for i := range n {
				if len(ids) != n || ids[i] != fmt.Sprint("group-", i) || codes[i] != kerr.InvalidGroupID.Code {
					t.Fatalf("%s: of %d groups number %d is %s, with code %d", name, len(ids), i, ids[i], codes[i])
				}
			}
		}
	}
}

// Where no group has had a coordinator yet each of them is told so, and whoever names none has an answer too.
func TestNoCoordinators(t *testing.T) {
	for _, n := range []int{0, 1, 3} {
		for name, c := range manyGroups(n) {
			b := newBench(t, nil)
			r := b.send(c.q)
			b.noPanics()
			if b.served[r] == nil {
				t.Errorf("%s of %d groups has no answer", name, n)
				continue
			}
			_, codes := c.read(response[kmsg.Response](b, r))
			if len(codes) != n || slices.Contains(codes, 0) {
				t.Errorf("%s of %d groups is answered with %v", name, n, codes)
			}
		}
	}
}

// Coordinators that say nothing keep a request waiting once, not for each part of its groups.
func TestManyGroupsWithoutAnswers(t *testing.T) {
	for name, c := range manyGroups(3 * keysAtOnce) {
		b := newCoordinatorsBench(t, 6)
		r := b.send(c.q)
		b.asked = nil
		b.at(patience + time.Millisecond)
		if b.served[r] == nil || len(b.asked) > 0 {
			t.Fatalf("%s: answered: %t, and %d more questions are asked", name, b.served[r] != nil, len(b.asked))
		}
		_, codes := c.read(response[kmsg.Response](b, r))
		n, want := len(codes), []int16{kerr.RequestTimedOut.Code}
		if codes = slices.Compact(codes); n != 3*keysAtOnce || !slices.Equal(codes, want) {
			t.Errorf("%s: %d groups have the codes %v", name, n, codes)
		}
	}
}

// Where clients know all nodes, each lists the groups of its own. Where they know one address a list that is not whole
// is an error, which clients take for one to try again.
func TestListGroupsIsWhole(t *testing.T) {
	list := func(b *bench, answer error) *kmsg.ListGroupsResponse {
		t.Helper()
		q := kmsg.NewPtrListGroupsRequest()
		q.Version = 5
		r := b.send(q)
		if len(b.asked) > 0 {
			var groups any = []any{&kmsg.ListGroupsResponseGroup{Group: "billing"}}
			if answer != nil {
				groups = nil
			}
			b.reply(next[*messages.CoordinateAll](b).Reply, groups, answer)
		}
		return response[*kmsg.ListGroupsResponse](b, r)
	}
	for _, c := range []struct {
		name   string
		single bool
		led    bool
		answer error
		code   int16
		groups int
	}{
		{"a coordinator answers", false, true, nil, 0, 1},
		{"it has just moved", false, true, kerr.NotCoordinator, 0, 0},
		{"it loads", false, true, kerr.CoordinatorLoadInProgress, kerr.CoordinatorLoadInProgress.Code, 0},
		{"there is none", false, false, nil, 0, 0},
		{"one address, and it answers", true, true, nil, 0, 1},
		{"one address, and it has just moved", true, true, kerr.NotCoordinator, kerr.CoordinatorNotAvailable.Code, 0},
		{"one address, and there is none", true, false, nil, kerr.CoordinatorNotAvailable.Code, 0},
	} {
		b := newGroupBench(t)
		if c.single {
			b.env.Single = &Endpoint{Host: "front", Port: 9000}
		}
		if !c.led {
			b.env.Router.Set(topology.NewView(b.env.Router.View().Image))
		}
		if a := list(b, c.answer); a == nil || a.ErrorCode != c.code || len(a.Groups) != c.groups {
			t.Errorf("%s: %+v", c.name, a)
		}
	}
}

// Nobody coordinates the group for a moment, or it is being loaded: a client that asks for offsets is to ask again, a
// member that says that it is there goes on, and one that joins looks for the coordinator.
func TestCoordinatorInAMoment(t *testing.T) {
	fetch, beat := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewPtrHeartbeatRequest()
	fetch.Version, fetch.Group, beat.Version, beat.Group = 7, "g", 4, "g"
	b := newGroupBench(t)
	r := b.send(beat)
	b.reply(next[*messages.Coordinate](b).Reply, nil, kerr.CoordinatorLoadInProgress)
	if a := response[*kmsg.HeartbeatResponse](b, r); a == nil || a.ErrorCode != 0 {
		t.Errorf("heartbeat: %+v", a)
	}
	b.env.Router.Set(topology.NewView(b.env.Router.View().Image))
	r = b.send(fetch)
	if a := response[*kmsg.OffsetFetchResponse](b, r); a == nil || a.ErrorCode != kerr.CoordinatorLoadInProgress.Code {
		t.Errorf("offsets: %+v", a)
	}
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Version, sync.Group = 5, "g"
	r = b.send(sync)
	if a := response[*kmsg.SyncGroupResponse](b, r); a == nil || a.ErrorCode != kerr.NotCoordinator.Code {
		t.Errorf("sync: %+v", a)
	}
}

// An offset comes with up to 4 KiB of metadata, and a partition is named in four bytes: it is told once.
func TestOffsetNamedAgain(t *testing.T) {
	b := newGroupBench(t)
	for version := int16(1); version <= 9; version++ {
		q := kmsg.NewPtrOffsetFetchRequest()
		q.Version, q.Group = version, "g"
		topic := kmsg.OffsetFetchRequestTopic{Topic: "orders", Partitions: []int32{1, 1, 2}}
		q.Topics = []kmsg.OffsetFetchRequestTopic{topic, topic}
		of := kmsg.OffsetFetchRequestGroupTopic{Topic: topic.Topic, Partitions: topic.Partitions}
		q.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g", Topics: []kmsg.OffsetFetchRequestGroupTopic{of, of}}}
		r, m := b.send(q), next[*messages.Coordinate](b)
		var asked, refused []int32
		for _, t := range m.Body.(*group.FetchOffsets).Topics {
			asked = append(asked, t.Partitions...)
		}
		if !slices.Equal(asked, []int32{1, 2}) {
			t.Errorf("version %d: partitions %v are asked for", version, asked)
		}
		b.reply(m.Reply, nil, kerr.GroupAuthorizationFailed)
		for _, t := range response[*kmsg.OffsetFetchResponse](b, r).Topics {
			for _, p := range t.Partitions {
				refused = append(refused, p.Partition)
			}
		}
		if version == 1 && !slices.Equal(refused, []int32{1, 2}) {
			t.Errorf("partitions %v are refused", refused)
		}
	}
}
