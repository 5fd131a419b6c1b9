package cluster

import (
	"testing"
	"time"

	"troupe/actors"
	"troupe/actors/coordinator"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// The clocks of the brokers count that the metadata names, but for those that the cluster went on without. The operator
// is told what they come to.
func TestWhoseClocksCount(t *testing.T) {
	rig := newDirectoryRig(t, nil)
	upto := kafka.Offset(0)
	row := func(key, value string) {
		upto++
		kv := record.KeyValue{Key: []byte(key)}
		if value != "" {
			kv.Value = []byte(value)
		}
		rig.send(&coordinator.Committed{Rows: []record.KeyValue{kv}, Upto: upto})
		rig.st.Run(func() bool { return rig.d.router.View().Upto == upto }, 1000)
	}
	hear := func(clocks map[string]time.Duration) {
		for address, apart := range clocks {
			rig.d.system.Clocks().Hear(address, rig.st.Now().Add(apart))
		}
	}
	told := func(what string, want clockState) {
		t.Helper()
		if !rig.st.Run(func() bool { return rig.d.clock == want }, 1000) {
			t.Errorf("%s: the operator is told %d, not %d", what, rig.d.clock, want)
		}
	}
	ahead := func(what string, want time.Duration) {
		t.Helper()
		if got, _ := rig.d.system.Clocks().Skew(); got != want {
			t.Errorf("%s: its clock is ahead by %v, not %v", what, got, want)
		}
	}

	row("broker/2", `{"store":"b"}`)
	ahead("it has not all of the metadata", actors.Unheard)
	row("broker/3", `{"store":"c","lost":true}`)
	row("broker/1", `{"store":"a"}`)
	ahead("nobody was heard", actors.Unheard)
	told("nobody was heard", clockAlone)
	hear(map[string]time.Duration{"2": -time.Hour, "3": -2 * time.Hour})
	ahead("one of two", time.Hour)
	told("one of two", clockAhead)
	hear(map[string]time.Duration{"2": time.Hour})
	told("it is behind", clockBehind)
	hear(map[string]time.Duration{"2": time.Second})
	told("both agree", clockRight)
	hear(map[string]time.Duration{"2": -time.Hour})
	told("it is ahead again", clockAhead)
	row("broker/2", "")
	ahead("it is alone", 0)
	told("it is alone", clockRight)
}
