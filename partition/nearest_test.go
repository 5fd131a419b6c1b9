package partition

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// A replica that does not lead says only what it is sure of.
func TestFetchFromFollower(t *testing.T) {
	for _, c := range []struct {
		name      string
		q         Fetch
		want      error
		diverging kafka.LeaderEpoch
		cold      bool
	}{
		{"below its high watermark", Fetch{Offset: 12, LeaderEpoch: 4, LastFetchedEpoch: -1}, nil, kafka.NoEpoch, true},
		{"at its high watermark", Fetch{Offset: 20, LeaderEpoch: 4, LastFetchedEpoch: 3}, nil, kafka.NoEpoch, false},
		{
			"beyond what it has", Fetch{Offset: 21, LeaderEpoch: 4, LastFetchedEpoch: -1}, kerr.OffsetNotAvailable,
			kafka.NoEpoch, false,
		},
		{
			"before the log", Fetch{Offset: 9, LeaderEpoch: 4, LastFetchedEpoch: -1}, kerr.OffsetOutOfRange,
			kafka.NoEpoch, false,
		},
		{
			"an older epoch", Fetch{Offset: 12, LeaderEpoch: 3, LastFetchedEpoch: -1}, kerr.FencedLeaderEpoch,
			kafka.NoEpoch, false,
		},
		{
			"a newer epoch", Fetch{Offset: 12, LeaderEpoch: 5, LastFetchedEpoch: -1}, kerr.UnknownLeaderEpoch,
			kafka.NoEpoch, false,
		},
		{"no epoch", Fetch{Offset: 12, LeaderEpoch: kafka.NoEpoch, LastFetchedEpoch: -1}, nil, kafka.NoEpoch, true},
		{"a last epoch that ended earlier", Fetch{Offset: 16, LeaderEpoch: 4, LastFetchedEpoch: 1}, nil, 1, false},
		{
			"a last epoch that may go on", Fetch{Offset: 20, LeaderEpoch: 4, LastFetchedEpoch: 3}, nil, kafka.NoEpoch,
			false,
		},
		{
			"a last epoch that it has not heard of", Fetch{Offset: 12, LeaderEpoch: 4, LastFetchedEpoch: 4},
			kerr.OffsetNotAvailable, kafka.NoEpoch, false,
		},
	} {
		p := follower4(t)
		q := c.q
		q.AnyReplica, q.MaxBytes = true, 1000
		p.Ask(time.Time{}, &q, 1)
		if len(p.out.Replies) != 1 {
			t.Fatalf("%s: %d answers", c.name, len(p.out.Replies))
		}
		r := p.out.Replies[0]
		if !errors.Is(r.Err, c.want) || c.want == nil && r.Err != nil {
			t.Errorf("%s: %v, want %v", c.name, r.Err, c.want)
		}
		if f, ok := r.Response.(*Fetched); ok &&
			(f.DivergingEpoch != c.diverging || (f.Cold != nil) != c.cold || f.HighWatermark != 20) {
			t.Errorf("%s: %+v", c.name, f)
		}
		q.AnyReplica = false
		p.out = Effects{}
		if p.Ask(time.Time{}, &q, 2); len(p.out.Replies) != 1 ||
			!errors.Is(p.out.Replies[0].Err, kerr.NotLeaderForPartition) {
			t.Errorf("%s: it answers in the leader's place", c.name)
		}
	}
}

// A follower that gets no records sends its readers away, who would take its high watermark for the end of the log.
func TestFetchFromFollowerThatFallsBehind(t *testing.T) {
	for name, happen := range map[string]func(*Partition){
		"its leader is cut off": func(p *Partition) { p.SetLive([]uint64{3}) },
		"it has no leader":      (*Partition).ForgetLeader,
		"it was removed":        func(p *Partition) { p.state.configuration.Voters = []uint64{1, 3} },
		"it is being removed": func(p *Partition) {
			p.state.configuration.Voters, p.state.configuration.Outgoing = []uint64{1, 3}, []uint64{1, 2, 3}
		},
		"its disk is full": func(p *Partition) { p.SetFull([]uint64{2}) },
	} {
		p := follower4(t)
		happen(p)
		p.Ready(time.Time{})
		p.Ask(time.Time{}, &Fetch{Offset: 20, LeaderEpoch: 4, LastFetchedEpoch: -1, AnyReplica: true}, 1)
		if r := p.out.Replies[0]; !errors.Is(r.Err, kerr.NotLeaderForPartition) {
			t.Errorf("%s: it answers %+v, %v", name, r.Response, r.Err)
		}
	}
}

// A learner gets records as a voter does.
func TestFetchFromLearner(t *testing.T) {
	p := follower4(t)
	p.state.configuration.Voters, p.state.configuration.Learners = []uint64{1, 3}, []uint64{2}
	p.Ask(time.Time{}, &Fetch{Offset: 20, LeaderEpoch: 4, LastFetchedEpoch: -1, AnyReplica: true}, 1)
	if err := p.out.Replies[0].Err; err != nil {
		t.Error(err)
	}
}

// follower4 follows in epoch 4; it holds the offsets 10 to 19, those up to 14 of epoch 1, the others of epoch 3.
func follower4(t *testing.T) *Partition {
	t.Helper()
	p, err := Restore(Options{
		Number: 5, RaftID: 2, Founding: []uint64{1, 2, 3}, ElectionTicks: 10, HeartbeatTicks: 2,
		Tails: NewTails(1 << 20),
	},
		&Stored{Hard: HardStateOf{Known: true, HardState: hardStateOfTerm(4)}})
	if err != nil {
		t.Fatal(err)
	}
	p.SetLive([]uint64{1, 3})
	p.Step(&pb.Message{Type: pb.MsgHeartbeat.Enum(), From: new(uint64(1)), To: new(uint64(2)), Term: new(uint64(4))})
	p.Ready(time.Time{})
	p.state.logStart, p.state.highWatermark = 10, 20
	p.state.epochs = []epochStart{{1, 10}, {3, 15}}
	return p
}

func hardStateOfTerm(term consensus.Term) consensus.HardState { return consensus.HardState{Term: term} }
