package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/partition/config"
)

// A broker is how a client command reaches the cluster.
type broker struct {
	c         *console
	bootstrap []string
	first     *answer  // nil before the first client
	lookout   *lookout // of the newest client
}

// withBroker gives a command the flags of every client command. What it prints for programs is for the help.
func withBroker(c *console, cmd *cobra.Command, json string) *broker {
	b := &broker{c: c}
	brokers := strings.Split(cmp.Or(os.Getenv(config.BootstrapServer), "localhost:9092"), ",")
	cmd.Flags().StringSliceVarP(&b.bootstrap, "bootstrap-server", "b", brokers,
		"HOST:PORT of any broker of the cluster; several joined by commas; in the environment "+config.BootstrapServer)
	cmd.Flags().BoolVar(&c.json, "json", false, "for programs: print "+json)
	return b
}

// connect returns a client, once a broker has answered, and one of those that it names does so at the address that it
// gives to clients: each client goes on with these.
func (b *broker) connect(ctx context.Context, o ...kgo.Opt) (*kgo.Client, error) {
	if b.first == nil {
		first, err := b.firstAnswer(ctx)
		if err != nil {
			return nil, err
		}
		if err := b.checkNamed(ctx, first); err != nil {
			return nil, failed(err)
		}
		if !first.hasController { // what needs one is tried for half a minute
			b.c.hint(errNoController.Error())
		}
		b.c.warnOfSilent(first.silent())
		b.first = first
	}
	b.lookout = newLookout(b.c)
	b.lookout.tried = b.first.tried
	// Not the others: a client begins with any of its seeds, and waits 20 seconds for one that is frozen.
	return newClient(b.first.address, append(o, kgo.WithHooks(b.lookout))...)
}

// newClient returns a client that begins with the broker at an address.
func newClient(address string, o ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(address), kgo.ClientID("troupe"), kgo.DialTimeout(reachWithin),
	}, o...)...)
}

// interruptible returns a context that ends at the first Ctrl+C or SIGTERM. The second one ends the process, whatever
// it waits for.
func interruptible(ctx context.Context) (context.Context, func()) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}

// admin runs f with a client for administration.
func (b *broker) admin(ctx context.Context, f func(*kadm.Client) error) error {
	client, err := b.connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	err = f(kadm.NewClient(client))
	if err != nil && strings.Contains(err.Error(), "the controller broker is not available") { // kgo has no name for it
		err = errNoController
	}
	return failed(err)
}

// adminCommand has a command do all of its work with a client for administration. It gets the flags of every client
// command (withBroker).
func adminCommand(
	c *console, cmd *cobra.Command, json string, run func(context.Context, *kadm.Client, []string) error,
) *cobra.Command {
	b := withBroker(c, cmd, json)
	cmd.RunE = func(cmd *cobra.Command, names []string) error {
		return b.admin(cmd.Context(), func(a *kadm.Client) error { return run(cmd.Context(), a, names) })
	}
	return cmd
}

// meanings are what some errors of the protocol come to here. Its own words say something else of them, or too little.
var meanings = map[*kerr.Error]string{
	// Of these brokers say that they don't host it
	kerr.UnknownTopicOrPartition: "there is no such topic or partition; 'troupe topic list' shows the topics",
	// These are said to pass, and do not where replicas are lost
	kerr.LeaderNotAvailable:        "a partition has no leader; " + seeStatus,
	kerr.NotController:             errNoController.Error(),
	kerr.CoordinatorLoadInProgress: "nobody answers for it yet; " + seeStatus,
}

// refusal is a broker's word about one thing, with what it said beyond the error's name.
func refusal(what string, err error, message string) error {
	if err == nil {
		return nil
	}
	if k, ok := errors.AsType[*kerr.Error](err); ok {
		return fmt.Errorf("%s: %s: %s", what, k.Message, cmp.Or(meanings[k], message, k.Description))
	}
	return fmt.Errorf("%s: %w", what, err)
}

// refusedByCode is a refusal as a response has it.
func refusedByCode(what string, code int16, message *string) error {
	return refusal(what, kerr.ErrorForCode(code), orEmpty(message))
}

// orEmpty is a text that a response may lack.
func orEmpty(text *string) string { return *cmp.Or(text, new(string)) }

// pairs reads NAME=VALUE.
func pairs(list []string) (map[string]*string, error) {
	out := map[string]*string{}
	for _, p := range list {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("%q is not NAME=VALUE", p)
		}
		out[name] = &value
	}
	return out, nil
}
