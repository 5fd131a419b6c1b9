package api

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/messages"
	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// Fetch, versions 4-18. v4 isolation level. v5 log start offset. v7 fetch sessions (KIP-227). v9 leader epoch
// (KIP-320). v11 rack (KIP-392). v12 flexible, epoch of the last record (KIP-595). v13 topic ids (KIP-516). v15 and v17
// are for replicas. v16 the current leader in the answer (KIP-951). v18 high watermark of replicas (KIP-1166).
//
// A fetch has two phases. First all partitions are asked what may be read; they answer with batches from memory, or
// with the stretch of the log that has to be read from the store. Busy ones are asked again for the batches that idle
// ones have left (shareRest). Where all that is less than min.bytes, they are waited for. Then, in the order of the
// partitions and within the limits, what goes into the answer is picked, and only that is read from the store.
func fetch(r *Request) {
	q := r.Body.(*kmsg.FetchRequest)
	f := &fetching{r: r, q: q, context: r.env.fetches.context(q, r.image(), r.env.System.Now())}
	if f.context.err != nil {
		respondFetch(r, &fetchAnswer{code: r.errCode(f.context.err)})
		return
	}
	r.hurry = func() {
		q.MaxWaitMillis = 0
		f.maybePick()
	}
	f.bytesMax = min(int(q.MaxBytes), r.env.FetchBytesMax)
	f.resolve()
	f.ask()
}

// No credits count the batches from memory that a fetch holds, until its answer is made. So its partitions share
// batchesMax. Each may have batchesMin, which the request's weight covers.
const (
	batchesMax = 4096
	batchesMin = 16
)

// fetching is a fetch request that is being served.
type fetching struct {
	r        *Request
	q        *kmsg.FetchRequest
	context  fetchContext
	bytesMax int
	parts    []*fetchPart
	owing    int  // partitions that owe an answer
	isShared bool // see shareRest
	picked   bool
	enough   bool // there is no need to wait for min.bytes
}

// A fetchPart is one partition of a fetch.
type fetchPart struct {
	*fetchPartition
	topic   *metadata.Topic
	leader  messages.Leader
	err     error
	unknown bool // there is no such partition
	heard   bool // it has answered once
	owes    bool // an answer that comes at once
	waits   bool // for a second answer
	// anyReplica: its replica here serves it, though another leads. preferred: the node that the client is sent to
	// instead of being served, kafka.NoBroker for none.
	anyReplica bool
	preferred  kafka.BrokerID
	reply      messages.ReplyTo
	answer     *partition.Fetched // the newest; its batches are all that came
	batches    []record.Batch     // what goes into the response
}

func (f *fetching) resolve() {
	for _, p := range f.context.partitions {
		part := &fetchPart{fetchPartition: p, preferred: kafka.NoBroker}
		part.topic, part.err = topicBy(f.r.image(), p.key.topic, p.key.id, f.context.byID)
		if part.err == nil {
			if !part.useLocalReplica(f.r, f.q) {
				part.leader, part.err = f.r.leaderFor(part.topic, p.key.partition)
			}
			part.preferred = f.r.preferredReplica(part.topic, part.leader, f.q.Rack, p.key.partition)
		}
		part.unknown = errors.Is(part.err, kerr.UnknownTopicOrPartition) || errors.Is(part.err, kerr.UnknownTopicID)
		f.parts = append(f.parts, part)
	}
}

// ask begins the first phase.
func (f *fetching) ask() {
	wait := f.q.MaxWaitMillis > 0 && f.q.MinBytes > 0
	within := patience
	if wait {
		within = time.Duration(f.q.MaxWaitMillis) * time.Millisecond
	}
	f.r.setDeadline(f.r.Received.Add(within), f.expired)
	if slices.ContainsFunc(f.parts, func(p *fetchPart) bool { return p.err != nil && !p.unknown }) {
		wait = false
	}
	for _, p := range f.parts {
		if p.err == nil {
			f.demand(p, f.share(), wait)
		}
	}
	f.maybePick()
}

// share is how many batches from memory each partition is asked for.
func (f *fetching) share() int { return max(batchesMin, batchesMax/len(f.parts)) }

// demand is query where nothing is picked before the partition has answered.
func (f *fetching) demand(p *fetchPart, batches int, wait bool) {
	f.owing, p.owes = f.owing+1, true
	f.query(p, batches, wait)
}

// query asks one partition for so many batches more.
func (f *fetching) query(p *fetchPart, batches int, wait bool) {
	from, lastEpoch := p.offset, p.lastEpoch
	if p.answer != nil { // the first answer has shown that the client's log does not diverge
		from, lastEpoch = p.answer.Batches[len(p.answer.Batches)-1].NextOffset(), kafka.NoEpoch
	}
	p.waits = wait
	p.reply = f.r.subscribe(p.leader.Replica, envelope(partition.Fetch{
		Offset: from, MaxBytes: min(int(p.bytesMax), max(f.bytesMax, 1)), MaxBatches: batches,
		LeaderEpoch: p.currentEpoch, LastFetchedEpoch: lastEpoch,
		Isolation: kafka.IsolationLevel(f.q.IsolationLevel), Wait: wait, AnyReplica: p.anyReplica,
	}), func(value any, err error) {
		answer, _ := value.(*partition.Fetched)
		f.heard(p, answer, err)
	})
}

// heard takes a partition's answer.
func (f *fetching) heard(p *fetchPart, answer *partition.Fetched, err error) {
	if p.owes {
		f.owing--
	}
	p.heard, p.owes, p.err = true, false, err
	if err != nil || !p.waits || !answer.Empty() {
		f.r.drop(p.reply)
		p.waits = false
	}
	if answer != nil {
		all := *answer // others may hold it
		if p.preferred != kafka.NoBroker {
			all.Batches, all.Aborted, all.Cold = nil, nil, nil
		}
		if p.answer != nil {
			// What comes next has left the memory meanwhile: the next fetch gets it.
			if all.Cold != nil && len(p.answer.Batches) > 0 {
				all.Cold, f.enough = nil, true
			}
			all.Batches = slices.Concat(p.answer.Batches, all.Batches)
			all.Aborted = mergeAborted(p.answer.Aborted, all.Aborted)
		}
		p.answer = &all
	}
	f.maybePick()
}

// mergeAborted returns the aborted transactions of two answers, each once: clients end one at each of its producer's
// markers, and would leave out the next transaction's records for a second mention.
func mergeAborted(first, second []partition.AbortedTransaction) []partition.AbortedTransaction {
	offset := func(a partition.AbortedTransaction) kafka.Offset { return a.FirstOffset }
	return onlyOnce(slices.Concat(first, second), offset)
}

// maybePick ends the first phase where there is enough to answer, or nothing to wait for. An error of a partition is
// told at once. An unknown partition does not end the wait for the others, as in Kafka: a client that asks for it again
// and again would never wait.
func (f *fetching) maybePick() {
	if f.picked || f.owing > 0 {
		return
	}
	bytes, batches, waiting, known := 0, 0, 0, 0
	for _, p := range f.parts {
		if p.unknown {
			continue
		}
		known++
		if p.err != nil || p.answer.DivergingEpoch != kafka.NoEpoch || p.preferred != kafka.NoBroker {
			f.pick()
			return
		}
		f.enough = f.enough || p.answer.Cold != nil
		bytes, batches = bytes+p.answer.Bytes(), batches+len(p.answer.Batches)
		if p.waits {
			waiting++
		}
	}
	if bytes < f.bytesMax && f.shareRest(batchesMax-batches) {
		return
	}
	switch {
	case f.enough, bytes >= int(f.q.MinBytes), batches >= batchesMax, f.q.MaxWaitMillis <= 0, known == 0:
		f.pick()
	case waiting < known:
		for _, p := range f.parts {
			if p.takesMore() {
				f.query(p, f.share(), true)
				waiting++
			}
		}
		if waiting == 0 {
			f.pick() // every partition has as much as it may give
		}
	}
}

// takesMore tells whether the partition has given some batches, is not being asked, and may give more.
func (p *fetchPart) takesMore() bool {
	return !p.unknown && !p.waits && len(p.answer.Batches) > 0 && p.answer.Bytes() < int(p.bytesMax)
}

// shareRest asks the partitions that have used up their share for the batches that the others have left, and tells
// whether it has. So one busy partition among many idle ones gets as much as alone. It does that once, and only
// where that at least doubles their share.
func (f *fetching) shareRest(batches int) bool {
	if f.isShared {
		return false
	}
	var busy []*fetchPart
	for _, p := range f.parts {
		if p.takesMore() && len(p.answer.Batches) >= f.share() {
			busy = append(busy, p)
		}
	}
	if f.isShared = len(busy) > 0 && batches >= len(busy)*f.share(); !f.isShared {
		return false
	}
	for _, p := range busy {
		f.demand(p, batches/len(busy), false)
	}
	return true
}

// expired answers with what there is by now. A partition that has said nothing at all is in trouble, or its node is; it
// is to be looked for again (Kafka's consumers end where they read REQUEST_TIMED_OUT in a Fetch).
func (f *fetching) expired() {
	if f.picked {
		f.r.calls.timeOut(f.r)
		return
	}
	for _, p := range f.parts {
		if !p.heard && p.err == nil {
			p.err = kerr.NotLeaderForPartition
		}
	}
	f.pick()
}

// pick begins the second phase.
func (f *fetching) pick() {
	f.picked = true
	for _, p := range f.parts {
		if p.waits {
			f.r.env.System.Root().Send(p.leader.Replica, &messages.FetchEnd{Reply: p.reply})
			p.waits = false
		}
		f.r.drop(p.reply)
	}
	f.r.setDeadline(f.r.env.System.Now().Add(patience), f.expired)
	left, first := f.bytesMax, true
	for _, p := range f.parts {
		if p.err != nil || p.answer == nil || left <= 0 && !first {
			continue
		}
		limit := min(int(p.bytesMax), left)
		if cold := p.answer.Cold; cold != nil {
			f.read(p, *cold, limit, first)
			left, first = left-min(limit, cold.MaxBytes), false
			continue
		}
		for _, b := range p.answer.Batches {
			if len(b) > limit && !first {
				break
			}
			p.batches = append(p.batches, b)
			left, limit, first = left-len(b), limit-len(b), false
		}
	}
	f.r.whenAnswered(f.finish)
}

// read gets a stretch from the store: through the replica where that is on another node.
func (f *fetching) read(p *fetchPart, cold partition.ColdRead, limit int, first bool) {
	cold.MaxBytes = min(cold.MaxBytes, max(limit, 0))
	f.r.ask(p.leader.Replica, func(to messages.ReplyTo) any {
		m := &messages.ReadCold{ColdRead: cold, Reply: to}
		if p.leader.Replica.Address != to.PID.Address {
			return m
		}
		f.r.env.ReadCold(p.leader.Replica, m)
		return nil
	}, func(value any, err error) {
		p.err = err
		switch got, _ := value.(*partition.Fetched); {
		case got == nil:
		case got.Cold != nil: // the replica has what its store does not show
			p.err = kerr.KafkaStorageError
		case first || got.Bytes() <= limit: // the store gives one batch, however large
			p.batches, p.answer.Aborted, f.r.Buffers = got.Batches, got.Aborted, append(f.r.Buffers, got.Buffer)
		}
	})
}

func (f *fetching) finish() {
	answer := &fetchAnswer{sessionID: f.context.begin(f.r.env.System.Now())}
	f.r.FoundNothing = true
	for _, p := range f.parts {
		a := p.respond(f.r)
		f.r.FoundNothing = f.r.FoundNothing && len(a.batches) == 0
		if f.context.include(p.fetchPartition, a) {
			answer.add(p, a)
		}
	}
	respondFetch(f.r, answer)
}

// respond makes the partition's part of the response. A replica that has gone while it was waited for says only that it
// does not lead.
func (p *fetchPart) respond(r *Request) *fetchedPartition {
	if errors.Is(p.err, kerr.NotLeaderForPartition) && p.topic != nil &&
		r.env.Router.View().Image.TopicByID(p.topic.ID) == nil {
		p.err = kerr.UnknownTopicOrPartition
	}
	a := &fetchedPartition{
		partition: p.key.partition, code: r.errCode(p.err), highWatermark: -1, lastStable: -1, logStart: -1,
		divergingEpoch: kafka.NoEpoch, leader: kafka.NoBroker, leaderEpoch: kafka.NoEpoch, preferred: kafka.NoBroker,
	}
	if p.answer != nil && p.err == nil {
		a.highWatermark, a.lastStable = p.answer.HighWatermark, p.answer.LastStableOffset
		a.logStart = p.answer.LogStartOffset
		a.divergingEpoch, a.divergingEnd = p.answer.DivergingEpoch, p.answer.DivergingEnd
		if len(p.batches) > 0 {
			a.aborted = p.answer.Aborted
		}
		a.committed = kafka.IsolationLevel(r.Body.(*kmsg.FetchRequest).IsolationLevel) == kafka.ReadCommitted
		a.batches, a.preferred = p.batches, p.preferred
	}
	if p.topic != nil && (a.code == kerr.NotLeaderForPartition.Code || a.code == kerr.FencedLeaderEpoch.Code) {
		l, b := r.leaderNow(p.topic, p.key.partition)
		a.leader, a.leaderEpoch, a.node = l.Broker, l.Epoch, b
	}
	return a
}
