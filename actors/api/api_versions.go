package api

import (
	"regexp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ApiVersions, versions 0-4. v1 throttle time. v3 flexible; names of client software, features (KIP-511, KIP-584). v4
// features with minimum version 0. A version that is not served gets the answer of version 0 with UNSUPPORTED_VERSION,
// from which the client learns what is.
func apiVersions(r *Request) {
	response := kmsg.NewPtrApiVersionsResponse()
	for _, a := range APIs() {
		k := kmsg.NewApiVersionsResponseApiKey()
		k.ApiKey, k.MinVersion, k.MaxVersion = a.Key.Int16(), a.Declared, a.Max
		response.ApiKeys = append(response.ApiKeys, k)
	}
	if r.Version < r.API.Min || r.Version > r.API.Max {
		r.Version = 0
		r.refuse(response, &response.ErrorCode, kerr.UnsupportedVersion)
		return
	}
	if q := r.Body.(*kmsg.ApiVersionsRequest); r.Version >= 3 &&
		!(software.MatchString(q.ClientSoftwareName) && software.MatchString(q.ClientSoftwareVersion)) {
		response.ApiKeys = nil
		r.refuse(response, &response.ErrorCode, kerr.InvalidRequest)
		return
	}
	features, epoch := r.image().Features()
	response.FinalizedFeaturesEpoch = epoch
	for _, f := range features {
		if f.Min > 0 || r.Version >= 4 { // earlier clients can't read that (KAFKA-17011)
			response.SupportedFeatures = append(response.SupportedFeatures,
				kmsg.ApiVersionsResponseSupportedFeature{Name: f.Name, MinVersion: f.Min, MaxVersion: f.Max})
		}
		if f.Finalized > 0 {
			response.FinalizedFeatures = append(response.FinalizedFeatures, kmsg.ApiVersionsResponseFinalizedFeature{
				Name: f.Name, MinVersionLevel: f.Finalized, MaxVersionLevel: f.Finalized,
			})
		}
	}
	r.respond(response)
}

// software is how KIP-511 wants a client's name for itself, and its version.
var software = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9.-]*[a-zA-Z0-9])?$`)
