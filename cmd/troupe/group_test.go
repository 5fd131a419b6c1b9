package main

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A group that is at work is left alone, and one that does not exist is said not to, also where no group ever was.
func TestGroupStates(t *testing.T) {
	server := launch(t, anyPorts(t.TempDir(), "--set", "group.initial.rebalance.delay.ms=0")...)
	if code, _, stderr := troupe(t, "", "group", "describe", "nope", "-b", server.kafka); code != exitFailed ||
		stderr != "troupe: there is no group nope\n" {
		t.Errorf("describe ends with %d: %s", code, stderr)
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(server.kafka), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DefaultProduceTopic("orders"), kgo.AllowAutoTopicCreation())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := c.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if f := c.PollFetches(ctx); f.Err() != nil { // the group is stable
		t.Fatal(f.Err())
	}
	code, _, stderr := troupe(t, "", "group", "reset-offsets", "billing", "--topic", "orders", "--to-earliest", "-b",
		server.kafka)
	if code != exitFailed || !strings.Contains(stderr, "group billing has members") {
		t.Errorf("reset-offsets ends with %d: %s", code, stderr)
	}
}

// A group that has got nothing yet begins the next time where it began, and so gets what has come between. What it gets
// later of one partition does not wait until something comes in the others, which it reads first.
func TestGroupThatGotNothing(t *testing.T) {
	server := launch(t, anyPorts(t.TempDir(), "--set", "group.initial.rebalance.delay.ms=0")...)
	for _, c := range []struct{ stdin, args, want string }{
		{"", "topic create orders -p 3", "created topic orders\n"},
		{"before\n", "produce orders --partition 0", ""},
		{"", "consume orders --group billing --timeout 1s", ""},
		{"between\n", "produce orders --partition 0", ""},
		{"", "consume orders --group billing --timeout 1s", "between\n"},
		{"after\n", "produce orders --partition 0", ""},
		{"", "consume orders --group billing --timeout 1s", "after\n"},
		{"", "consume orders --group billing --timeout 1s", ""},
	} {
		code, out, stderr := troupe(t, c.stdin, append(strings.Fields(c.args), "-b", server.kafka)...)
		if code != exitOK || out != c.want {
			t.Errorf("%s ends with %d, and prints %q, not %q: %s", c.args, code, out, c.want, stderr)
		}
	}
}

// While a partition of the offsets topic has no leader nobody lists its groups. They are not said to be gone.
func TestGroupsWithoutLeader(t *testing.T) {
	c := newCluster(t, 2, "--set", "offsets.topic.replication.factor=1")
	c.start(1, 2)
	b := ` -b ` + c.kafka[0]
	for _, args := range []string{"topic create orders", "consume orders --group billing --timeout 1s"} {
		if code, _, stderr := troupe(t, "", strings.Fields(args+b)...); code != exitOK {
			t.Fatal(stderr)
		}
	}
	c.servers[1].kill()
	eventually(t, "node 1 misses node 2", func() bool {
		a, err := askAt(t.Context(), c.kafka[0])
		return err == nil && len(a.named) == 1
	})
	for _, args := range []string{
		"group list", "group describe nope", "group reset-offsets nope --topic orders --to-latest",
	} {
		code, _, stderr := troupe(t, "", strings.Fields(args+b)...)
		if code != exitFailed || !strings.Contains(stderr, "partitions of __consumer_offsets have no leader") {
			t.Errorf("%s ends with %d: %s", args, code, stderr)
		}
	}
}

// A member whose coordinator does not answer ends without having left its group.
func TestGroupThatCannotBeLeft(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	server := launch(t, anyPorts(t.TempDir(), "--set", "group.initial.rebalance.delay.ms=0")...)
	joined := make(chan struct{})
	client, err := kgo.NewClient(kgo.SeedBrokers(server.kafka), kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"), kgo.RequestTimeoutOverhead(10*time.Minute), kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { close(joined) }))
	if err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := troupe(t, "", "topic", "create", "orders", "-b", server.kafka); code != exitOK {
		t.Fatal(stderr)
	}
	<-joined
	if err := server.cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	left := make(chan struct{})
	go func() {
		leave(client)
		close(left)
	}()
	select {
	case <-left:
	case <-ctx.Done():
		t.Error("it waits for the group")
	}
}
