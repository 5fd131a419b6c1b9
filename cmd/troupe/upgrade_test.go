package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	benchcluster "troupe/benchmarks/cluster"
)

// previousBinary builds the version before the newest change of what is on the disk or between nodes: the commit that
// .ci/previous names.
func previousBinary(t *testing.T) string {
	t.Helper()
	root := filepath.Join("..", "..")
	line, err := os.ReadFile(filepath.Join(root, ".ci", "previous"))
	if err != nil {
		t.Fatal(err)
	}
	commit := strings.TrimSpace(string(line))
	hasSources := exec.Command("git", "-C", root, "cat-file", "-e", commit).Run() == nil
	if !hasSources && os.Getenv("TEST_TOOLS") != "required" {
		t.Skipf("skipped: the sources of %s are not here", commit)
	}
	path, err := benchcluster.BuildCommit(root, commit, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// A cluster of the previous version is upgraded node by node, while it is written to: nodes of both versions are one
// cluster meanwhile, whoever leads.
func TestRollingUpgrade(t *testing.T) {
	c := newCluster(t, 3)
	c.binary = previousBinary(t) // which takes as long as it takes
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	c.start(1, 2, 3)
	c.binary = ""
	least := "2"
	c.create(ctx, "orders", 3, map[string]*string{"min.insync.replicas": &least})
	client := c.client()
	written := 0
	more := func() {
		t.Helper()
		for p := range int32(3) {
			c.write(ctx, client, "orders", p, written, written+50)
		}
		written += 50
	}
	more()
	for node := 1; node <= 3; node++ {
		if code := c.servers[node-1].stop(); code != 0 {
			t.Fatalf("node %d ended with code %d: %s", node, code, c.servers[node-1].log)
		}
		more()
		c.start(node)
		c.awaitInSync(ctx, "orders", 3)
		more()
	}
	for p := range int32(3) {
		c.read(ctx, "orders", p, written)
	}
}
