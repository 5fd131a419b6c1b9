package partition

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// Produce asks a partition's leader to append a batch, which it then owns. Answer: *Produced, when the batch is as safe
// as Acks asks for: applied, for AcksAll; on this replica's disk, for AcksLeader; never, for AcksNone. A batch that an
// idempotent producer sent before is not appended again: it gets the first one's answer, when that has one.
//
// While too much is on its way to the other replicas, or leadership is being handed over, appends wait in their order.
type Produce struct {
	Batch record.Batch // one batch, validated
	Acks  kafka.Acks
	// Behind says that an earlier batch of this producer was refused, and may come again. This one is appended where
	// the partition knows what it follows, and refused otherwise.
	Behind bool
	// TransactionalID is that of a transactional batch. With Adds its first one adds the partition to the transaction
	// (KIP-890, part 2); otherwise the client has done that.
	TransactionalID string
	Adds            bool
}

// AppendRows asks a partition's leader to append what a machine wants recorded, as Produce does for AcksAll. It is
// refused in another epoch than that in which the machine was made: another leader may have recorded since what the
// machine does not know. It never leaves its node. Answer: *Produced.
type AppendRows struct {
	Batch record.Batch
	Epoch kafka.LeaderEpoch
}

// Produced answers Produce. It is given with an error of the leader's too; its offset is then kafka.NoOffset.
type Produced struct {
	BaseOffset     kafka.Offset
	LogAppendTime  int64 // milliseconds since 1970; -1 with CreateTime
	LogStartOffset kafka.Offset
}

func (q *Produce) ask(p *Partition, now time.Time, who Ticket) {
	h := held{Produce: q, ticket: who}
	switch {
	case q.Behind && !p.follows(q.Batch):
		p.reply(q.Acks, Reply{Ticket: who, Err: errNotLeader})
	case len(p.waiting.appends) > 0 || !p.tryAppend(now, h):
		p.waiting.appends = append(p.waiting.appends, h)
	}
}

func (q *AppendRows) ask(p *Partition, now time.Time, who Ticket) {
	if !p.serving || p.epoch != q.Epoch {
		p.answer(who, nil, errNotLeader)
		return
	}
	p.Ask(now, &Produce{Batch: q.Batch, Acks: kafka.AcksAll}, who)
}

// appendHeld goes on with the appends that wait; it tells whether it proposed any.
func (p *Partition) appendHeld(now time.Time) bool {
	n := 0
	for n < len(p.waiting.appends) && p.tryAppend(now, p.waiting.appends[n]) {
		n++
	}
	clear(p.waiting.appends[:n])
	if p.waiting.appends = p.waiting.appends[n:]; len(p.waiting.appends) == 0 {
		p.waiting.appends = nil
	}
	return n > 0
}

// unappliedBytesMax bounds the batches of a leader that are proposed and not applied.
const unappliedBytesMax = 64 << 20

// tryAppend appends a batch or answers why not; false means that it has to wait.
func (p *Partition) tryAppend(now time.Time, h held) bool {
	if j := p.waiting.joins[h.Batch.ProducerID()]; j != nil {
		j.batches = append(j.batches, h)
		return true
	}
	if p.serving && p.unapplied > 0 && p.unapplied+int64(len(h.Batch)) > unappliedBytesMax {
		return false
	}
	err := p.appendInOrder(now, h)
	switch {
	case err == nil:
	case errors.Is(err, consensus.ErrTransferring):
		return false
	case errors.Is(err, errMustJoin):
		p.join(h)
	case errors.Is(err, errNotLeader):
		p.reply(h.Acks, Reply{Ticket: h.ticket, Err: err})
	case errors.Is(err, kerr.OutOfOrderSequenceNumber):
		// No client recovers from that, and what is missing here may be at another leader, of whom this one does not
		// know yet.
		if h.Acks != kafka.AcksNone {
			p.prove(&Reply{Response: p.produced(kafka.NoOffset, -1), Err: err}, h.ticket)
		}
	default: // a leader says where its log starts, in a refusal too
		p.reply(h.Acks, Reply{Ticket: h.ticket, Response: p.produced(kafka.NoOffset, -1), Err: err})
	}
	return true
}

func (p *Partition) append(now time.Time, h held) error {
	b, acks, who := h.Batch, h.Acks, h.ticket
	if !p.serving {
		return errNotLeader
	}
	if live, least := p.takers(), p.minInsync(); acks == kafka.AcksAll && live < least {
		return kafka.Errorf(kerr.NotEnoughReplicas,
			"%s has %d voters on live nodes with room, and needs %d for min.insync.replicas", p.o.Name, live, least)
	}
	id, room := b.ProducerID(), p.checkRoom()
	known := p.producer(id)
	if id != kafka.NoProducer {
		first, err := known.check(b)
		if first != nil {
			p.wait(acks, waiting{first.nextOffset(), who, p.produced(first.base, first.timestamp)})
			return nil
		}
		if known == nil && h.Adds { // such a producer has a new epoch for each transaction
			err = checkFirstSequence(b)
		}
		if errors.Is(err, kerr.OutOfOrderSequenceNumber) { // the batch before it may have been refused for these
			err = cmp.Or(room, h.joinError(), err)
		}
		if err != nil {
			return err
		}
	}
	if err := cmp.Or(room, known.checkTransaction(&h)); err != nil {
		return err
	}
	if p.o.Config.LogAppendTime {
		p.appendMax = max(p.appendMax, now.Add(p.behind).UnixMilli())
		b.StampLogAppendTime(p.appendMax)
	}
	if err := p.proposeBatch(b); err != nil {
		return err
	}
	p.wait(acks, waiting{p.logEnd, who, p.produced(b.BaseOffset(), appendTime(b))})
	return nil
}

// proposeBatch gives a batch or a marker the next offsets. Refused, it uses none.
func (p *Partition) proposeBatch(b record.Batch) error {
	b.Stamp(p.logEnd, kafka.LeaderEpoch(p.replica.Term()))
	switch err := p.propose(p.tail.toSlab(b)); {
	case errors.Is(err, consensus.ErrTransferring):
		return err
	case err != nil:
		return errNotLeader
	}
	p.unapplied += int64(len(b))
	p.logEnd = b.NextOffset()
	if id := b.ProducerID(); id != kafka.NoProducer {
		p.proposed(id, b)
	}
	return nil
}

// propose wakes the replica: the entry goes to the others. A leader whose vote ends with the change that is under way
// appends nothing behind that: the next voters may not have heard that the change is committed, and need the votes of
// the last ones then, who do not give them to who has less of the log.
func (p *Partition) propose(data []byte) error {
	p.Wake()
	if c := &p.state.configuration; c.Joint() && !slices.Contains(c.Voters, p.o.RaftID) {
		return consensus.ErrTransferring
	}
	return p.replica.Propose(data)
}

func (p *Partition) produced(base kafka.Offset, appendMillis int64) *Produced {
	return &Produced{BaseOffset: base, LogAppendTime: appendMillis, LogStartOffset: p.state.logStart}
}

// wait has a ticket answered when its batch is as safe as it asks for, which that of a duplicate may be already.
func (p *Partition) wait(acks kafka.Acks, w waiting) {
	switch acks {
	case kafka.AcksNone:
	case kafka.AcksLeader:
		p.waiting.disk = insert(p.waiting.disk, w)
		p.answerStored()
	default:
		p.waiting.commits = insert(p.waiting.commits, w)
		p.awaitReplicas()
	}
}

// answerStored answers those whose records are on this replica's disk.
func (p *Partition) answerStored() {
	p.waiting.disk = release(p.waiting.disk, p.stored, p.answerWaiting)
}

// awaitReplicas moves those whose records are applied on: they wait for min.insync.replicas, which the majority that
// has committed them may not be.
func (p *Partition) awaitReplicas() {
	p.waiting.commits = release(p.waiting.commits, p.state.highWatermark, func(w waiting) {
		p.waiting.replicas = append(p.waiting.replicas, replicating{p.state.applied, w.ticket, w.answer})
	})
}

func (p *Partition) answerWaiting(w waiting) { p.answer(w.ticket, w.answer, nil) }

func (p *Partition) reply(acks kafka.Acks, r Reply) {
	if acks != kafka.AcksNone {
		p.out.Replies = append(p.out.Replies, r)
	}
}

// producer returns what is known of a producer, with its batches in flight; nil where nothing is.
func (p *Partition) producer(id kafka.ProducerID) *producer {
	if a := p.appending[id]; a != nil {
		return &a.producer
	}
	return p.state.producers[id]
}

// proposed notes a batch or a marker in flight.
func (p *Partition) proposed(id kafka.ProducerID, b record.Batch) {
	a := p.appending[id]
	if a == nil {
		a = &appending{}
		if known := p.state.producers[id]; known != nil {
			a.producer = *known.clone()
		}
		p.appending[id] = a
	}
	a.add(b)
	a.inFlight++
}

// landed notes that a batch of this leader's is applied.
func (p *Partition) landed(now time.Time, b record.Batch) {
	if !p.serving {
		return
	}
	p.unapplied -= int64(len(b))
	id := b.ProducerID()
	if id == kafka.NoProducer {
		return
	}
	p.active[id] = now
	if a := p.appending[id]; a != nil {
		if a.inFlight--; a.inFlight == 0 {
			delete(p.appending, id)
		}
	}
}
