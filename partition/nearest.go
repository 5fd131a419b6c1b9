package partition

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
)

// getsRecords tells whether a follower can keep up: it is in the configuration, its leader is there, and its disk has
// room. Otherwise its high watermark would get older without a bound, and no error would send its readers elsewhere.
// An outgoing voter does not count, because it may never hear that the change has ended.
func (p *Partition) getsRecords() bool {
	c, id := &p.state.configuration, p.o.RaftID
	isMember := slices.Contains(c.Voters, id) || slices.Contains(c.Learners, id)
	return isMember && p.live[p.replica.Leader()] && !p.full[id]
}

// fetchHere answers a reader on a replica that does not lead (KIP-392). What lies below its high watermark can't
// change. What would be wrong if it lags behind, that an offset or an epoch is beyond the log, it does not say:
// OFFSET_NOT_AVAILABLE has the client ask again.
func (p *Partition) fetchHere(q *Fetch, who Ticket) {
	f, err := p.fetched(), p.checkEpoch(q.LeaderEpoch)
	switch {
	case err != nil:
	case q.Offset < p.state.logStart:
		err = kerr.OffsetOutOfRange // its start does not go back
	case q.Offset > p.state.highWatermark:
		err = kerr.OffsetNotAvailable
	default:
		err = p.divergence(q, f)
	}
	switch {
	case err != nil:
		p.answer(who, nil, err)
	case f.DivergingEpoch != kafka.NoEpoch:
		p.answer(who, f, nil)
	default:
		p.give(q, f, who)
	}
}

// divergence compares the reader's last epoch with the log, as far as it is sure: the end of its newest epoch is not.
func (p *Partition) divergence(q *Fetch, f *Fetched) error {
	if q.LastFetchedEpoch < 0 {
		return nil
	}
	end := p.state.endOf(q.LastFetchedEpoch, p.state.highWatermark)
	switch {
	case end.Epoch == kafka.NoEpoch:
		return kerr.OffsetNotAvailable
	case end.Epoch == q.LastFetchedEpoch && end.End >= q.Offset:
		return nil
	case end.End == p.state.highWatermark:
		return kerr.OffsetNotAvailable
	}
	f.DivergingEpoch, f.DivergingEnd = end.Epoch, end.End
	return nil
}
