package topology

import (
	"maps"
	"time"

	"troupe/actors/messages"
	"troupe/partition/kafka"
)

// A resigned leader has stopped leading, and nobody else is known to lead since.
type resigned struct {
	leader messages.Leader // without its actors
	at     time.Time
}

// AdvertisedLeader returns the leader that clients are told of. A partition whose leader hands over has none for a
// moment, and some clients give up where they are told so. So it is the last leader meanwhile, which tells them to ask
// again.
func (v *View) AdvertisedLeader(number kafka.PartitionNumber, now time.Time) (l messages.Leader, ok bool) {
	if l, ok = v.leaders.of(number); ok {
		return l, true
	}
	r, ok := v.resigned[number]
	if !ok || now.Sub(r.at) > JustLeft {
		return messages.Leader{}, false
	}
	return r.leader, true
}

// hear takes in who leads now, and who does no more. A later epoch wins over an earlier one, whoever is heard first;
// who stops leads no more, and nobody else does by that.
func (v *View) hear(now time.Time, news []messages.Led) {
	if len(news) == 0 { // each commit of the metadata has every node say how far it is, and nothing else
		return
	}
	leaders, set := v.leaders.copied()
	last := maps.Clone(v.resigned)
	maps.DeleteFunc(last, func(_ kafka.PartitionNumber, r resigned) bool { return now.Sub(r.at) > JustLeft })
	for _, m := range news {
		old, known := leaders.of(m.Number)
		switch {
		case known && old.Epoch > m.Leader.Epoch, isOfBefore(v.Image, m.Number, m.Leader):
		case m.Leader.Replica != nil:
			set(m.Number, &m.Leader)
			delete(last, m.Number)
		case known && old.Broker == m.Leader.Broker:
			set(m.Number, nil)
			if !m.Leader.OutOfService {
				old.Replica, old.Coordinator, old.HighWatermark = nil, nil, nil
				last[m.Number] = resigned{old, now}
			}
		}
	}
	v.leaders, v.resigned = leaders, last
}
