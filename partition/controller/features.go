package controller

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// The values of UpdateFeatures' UpgradeType (KIP-778).
const (
	upgrade         = 1
	unsafeDowngrade = 3
)

// updateFeatures serves UpdateFeatures (KIP-584). As in Kafka since 4.0 it makes all updates or none.
func (c *Controller) updateFeatures(
	out *partition.Outcome, q *kmsg.UpdateFeaturesRequest,
) *kmsg.UpdateFeaturesResponse {
	response := kmsg.NewPtrUpdateFeaturesResponse()
	features, _ := c.image.Features()
	levels := map[string]int16{}
	for _, u := range q.FeatureUpdates {
		f := metadata.Feature{Name: u.Feature} // one that is not served is off
		if i := slices.IndexFunc(features, func(f metadata.Feature) bool { return f.Name == u.Feature }); i >= 0 {
			f = features[i]
		}
		if why := refuseUpdate(f, u, q.Version); why != "" {
			err := kafka.Errorf(kerr.InvalidUpdateVersion, "The update failed for all features since the following "+
				"feature had an error: Invalid update version %d for feature %s. %s", u.MaxVersionLevel, f.Name, why)
			response.ErrorCode, response.ErrorMessage, response.Results = kafka.Code(err), kafka.Message(err), nil
			return response
		}
		levels[f.Name] = u.MaxVersionLevel
		response.Results = append(response.Results, kmsg.UpdateFeaturesResponseResult{Feature: f.Name})
	}
	for _, f := range features {
		if level, ok := levels[f.Name]; ok && level != f.Finalized && !q.ValidateOnly {
			c.write(out, c.image.FeatureRows(f.Name, level)...)
		}
	}
	return response
}

// refuseUpdate says why a feature can't be updated; it is empty where it can.
func refuseUpdate(f metadata.Feature, u kmsg.UpdateFeaturesRequestFeatureUpdate, version int16) string {
	mayDowngrade := u.AllowDowngrade || u.UpgradeType > upgrade
	switch level := u.MaxVersionLevel; {
	case version > 0 && (u.UpgradeType < upgrade || u.UpgradeType > unsafeDowngrade):
		return "The controller does not support the given upgrade type."
	case level < f.Min || level > f.Max:
		return fmt.Sprintf("The cluster supports only versions %d to %d.", f.Min, f.Max)
	case level < f.Finalized && !mayDowngrade:
		return "Can't downgrade the version of this feature without setting the upgrade type to either safe or " +
			"unsafe downgrade."
	case level != f.Finalized && f.IsFixed:
		return "Its version is fixed."
	}
	return ""
}
