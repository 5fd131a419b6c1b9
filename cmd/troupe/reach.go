package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/config"
)

// reachWithin is how long a command tries to reach a broker.
const reachWithin = 5 * time.Second

// An answer is what the first of some brokers to answer says.
type answer struct {
	address       string   // where it was asked
	named         []string // the addresses that it gives to clients, of all brokers
	hasController bool
}

// firstAnswer asks the brokers that the command was told of.
func (b *broker) firstAnswer(ctx context.Context) (*answer, error) {
	if err := kgo.ValidateOpts(kgo.SeedBrokers(b.bootstrap...)); err != nil {
		return nil, fmt.Errorf("--bootstrap-server: %w", err)
	}
	first, err := b.askFirst(ctx, b.bootstrap)
	if err != nil {
		const hint = "'troupe server' starts one here, and -b or %s names another"
		return nil, failed(fmt.Errorf("no broker answers at %w; "+hint, err, config.BootstrapServer))
	}
	return first, nil
}

// askFirst asks the brokers at some addresses, all at once: a machine that is off would be waited for. Where none
// answers the error says of each address why.
func (b *broker) askFirst(ctx context.Context, addresses []string) (*answer, error) {
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	defer b.c.hintLater("no broker has answered yet at " + strings.Join(addresses, ", ")).Stop()
	type result struct {
		*answer
		err error
	}
	results := make(chan result, len(addresses))
	for _, address := range addresses {
		go func() {
			a, err := askAt(ctx, address)
			results <- result{a, err}
		}()
	}
	var reasons []string
	for range addresses {
		r := <-results
		if r.err == nil {
			return r.answer, nil
		}
		reasons = append(reasons, r.err.Error())
	}
	slices.Sort(reasons)
	return nil, errors.New(strings.Join(reasons, ", "))
}

// askAt asks the broker at an address for all brokers.
func askAt(ctx context.Context, address string) (*answer, error) {
	client, err := newClient(address)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{} // nil are all
	m, err := q.RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return nil, unreached(address, err)
	}
	a := &answer{address: address, hasController: m.ControllerID >= 0}
	for _, b := range m.Brokers {
		a.named = append(a.named, addressOf(b.Host, b.Port))
	}
	return a, nil
}

// unreached says why a broker does not answer.
func unreached(address string, err error) error {
	var dial *net.OpError
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		err = errors.New("no answer in time")
	case errors.As(err, &dial):
		err = dial.Err
	}
	return fmt.Errorf("%s (%w)", address, err)
}

// checkNamed tells whether any broker answers at the address that it gives to clients, by the answer of one.
func (b *broker) checkNamed(ctx context.Context, a *answer) error {
	if len(a.named) == 0 || slices.Contains(a.named, a.address) {
		return nil
	}
	if _, err := b.askFirst(ctx, a.named); err != nil {
		return fmt.Errorf("the broker at %s answers, but sends clients to an address that can't be reached from "+
			"here: %w\n%s",
			a.address, err, addressHint)
	}
	return nil
}

// addressHint is what to do about a node that gives clients an address of no use.
const addressHint = "Set advertised.address on each node to one that its clients reach, or\n" +
	"advertise.single where they reach all nodes at the same one"
