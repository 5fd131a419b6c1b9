package txn

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/kafka"
	"troupe/partition/record"
)

// Options is what holds for all transactional ids.
type Options struct {
	TimeoutMax time.Duration // transaction.max.timeout.ms
	Expiration time.Duration // transactional.id.expiration.ms
}

const (
	empty          = kmsg.TransactionStateEmpty
	ongoing        = kmsg.TransactionStateOngoing
	prepareCommit  = kmsg.TransactionStatePrepareCommit
	prepareAbort   = kmsg.TransactionStatePrepareAbort
	completeCommit = kmsg.TransactionStateCompleteCommit
	completeAbort  = kmsg.TransactionStateCompleteAbort
)

// earlyFor is how long a request waits for the end of the transaction before.
const earlyFor = time.Second

// A Machine is the machine of one transactional id. See partition.Machine for how it is used.
type Machine struct {
	o  Options
	id string
	row
	exists bool // there is a row

	ending ending
	early  []earlyRequest // in the order in which they came
	// due is when Tick has to do what the state asks for: abort an ongoing transaction, ask participants again, write
	// the row of a Complete state, or forget the transactional id.
	due        time.Time
	isUnstored bool // the state is Complete, and the row still says Prepare

	cluster       partition.Cluster
	now           time.Time
	ahead, behind time.Duration // see SetSkew
	out           partition.Outcome
}

// An earlyRequest waits for the end of the transaction before.
type earlyRequest struct {
	*partition.Request
	until time.Time
}

var _ partition.DatedMachine = (*Machine)(nil)

// New returns the machine of a transactional id, to be restored.
func New(id string, o Options) *Machine { return &Machine{o: o, id: id} }

// SetSkew says how far this node's clock is off. Time-outs and expiry count from dates that another node may have
// written.
func (m *Machine) SetSkew(ahead, behind time.Duration) { m.ahead, m.behind = ahead, behind }

// date is what is written down for now, in milliseconds since 1970.
func (m *Machine) date() int64 { return m.now.Add(m.behind).UnixMilli() }

// after returns when a span of time is over that began at a date. It is no further away than the span is long.
func (m *Machine) after(date int64, span time.Duration) time.Time {
	passed := m.now.Round(0).Add(-m.ahead).Sub(time.UnixMilli(date))
	return m.now.Add(span - min(max(0, passed), span))
}

// Restore takes over the row, and goes on with a transaction that was ending. A row that can't be read is an error: it
// may hold a decision.
func (m *Machine) Restore(now time.Time, rows []record.KeyValue) (partition.Outcome, error) {
	m.now = now
	if len(rows) == 0 {
		return partition.Outcome{}, nil
	}
	if err := m.row.decode(rows[0].Value); err != nil {
		return partition.Outcome{}, err
	}
	m.exists = true
	switch {
	case m.isEnding():
		m.beginEnding()
	case m.state == ongoing:
		m.due = m.after(m.began, m.timeout)
	default:
		m.due = m.after(m.updated, m.o.Expiration)
	}
	return m.Tick(now), nil
}

// Handle serves a request: Init, End, Describe, or a partition.Join.
func (m *Machine) Handle(now time.Time, r *partition.Request) partition.Outcome {
	m.now, m.cluster = now, r.Cluster
	m.serve(earlyRequest{r, now.Add(earlyFor)})
	return m.outcome()
}

// errEarly has a request wait. It is the answer where that takes too long.
var errEarly = kerr.ConcurrentTransactions

func (m *Machine) serve(r earlyRequest) {
	var response any
	var err error
	switch q := r.Body.(type) {
	case *Init:
		response, err = m.init(q)
	case *partition.Join:
		response, err = m.join(q)
	case *End:
		response, err = m.end(q)
	case *Describe:
		response = m.describe()
	default:
		err = kafka.Errorf(kerr.UnsupportedVersion, "a transactional id serves no %T", r.Body)
	}
	if err == errEarly {
		m.early = append(m.early, r)
		return
	}
	m.out.Replies = append(m.out.Replies, partition.Reply{Ticket: r.Ticket, Response: response, Err: err})
}

// MetadataChanged notes the cluster: a partition that is deleted needs no marker.
func (m *Machine) MetadataChanged(now time.Time, c partition.Cluster) partition.Outcome {
	m.now, m.cluster = now, c
	if m.isEnding() {
		m.passOverDeleted()
		m.completeIfAnswered()
	}
	return m.outcome()
}

// Tick does what is due.
func (m *Machine) Tick(now time.Time) partition.Outcome {
	m.now = now
	m.early = slices.DeleteFunc(m.early, func(r earlyRequest) bool {
		isOver := !r.until.After(now)
		if isOver {
			m.out.Replies = append(m.out.Replies, partition.Reply{Ticket: r.Ticket, Err: errEarly, AtOnce: true})
		}
		return isOver
	})
	switch {
	case !m.exists || m.due.After(now):
	case m.state == ongoing:
		m.abort(m.producer)
	case m.isEnding():
		m.askParticipants()
	case m.isUnstored:
		m.write()
	default:
		m.row, m.exists, m.due = row{}, false, time.Time{}
		m.out.Records = append(m.out.Records, record.KeyValue{Key: keyOf(m.id)})
	}
	return m.outcome()
}

// Deadline is when Tick has something to do next.
func (m *Machine) Deadline() time.Time {
	next := m.due
	for _, r := range m.early {
		if r.until.Before(next) {
			next = r.until
		}
	}
	return next
}

// Idle tells whether nothing is lost when the machine is dropped: no transaction is under way, and the row says so.
func (m *Machine) Idle() bool { return m.state != ongoing && !m.isEnding() && !m.isUnstored }

// write records the state. Of several rows in one outcome only the last counts.
func (m *Machine) write() {
	m.exists, m.isUnstored, m.updated = true, false, m.date()
	m.out.Records = []record.KeyValue{{Key: keyOf(m.id), Value: m.row.encode()}}
	if m.Idle() {
		m.due = m.now.Add(m.o.Expiration)
	}
}

// outcome returns what the call that is under way has led to.
func (m *Machine) outcome() partition.Outcome {
	out := m.out
	m.out = partition.Outcome{}
	return out
}
