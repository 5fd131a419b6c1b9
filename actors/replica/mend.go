package replica

import (
	"errors"
	"math"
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

// An index and a term name the same entry on all replicas. So any replica that has them can give a copy, whoever leads,
// and whether or not the entry is committed (Alagappan et al., Protocol-Aware Recovery for Consensus-Based Storage).
//
//	store ── Damaged ──► replica ── ReadEntries ──► the others ── Entries ──► replica ── Mend ──► store

const (
	// mendBytes is how much is fetched at once: damage seldom hits one entry alone.
	mendBytes = 1 << 20
	// mendPause is how long the others have to answer, before they are asked again.
	mendPause = time.Second
)

// A mending is a damaged entry for which the other replicas are asked.
type mending struct {
	*partition.Damage
	isDenied bool // some replica has said that it does not have it
	isCopied bool // the store has been given a copy
}

// mend has a damaged entry fetched, unless another one is. Whoever needs the second one meets it again.
func (r *replica) mend(d *partition.Damage) {
	if r.mending != nil || !r.peers.areOthers() && !r.incomplete {
		return
	}
	level.Warn(r.o.System.Logger()).Log("msg", "an entry is damaged; the other replicas are asked for it",
		"partition", r.o.Partition.Name, "err", d)
	r.mending = &mending{Damage: d}
	r.askOthers(r.mending)
}

// askOthers asks for a damaged entry until somebody answers. An incomplete replica asks until it has the entry: it is
// of no use without.
func (r *replica) askOthers(m *mending) {
	// A node whose metadata is damaged may know of no broker. An older one that is asked all the same does not answer.
	switch known := r.o.Router.View().Image.Level(); {
	case r.mending != m:
		return
	case m.isCopied:
	case m.isDenied && !r.incomplete:
		level.Error(r.o.System.Logger()).Log("msg", "an entry is damaged, and no replica that is there has it",
			"partition", r.o.Partition.Name, "err", m.Damage)
		r.mending = nil
		return
	case known == 0 || known >= metadata.MendingLevel:
		to := messages.ReplyTo{PID: r.self, Slot: uint64(m.Index)}
		for _, id := range r.peers.where(func(uint64, kafka.BrokerID) bool { return true }) { // out of service or not
			r.tell(id, &messages.ReadEntries{Index: m.Index, Term: m.Term, Reply: to})
		}
	}
	r.after(mendPause, func() { r.askOthers(m) })
}

// giveEntries answers another replica that has a damaged entry.
func (r *replica) giveEntries(m *messages.ReadEntries) {
	store, number := r.o.Store, r.o.Partition.Number
	r.o.Reader.work(number, m.Reply, func() (any, error) {
		entries, err := store.Entries(number, m.Index, math.MaxInt64, mendBytes)
		if errors.Is(err, partition.ErrCompacted) || errors.As(err, new(*partition.Damage)) ||
			err == nil && entries[0].Term != m.Term {
			return &messages.Entries{}, nil
		}
		return &messages.Entries{Entries: entries}, err
	})
}

// fetched takes what another replica has answered.
func (r *replica) fetched(answer *messages.Reply) {
	m := r.mending
	got, ok := answer.Value.(*messages.Entries)
	if !ok || m == nil || m.isCopied || answer.Slot != uint64(m.Index) {
		return
	}
	if len(got.Entries) == 0 {
		m.isDenied = true
		return
	}
	m.isCopied = true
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
		m.isCopied, m.isDenied = false, true
		return
	}
	level.Warn(r.o.System.Logger()).Log("msg", "a damaged entry is mended with the copy of another replica",
		"partition", r.o.Partition.Name, "entry", m.Index)
	r.mending = nil
	if r.incomplete {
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
	r.tellOutOfService(true)
	r.attach()
	if _, damage := r.p.Incomplete(); damage != nil {
		r.mend(damage)
	}
	r.awaitRenewal()
}

// awaitRenewal has an incomplete replica made anew, once it can't be mended and the others lead without it. Until then
// its log may be the best that is left, for an operator to go on with.
func (r *replica) awaitRenewal() {
	r.after(mendPause, r.awaitRenewal)
	view, m := r.o.Router.View(), r.mending
	if l, ok := view.LeaderOf(r.o.Partition.Number); !ok || l.Broker == r.o.Broker ||
		m != nil && (!m.isDenied || m.isCopied) {
		return
	}
	// A replica that was mended now would take part under a raft id that is about to go.
	r.mending = nil
	if r.o.Partition.Number == kafka.MetadataPartition { // its raft id is that of the folder
		r.send(r.parent, &messages.Forgotten{Err: errors.New("damage has cut the metadata's log short")})
		return
	}
	if c, ok := view.Controller(); ok && c.Coordinator != nil && view.Image.Level() >= metadata.MendingLevel {
		q := &controller.RenewReplica{
			Number: r.o.Partition.Number, Broker: r.o.Broker, RaftID: r.o.Partition.RaftID, Since: r.o.Members.Since,
		}
		r.send(c.Coordinator, &messages.Coordinate{Body: q, Broker: r.o.Broker, Reply: messages.ReplyTo{PID: r.self}})
	}
}

// tellOutOfService tells the directory whether anybody should wait for this replica.
func (r *replica) tellOutOfService(is bool) {
	r.send(r.o.Directory,
		&messages.Led{Number: r.o.Partition.Number, Leader: messages.Leader{Broker: r.o.Broker, OutOfService: is}})
}
