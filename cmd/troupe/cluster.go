package main

import (
	"errors"

	"github.com/spf13/cobra"
)

func newClusterCommands(c *console) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "cluster",
		Short:   "Look at the cluster, fill new nodes, and take others out of it",
		Example: "  troupe cluster status\n  troupe cluster rebalance\n  troupe cluster drain 3",
	}
	cmd.AddCommand(newClusterStatus(c), newClusterDrain(c), newClusterRebalance(c), newClusterUnregister(c))
	return cmd
}

func newClusterStatus(c *console) *cobra.Command {
	cmd := &cobra.Command{
		Use:        "status",
		Short:      "Show nodes, metadata voters, and partitions that lack something",
		SuggestFor: []string{"info", "health"},
		Long: `Show the nodes of the cluster, which of them vote on its metadata and how far
they are, and the partitions that lack a leader or replicas, or that are being
reassigned. A node is live; full, so that it takes no records; draining; or
fenced: it takes no clients, or is not there. Its lag is how many rows of the
metadata it does not have yet. Topics with two replicas are named, too: they
need both of them, and are neither written nor read while either node is away.

All nodes are asked, since one that does not reach another does not know what
that one leads: a partition is leaderless if none of them knows a leader of it.
Behind a forwarded port or a service the one that answers tells of all, but not
whether others are full or draining. Where every node tells clients of one
address (advertise.single), nobody tells which replicas are in sync: what
depends on it is shown as ?, and is null with --json.

The exit code is 0 where everything can be written and read: the metadata and
every partition have a leader, and every partition has as many replicas in sync
as min.insync.replicas says, with room on their disks. It is 1 where that is not
so, or no node answers. Other partitions that lack replicas do not change it.`,
		Example: "  troupe cluster status\n  troupe cluster status --json | jq .partitions.under_replicated",
	}
	b := withBroker(c, cmd, "cluster_id, controller, nodes, metadata, partitions, reassignments and two_replicas")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		nodes, err := b.connectNodes(cmd.Context())
		if err != nil {
			return err
		}
		defer nodes.Close()
		unanswered := c.hintLater("some nodes have not answered yet")
		a, err := nodes.ask(cmd.Context())
		if err == nil {
			err = a.askMinInSync(cmd.Context())
		}
		unanswered.Stop() // whoever reads the answer may do so slowly
		if err != nil {
			return failed(err)
		}
		c.warnOfSilent(a.silent)
		s := a.status()
		if c.json {
			err = c.line(s)
		} else {
			err = b.printStatus(s)
		}
		return errors.Join(err, failed(s.outage()))
	}
	return cmd
}
