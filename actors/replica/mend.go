package replica

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/go-kit/log/level"

	"troupe/actors"
	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/consensus"
	"troupe/partition/controller"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// An index and a term name the same entry on all replicas (for the exception see partition.Damage.IsCopy). So any
// replica that has them can give a copy, whoever leads, and whether or not the entry is committed (Alagappan et al.,
// Protocol-Aware Recovery for Consensus-Based Storage).
//
//	store ── Damaged ──► replica ── ReadEntries ──► the others ── Entries ──► replica ── Mend ──► store

const (
	// mendBytes is how much is fetched at once: damage seldom hits one entry alone.
	mendBytes = 1 << 20
	// mendPause is how long the others have to answer before they are asked again, and mendRounds how often they are.
	mendPause  = time.Second
	mendRounds = 30
)

// errMetadataDamaged is the reason in messages.Forgotten where the replica of the metadata is incomplete for good.
var errMetadataDamaged = errors.New("its log of the metadata is damaged, and can't be mended; look at its disk")

// A mending is a damaged entry for which the other replicas are asked.
type mending struct {
	*partition.Damage
	rounds    int
	asked     []kafka.BrokerID        // in the last round
	denied    map[kafka.BrokerID]bool // that have no copy
	isStoring bool                    // the store is writing a copy
}

// isHopeless tells whether all nodes that are there have no copy, or none has given one for long.
func (m *mending) isHopeless() bool {
	isOpen := func(node kafka.BrokerID) bool { return !m.denied[node] }
	return !m.isStoring && (m.rounds >= mendRounds || len(m.asked) > 0 && !slices.ContainsFunc(m.asked, isOpen))
}

// mend has a damaged entry fetched, unless another one is. Whoever needs the second one meets it again.
func (r *replica) mend(d *partition.Damage) {
	if r.mending != nil || r.givenUp || r.isRenewing || !r.peers.areOthers() && !r.isMetadata() {
		return
	}
	level.Warn(r.o.System.Logger()).Log("msg", "an entry is damaged; any other replica is asked for it",
		"partition", r.o.Partition.Name, "err", d)
	r.mending = &mending{Damage: d, denied: map[kafka.BrokerID]bool{}}
	r.askOthers(r.mending)
}

func (r *replica) isMetadata() bool { return r.o.Partition.Number == kafka.MetadataPartition }

// askOthers asks for a damaged entry while there is hope. An incomplete replica asks until it has the entry: it is of
// no use without.
func (r *replica) askOthers(m *mending) {
	if r.mending != m {
		return
	}
	if m.isHopeless() && !r.isIncomplete() {
		level.Error(r.o.System.Logger()).Log("msg", "an entry is damaged, and no replica that is there gives a copy",
			"partition", r.o.Partition.Name, "err", m.Damage)
		r.mending = nil
		return
	}
	r.after(mendPause, func() { r.askOthers(m) })
	// All nodes have the metadata, and the image of an incomplete replica may know neither them nor their level. An
	// older node that is asked all the same does not answer.
	view := r.o.Router.View()
	m.asked = slices.DeleteFunc(view.Others(), func(node kafka.BrokerID) bool {
		return !r.isMetadata() && (len(r.peers.on(node)) == 0 || view.Image.Level() < metadata.MendingLevel)
	})
	if len(m.asked) > 0 || !r.isIncomplete() {
		m.rounds++
	}
	if m.isStoring {
		return
	}
	for _, node := range m.asked {
		r.send(actors.At(messages.AddressOf(node), r.peers.name), &messages.ReadEntries{
			Index: m.Index, Term: m.Term, Reply: messages.ReplyTo{PID: r.self, Slot: uint64(node)},
		})
	}
}

// giveEntries answers another replica that has a damaged entry.
func (r *replica) giveEntries(m *messages.ReadEntries) {
	store, number := r.o.Store, r.o.Partition.Number
	r.o.Reader.work(number, m.Reply, func() (any, error) {
		entries, err := store.Entries(number, m.Index, math.MaxInt64, mendBytes)
		if errors.Is(err, partition.ErrCompacted) || errors.As(err, new(*partition.Damage)) ||
			err == nil && (len(entries) == 0 || entries[0].Term != m.Term) {
			return &messages.Entries{Index: m.Index}, nil
		}
		return &messages.Entries{Index: m.Index, Entries: entries}, err
	})
}

// takeCopies takes what another replica has answered.
func (r *replica) takeCopies(answer *messages.Reply) {
	m, from := r.mending, kafka.BrokerID(answer.Slot)
	got, ok := answer.Value.(*messages.Entries)
	if !ok || m == nil || m.isStoring || got.Index != m.Index {
		return
	}
	if len(got.Entries) == 0 || !m.IsCopy(got.Entries[0]) {
		m.denied[from] = true
		return
	}
	m.isStoring, m.denied[from] = true, false
	r.o.System.Work(r.self, func() any {
		err := r.o.Store.Mend(m.Partition, got.Entries)
		return &actors.Task{Of: r, Do: func() { r.mended(m, got.Entries[len(got.Entries)-1].Index, err) }}
	})
}

// mended goes on when the store has taken copies up to an entry, or has not.
func (r *replica) mended(m *mending, last consensus.Index, err error) {
	if r.mending != m {
		return
	}
	if err != nil {
		level.Error(r.o.System.Logger()).Log("msg", "the copy of a damaged entry can't be stored",
			"partition", r.o.Partition.Name, "err", err)
		m.isStoring = false
		return
	}
	level.Warn(r.o.System.Logger()).Log("msg", "a damaged entry is mended with the copy of another replica",
		"partition", r.o.Partition.Name, "entry", m.Index)
	r.mending = nil
	if r.isIncomplete() {
		r.dismiss()
		r.p = nil
		r.replace().load()
		return
	}
	r.o.System.Work(r.self, func() any {
		_, _ = r.o.Store.Entries(m.Partition, last+1, math.MaxInt64, mendBytes) // the store tells if the damage goes on
		return nil
	})
}

// beginIncomplete has a replica stand by that lacks some of what it has stored. It may have voted or acknowledged what
// it does not know any more. It is whole again once the entry is mended at which its log ends.
func (r *replica) beginIncomplete() {
	level.Error(r.o.System.Logger()).Log("msg", "a replica lacks some of its log, because data is damaged. It takes "+
		"no part until it is mended or made anew from other replicas; without those see `troupe partition recover`",
		"partition", r.o.Partition.Name, "log_end", r.p.Survey().LogEnd)
	r.send(r.o.Directory, messages.InService(r.o.Partition.Number, r.o.Broker, false))
	r.attach()
	r.mending = nil // it may be of another entry
	if d := r.p.Damage(); d != nil {
		r.mend(d)
	}
	r.awaitRenewal()
}

// awaitRenewal has an incomplete replica made anew, once it can't be mended and the others lead without it. Until then
// its log may be the best that is left, for an operator to go on with.
func (r *replica) awaitRenewal() {
	r.after(mendPause, r.awaitRenewal)
	view := r.o.Router.View()
	l, isLed := view.LeaderOf(r.o.Partition.Number)
	c, _ := view.Controller()
	switch {
	case !isLed || l.Broker == r.o.Broker || r.p.Damage() != nil && r.mending != nil && !r.mending.isHopeless():
	case consensus.Term(l.Epoch) < r.o.Members.Since: // that one was given up: this one may be about to go on alone
	case r.isMetadata(): // its raft id is that of the folder
		r.send(r.parent, &messages.Forgotten{Err: errMetadataDamaged})
	case !view.IsLedWithout(r.o.Partition.Number, r.o.Broker): // the others can't give its successor the vote
	case c.Coordinator != nil && view.Image.Level() >= metadata.MendingLevel:
		// A replica that was mended from now on would take part under a raft id that is about to go.
		r.mending, r.isRenewing = nil, true
		q := &controller.RenewReplica{
			Number: r.o.Partition.Number, Broker: r.o.Broker, RaftID: r.o.Partition.RaftID, Since: r.o.Members.Since,
		}
		r.send(c.Coordinator, &messages.Coordinate{Body: q, Broker: r.o.Broker, Reply: messages.ReplyTo{PID: r.self}})
	}
}
