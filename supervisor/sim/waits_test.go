package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-kit/log"

	"troupe/actors/cluster"
)

// Three nodes start, two of them with empty folders: all links are up, and nobody can lead the metadata. Each says what
// it waits for, and what can be done. It ends when they serve.
func TestMembersSayWhatTheyWaitFor(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 3, stepsMax: 500_000})
	lines := map[string]int{}
	s.logger = log.LoggerFunc(func(keyvals ...any) error {
		if line := fmt.Sprintln(keyvals...); strings.Contains(line, "this node does not serve clients yet") {
			lines[line]++
		}
		return nil
	})
	s.serve()
	s.pass(2 * cluster.ComplainEvery)
	if len(lines) > 0 {
		t.Errorf("nodes that serve say %v", lines)
	}
	for _, n := range s.nodes {
		n.crash()
	}
	for _, n := range s.nodes[1:] {
		n.format()
	}
	s.nodes[0].boot()
	said := func(node int, words ...string) int {
		count := 0
		for line, times := range lines {
			all := strings.Contains(line, fmt.Sprint("node ", node, " "))
			for _, w := range words {
				all = all && strings.Contains(line, w)
			}
			if all {
				count += times
			}
		}
		return count
	}
	s.pass(cluster.ComplainEvery + 2*time.Second)
	if said(1, "waiting_for a leader of the cluster's metadata", "nodes_not_there 2,3 ", "troupe partition recover") !=
		2 {
		t.Errorf("the node that is alone says %v", lines)
	}
	s.nodes[1].boot()
	s.nodes[2].boot()
	clear(lines)
	s.pass(3*cluster.ComplainEvery + time.Second)
	for node, others := range map[int]string{1: "2,3", 2: "1,3", 3: "1,2"} {
		do := "do see that the seeds are up"
		if node == 1 { // which alone has the metadata
			do = "`troupe partition recover` on this node"
		}
		if n := said(node, "waiting_for a leader of the cluster's metadata", "nodes_there "+others+" ",
			"nodes_not_there  ",
			do); n < 2 || n > 4 {
			t.Errorf("node %d says so %d times: %v", node, n, lines)
		}
		if node != 1 && said(node, "partition recover") > 0 {
			t.Errorf("node %d, which has nothing, is to recover: %v", node, lines)
		}
	}
	_, err := s.nodes[1].tree.Operator(s.nodes[1].admission).Lost(t.Context())
	if err == nil || !strings.HasSuffix(err.Error(), "Run this on node 1") {
		t.Errorf("node 2 does not name the node that is to recover the metadata: %v", err)
	}
}

// Two of three nodes have gone on with older copies of their disks when the third comes, which knows what they lack.
// Its log does not have the operator start them, and they can't be given up while they run.
func TestNodeThatWasLeftBehind(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 3, stepsMax: 1_000_000})
	s.serve()
	s.createOrders(1, 3)
	last := s.nodes[2]
	copied := []simBackup{s.nodes[0].backup(), s.nodes[1].backup()}
	s.pass(cluster.MarkEvery + time.Minute)
	for _, n := range s.nodes {
		n.crash()
	}
	s.checks = newSimChecks(s) // a majority forgets what it has acknowledged, and its votes
	last.mount(last.store)
	for i, n := range s.nodes[:2] {
		n.restore(copied[i])
		n.boot()
	}
	s.until("the others serve", func() bool { return s.nodes[0].ready && s.nodes[1].ready })
	var said []string
	s.logger = log.LoggerFunc(func(keyvals ...any) error {
		if line := fmt.Sprintln(keyvals...); strings.Contains(line, "this node does not serve clients yet") {
			said = append(said, line)
		}
		return nil
	})
	last.boot()
	s.pass(2 * cluster.ComplainEvery)
	if len(said) != 2 {
		t.Fatalf("it says %q", said)
	}
	for _, words := range []string{
		"nodes_not_there  ", "nodes_gone_on_without 1,2 ", "do stop this node, keep a copy",
	} {
		if !strings.Contains(said[1], words) {
			t.Errorf("it says %q, want %q", said[1], words)
		}
	}
	recover := func() error {
		_, err := last.tree.Operator(last.admission).Recover(t.Context(), nil, true)
		return err
	}
	const refusal = "node 1 is there, and has gone on without what this node knows"
	if err := recover(); err == nil || !strings.HasPrefix(err.Error(), refusal) {
		t.Errorf("they can be given up: %v", err)
	}
	s.nodes[0].crash()
	s.nodes[1].crash()
	s.pass(cluster.GoneAfter + time.Second)
	if err := recover(); err != nil {
		t.Errorf("they can't be given up when they are gone: %v", err)
	}
}

// Who starts the first of three nodes is told at once that it waits for the others.
func TestFirstNodeSaysThatItWaits(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 3, stepsMax: 100_000})
	said := 0
	s.logger = log.LoggerFunc(func(keyvals ...any) error {
		if strings.Contains(fmt.Sprintln(keyvals...), "waiting_for seeds that have not answered") {
			said++
		}
		return nil
	})
	s.boot()
	for _, n := range s.nodes[1:] {
		n.crash()
	}
	s.pass(2 * cluster.ComplainFirst)
	if said != 1 {
		t.Errorf("soon it has said so %d times", said)
	}
	s.pass(cluster.ComplainEvery)
	if said != 2 {
		t.Errorf("after a while it has said so %d times", said)
	}
}

// The disk of a node's data folder was not mounted when it started. It is told that it had another folder, and a node
// that comes with its own is not.
func TestNodeThatHadAnotherFolder(t *testing.T) {
	s := newCalm(t, 1, simShape{nodes: 3, stepsMax: 500_000})
	var said []string
	s.logger = log.LoggerFunc(func(keyvals ...any) error {
		if line := fmt.Sprintln(keyvals...); strings.Contains(line, "had another data folder") {
			said = append(said, line)
		}
		return nil
	})
	s.serve()
	for _, n := range s.nodes[1:] {
		n.crash()
		if n.id == 2 {
			n.format()
		}
		n.boot()
		s.until("it serves again", func() bool { return n.ready })
	}
	if len(said) != 1 || !strings.Contains(said[0], "node 2 ") {
		t.Errorf("nodes say %q", said)
	}
}
