package group

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// The scripts in testdata show what a group decides. A line is a request; below it stands what came of it: answers
// under the number of the request that they belong to, records, and the state. `go test ./partition/group -rewrite`
// writes what comes of it now.
//
//	join client=NAME [member=ID] [instance=NAME] [protocols=(NAME[:METADATA],…)]
//	     [session=MS] [rebalance=MS] [type=T] [v=N]
//	sync member=ID generation=N [assign=(ID:BYTES,…)] [protocol=NAME] [type=T] [v=N]
//	heartbeat member=ID generation=N [instance=NAME]
//	leave (ID,…) [instance=NAME] [v=N]
//	commit [member=ID generation=N] offsets=(TOPIC/N:OFFSET,…) [metadata=BYTES] [retention=MS] [id=N] [number=N] [v=N]
//	       [producer=N]    (in a transaction)
//	joined number=N    (answers the last Join)    end producer=N number=N [commit]
//	fetch [next=N] [stable] [TOPIC/N[#ID] …]    delete-offsets TOPIC/N …
//	deleted [topic=ID] [number=N]    (as the metadata says from now on)
//	describe    list    delete
//	advance MS    restart    corrupt group|TOPIC/N    (cuts off a record's end)
//	skew [ahead=MS] [behind=MS]    (of the node's clock)
//
// A word X*N stands for N times X. A member's id is shown as its client's name and a number, because the part that
// comes from chance is long.
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		h := newHarness(Options{
			MinSessionTimeout: 6 * time.Second, MaxSessionTimeout: 30 * time.Minute,
			InitialRebalanceDelay: 3 * time.Second, MaxSize: 3,
			OffsetMetadataMaxBytes: 8, OffsetsRetention: time.Hour, OffsetsCheckInterval: 10 * time.Minute,
		})
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			h.said = nil
			h.do(t, d)
			return strings.Join(h.said, "\n") + "\n"
		})
	})
}

// A record's key has two bytes for the length of the group's id: what was written for a longer one could not be found
// again.
func TestLongGroupID(t *testing.T) {
	g := New(strings.Repeat("g", 1<<15), Options{MaxSessionTimeout: time.Minute, OffsetMetadataMaxBytes: 8})
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Generation = -1
	commit.Topics = []kmsg.OffsetCommitRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 5}}},
	}
	for _, body := range []any{
		&CommitOffsets{Request: commit}, kmsg.NewPtrJoinGroupRequest(), &FetchOffsets{All: true}, &Describe{},
		&Delete{},
	} {
		out := g.Handle(time.UnixMilli(1000), &partition.Request{Ticket: 1, Body: body})
		if len(out.Records) > 0 || len(out.Replies) != 1 || out.Replies[0].Err != kerr.InvalidGroupID {
			t.Errorf("%T leads to %+v", body, out)
		}
	}
}

type harness struct {
	o      Options
	g      *Group
	now    time.Time
	ahead  time.Duration
	behind time.Duration
	ticket partition.Ticket
	rows   map[string][]byte
	names  map[string]string // short name -> member id
	said   []string

	deleted deleted
}

func newHarness(o Options) *harness {
	h := &harness{o: o, now: time.UnixMilli(1_000_000_000).UTC(), rows: map[string][]byte{}, names: map[string]string{}}
	h.restart()
	return h
}

func (h *harness) restart() {
	h.g = New("g", h.o)
	h.g.SetSkew(h.ahead, h.behind)
	var rows []record.KeyValue
	for _, k := range slices.Sorted(maps.Keys(h.rows)) {
		rows = append(rows, record.KeyValue{Key: []byte(k), Value: h.rows[k]})
	}
	out, err := h.g.Restore(h.now, rows)
	var unreadable partition.UnreadableRows
	if errors.As(err, &unreadable) {
		for _, err := range unreadable {
			h.say("%s", err)
		}
	} else if err != nil {
		panic(err)
	}
	h.take(out)
	h.take(h.g.MetadataChanged(h.now, h.deleted.cluster()))
}

// deleted is a cluster of which only is known what is gone.
type deleted struct {
	numbers []kafka.PartitionNumber
	topics  []kafka.TopicID
}

// cluster has all partitions that scripts name, but for those that are gone.
func (d *deleted) cluster() partition.Cluster {
	const next = 20
	left := &metadata.Topic{Name: "left"}
	for number := range kafka.PartitionNumber(next) {
		if !slices.Contains(d.numbers, number) {
			left.Partitions = append(left.Partitions, metadata.Partition{Number: number})
		}
	}
	image, err := metadata.NewImage().Apply([]record.KeyValue{metadata.TopicRow(left), metadata.NextPartitionRow(next)})
	if err != nil {
		panic(err)
	}
	return partition.Cluster{Image: image, DeletedTopics: d.topics}
}

func (h *harness) say(format string, args ...any) {
	h.said = append(h.said, fmt.Sprintf(format, args...))
}

// short returns the short name of a member id.
func (h *harness) short(id string) string {
	for name, known := range h.names {
		if known == id {
			return name
		}
	}
	if len(id) <= 37 {
		return cmp.Or(id, "-")
	}
	client := id[:len(id)-37]
	for n := 1; ; n++ {
		name := fmt.Sprintf("%s#%d", client, n)
		if h.names[name] == "" {
			h.names[name] = id
			return name
		}
	}
}

func (h *harness) id(short string) string { return cmp.Or(h.names[short], short) }

func (h *harness) do(t *testing.T, d *datadriven.TestData) {
	text := func(name, or string) string {
		if d.HasArg(name) {
			d.ScanArgs(t, name, &or)
		}
		return repeated(or)
	}
	number := func(name string, or int) int {
		if d.HasArg(name) {
			d.ScanArgs(t, name, &or)
		}
		return or
	}
	list := func(name string) (out [][2]string) {
		for _, a := range d.CmdArgs {
			if a.Key == name {
				for _, v := range a.Vals {
					k, v, _ := strings.Cut(repeated(v), ":")
					out = append(out, [2]string{k, v})
				}
			}
		}
		return out
	}
	instance := func() *string {
		if !d.HasArg("instance") {
			return nil
		}
		name := text("instance", "")
		return &name
	}
	producer, transaction := kafka.ProducerID(number("producer", 0)), kafka.TransactionNumber(number("number", 0))
	switch d.Cmd {
	case "advance":
		until := h.now.Add(time.Duration(number("ms", 0)) * time.Millisecond)
		for at := h.g.Deadline(); !at.IsZero() && !at.After(until); at = h.g.Deadline() {
			h.now = at
			before := len(h.said)
			h.take(h.g.Tick(h.now))
			if len(h.said) > before {
				h.say("at +%dms", h.now.Sub(until).Milliseconds()+int64(number("ms", 0)))
			}
		}
		h.now = until
		h.state()
		return
	case "skew":
		h.ahead = time.Duration(number("ahead", 0)) * time.Millisecond
		h.behind = time.Duration(number("behind", 0)) * time.Millisecond
		h.g.SetSkew(h.ahead, h.behind)
		h.state()
		return
	case "deleted":
		if id := text("topic", ""); id != "" {
			h.deleted.topics = append(h.deleted.topics, topicID(id))
		}
		h.deleted.numbers = append(h.deleted.numbers, kafka.PartitionNumber(number("number", 0)))
		h.take(h.g.MetadataChanged(h.now, h.deleted.cluster()))
		h.state()
		return
	case "joined":
		h.take(h.g.Answered(h.now, h.g.lastAsk, &partition.Joined{Number: transaction}, nil))
		h.state()
		return
	case "restart":
		h.restart()
		h.state()
		return
	case "corrupt":
		key := groupKey("g")
		if what := d.CmdArgs[0].Key; what != "group" {
			key = offsetKey("g", partitionOf(what))
		}
		h.rows[string(key)] = h.rows[string(key)][:3]
		h.state()
		return
	}
	var body any
	switch d.Cmd {
	case "join":
		q := kmsg.NewPtrJoinGroupRequest()
		q.Version, q.MemberID, q.InstanceID, q.ProtocolType =
			int16(number("v", 9)), h.id(text("member", "")), instance(), text("type", "consumer")
		q.SessionTimeoutMillis, q.RebalanceTimeoutMillis = int32(number("session", 10_000)), int32(number("rebalance",
			30_000))
		protocols := list("protocols")
		if protocols == nil {
			protocols = [][2]string{{"range", ""}}
		}
		for _, p := range protocols {
			q.Protocols = append(q.Protocols, kmsg.JoinGroupRequestProtocol{Name: p[0], Metadata: subscription(p[1])})
		}
		body = q
	case "sync":
		q := kmsg.NewPtrSyncGroupRequest()
		q.Version, q.MemberID, q.InstanceID, q.Generation =
			int16(number("v", 5)), h.id(text("member", "")), instance(), int32(number("generation", 0))
		if p := text("protocol", h.g.protocol); p != "null" {
			q.Protocol = &p
		}
		if p := text("type", "consumer"); p != "null" {
			q.ProtocolType = &p
		}
		for _, a := range list("assign") {
			q.GroupAssignment = append(q.GroupAssignment,
				kmsg.SyncGroupRequestGroupAssignment{MemberID: h.id(a[0]), MemberAssignment: []byte(a[1])})
		}
		body = q
	case "heartbeat":
		q := kmsg.NewPtrHeartbeatRequest()
		q.Version, q.MemberID, q.InstanceID, q.Generation = 4, h.id(text("member", "")), instance(), int32(
			number("generation", 0),
		)
		body = q
	case "leave":
		q := kmsg.NewPtrLeaveGroupRequest()
		q.Version = int16(number("v", 5))
		for _, m := range list("members") {
			q.MemberID = h.id(m[0])
			q.Members = append(q.Members, kmsg.LeaveGroupRequestMember{MemberID: h.id(m[0]), InstanceID: instance()})
		}
		if d.HasArg("instance") && len(q.Members) == 0 {
			q.Members = append(q.Members, kmsg.LeaveGroupRequestMember{InstanceID: instance()})
		}
		body = q
	case "commit":
		q := kmsg.NewPtrOffsetCommitRequest()
		q.Version, q.MemberID, q.InstanceID, q.Generation =
			int16(number("v", 9)), h.id(text("member", "")), instance(), int32(number("generation", -1))
		q.RetentionTimeMillis = int64(number("retention", -1))
		for _, o := range list("offsets") {
			tp := partitionOf(o[0])
			at, _ := strconv.Atoi(o[1])
			metadata := text("metadata", "")
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = tp.Partition, int64(at), 7, &metadata
			q.Topics = append(q.Topics,
				kmsg.OffsetCommitRequestTopic{
					Topic: tp.Topic, TopicID: topicID(text("id", "")),
					Partitions: []kmsg.OffsetCommitRequestTopicPartition{p},
				})
		}
		c := &CommitOffsets{Request: q}
		if n := number("number", 0); n > 0 { // of the first partition; the others follow it
			for i := range q.Topics {
				c.Numbers = append(c.Numbers, kafka.PartitionNumber(n+i))
			}
		}
		if d.HasArg("producer") {
			c.Transaction = &Transaction{TransactionalID: "x", ProducerID: producer}
		}
		body = c
	case "end":
		body = &partition.Ending{ProducerID: producer, Number: transaction, Commit: d.HasArg("commit")}
	case "fetch":
		q := &FetchOffsets{NextPartition: kafka.PartitionNumber(number("next", 0)), RequireStable: d.HasArg("stable")}
		for _, a := range d.CmdArgs {
			if a.Key == "next" || a.Key == "stable" {
				continue
			}
			name, id, _ := strings.Cut(a.Key, "#")
			tp := partitionOf(name)
			q.Topics = append(q.Topics,
				kmsg.OffsetFetchRequestGroupTopic{
					Topic: tp.Topic, TopicID: topicID(id), Partitions: []int32{tp.Partition},
				})
		}
		q.All = q.Topics == nil
		body = q
	case "delete-offsets":
		q := kmsg.NewPtrOffsetDeleteRequest()
		for _, a := range d.CmdArgs {
			tp := partitionOf(a.Key)
			q.Topics = append(q.Topics,
				kmsg.OffsetDeleteRequestTopic{
					Topic: tp.Topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: tp.Partition}},
				})
		}
		body = q
	case "describe":
		body = &Describe{}
	case "list":
		body = &List{}
	case "delete":
		body = &Delete{}
	default:
		t.Fatalf("%s: no such command %s", d.Pos, d.Cmd)
	}
	h.ticket++
	client := text("client", "")
	h.take(h.g.Handle(h.now, &partition.Request{
		Ticket: h.ticket, Body: body, ClientID: client, ClientHost: "/127.0.0.1",
		Nonce: [16]byte{byte(h.ticket >> 8), byte(h.ticket)}, Cluster: h.deleted.cluster(),
	}))
	h.state()
}

// topicID is written as its first byte.
func topicID(s string) (id kafka.TopicID) {
	n, _ := strconv.Atoi(s)
	id[0] = byte(n)
	return id
}

func repeated(word string) string {
	if s, times, ok := strings.Cut(word, "*"); ok {
		n, _ := strconv.Atoi(times)
		return strings.Repeat(s, n)
	}
	return word
}

// subscription is what a consumer says of the topics that it wants, which stand in its metadata joined by '+'. Behind
// '!' stands what is no subscription.
func subscription(topics string) []byte {
	if raw, ok := strings.CutPrefix(topics, "!"); ok {
		return []byte(raw)
	}
	m := kmsg.NewConsumerMemberMetadata()
	if topics != "" {
		m.Topics = strings.Split(topics, "+")
	}
	return m.AppendTo(nil)
}

func partitionOf(s string) kafka.TopicPartition {
	topic, n, _ := strings.Cut(s, "/")
	p, _ := strconv.Atoi(n)
	return kafka.TopicPartition{Topic: topic, Partition: int32(p)}
}

func (h *harness) state() {
	line := fmt.Sprintf("%s generation=%d", h.g.state, h.g.generation)
	if h.g.leader != "" {
		line += " leader=" + h.short(h.g.leader)
	}
	for _, m := range h.g.inOrder() {
		line += " " + h.short(m.id)
	}
	h.say("%s", line)
}

// take shows an outcome and keeps its records.
func (h *harness) take(out partition.Outcome) {
	for _, kv := range out.Records {
		if id, ok := KeyOf(kv.Key); !ok || id != "g" {
			h.say("a record of %q", id)
		}
		if kv.Key[0] == pendingKeyVersion>>8 {
			h.say("write for producer %d, pending: %s", kv.Key[len(kv.Key)-1], h.record(kv))
		} else {
			h.say("write %s", h.record(kv))
		}
		if kv.Value == nil {
			delete(h.rows, string(kv.Key))
		} else {
			h.rows[string(kv.Key)] = kv.Value
		}
	}
	for _, r := range out.Replies {
		if r.Err != nil {
			h.say("%d: %s", r.Ticket, kafka.CodeName(kafka.Code(r.Err)))
			continue
		}
		h.say("%d: %s", r.Ticket, h.response(r.Response))
	}
}

func (h *harness) record(kv record.KeyValue) string {
	if kv.Key[1] == groupKeyVersion {
		if kv.Value == nil {
			return "no group"
		}
		var v kmsg.GroupMetadataValue
		if err := v.ReadFrom(kv.Value); err != nil {
			return err.Error()
		}
		line := fmt.Sprintf("group type=%s generation=%d", v.ProtocolType, v.Generation)
		if v.Protocol != nil {
			line += " protocol=" + *v.Protocol
		}
		for _, m := range v.Members {
			line += fmt.Sprintf(" %s=%s", h.short(m.MemberID), m.Assignment)
		}
		return line
	}
	var k kmsg.OffsetCommitKey
	var v kmsg.OffsetCommitValue
	if err := k.ReadFrom(kv.Key); err != nil {
		return err.Error()
	}
	if kv.Value == nil {
		return fmt.Sprintf("no offset %s/%d", k.Topic, k.Partition)
	}
	if err := v.ReadFrom(kv.Value); err != nil {
		return err.Error()
	}
	line := fmt.Sprintf("offset %s/%d=%d", k.Topic, k.Partition, v.Offset)
	if c, _ := CommittedOffset(kv); c.Number != 0 {
		line += fmt.Sprintf(" number=%d", c.Number)
	}
	return line
}

func (h *harness) response(r any) string {
	switch a := r.(type) {
	case *kmsg.JoinGroupResponse:
		line := "join " + kafka.CodeName(a.ErrorCode)
		if a.ErrorCode != 0 {
			return line + " member=" + h.short(a.MemberID)
		}
		line += fmt.Sprintf(" member=%s generation=%d protocol=%s leader=%s",
			h.short(a.MemberID), a.Generation, *a.Protocol, h.short(a.LeaderID))
		if a.SkipAssignment {
			line += " skip-assignment"
		}
		if len(a.Members) > 0 {
			line += " members="
			for i, m := range a.Members {
				line += strings.Repeat(",", min(i, 1)) + h.short(m.MemberID)
			}
		}
		return line
	case *kmsg.SyncGroupResponse:
		return fmt.Sprintf("sync %s assignment=%s", kafka.CodeName(a.ErrorCode), a.MemberAssignment)
	case *kmsg.HeartbeatResponse:
		return "heartbeat " + kafka.CodeName(a.ErrorCode)
	case *kmsg.LeaveGroupResponse:
		line := "leave " + kafka.CodeName(a.ErrorCode)
		for _, m := range a.Members {
			line += fmt.Sprintf(" %s:%s", h.short(m.MemberID), kafka.CodeName(m.ErrorCode))
		}
		return line
	case *kmsg.OffsetCommitResponse:
		line := "commit"
		for _, t := range a.Topics {
			for _, p := range t.Partitions {
				line += fmt.Sprintf(" %s/%d:%s", t.Topic, p.Partition, kafka.CodeName(p.ErrorCode))
			}
		}
		return line
	case *kmsg.OffsetFetchResponseGroup:
		line := "fetch " + kafka.CodeName(a.ErrorCode)
		for _, t := range a.Topics {
			for _, p := range t.Partitions {
				line += fmt.Sprintf(" %s/%d", t.Topic, p.Partition)
				if t.TopicID != (kafka.TopicID{}) {
					line += fmt.Sprintf("#%d", t.TopicID[0])
				}
				line += fmt.Sprintf("=%d", p.Offset)
				if p.ErrorCode != 0 {
					line += ":" + kafka.CodeName(p.ErrorCode)
				}
				if *p.Metadata != "" {
					line += "(" + *p.Metadata + ")"
				}
			}
		}
		return line
	case *kmsg.OffsetDeleteResponse:
		line := "delete-offsets " + kafka.CodeName(a.ErrorCode)
		for _, t := range a.Topics {
			for _, p := range t.Partitions {
				line += fmt.Sprintf(" %s/%d:%s", t.Topic, p.Partition, kafka.CodeName(p.ErrorCode))
			}
		}
		return line
	case *kmsg.DescribeGroupsResponseGroup:
		line := fmt.Sprintf("describe %s state=%s type=%s protocol=%s",
			kafka.CodeName(a.ErrorCode), a.State, a.ProtocolType, a.Protocol)
		for _, m := range a.Members {
			line += fmt.Sprintf(" %s=%s", h.short(m.MemberID), m.MemberAssignment)
			if len(m.ProtocolMetadata) > 0 {
				line += "(subscribed)"
			}
		}
		return line
	case *kmsg.ListGroupsResponseGroup:
		return fmt.Sprintf("list %s state=%s type=%s", a.Group, a.GroupState, a.GroupType)
	case nil:
		return "done"
	}
	return fmt.Sprintf("%T", r)
}

// Records are read in every version that Kafka has written, and written byte for byte as Kafka 4.3 writes them. What
// troupe adds are tagged fields, which other readers skip.
func TestOffsetRecords(t *testing.T) {
	id := kafka.TopicID{0: 1, 15: 2}
	key := "\x00\x01\x00\x01g\x00\x01t\x00\x00\x00\x07"
	at := "\x00\x00\x00\x00\x00\x00\x00\x05"
	stamp := "\x00\x00\x00\x00\x00\x00\x03\xe8"
	tp := kafka.TopicPartition{Topic: "t", Partition: 7}
	o := offset{topic: id, offset: 5, leaderEpoch: 9, metadata: "m", committed: time.UnixMilli(1000)}
	got := offsetRecord("g", tp, o)
	fields := "\x00\x04" + at + "\x00\x00\x00\x09" + "\x02m" + stamp
	topicID := "\x00\x10" + string(id[:])
	if want := fields + "\x01" + topicID; string(got.Key) != key || string(got.Value) != want {
		t.Errorf("wrote %q: %q, want %q", got.Key, got.Value, want)
	}
	o.number = 1 << 24
	numbered := offsetRecord("g", tp, o)
	if want := fields + "\x02" + topicID + "\xff\x7f\x04\x01\x00\x00\x00"; string(numbered.Value) != want {
		t.Errorf("wrote %q, want %q", numbered.Value, want)
	}
	o.expires = time.UnixMilli(1000)
	expiring := offsetRecord("g", tp, o)
	number := "\xff\x7f\x04\x01\x00\x00\x00"
	if want := fields + "\x03" + topicID + "\xfe\x7f\x08" + stamp + number; string(expiring.Value) != want {
		t.Errorf("wrote %q, want %q", expiring.Value, want)
	}
	for version, value := range []string{
		"\x00\x00" + at + "\x00\x01m" + stamp,
		"\x00\x01" + at + "\x00\x01m" + stamp + stamp,
		"\x00\x02" + at + "\x00\x01m" + stamp,
		"\x00\x03" + at + "\x00\x00\x00\x09" + "\x00\x01m" + stamp,
		string(got.Value),
		string(numbered.Value),
		string(expiring.Value),
	} {
		want := Committed{Group: "g", Partition: tp, Offset: 5}
		if version >= 4 {
			want.Topic = id
		}
		if version > 4 {
			want.Number = 1 << 24
		}
		if c, ok := CommittedOffset(record.KeyValue{Key: []byte(key), Value: []byte(value)}); !ok || c != want {
			t.Errorf("version %d: %+v, %v", version, c, ok)
		}
		g := New("g", Options{OffsetsRetention: time.Hour, OffsetsCheckInterval: time.Hour})
		_, err := g.Restore(time.UnixMilli(900), []record.KeyValue{{Key: []byte(key), Value: []byte(value)}})
		o := g.offsets.committed[tp]
		expires := version == 1 || version == 6
		if o.topic != want.Topic || o.number != want.Number || expires == o.expires.IsZero() {
			t.Errorf("version %d restored: %+v", version, o)
		}
		if err != nil || o.offset != 5 || o.metadata != "m" || (version >= 3) != (o.leaderEpoch == 9) {
			t.Errorf("version %d restored: %+v, %v", version, o, err)
		}
	}
	if _, ok := CommittedOffset(record.KeyValue{
		Key: []byte(key), Value: []byte("\x00\x05" + string(got.Value[2:])),
	}); ok {
		t.Error("a version that is not known was read")
	}
}
