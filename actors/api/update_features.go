package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/kafka"
)

// UpdateFeatures, versions 0-2 (KIP-584). v1 kinds of downgrades, and validation alone (KIP-778). v2 one error for all.
func updateFeatures(r *Request) {
	done := func(value any, err error) {
		response, ok := value.(*kmsg.UpdateFeaturesResponse)
		if !ok {
			r.respond(&kmsg.UpdateFeaturesResponse{ErrorCode: r.errCode(err), ErrorMessage: kafka.Message(err)})
			return
		}
		r.noteCode(response.ErrorCode)
		r.respondWhenSeen(response)
	}
	if r.checkTransactions() != nil { // the controller may be of a version that does not know the request
		done(nil, kafka.Errorf(kerr.InvalidUpdateVersion, "Features can't be updated before all brokers are upgraded."))
		return
	}
	r.askController(r.Body, done)
}
