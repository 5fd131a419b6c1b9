package txn

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// End is an EndTxn. Answer: *Producer, with which the client goes on, once the decision is durable.
type End struct {
	Producer Producer
	Commit   bool
	// RaisesEpoch says that the client takes a new epoch from the answer (KIP-890, part 2). From LastEpoch on it needs
	// a FreshID, as Init does.
	RaisesEpoch bool
	FreshID     kafka.ProducerID
}

// end follows the tables of Kafka's TransactionCoordinator.endTransaction.
func (m *Machine) end(q *End) (any, error) {
	if q.RaisesEpoch && m.hasEnded() && q.Producer != NoProducer && q.Producer == m.before {
		return m.endAgain(q)
	}
	switch err := m.check(q.Producer); {
	case err != nil:
		return nil, err
	case m.state == ongoing:
	case !q.RaisesEpoch && m.hasEnded():
		return m.endAgain(q)
	case m.isEnding(): // the client has its new epoch, and ends a transaction that has not begun here
		return nil, errEarly
	case q.Commit || !q.RaisesEpoch:
		return nil, kafka.Errorf(kerr.InvalidTxnState, "no transaction is under way")
	default: // an abort of nothing fences what the client may still have on its way
	}
	if q.RaisesEpoch {
		m.raiseEpoch(q.Producer)
	}
	m.isImposed = false
	m.decide(q.Commit)
	return m.handOut(q.FreshID), nil
}

// endAgain answers an End of the transaction that has ended last.
func (m *Machine) endAgain(q *End) (any, error) {
	switch {
	case q.Commit == m.commits():
		return m.handOut(q.FreshID), nil
	case m.isImposed:
		return nil, kerr.ProducerFenced
	}
	return nil, kafka.Errorf(kerr.InvalidTxnState, "the transaction has ended the other way")
}

// abort ends the transaction without its producer's word, and fences that. See raiseEpoch for heir.
func (m *Machine) abort(heir Producer) {
	m.raiseEpoch(heir)
	m.isImposed = true
	m.decide(false)
}

// decide records how the transaction ends, and begins to tell its participants.
func (m *Machine) decide(commit bool) {
	if m.state, m.marker = prepareAbort, m.producer; commit {
		m.state = prepareCommit
	}
	m.write()
	m.beginEnding()
}

// An ending is how far the participants know the decision.
type ending struct {
	answered []bool        // of the partitions, then of the groups
	left     int           // how many have not
	pause    time.Duration // before those are asked again who have refused
}

// A participant that refuses is asked again after a pause, which doubles. One that says nothing is asked again after
// pauseMax: its node may have died with the question.
const (
	pauseMin = 50 * time.Millisecond
	pauseMax = time.Second
)

// storeWithin is how long the row of a Complete state waits. The next transaction's first row saves it a sync. Where
// it is lost, the participants are asked again.
const storeWithin = time.Second

func (m *Machine) beginEnding() {
	n := len(m.partitions) + len(m.groups)
	m.ending = ending{answered: make([]bool, n), left: n, pause: pauseMin / 2}
	m.passOverDeleted()
	m.askParticipants()
	m.completeIfAnswered()
}

// askParticipants asks those who have not answered. An ask's id is the low half of the transaction's number, and the
// participant's place.
func (m *Machine) askParticipants() {
	e := partition.Ending{ProducerID: m.marker.ID, ProducerEpoch: m.marker.Epoch, Number: m.number, Commit: m.commits()}
	for i, hasAnswered := range m.ending.answered {
		ask := partition.Ask{ID: uint64(m.number)<<32 | uint64(i)}
		switch {
		case hasAnswered:
			continue
		case i < len(m.partitions):
			ask.Partition, ask.Body = m.partitions[i].Number, &partition.EndTransaction{Ending: e}
		default:
			ask.Topic, ask.Key, ask.Body = metadata.OffsetsTopic, m.groups[i-len(m.partitions)], new(e)
		}
		m.out.Asks = append(m.out.Asks, ask)
	}
	m.due, m.ending.pause = m.now.Add(pauseMax), min(2*m.ending.pause, pauseMax)
}

// Answered takes a participant's answer. One that is about an earlier transaction counts for nothing.
func (m *Machine) Answered(now time.Time, ask uint64, _ any, err error) partition.Outcome {
	m.now = now
	switch i := int(uint32(ask)); {
	case !m.isEnding() || uint32(ask>>32) != uint32(m.number) || m.ending.answered[i]:
	case err == nil:
		m.ending.note(i)
		m.completeIfAnswered()
	case now.Add(m.ending.pause).Before(m.due):
		m.due = now.Add(m.ending.pause)
	}
	return m.outcome()
}

func (e *ending) note(i int) { e.answered[i], e.left = true, e.left-1 }

// passOverDeleted takes partitions that are gone for answered. One that this node does not know may be new.
func (m *Machine) passOverDeleted() {
	for i, p := range m.partitions {
		if !m.ending.answered[i] && m.cluster.Image != nil && m.cluster.Image.IsDeleted(p.Number) {
			m.ending.note(i)
		}
	}
}

// completeIfAnswered ends the ending once all have answered, and serves who has waited for that.
func (m *Machine) completeIfAnswered() {
	if m.ending.left > 0 {
		return
	}
	if m.commits() {
		m.state = completeCommit
	} else {
		m.state = completeAbort
	}
	m.partitions, m.groups, m.ending = nil, nil, ending{}
	m.isUnstored, m.due = true, m.now.Add(storeWithin)
	early := m.early
	m.early = nil
	for _, r := range early {
		m.serve(r)
	}
}
