package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"troupe/partition/metadata"
)

func newGroup(c *console) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "group",
		Short:   "List, describe and delete consumer groups, and move their offsets",
		Example: "  troupe group list\n  troupe group describe billing",
	}
	cmd.AddCommand(newGroupList(c), newGroupDescribe(c), newGroupDelete(c), newGroupReset(c))
	return cmd
}

func newGroupList(c *console) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List consumer groups", Example: "  troupe group list"}
	return adminCommand(c, cmd, "a list of groups with group, state and protocol_type",
		func(ctx context.Context, a *kadm.Client, _ []string) error {
			groups, missing, err := listGroups(ctx, a)
			if err != nil {
				return err
			}
			type view struct {
				Group    string `json:"group"`
				State    string `json:"state"`
				Protocol string `json:"protocol_type"`
			}
			views, rows := []view{}, [][]any(nil)
			for _, g := range groups.Sorted() {
				views = append(views, view{g.Group, g.State, g.ProtocolType})
				rows = append(rows, []any{g.Group, g.State, g.ProtocolType})
			}
			return errors.Join(c.print(views, "GROUP\tSTATE\tTYPE", rows), missing)
		})
}

// listGroups returns the groups that are known, and why others may be missing: a node does not answer, or a partition
// that has groups has no leader, and so nobody lists them.
func listGroups(ctx context.Context, a *kadm.Client) (groups kadm.ListedGroups, missing, err error) {
	groups, err = a.ListGroups(ctx)
	if missing = notAll(err); missing != nil {
		return groups, missing, nil
	}
	if err != nil {
		return nil, nil, err
	}
	topics, err := a.ListTopicsWithInternal(ctx, metadata.OffsetsTopic)
	leaderless := 0
	for _, p := range topics[metadata.OffsetsTopic].Partitions {
		if p.Leader < 0 {
			leaderless++
		}
	}
	if leaderless > 0 {
		missing = fmt.Errorf("%d partitions of %s have no leader: groups are missing\n%s",
			leaderless, metadata.OffsetsTopic, seeStatus)
	}
	return groups, missing, err
}

// notAll is an error that names the nodes of which groups are not known, where others have answered; else nil.
func notAll(err error) error {
	var some *kadm.ShardErrors
	if !errors.As(err, &some) || some.AllFailed {
		return nil
	}
	var silent []int32
	for _, e := range some.Errs {
		silent = append(silent, e.Broker.NodeID)
	}
	slices.Sort(silent)
	return fmt.Errorf("groups of node %s are missing: %w", ids(silent), some.Errs[0].Err)
}

// A lagView is how far a group has come in a partition.
type lagView struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"` // -1 for nothing
	End       int64  `json:"end"`       // -1 where it is not known
	Lag       int64  `json:"lag"`
	Member    string `json:"member,omitempty"`
	Host      string `json:"host,omitempty"`
}

func newGroupDescribe(c *console) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "describe GROUP...",
		Short:   "Show how far consumer groups have come",
		Example: "  troupe group describe billing",
	}
	return adminCommand(c, cmd, "a line for each group, with group, state, members and partitions",
		func(ctx context.Context, a *kadm.Client, names []string) error {
			groups, missing, err := listGroups(ctx, a)
			if err != nil {
				return err
			}
			for _, name := range names {
				if _, ok := groups[name]; !ok {
					return cmp.Or(missing, fmt.Errorf("there is no group %s", name))
				}
			}
			lags, err := a.Lag(ctx, names...)
			if err != nil {
				return err
			}
			for _, g := range lags.Sorted() {
				if err := errors.Join(refusal("group "+g.Group, g.DescribeErr, ""),
					refusal("group "+g.Group, g.FetchErr, "")); err != nil {
					return err
				}
				views, rows := []lagView{}, [][]any(nil)
				for _, l := range g.Lag.Sorted() {
					v := lagView{
						Topic: l.Topic, Partition: l.Partition, Committed: l.Commit.At, End: l.End.Offset, Lag: l.Lag,
					}
					if l.End.Err != nil || l.End.Topic == "" { // no leader has told it
						v.End = -1
					}
					if l.Member != nil {
						v.Member, v.Host = l.Member.MemberID, l.Member.ClientHost
					}
					views = append(views, v)
					rows = append(rows,
						[]any{
							v.Topic, v.Partition, orDash(v.Committed), orDash(v.End), orDash(v.Lag), v.Member, v.Host,
						})
				}
				if c.json {
					err = c.line(map[string]any{
						"group": g.Group, "state": g.State, "members": len(g.Members), "partitions": views,
					})
				} else {
					c.say("group %s  %s  members %d", g.Group, g.State, len(g.Members))
					err = c.print(nil, "  TOPIC\tPARTITION\tCOMMITTED\tEND\tLAG\tMEMBER\tHOST", indent(rows))
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
}

func newGroupDelete(c *console) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "delete GROUP...",
		Short:   "Delete consumer groups that have no members",
		Example: "  troupe group delete billing",
	}
	return adminCommand(c, cmd, "a line for each group that was deleted, with group and deleted",
		func(ctx context.Context, a *kadm.Client, names []string) error {
			gone, err := a.DeleteGroups(ctx, names...)
			if err != nil {
				return err
			}
			var errs []error
			for _, g := range gone.Sorted() {
				if g.Err != nil {
					errs = append(errs, refusal("group "+g.Group, g.Err, g.ErrMessage))
					continue
				}
				errs = append(errs,
					c.report(map[string]any{"group": g.Group, "deleted": true}, "deleted group %s", g.Group))
			}
			return errors.Join(errs...)
		})
}
