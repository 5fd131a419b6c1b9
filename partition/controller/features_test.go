package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

func TestUpdateFeatures(t *testing.T) {
	c := New(Options{ClusterID: "c"})
	broker := metadata.BrokerRow(&metadata.Broker{ID: 1, Level: metadata.TransactionLevel})
	if _, err := c.Restore(time.Time{}, []record.KeyValue{broker}); err != nil {
		t.Fatal(err)
	}
	type updates = []kmsg.UpdateFeaturesRequestFeatureUpdate
	update := func(name string, level int16, kind int8) kmsg.UpdateFeaturesRequestFeatureUpdate {
		return kmsg.UpdateFeaturesRequestFeatureUpdate{Feature: name, MaxVersionLevel: level, UpgradeType: kind}
	}
	const name, downgrade = "transaction.version", 2
	for i, step := range []struct {
		updates                updates
		onlyValidates, refused bool
		level                  int16
		epoch                  int64
	}{
		{updates{update(name, 1, upgrade)}, false, true, 2, 1},
		{updates{update(name, 3, upgrade)}, false, true, 2, 1},
		{updates{update(name, 1, downgrade), update("group.version", 1, upgrade)}, false, true, 2, 1},
		{updates{update("metadata.version", 29, downgrade)}, false, true, 2, 1},
		{updates{update(name, 1, downgrade)}, true, false, 2, 1},
		{updates{update(name, 0, downgrade)}, false, false, 0, 2},
		{updates{update(name, 2, upgrade)}, false, false, 2, 3},
	} {
		q := &kmsg.UpdateFeaturesRequest{Version: 2, FeatureUpdates: step.updates, ValidateOnly: step.onlyValidates}
		got := c.Handle(time.Time{}, &partition.Request{Body: q}).Replies[0].Response.(*kmsg.UpdateFeaturesResponse)
		features, epoch := c.image.Features()
		if (got.ErrorCode == kerr.InvalidUpdateVersion.Code) != step.refused || features[1].Finalized != step.level ||
			epoch != step.epoch {
			t.Errorf("step %d: %+v, then %+v in epoch %d", i, got, features, epoch)
		}
	}
}
