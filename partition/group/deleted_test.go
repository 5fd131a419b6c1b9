package group_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/topology"
	"troupe/partition"
	"troupe/partition/group"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// A lateNode coordinates a group, and hears late of the metadata, by which the group tells which offsets to forget.
type lateNode struct {
	t    *testing.T
	view *topology.View
	rows []record.KeyValue // of the group
	g    *group.Group
}

func newLateNode(t *testing.T) *lateNode {
	n := &lateNode{t: t, view: topology.NewRouter().View()}
	n.restart("at first")
	return n
}

// topic is the row of a topic with one partition; without a number the topic is deleted.
func (n *lateNode) topic(name string, id byte, number kafka.PartitionNumber) record.KeyValue {
	if number == 0 {
		return record.KeyValue{Key: []byte("topic/" + name)}
	}
	partitions := []metadata.Partition{{Number: number}}
	return n.row("topic/"+name, metadata.Topic{ID: kafka.TopicID{id}, Partitions: partitions})
}

func (n *lateNode) row(key string, value any) record.KeyValue {
	v, err := json.Marshal(value)
	if err != nil {
		n.t.Fatal(err)
	}
	return record.KeyValue{Key: []byte(key), Value: v}
}

// hears is when rows of the metadata reach the node, next being the partition number that is given next.
func (n *lateNode) hears(next kafka.PartitionNumber, rows ...record.KeyValue) {
	view, err := n.view.WithMetadata(append(rows, n.row("counter/partition", next)), false, n.view.Upto+1)
	if err != nil {
		n.t.Fatal(err)
	}
	n.view = view
}

// commits has the group commit an offset through a node that knows the topic. One of an earlier version gives no
// number.
func (n *lateNode) commits(name string, id byte, numbers ...kafka.PartitionNumber) (refused bool) {
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Version, q.Generation = 9, -1
	q.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic: name, TopicID: kafka.TopicID{id}, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 5}},
	}}
	body := &group.CommitOffsets{Request: q, Numbers: numbers}
	out := n.g.Handle(time.UnixMilli(1000), &partition.Request{Body: body, Cluster: n.view.Cluster})
	n.rows = append(n.rows, out.Records...)
	return len(out.Records) == 0
}

// forgets checks in which topics the group forgets its offsets.
func (n *lateNode) forgets(when string, topics ...string) {
	n.t.Helper()
	var got []string
	for _, kv := range n.g.MetadataChanged(time.UnixMilli(1000), n.view.Cluster).Records {
		if c, ok := group.CommittedOffset(kv); ok && c.Offset == kafka.NoOffset {
			got = append(got, c.Partition.Topic)
		}
	}
	if !slices.Equal(got, topics) {
		n.t.Errorf("%s: offsets are forgotten in %v, want %v", when, got, topics)
	}
}

// restart makes the group anew from its rows, of which those that it forgot offsets by were not appended.
func (n *lateNode) restart(when string, topics ...string) {
	n.t.Helper()
	o := group.Options{MaxSessionTimeout: time.Minute, OffsetMetadataMaxBytes: 8, OffsetsRetention: time.Hour}
	n.g = group.New("g", o)
	if _, err := n.g.Restore(time.UnixMilli(1000), n.rows); err != nil {
		n.t.Fatal(err)
	}
	n.forgets(when, topics...)
}

// An offset is forgotten where its topic is gone, and not where this node has not heard of its topic yet: groups commit
// through other nodes, too.
func TestOffsetsInTopicsNotKnownYet(t *testing.T) {
	for name, numbered := range map[string]bool{"with numbers": true, "of an earlier version": false} {
		t.Run(name, func(t *testing.T) {
			n := newLateNode(t)
			commits := func(name string, id byte, number kafka.PartitionNumber) (refused bool) {
				if numbered {
					return n.commits(name, id, number)
				}
				return n.commits(name, id)
			}
			n.hears(8, n.topic("old", 1, 7))
			commits("old", 1, 7)
			n.forgets("there is one topic")
			commits("new", 2, 8)
			commits("again", 3, 9)
			n.forgets("others are not known yet")
			n.hears(8, n.topic("old", 0, 0))
			n.forgets("the old one is deleted", "old")
			n.restart("the group was restored without having forgotten", "old")
			n.hears(10, n.topic("new", 2, 8), n.topic("again", 3, 9))
			n.forgets("the others are known")
			n.hears(11, n.topic("again", 4, 10))
			n.forgets("one was deleted and made again", "again")
			n.forgets("all is forgotten")
			// Without a number nothing tells it from a commit in a newer topic.
			if refused := commits("again", 3, 9); refused != numbered {
				t.Errorf("a commit in the deleted topic has come late, and is refused: %v", refused)
			}
		})
	}
}

// A node that was not there when a topic was deleted knows it by the partition's number.
func TestOffsetsInTopicsDeletedBeforeTheStart(t *testing.T) {
	n := newLateNode(t)
	n.commits("deleted", 1, 7)
	n.commits("earlier", 2)
	n.commits("new", 3, 9)
	n.hears(9, n.topic("other", 5, 8))
	n.commits("other", 5, 8)
	n.restart("after the start", "deleted")
	n.hears(11)
	n.forgets("the new one was made and deleted at once", "new")
}
