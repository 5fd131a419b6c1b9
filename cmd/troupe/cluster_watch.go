package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
)

const (
	lookEvery = 500 * time.Millisecond
	// stuckFor is how long nothing must be able to go on before a command gives up: leaders come and go while
	// partitions move.
	stuckFor = 5 * time.Second
	// silentFor is how long the cluster may not answer.
	silentFor = time.Minute
)

// A task is what a command has the cluster do, which goes on with it by itself.
type task struct {
	b       *broker
	timeout time.Duration
	cancel  bool // the cluster is to end it
}

// newTask gives a command the flags of one that has the cluster do something.
func newTask(c *console, cmd *cobra.Command, name, json string) *task {
	t := &task{b: withBroker(c, cmd, json)}
	cmd.Flags().DurationVar(&t.timeout, "timeout", 0, "how long to wait; 0 for as long as it takes")
	cmd.Flags().BoolVar(&t.cancel, "cancel", false, "end the "+name)
	return t
}

// run has the cluster begin, or end, what it is asked for. What was begun is watched.
func (t *task) run(
	ctx context.Context, command string, begin func(context.Context, *clusterAnswers) error,
	look func(context.Context, *clusterAnswers) work,
) error {
	ctx, stop := interruptible(ctx)
	defer stop()
	nodes, err := t.b.connectNodes(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	a, err := nodes.ask(ctx)
	if err == nil {
		t.b.c.warnOfSilent(a.silent)
		err = a.tellsWhoHasWhat()
	}
	if err == nil {
		err = begin(ctx, &a)
	}
	if err == nil && !t.cancel {
		err = t.watch(ctx, nodes, command, look)
	}
	return failed(err)
}

// A work is how far the cluster is with what it was asked for, and does by itself. It is what --json prints in the end.
type work interface {
	line() string // how far it is
	isDone() bool
	done() string // what there is to know then
	goesOn() bool // something of it may still go by itself
	left() string // what can't, and what to do about it
}

// watch shows how far the cluster is until all is done, or can't go on. The same command watches it again.
func (t *task) watch(
	ctx context.Context, nodes *clusterNodes, command string, look func(context.Context, *clusterAnswers) work,
) error {
	c := t.b.c
	if t.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, t.timeout)
		defer cancel()
	}
	var last work
	end := func(err error) error {
		if last != nil && c.json {
			err = errors.Join(c.line(last), err)
		}
		return err
	}
	heard, went := time.Now(), time.Now()
	silent := false
	for {
		a, err := nodes.ask(ctx)
		if err != nil && !silent && ctx.Err() == nil {
			fmt.Fprintf(c.err, "troupe: no node answers any more: %v; they are asked again\n", err)
		}
		silent = err != nil
		if err == nil {
			w := look(ctx, &a)
			if last == nil || w.line() != last.line() {
				c.say("%s", w.line())
			}
			heard, last = time.Now(), w
			if w.goesOn() {
				went = heard
			}
		}
		switch {
		case last != nil && last.isDone():
			c.say("%s", last.done())
			return end(nil)
		case err == nil && time.Since(went) > stuckFor:
			return end(fmt.Errorf("%s can't go on: %s", command, last.left()))
		case err != nil && ctx.Err() == nil && time.Since(heard) > silentFor:
			return end(err)
		}
		select {
		case <-ctx.Done():
			return end(fmt.Errorf("%[1]s is not done yet; the cluster goes on with it. To watch it again: troupe "+
				"%[1]s; to end it: troupe %[1]s --cancel", command))
		case <-time.After(lookEvery):
		}
	}
}
