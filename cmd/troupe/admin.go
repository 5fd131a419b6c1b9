package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/actors"
	"troupe/supervisor"
)

const defaultAdmin = "127.0.0.1:9644"

// A nodeAddress is where a node answers those who watch it: its admin address or, where data is named, the socket in
// its data folder, which also does what not everybody may ask for.
type nodeAddress struct {
	c           *console
	admin, data string
}

// String says where that is.
func (at nodeAddress) String() string {
	if at.data != "" {
		return "with the data folder " + at.data
	}
	return "on the admin address " + at.admin
}

const getWithin = 10 * time.Second

// result returns what a node answers that has done what it was asked for.
func (at nodeAddress) result(ctx context.Context, method, path string, within time.Duration) ([]byte, error) {
	status, body, err := at.ask(ctx, method, path, within)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("the node %s answers %d: %s", at, status, strings.TrimSpace(string(body)))
	}
	return body, err
}

// ask sends a request to the node.
func (at nodeAddress) ask(
	ctx context.Context, method, path string, within time.Duration,
) (status int, body []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	defer at.c.hintLater(fmt.Sprintf("the node %s has not answered yet", at)).Stop()
	client, host := http.DefaultClient, at.admin
	if at.data != "" {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return supervisor.DialAdmin(ctx, at.data) }
		client, host = &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}, "localhost"
	}
	q, err := http.NewRequestWithContext(ctx, method, "http://"+host+path, nil)
	if err != nil {
		return 0, nil, err
	}
	a, err := client.Do(q)
	if err != nil {
		err = errors.Unwrap(err) // without the URL, which is nobody's where a socket is asked
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("no answer within %v", within)
		}
		if at.data != "" {
			err = fmt.Errorf("%w; name the folder of a running node with --data, and ask as the user that owns it", err)
		} else {
			err = fmt.Errorf("%w; name the admin address of a running node with --admin", err)
		}
		return 0, nil, fmt.Errorf("no node answers %s: %w", at, err)
	}
	defer a.Body.Close()
	body, err = io.ReadAll(a.Body)
	return a.StatusCode, body, err
}

func newTree(c *console) *cobra.Command {
	node := nodeAddress{c: c}
	cmd := &cobra.Command{
		Use:     "tree",
		Short:   "Show the actors of a node, with their restarts and failures",
		Example: "  troupe tree\n  troupe tree --json --admin 127.0.0.1:9644",
		RunE: func(cmd *cobra.Command, _ []string) error {
			body, err := node.result(cmd.Context(), http.MethodGet, "/tree", getWithin)
			if err != nil {
				return failed(err)
			}
			if c.json {
				_, err = c.out.Write(body)
				return failed(err)
			}
			var tops []*actors.Info
			if err := json.Unmarshal(body, &tops); err != nil {
				return failed(fmt.Errorf("the tree can't be read: %w", err))
			}
			for _, top := range tops {
				printTree(c.out, top, "", "")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&node.admin, "admin", defaultAdmin, "HOST:PORT of the node's admin listener")
	cmd.Flags().StringVar(&node.data, "data", "", "the node's data folder, where its admin listener shows no tree")
	cmd.MarkFlagsMutuallyExclusive("admin", "data")
	cmd.Flags().BoolVar(&c.json, "json", false,
		"for programs: print each actor with its id, kind, state, restarts, last_failure and children")
	return cmd
}

// printTree prints an actor and those below it. The lead is what stands before its name, and indent before those of its
// children.
func printTree(w io.Writer, i *actors.Info, lead, indent string) {
	name := i.ID[strings.LastIndex(i.ID, "/")+1:]
	fmt.Fprintf(w, "%s%s", lead, name)
	if i.State != actors.Running {
		fmt.Fprintf(w, "  %s", i.State)
	}
	if i.Restarts > 0 {
		fmt.Fprintf(w, "  restarts=%d", i.Restarts)
	}
	if f := i.LastFailure; f != nil {
		fmt.Fprintf(w, "  last failure %s: %s", f.Time.Format(time.RFC3339), f.Reason)
	}
	fmt.Fprintln(w)
	for n, child := range i.Children {
		branch, below := "├── ", "│   "
		if n == len(i.Children)-1 {
			branch, below = "└── ", "    "
		}
		printTree(w, child, indent+branch, indent+below)
	}
}

func newHealth(c *console) *cobra.Command {
	node := nodeAddress{c: c}
	cmd := &cobra.Command{
		Use:     "health",
		Short:   "Tell whether a node is alive and serves clients",
		Long:    "Tell whether a node is alive and serves clients. The exit code is 0 where it does both.",
		Example: "  troupe health && echo serving",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var states struct {
				Alive  bool   `json:"alive"`
				Ready  bool   `json:"ready"`
				Reason string `json:"reason,omitempty"`
			}
			for _, q := range []struct {
				path string
				ok   *bool
			}{{"/healthz", &states.Alive}, {"/readyz", &states.Ready}} {
				status, body, err := node.ask(cmd.Context(), http.MethodGet, q.path, getWithin)
				if err != nil {
					return failed(err)
				}
				if *q.ok = status == http.StatusOK; !*q.ok {
					states.Reason = strings.TrimSpace(string(body))
				}
			}
			if err := c.report(states, "alive: %v\nready: %v", states.Alive, states.Ready); err != nil {
				return err
			}
			if !states.Alive || !states.Ready {
				return failed(errors.New(states.Reason))
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&node.admin, "admin", defaultAdmin, "HOST:PORT of the node's admin listener")
	cmd.Flags().BoolVar(&c.json, "json", false, "for programs: print alive, ready and, where it is not, the reason")
	return cmd
}

// A build is what this binary is.
type build struct {
	Version  string `json:"version"`
	Revision string `json:"revision"`
	Go       string `json:"go"`
	Kafka    string `json:"kafka_protocol"`
}

func thisBuild() build {
	v := build{Version: "(devel)", Revision: "unknown", Kafka: "4.3.1"}
	b, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	v.Go, v.Version = b.GoVersion, cmp.Or(b.Main.Version, v.Version)
	for _, s := range b.Settings {
		if s.Key == "vcs.revision" {
			v.Revision = s.Value
		}
	}
	return v
}

func (b build) String() string {
	return fmt.Sprintf("troupe %s (%s, %s), speaks the protocol of Apache Kafka %s",
		b.Version, b.Revision, b.Go, b.Kafka)
}

func newVersion(c *console) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print what this binary is",
		Example: "  troupe version --json",
		RunE:    func(*cobra.Command, []string) error { return c.report(thisBuild(), "%s", thisBuild()) },
	}
	cmd.Flags().BoolVar(&c.json, "json", false, "for programs: print version, revision, go and kafka_protocol")
	return cmd
}
