package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/kafka"
)

// What a DescribeCluster can be sent to (KIP-919).
const (
	brokerEndpoint     = 1
	controllerEndpoint = 2
)

// DescribeCluster, versions 0-2. v1 type of endpoint (KIP-919). v2 fenced brokers, where they are asked for (KIP-1073).
// A client that asks for these wants to see the cluster, not to reach it, and sees all nodes also where clients know
// one address.
func describeCluster(r *Request) {
	q := r.Body.(*kmsg.DescribeClusterRequest)
	response := kmsg.NewPtrDescribeClusterResponse()
	if r.Version >= 1 && q.EndpointType != brokerEndpoint {
		err := kafka.Errorf(kerr.UnsupportedEndpointType, "unsupported endpoint type %d", q.EndpointType)
		if q.EndpointType == controllerEndpoint {
			err = kafka.Errorf(kerr.MismatchedEndpointType,
				"The request was sent to an endpoint of the wrong type: brokers are asked here, there is no "+
					"listener for controllers")
		}
		response.ErrorCode, response.ErrorMessage = r.errCode(err), kafka.Message(err)
		r.respond(response)
		return
	}
	response.ClusterAuthorizedOperations = operations(clusterOperations, q.IncludeClusterAuthorizedOperations)
	response.ClusterID = r.image().ClusterID()
	response.ControllerID = int32(r.controller())
	brokers := r.brokers()
	if q.IncludeFencedBrokers {
		brokers = r.image().Brokers()
		if l, ok := r.view.Controller(); ok {
			response.ControllerID = int32(l.Broker)
		}
	}
	for _, b := range brokers {
		m := kmsg.NewDescribeClusterResponseBroker()
		m.NodeID, m.Host, m.Port, m.Rack = int32(b.ID), b.Host, b.Port, rackOf(b)
		m.IsFenced = b.Fenced || b.ID != singleBroker && !r.isLive(b.ID)
		response.Brokers = append(response.Brokers, m)
	}
	r.respond(response)
}
