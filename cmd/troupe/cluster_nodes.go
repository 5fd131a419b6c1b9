package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/metadata"
)

const (
	// dialWithin is how long one of several nodes may take to accept a connection.
	dialWithin = 2 * time.Second
	// noticedWithin is how long a node may take to answer before the others are asked whether it is there. They know
	// after 600 ms (link.Options, SilentMax), or up to 3 s where it was overloaded.
	noticedWithin = time.Second
)

// clusterNodes are the nodes of a cluster, each with a client of its own. No single one is asked how the cluster is:
// while the link between two nodes is cut neither knows what the other leads, though clients reach both.
type clusterNodes struct {
	known *kmsg.DescribeClusterResponse // the newest answer
	entry string                        // the address where a node answered first

	mu   sync.Mutex
	each map[string]*kgo.Client // by address
}

// connectNodes returns the nodes of a cluster, once a broker has answered. Where clients are sent to addresses that
// can't be reached from here it says so, and the answers of that broker have to do. Another cluster at such an
// address is an error.
func (b *broker) connectNodes(ctx context.Context) (*clusterNodes, error) {
	first, err := b.firstAnswer(ctx)
	if err != nil {
		return nil, err
	}
	if err := b.checkNamed(ctx, first); errors.Is(err, errOtherCluster) {
		return nil, failed(err)
	} else if err != nil {
		fmt.Fprintln(b.c.err, "troupe:", err)
	}
	n := &clusterNodes{entry: first.address, each: map[string]*kgo.Client{}}
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	node, err := n.at(n.entry)
	if err == nil {
		n.known, err = describeCluster(ctx, node)
	}
	if err != nil {
		n.Close()
		return nil, failed(err)
	}
	return n, nil
}

// Close closes the connections with all nodes.
func (n *clusterNodes) Close() {
	for _, client := range n.each {
		client.Close()
	}
}

// at returns the node at an address.
func (n *clusterNodes) at(address string) (*kgo.Broker, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.each[address] == nil {
		client, err := newClient(address, kgo.DialTimeout(dialWithin))
		if err != nil {
			return nil, err
		}
		n.each[address] = client
	}
	return n.each[address].SeedBrokers()[0], nil
}

// A nodeAnswer is what one node says of its cluster, and of itself.
type nodeAnswer struct {
	id       int32
	node     *kgo.Broker
	cluster  *kmsg.DescribeClusterResponse
	metadata *kmsg.MetadataResponse
	draining bool
	full     bool // its disk is, so that it takes no records
}

// askNode asks the node at an address.
func (n *clusterNodes) askNode(ctx context.Context, address string, within time.Duration) (*nodeAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	node, err := n.at(address)
	if err != nil {
		return nil, err
	}
	a := &nodeAnswer{id: -1, node: node}
	if a.cluster, err = describeCluster(ctx, node); err != nil {
		return nil, err
	}
	if id := a.cluster.ClusterID; id != n.known.ClusterID { // checkNamed does not see the addresses of fenced nodes
		return nil, fmt.Errorf("cluster %s answers at %s, and not cluster %s", id, address, n.known.ClusterID)
	}
	m := kmsg.NewPtrMetadataRequest()
	m.Topics = nil
	if a.metadata, err = m.RequestWith(ctx, node); err != nil {
		return nil, fmt.Errorf("ask for topics: %w", err)
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, b := range a.cluster.Brokers {
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeBroker, fmt.Sprint(b.NodeID)
		r.ConfigNames = []string{metadata.DrainingConfig}
		q.Resources = append(q.Resources, r)
	}
	configs, err := q.RequestWith(ctx, node)
	if err != nil {
		return nil, fmt.Errorf("ask for settings: %w", err)
	}
	for i, r := range configs.Resources {
		if r.ErrorCode != 0 {
			// A node tells of its own settings only, by which it is known behind an address that is not its own
			continue
		}
		a.id = a.cluster.Brokers[i].NodeID
		for _, c := range r.Configs {
			a.draining = c.Value != nil && strings.EqualFold(*c.Value, "true")
		}
	}
	d := kmsg.NewPtrDescribeLogDirsRequest()
	d.Topics = []kmsg.DescribeLogDirsRequestTopic{} // nil are all
	dirs, err := d.RequestWith(ctx, node)
	if err != nil {
		return nil, fmt.Errorf("ask for the disk: %w", err)
	}
	a.full = slices.ContainsFunc(dirs.Dirs, func(d kmsg.DescribeLogDirsResponseDir) bool { return d.UsableBytes == 0 })
	return a, nil
}

// describeCluster asks for all nodes, those that are fenced among them.
func describeCluster(ctx context.Context, r kmsg.Requestor) (*kmsg.DescribeClusterResponse, error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.EndpointType, q.IncludeFencedBrokers = 1, true
	a, err := q.RequestWith(ctx, r)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("describe the cluster: %w", err)
	}
	return a, nil
}

// addressOf is where a node serves clients; "-" where that is not known, since it has lost its memory and not served
// any yet.
func addressOf(host string, port int32) string {
	if port == 0 {
		return "-"
	}
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// askEach asks the nodes that the first of them names, and those that these name, each once. A node that no other
// reaches is left alone, since it may be dead and cost the wait for it, unless nobody else knows a controller.
func askEach(
	first *kmsg.DescribeClusterResponse, ask func(*kmsg.DescribeClusterResponseBroker) (*nodeAnswer, error),
) (answers []*nodeAnswer) {
	asked, heard := map[int32]bool{}, []*kmsg.DescribeClusterResponse{first}
	named := func(fenced bool) (out []*kmsg.DescribeClusterResponseBroker) {
		for _, c := range heard {
			for i := range c.Brokers {
				if b := &c.Brokers[i]; !asked[b.NodeID] && b.Port != 0 && (fenced || !b.IsFenced) {
					asked[b.NodeID] = true
					out = append(out, b)
				}
			}
		}
		return out
	}
	for {
		next := named(false)
		if len(next) == 0 && !slices.ContainsFunc(answers, (*nodeAnswer).knowsController) {
			next = named(true)
		}
		if len(next) == 0 {
			return answers
		}
		said := make([]*nodeAnswer, len(next))
		var asking sync.WaitGroup
		for i, b := range next {
			asking.Go(func() { said[i], _ = ask(b) }) // who does not answer is not there, as the others see it, too
		}
		asking.Wait()
		for _, a := range said {
			if a != nil {
				answers, heard = append(answers, a), append(heard, a.cluster)
			}
		}
	}
}

func (a *nodeAnswer) knowsController() bool { return a.cluster.ControllerID >= 0 }

// clusterAnswers are what the nodes say of their cluster, put together.
type clusterAnswers struct {
	node          *kgo.Broker // one that reaches the controller, if any does
	cluster       *kmsg.DescribeClusterResponse
	metadata      *kmsg.MetadataResponse
	quorum        *kmsg.DescribeQuorumResponse             // nil where the metadata has no leader
	reassignments *kmsg.ListPartitionReassignmentsResponse // nil where the controller does not answer
	draining      map[int32]bool                           // of the nodes that answer
	full          map[int32]bool                           // those whose disks are
	minInSync     map[string]int                           // min.insync.replicas by topic, where that was asked for
	// Addresses of nodes that are there, and don't answer from here
	silent []string
}

// joinAnswers makes one answer of those of several nodes. What there is, and which nodes are there, the controller
// knows best, then who reaches it. Who leads a partition is what anybody has heard of the newest leader. Nodes that
// tell clients of one address for all are heard about partitions only where there are no others.
func joinAnswers(answers []*nodeAnswer) clusterAnswers {
	best := bestOf(answers)
	out := clusterAnswers{node: best.node, cluster: best.cluster, draining: map[int32]bool{}, full: map[int32]bool{}}
	for _, a := range answers {
		out.draining[a.id], out.full[a.id] = a.draining, a.full
	}
	out.silent = out.silentBy(out.cluster)
	if open := slices.DeleteFunc(slices.Clone(answers),
		func(a *nodeAnswer) bool { return showsOneAddress(a.metadata) }); len(open) > 0 {
		answers = open
	}
	out.metadata = bestOf(answers).metadata
	type partition struct {
		topic [16]byte
		index int32
	}
	newest := map[partition]*kmsg.MetadataResponseTopicPartition{}
	for _, a := range answers {
		for _, t := range a.metadata.Topics {
			for i := range t.Partitions {
				p, at := &t.Partitions[i], partition{t.TopicID, t.Partitions[i].Partition}
				if n := newest[at]; p.Leader >= 0 && (n == nil || n.LeaderEpoch < p.LeaderEpoch) {
					newest[at] = p
				}
			}
		}
	}
	for _, t := range out.metadata.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if n := newest[partition{t.TopicID, p.Partition}]; n != nil {
				p.Leader, p.LeaderEpoch, p.ISR = n.Leader, n.LeaderEpoch, n.ISR
			}
		}
	}
	return out
}

// isThere tells whether a node serves clients.
func (a *clusterAnswers) isThere(id int32) bool {
	return slices.ContainsFunc(a.cluster.Brokers,
		func(b kmsg.DescribeClusterResponseBroker) bool { return b.NodeID == id && !b.IsFenced })
}

// silentBy returns the addresses of the nodes that have not answered, and are there by a newer word on the cluster.
func (a *clusterAnswers) silentBy(cluster *kmsg.DescribeClusterResponse) (addresses []string) {
	for _, b := range cluster.Brokers {
		if _, answers := a.draining[b.NodeID]; !answers && !b.IsFenced {
			addresses = append(addresses, addressOf(b.Host, b.Port))
		}
	}
	return addresses
}

// bestOf returns the answer of the controller, or of a node that reaches it, if there is one.
func bestOf(answers []*nodeAnswer) *nodeAnswer {
	best := answers[0]
	for _, a := range answers {
		if a.cluster.ControllerID == a.id || a.knowsController() && !best.knowsController() {
			best = a
		}
	}
	return best
}

// ask asks the nodes for all of it. What only the controller knows is left out where there is none.
//
// A node that was frozen a moment ago does not answer, while the others still take it for there, and for the leader of
// what it led. What they say is old then: they are asked again once they miss it.
func (n *clusterNodes) ask(ctx context.Context) (a clusterAnswers, err error) {
	for within := noticedWithin; ; within = reachWithin {
		a, err = n.askAll(ctx, within)
		if err == nil && len(a.silent) == 0 {
			break
		}
		isOld := err == nil && n.isMissed(ctx, &a)
		if within == reachWithin && !isOld {
			break // who is silent is there, and does not answer from here
		}
	}
	if err != nil || a.cluster.ControllerID < 0 {
		return a, err
	}
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	q := kmsg.NewPtrDescribeQuorumRequest()
	q.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: metadata.MetadataTopic, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{Partition: 0}}},
	}
	a.quorum, err = q.RequestWith(ctx, a.node)
	if err != nil || len(a.quorum.Topics) != 1 || len(a.quorum.Topics[0].Partitions) != 1 ||
		a.quorum.Topics[0].Partitions[0].ErrorCode != 0 {
		a.quorum = nil
	}
	l := kmsg.NewPtrListPartitionReassignmentsRequest()
	l.Topics = nil
	if a.reassignments, err = l.RequestWith(ctx, a.node); err != nil || a.reassignments.ErrorCode != 0 {
		a.reassignments = nil
	}
	return a, nil
}

// isMissed tells whether a node that has not answered is, by now, not there for the others either.
func (n *clusterNodes) isMissed(ctx context.Context, a *clusterAnswers) bool {
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	now, err := describeCluster(ctx, a.node)
	if err != nil {
		return false
	}
	n.known = now
	return len(a.silentBy(now)) < len(a.silent)
}

// askAll asks each node what it knows.
func (n *clusterNodes) askAll(ctx context.Context, within time.Duration) (a clusterAnswers, err error) {
	answers := askEach(n.known, func(b *kmsg.DescribeClusterResponseBroker) (*nodeAnswer, error) {
		return n.askNode(ctx, addressOf(b.Host, b.Port), within)
	})
	behindOne := len(answers) == 0 // address, such as a forwarded port
	if behindOne {
		one, err := n.askNode(ctx, n.entry, within)
		if err != nil {
			return a, err
		}
		answers = append(answers, one)
	}
	a = joinAnswers(answers)
	if behindOne {
		a.silent = nil // connectNodes has said it where it is wrong
	}
	n.known = a.cluster
	return a, nil
}

// askMinInSync asks for min.insync.replicas of all topics but the cluster's own, which go without, and those of a
// cluster that shows one address, and no replicas.
func (a *clusterAnswers) askMinInSync(ctx context.Context) error {
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range a.metadata.Topics {
		if !t.IsInternal && !showsOneAddress(a.metadata) {
			r := kmsg.NewDescribeConfigsRequestResource()
			r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, *t.Topic
			r.ConfigNames = []string{minInSyncConfig}
			q.Resources = append(q.Resources, r)
		}
	}
	if len(q.Resources) == 0 {
		return nil
	}
	answer, err := q.RequestWith(ctx, a.node)
	if err != nil {
		return fmt.Errorf("ask for %s: %w", minInSyncConfig, err)
	}
	a.minInSync = map[string]int{}
	for _, r := range answer.Resources {
		for _, c := range r.Configs { // none where the topic is gone by now
			if n, err := strconv.Atoi(orEmpty(c.Value)); err == nil {
				a.minInSync[r.ResourceName] = n
			}
		}
	}
	return nil
}

// minInSyncConfig is how many replicas of a partition must have a record before a producer with acks=all is told so.
const minInSyncConfig = "min.insync.replicas"

// showsOneAddress tells whether clients are told of one address for all nodes (advertise.single), and not which node
// has what.
func showsOneAddress(m *kmsg.MetadataResponse) bool {
	return len(m.Brokers) == 1 && m.Brokers[0].NodeID == 0
}
