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
	cluster       string   // its cluster id
	named         []string // the addresses that it gives to clients, of all brokers
	hasController bool
	// tried has the named addresses at which a broker has answered, with nil, and those that have failed, with why. It
	// lacks those that were only slow. checkNamed fills it.
	tried map[string]error
}

// firstAnswer asks the brokers that the command was told of.
func (b *broker) firstAnswer(ctx context.Context) (*answer, error) {
	if err := kgo.ValidateOpts(kgo.SeedBrokers(b.bootstrap...)); err != nil {
		return nil, fmt.Errorf("--bootstrap-server: %w", err)
	}
	first, err := b.askFirst(ctx, b.bootstrap)
	if err != nil {
		const hint = "'troupe server' starts one here, and -b or %s names another.\n" +
			"A node that runs may be waiting for its cluster: 'troupe health' tells"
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
	results := askAtEach(ctx, addresses)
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

// An attempt is the answer at an address, or why there is none.
type attempt struct {
	address string
	answer  *answer
	err     error
}

// askAtEach asks the brokers at some addresses, all at once. The channel gets one attempt for each address.
func askAtEach(ctx context.Context, addresses []string) <-chan attempt {
	results := make(chan attempt, len(addresses))
	for _, address := range addresses {
		go func() {
			a, err := askAt(ctx, address)
			results <- attempt{address, a, err}
		}()
	}
	return results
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
	a := &answer{address: address, cluster: orEmpty(m.ClusterID), hasController: m.ControllerID >= 0}
	for _, b := range m.Brokers {
		a.named = append(a.named, addressOf(b.Host, b.Port))
	}
	return a, nil
}

var errSlow = errors.New("no answer in time")

// unreached says why a broker does not answer.
func unreached(address string, err error) error {
	var dial *net.OpError
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		err = errSlow
	case errors.As(err, &dial):
		err = dial.Err
	}
	return fmt.Errorf("%s (%w)", address, err)
}

// checkNamed checks the addresses that a broker gives to clients: its own cluster must answer at one of them, and
// another cluster at none (errOtherCluster). Once one has answered, the rest have noticedWithin: a node may be frozen.
func (b *broker) checkNamed(ctx context.Context, a *answer) error {
	first := a
	if len(a.named) > 0 && !slices.Contains(a.named, a.address) {
		var err error
		if first, err = b.askFirst(ctx, a.named); err != nil {
			return fmt.Errorf("the broker at %s answers, but sends clients to an address that can't be reached from "+
				"here: %w\n%s",
				a.address, err, addressHint)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, noticedWithin)
	defer cancel()
	rest := slices.DeleteFunc(slices.Clone(a.named), func(address string) bool { return address == first.address })
	attempts, results := []attempt{{first.address, first, nil}}, askAtEach(ctx, rest)
	for range rest {
		attempts = append(attempts, <-results)
	}
	a.tried = map[string]error{}
	for _, r := range attempts {
		if !errors.Is(r.err, errSlow) {
			a.tried[r.address] = r.err
		}
		if r.err == nil && r.answer.cluster != a.cluster {
			return fmt.Errorf("%w: the broker at %s is of cluster %s, but sends clients to %s, where cluster %s "+
				"answers\n%s", errOtherCluster, a.address, a.cluster, r.address, r.answer.cluster, addressHint)
		}
	}
	return nil
}

// silent returns the named addresses that have failed.
func (a *answer) silent() []string {
	return slices.DeleteFunc(slices.Clone(a.named), func(address string) bool { return a.tried[address] == nil })
}

// warnOfSilent tells a person of the addresses at which no broker answers, where there are any. A command may go on
// without them, but the cluster's other clients need them.
func (c *console) warnOfSilent(addresses []string) {
	if len(addresses) > 0 {
		fmt.Fprintf(c.err,
			"troupe: no node answers from here at %s, where others send clients. Unless it is down:\n%s\n",
			strings.Join(addresses, ", "), addressHint)
	}
}

var errOtherCluster = errors.New("nothing was done")

// addressHint is what to do about a node that gives clients an address of no use.
const addressHint = "Set advertised.address on each node to one that its clients reach, or\n" +
	"advertise.single where they reach all nodes at the same one"
