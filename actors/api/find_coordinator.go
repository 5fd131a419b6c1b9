package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/coordinator"
	"troupe/partition/controller"
	"troupe/partition/kafka"
)

// The kinds of keys that FindCoordinator knows. No machine serves shares yet.
const (
	groupKey       = 0
	transactionKey = 1
	shareKey       = 2
)

// FindCoordinator, versions 0-6. v1 kinds of keys. v2 a message. v3 flexible. v4 many keys (KIP-699). v6 shares
// (KIP-932). The topic of a machine's records is made when somebody looks for the coordinator of the first key.
func findCoordinator(r *Request) {
	q := r.Body.(*kmsg.FindCoordinatorRequest)
	keys := q.CoordinatorKeys
	if r.Version < 4 {
		keys = []string{q.CoordinatorKey}
	}
	kind, err := r.machineFor(q.CoordinatorType)
	r.withTopicOf(kind, func() { respondCoordinators(r, keys, kind, err) })
}

// machineFor returns the kind of machine that has keys of a type, or why there is none.
func (r *Request) machineFor(keyType int8) (*coordinator.Kind, error) {
	switch kind := r.env.machineOf(keyType); {
	case keyType == transactionKey && r.checkTransactions() != nil:
		return nil, r.checkTransactions()
	case kind != nil:
		return kind, nil
	case keyType == shareKey:
		return nil, kafka.Errorf(kerr.InvalidRequest, "share groups are not served yet")
	}
	return nil, kafka.Errorf(kerr.InvalidRequest, "there are no coordinators of kind %d", keyType)
}

// withTopicOf makes the topic of a kind of machine where it is missing, and calls next, whether that has worked or not.
// The kind may be nil.
func (r *Request) withTopicOf(kind *coordinator.Kind, next func()) {
	if kind == nil || r.image().Topic(kind.Topic) != nil {
		next()
		return
	}
	create := &controller.CreateInternalTopic{
		Topic: kind.Topic, Partitions: kind.Partitions, ReplicationFactor: kind.ReplicationFactor,
	}
	r.askController(create, func(value any, err error) {
		if err != nil {
			next()
			return
		}
		r.await([]kafka.TopicID{value.(kafka.TopicID)}, nil, createWithin, func(error) { next() })
	})
}

func respondCoordinators(r *Request, keys []string, kind *coordinator.Kind, refusal error) {
	response := kmsg.NewPtrFindCoordinatorResponse()
	for _, key := range keys {
		c := kmsg.NewFindCoordinatorResponseCoordinator()
		c.Key, c.NodeID, c.Port = key, int32(kafka.NoBroker), -1
		err := refusal
		if err == nil {
			_, l, ok := r.view.CoordinatorOf(kind.Topic, key)
			if b := r.advertised(r.image(), l.Broker); ok && b != nil {
				c.NodeID, c.Host, c.Port = int32(b.ID), b.Host, b.Port
			} else {
				err = kerr.CoordinatorNotAvailable
			}
		}
		c.ErrorCode, c.ErrorMessage = r.errCode(err), kafka.Message(err)
		response.Coordinators = append(response.Coordinators, c)
	}
	if r.Version < 4 {
		c := response.Coordinators[0]
		response.ErrorCode, response.ErrorMessage, response.NodeID, response.Host, response.Port =
			c.ErrorCode, c.ErrorMessage, c.NodeID, c.Host, c.Port
		response.Coordinators = nil
	}
	r.respond(response)
}

// machineOf returns the kind of machine that has keys of a type, nil where there is none.
func (e *Env) machineOf(keyType int8) *coordinator.Kind {
	i := slices.IndexFunc(e.Machines, func(kind coordinator.Kind) bool { return kind.KeyType == keyType })
	if i < 0 {
		return nil
	}
	return &e.Machines[i]
}
