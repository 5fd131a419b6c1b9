package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"troupe/actors/cluster"
	"troupe/actors/coordinator"
	"troupe/partition/config"
	"troupe/partition/metadata"
)

func newPartition(c *console) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "partition",
		Short:   "Recover partitions that have lost their majority",
		Example: "  troupe partition recover --all",
	}
	cmd.AddCommand(newPartitionRecover(c))
	return cmd
}

// recoverWithin is how long a node may take for it.
const recoverWithin = 2 * time.Minute

func newPartitionRecover(c *console) *cobra.Command {
	node := nodeAddress{c: c}
	var all, accept bool
	cmd := &cobra.Command{
		Use:   "recover [TOPIC|TOPIC-PARTITION...]",
		Short: "Go on without replicas that are lost for ever",
		Long: `Recover partitions whose majority of replicas is lost for ever: the replica on
the node with the data folder --data goes on alone, and all others are given up and made anew from it. Records that only
they had are gone, acknowledged ones among them. Where the nodes can come back with their data, start them instead:
nothing is lost then.

Without --accept-data-loss nothing is changed: what is lost is listed, with what would be given up. A topic's name
stands for all its partitions that are lost and have a replica on the node. Where the cluster's metadata
(__cluster_metadata-0) has lost its majority too, it is recovered first. Partitions that have replicas only on the nodes
that are given up with it are left alone: they are back when these nodes are, with their data folders.`,
		Example: "  troupe partition recover\n  troupe partition recover --all --accept-data-loss\n" +
			"  troupe partition recover orders-3 --accept-data-loss --data /var/lib/troupe",
	}
	cmd.Flags().StringVar(&node.data, "data", "./troupe-data", "data folder of the node whose replicas go on")
	cmd.Flags().BoolVar(&all, "all", false, "all partitions that are lost and of which the node has something")
	cmd.Flags().BoolVar(&accept, "accept-data-loss", false, "do it: records that only the lost replicas had are gone")
	cmd.Flags().BoolVar(&c.json, "json", false,
		"for programs: print what is lost or, when it is done, recovered, failed, lost_nodes, only_lost and unfinished")
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		switch {
		case all && len(names) > 0:
			return errors.New("--all goes without names of partitions")
		case accept && !all && len(names) == 0:
			return errors.New("say which partitions, or --all")
		case !accept:
			return listLost(cmd.Context(), c, node, names)
		}
		r, err := recoverLost(cmd.Context(), node, names, all)
		if err != nil {
			return failed(err)
		}
		if c.json {
			err = c.line(r)
		} else {
			printRecovery(c, r)
		}
		if err == nil && r.Unfinished != "" {
			err = fmt.Errorf("the metadata is recovered; run it again for the other partitions: %s", r.Unfinished)
		} else if err == nil && len(r.Failed) > 0 {
			err = fmt.Errorf("%d of %d partitions were not recovered", len(r.Failed), len(r.Failed)+len(r.Recovered))
		}
		return failed(err)
	}
	return cmd
}

// listLost shows what a recovery would do. Whoever means it has to say so: the exit code is that of a call that lacks a
// flag.
func listLost(ctx context.Context, c *console, node nodeAddress, names []string) error {
	body, err := node.result(ctx, http.MethodGet, "/partitions/lost", getWithin)
	var lost []*cluster.LostPartition
	if err == nil {
		err = json.Unmarshal(body, &lost)
	}
	if err != nil {
		return failed(err)
	}
	if len(names) > 0 {
		named, unknown := cluster.Named(lost, names)
		if len(unknown) > 0 {
			return failed(fmt.Errorf("%s: %w", unknown[0], cluster.ErrNotListed))
		}
		lost = named
	}
	if c.json {
		err = c.line(lost)
	} else if len(lost) == 0 {
		fmt.Fprintln(c.out, "no partition with a replica on this node has lost its majority")
	}
	if err != nil || len(lost) == 0 {
		return failed(err)
	}
	if !c.json {
		printAlike(c.out, "lost", len(lost), func(i int) (string, string) {
			return lost[i].Partition, describeLost(lost[i])
		})
		fmt.Fprintln(c.out, "Given up is for ever: records that only those replicas have are gone.")
		for _, l := range lost {
			c.printOnlyLost(l.OnlyLost)
		}
	}
	return &failure{
		errors.New("nothing was changed; to go on without the lost replicas, add --accept-data-loss"), exitUsage,
	}
}

// printAlike prints what is said of partitions, once for all of which the same is said: of an internal topic there may
// be fifty.
func printAlike(w io.Writer, what string, n int, said func(i int) (name, words string)) {
	var all []string
	names := map[string][]string{}
	for i := range n {
		name, words := said(i)
		if names[words] == nil {
			all = append(all, words)
		}
		names[words] = append(names[words], name)
	}
	for _, words := range all {
		fmt.Fprintf(w, "%s: %s\n%s", what,
			strings.Join(runsOf(names[words]), "\n"+strings.Repeat(" ", len(what)+2)), words)
	}
}

// describeLost says in lines what a recovery would keep of a partition, and what not.
func describeLost(l *cluster.LostPartition) string {
	words := describeGone(l.Gone)
	isMetadata := topicOf(l.Partition) == metadata.MetadataTopic
	switch {
	case l.Empty && isMetadata:
		words += "  this node has nothing of it: recover it on a node that has, or else begin\n" +
			"    a new cluster with an empty data folder\n"
	case l.Empty:
		words += "  kept: nothing, this node has nothing of it; name it or its topic to recover it\n"
	case l.LogStart == l.LogEnd, l.Incomplete: // whose commit index is one of long ago
		words += fmt.Sprintf("  kept: %s\n", recordsOf(l.Partition, l.LogStart, l.LogEnd))
	default:
		words += fmt.Sprintf("  kept: %s, %d known to be committed\n", recordsOf(l.Partition, l.LogStart, l.LogEnd),
			l.HighWatermark-l.LogStart)
	}
	if l.Incomplete {
		words += "  given up: all later records on this node, which begin with damaged data;\n" +
			"    copy the data folder first\n"
	}
	switch {
	case l.Incomplete && isMetadata:
		words += "    EVERY TOPIC THAT WAS MADE LATER IS GONE with them, with its records\n" +
			"  more may be lost, and --all gives that up unseen: recover this partition by\n" +
			"    its name, and then ask again\n"
	case l.Incomplete && isOwn(l.Partition):
		words += "    these records are offsets of groups, or states of transactions\n"
	}
	if l.GivenUp {
		words += "  another replica went on without this one; name it or its topic to recover it\n"
	}
	if l.AheadOn != nil {
		words += fmt.Sprintf("  node %d has more of it, or as much and goes first: recover it there\n", *l.AheadOn)
	}
	return words
}

// recoverLost has it done.
func recoverLost(ctx context.Context, node nodeAddress, names []string, all bool) (*cluster.Recovery, error) {
	query := url.Values{"partition": names}
	if all {
		query.Set("all", "true")
	}
	body, err := node.result(ctx, http.MethodPost, "/partitions/recover?"+query.Encode(), recoverWithin)
	if err != nil {
		return nil, err
	}
	var r cluster.Recovery
	return &r, json.Unmarshal(body, &r)
}

func printRecovery(c *console, r *cluster.Recovery) {
	printAlike(c.out, "recovered", len(r.Recovered), func(i int) (string, string) {
		p := &r.Recovered[i]
		return p.Partition,
			fmt.Sprintf("%s  kept: %s\n", describeGone(p.GivenUp), recordsOf(p.Partition, p.LogStart, p.LogEnd))
	})
	if len(r.LostNodes) > 0 {
		fmt.Fprintf(c.out, "given up with the metadata: nodes %s\n", ids(r.LostNodes))
		fmt.Fprintln(c.out, "They join again when they are started, with their data folders or empty ones.")
	}
	c.printOnlyLost(r.OnlyLost)
	if len(r.Recovered)+len(r.Failed) == 0 {
		fmt.Fprintln(c.out, "no partition with a replica on this node has lost its majority")
	}
	printAlike(c.err, "not recovered", len(r.Failed), func(i int) (string, string) {
		return r.Failed[i].Partition, wrap("  "+r.Failed[i].Reason, helpColumns) + "\n"
	})
}

// printOnlyLost names the partitions that nobody has but the nodes that are given up with the metadata.
func (c *console) printOnlyLost(names []string) {
	if len(names) == 0 {
		return
	}
	c.printNames(fmt.Sprintf("partitions with replicas only on nodes that are given up (%d)", len(names)),
		runsOf(names))
	fmt.Fprint(c.out, `They are not recovered, and have no leader. Their records are in the data
folders of these nodes alone, and are back when the nodes are started with them.
`)
}

// runsOf names partitions, with those of a topic whose numbers follow each other as one.
func runsOf(names []string) (runs []string) {
	var first, next string // of the run that goes on
	for _, name := range names {
		cut := strings.LastIndexByte(name, '-') + 1
		number, _ := strconv.Atoi(name[cut:])
		if name == next {
			runs[len(runs)-1] = fmt.Sprintf("%s to %d", first, number)
		} else {
			first, runs = name, append(runs, name)
		}
		next = fmt.Sprintf("%s%d", name[:cut], number+1)
	}
	return runs
}

// isOwn tells whether a partition is one of the cluster's own, whose older records are kept as a state.
func isOwn(partition string) bool { return slices.Contains(ownTopics(), topicOf(partition)) }

func topicOf(partition string) string { return partition[:strings.LastIndexByte(partition, '-')] }

var ownTopics = sync.OnceValue(func() []string {
	defaults, _ := config.Load(config.Sources{}) // nothing is read that could be wrong
	return append(coordinator.Topics(cluster.Machines(defaults)), metadata.MetadataTopic)
})

func recordsOf(partition string, start, end int64) string {
	switch {
	case start == end && end > 0 && isOwn(partition):
		return fmt.Sprintf("the state up to offset %d", end-1)
	case start == end:
		return fmt.Sprintf("no records, the log ends at offset %d", end)
	}
	return fmt.Sprintf("records from offset %d up to %d", start, end-1)
}

// describeGone names replicas by their nodes, one in a line.
func describeGone(gone []cluster.GoneReplica) (lines string) {
	for _, g := range gone {
		word := "the replica in a data folder that is gone or replaced"
		if g.Node != nil {
			word = fmt.Sprintf("the replica on node %d", *g.Node)
		}
		var more []string
		if !g.Votes {
			more = append(more, "no vote")
		}
		switch {
		case g.SinceMillis != nil:
			more = append(more, "gone since "+time.UnixMilli(*g.SinceMillis).UTC().Format(time.RFC3339))
		case g.Node != nil:
			more = append(more, "its node is there without it")
		}
		if len(more) > 0 {
			word += " (" + strings.Join(more, ", ") + ")"
		}
		lines += "  given up: " + word + "\n"
	}
	return lines
}
