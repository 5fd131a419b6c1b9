package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// newClusterAnswers are of three nodes, of which 3 is not there and 4 only follows the metadata.
func newClusterAnswers() *clusterAnswers {
	a := &clusterAnswers{
		cluster: kmsg.NewPtrDescribeClusterResponse(), metadata: kmsg.NewPtrMetadataResponse(),
		quorum: kmsg.NewPtrDescribeQuorumResponse(), reassignments: kmsg.NewPtrListPartitionReassignmentsResponse(),
		draining: map[int32]bool{},
	}
	a.cluster.ClusterID, a.cluster.ControllerID = "the-cluster", 2
	rack := "east"
	for _, id := range []int32{4, 1, 3, 2} {
		a.cluster.Brokers = append(a.cluster.Brokers,
			kmsg.DescribeClusterResponseBroker{NodeID: id, Host: "h", Port: 9090 + id, IsFenced: id == 3})
	}
	a.cluster.Brokers[1].Rack = &rack
	state := func(id int32, end, contact int64) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		s := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
		s.ReplicaID, s.LogEndOffset, s.LastFetchTimestamp = id, end, contact
		return s
	}
	p := kmsg.NewDescribeQuorumResponseTopicPartition()
	p.LeaderID, p.LeaderEpoch, p.HighWatermark = 2, 7, 40
	p.CurrentVoters = append(p.CurrentVoters, state(1, 41, 99), state(2, 42, 100), state(3, -1, -1), state(-1, 0, -1))
	p.Observers = append(p.Observers, state(4, 30, 98))
	a.quorum.Topics = []kmsg.DescribeQuorumResponseTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumResponseTopicPartition{p}},
	}
	return a
}

// topic adds a topic with its partitions, each as LEADER REPLICAS IN SYNC.
func (a *clusterAnswers) topic(name string, partitions ...[3][]int32) {
	t := kmsg.NewMetadataResponseTopic()
	t.Topic = &name
	for i, p := range partitions {
		t.Partitions = append(t.Partitions,
			kmsg.MetadataResponseTopicPartition{Partition: int32(i), Leader: p[0][0], Replicas: p[1], ISR: p[2]})
	}
	a.metadata.Topics = append(a.metadata.Topics, t)
}

func TestClusterStatus(t *testing.T) {
	a := newClusterAnswers()
	a.topic("t", [3][]int32{{1}, {1, 2, 3}, {1, 2}}, [3][]int32{{2}, {4, 2, 1}, {2, 1}}, [3][]int32{{-1}, {3}, nil},
		[3][]int32{{1}, {1, 2}, {1, 2}})
	a.topic("many")
	a.cluster.Brokers[2].Host, a.cluster.Brokers[2].Port = "", 0 // node 3 has begun anew, and not served yet
	moving := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
	moving.Partition, moving.Replicas, moving.AddingReplicas = 1, []int32{4, 2, 1}, []int32{4}
	a.reassignments.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{
		{Topic: "t", Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{moving}},
	}
	s := a.status()
	var out bytes.Buffer
	b := &broker{c: &console{out: &out}}
	if err := b.printStatus(s); err != nil {
		t.Fatal(err)
	}
	const want = `cluster the-cluster
NODE  ADDRESS                   RACK  STATE   METADATA    LAG
1     h:9091                    east  live    voter       1
2     h:9092                    -     live    controller  0
3     -                         -     fenced  voter       ?
4     h:9094                    -     live    observer    12
-     of a folder that is gone  -     fenced  voter       ?
partitions 4  leaderless 1  under-replicated 1  reassignments 1
leaderless:
  t-2
under-replicated:
  t-0 (replicas 1,2,3, in sync 1,2)
reassignments:
  t-1 (replicas 4,2,1, adding 4, removing none)
two replicas, neither written nor read while either node is away:
  t
`
	if out.String() != want {
		t.Errorf("%s\nwant\n%s", out.String(), want)
	}
	const wantJSON = `{"cluster_id":"the-cluster","controller":2,"nodes":[{"id":1,"host":"h","port":9091,` +
		`"rack":"east","state":"live"},{"id":2,"host":"h","port":9092,"state":"live"},` +
		`{"id":3,"host":"","port":0,"state":"fenced"},{"id":4,"host":"h","port":9094,"state":"live"}],` +
		`"metadata":{"leader_epoch":7,"high_watermark":40,"voters":[{"node":1,"log_end":41,"lag":1,` +
		`"last_contact_timestamp":99},{"node":2,"log_end":42,"lag":0,"last_contact_timestamp":100},` +
		`{"node":3,"log_end":null,"lag":null,"last_contact_timestamp":null},` +
		`{"node":-1,"log_end":0,"lag":42,"last_contact_timestamp":null}],"observers":[{"node":4,` +
		`"log_end":30,"lag":12,"last_contact_timestamp":98}]},` +
		`"partitions":{"total":4,"under_replicated":[{"partition":"t-0","replicas":[1,2,3],"in_sync":[1,2]}],` +
		`"leaderless":["t-2"],` +
		`"under_min_insync_replicas":[]},` +
		`"reassignments":[{"partition":"t-1","replicas":[4,2,1],"adding":[4],"removing":[]}],"two_replicas":["t"]}`
	if got, err := json.Marshal(s); err != nil || string(got) != wantJSON {
		t.Errorf("%s\nwant\n%s", got, wantJSON)
	}
	if err := s.outage(); err == nil || err.Error() != "1 of 4 partitions have no leader" {
		t.Error(err)
	}
}

// Brokers may tell of partitions in any order.
func TestClusterStatusInOrder(t *testing.T) {
	a := newClusterAnswers()
	a.topic("t", [3][]int32{{-1}, {3}, nil}, [3][]int32{{-1}, {3}, nil}, [3][]int32{{-1}, {3}, nil})
	slices.Reverse(a.metadata.Topics[0].Partitions)
	if got := fmt.Sprint(a.status().Partitions.Leaderless); got != "[t-0 t-1 t-2]" {
		t.Errorf("leaderless are %s", got)
	}
}

// What counts is how many replicas a partition will have once its reassignment is done.
func TestTopicsWithTwoReplicas(t *testing.T) {
	a := newClusterAnswers()
	for name, replicas := range map[string][]int32{
		"one": {1}, "two": {1, 2}, "three": {1, 2, 4}, "moves": {2, 1}, "shrinks": {1, 2, 4}, "grows": {1, 2},
	} {
		a.topic(name, [3][]int32{{1}, {1}, {1}}, [3][]int32{{1}, replicas, replicas})
	}
	for name, r := range map[string][2][]int32{"moves": {{2}, {1}}, "shrinks": {nil, {4}}, "grows": {{2}, nil}} {
		p := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
		p.Partition, p.AddingReplicas, p.RemovingReplicas = 1, r[0], r[1]
		a.reassignments.Topics = append(a.reassignments.Topics, kmsg.ListPartitionReassignmentsResponseTopic{
			Topic: name, Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{p},
		})
	}
	if got := fmt.Sprint(a.status().TwoReplicas); got != "[grows shrinks two]" {
		t.Errorf("two replicas have %s", got)
	}
}

// What matters for the exit code is whether everything can be written and read.
func TestClusterStatusCode(t *testing.T) {
	led := [3][]int32{{1}, {1, 3}, {1}}
	for _, test := range []struct {
		name   string
		change func(*clusterAnswers)
		want   string
	}{
		{"replicas are missing", func(*clusterAnswers) {}, "<nil>"},
		{
			"no controller", func(a *clusterAnswers) { a.cluster.ControllerID = -1 },
			"the cluster's metadata has no leader: most of its voters must be there",
		},
		{
			"one that does not answer", func(a *clusterAnswers) { a.quorum = nil },
			"the cluster's metadata has no leader: most of its voters must be there",
		},
		{
			"a leaderless partition", func(a *clusterAnswers) { a.topic("u", [3][]int32{{-1}, {3}, nil}) },
			"1 of 2 partitions have no leader",
		},
	} {
		a := newClusterAnswers()
		a.topic("t", led)
		test.change(a)
		if got := fmt.Sprint(a.status().outage()); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

// People are shown the first of many.
func TestClusterStatusIsShort(t *testing.T) {
	a := newClusterAnswers()
	for i := range 30 {
		a.topic(fmt.Sprintf("t%02d", i), [3][]int32{{-1}, {3}, nil})
	}
	var out bytes.Buffer
	b := &broker{c: &console{out: &out}}
	if err := b.printStatus(a.status()); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); !strings.HasSuffix(got, "  t19-0\n  and 10 more: --json has them all\n") {
		t.Error(got)
	}
}

// A partition that has fewer replicas in sync than min.insync.replicas takes no records with acks=all, and none at all
// where too few disks have room. The cluster's own topics go without either.
func TestUnderMinInSync(t *testing.T) {
	for _, test := range []struct {
		name      string
		partition [3][]int32 // LEADER REPLICAS IN SYNC
		least     int
		full      []int32
		want      string // nothing where it takes records
	}{
		{"as many as needed", [3][]int32{{1}, {1, 2, 3}, {1, 2}}, 2, nil, ""},
		{"one is away", [3][]int32{{1}, {1, 2, 3}, {1, 2}}, 3, nil, "t-0 (min.insync.replicas 3, in sync 1,2)"},
		{"no more replicas than one", [3][]int32{{1}, {1}, {1}}, 2, nil, ""},
		{"nobody leads, which is said already", [3][]int32{{-1}, {3}, nil}, 1, nil, ""},
		{
			"a full disk", [3][]int32{{1}, {1}, {1}}, 1, []int32{1},
			"t-0 (min.insync.replicas 1, in sync 1, disk full 1)",
		},
		{"a full disk of three", [3][]int32{{1}, {1, 2, 4}, {1, 2, 4}}, 2, []int32{4}, ""},
		{"two of three", [3][]int32{{1}, {1, 2, 4}, {1, 2, 4}}, 1, []int32{2, 4},
			"t-0 (min.insync.replicas 1, in sync 1,2,4, disk full 2,4)"},
		{"another node's disk", [3][]int32{{1}, {1}, {1}}, 1, []int32{2}, ""},
	} {
		a := newClusterAnswers()
		a.topic("t", test.partition)
		a.topic("__internal", test.partition)
		a.minInSync, a.full = map[string]int{"t": test.least}, map[int32]bool{}
		for _, id := range test.full {
			a.full[id] = true
		}
		var out bytes.Buffer
		s := a.status()
		if err := (&broker{c: &console{out: &out}}).printStatus(s); err != nil {
			t.Fatal(err)
		}
		want := ""
		if test.want != "" {
			want = "\nunder min.insync.replicas, so that they take no records with acks=all:\n  " + test.want + "\n"
		}
		if !strings.Contains(out.String(), want) || want == "" && strings.Contains(out.String(), "under min") {
			t.Errorf("%s:\n%s", test.name, out.String())
		}
		if err := s.outage(); (err != nil) != (want != "" || test.partition[0][0] < 0) {
			t.Errorf("%s: %v", test.name, err)
		}
		for _, id := range test.full {
			if i := slices.IndexFunc(s.Nodes, func(n nodeView) bool { return n.ID == id }); s.Nodes[i].State != "full" {
				t.Errorf("%s: node %d is %s", test.name, id, s.Nodes[i].State)
			}
		}
	}
}
