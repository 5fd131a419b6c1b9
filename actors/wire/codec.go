package wire

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/actors"
	"troupe/actors/messages"
)

// Codec turns the messages that cross nodes into bytes and back. It is safe for use by many goroutines.
type Codec struct{}

// A row says how a type stands on the wire.
type row struct {
	kind   uint16
	typ    reflect.Type
	lane   actors.Lane
	fields func(c *coder, v *any) // v is a value of the type, or nil for one to be read
}

// as makes the row of a type that is used by its pointer.
func as[M any](kind uint16, lane actors.Lane, fields func(*coder, *M)) row {
	return row{kind, reflect.TypeFor[*M](), lane, func(c *coder, v *any) {
		if c.reading {
			*v = new(M)
		}
		fields(c, (*v).(*M))
	}}
}

// A table finds rows both ways.
type table struct {
	byKind map[uint16]*row
	byType map[reflect.Type]*row
}

func newTable(rows ...row) table {
	t := table{map[uint16]*row{}, map[reflect.Type]*row{}}
	for i := range rows {
		r := &rows[i]
		if t.byKind[r.kind] != nil || t.byType[r.typ] != nil {
			panic(fmt.Sprintf("messages: kind %d or type %v stands twice in the table", r.kind, r.typ))
		}
		t.byKind[r.kind], t.byType[r.typ] = r, r
	}
	return t
}

// kinds are the messages that cross nodes.
var kinds = newTable(append(questions,
	as(1, actors.Control, stepFields), // see there for its lane
	as(2, actors.Control, leadersFields),
	as(3, actors.Data, replyFields),
	as(4, actors.Control, tellLeadersFields),
	as(5, actors.Bulk, snapshotPartFields),
	as(6, actors.Control, snapshotAckFields),
	as(7, actors.Data, restFields), // behind the last append
	as(8, actors.Control, resignedFields),
	as(12, actors.Data, func(c *coder, m *messages.FetchEnd) { c.replyTo(&m.Reply) }), // behind the Fetch that it ends
	as(16, actors.Data, func(c *coder, m *messages.ReadCold) {
		coldFields(c, &m.ColdRead)
		if c.replyTo(&m.Reply); c.isMore() {
			integer(c, &m.Isolation)
		}
	}),
	as(19, actors.Data, func(c *coder, m *messages.ReadEntries) {
		natural(c, &m.Index)
		natural(c, &m.Term)
		c.replyTo(&m.Reply)
	}),
	as(20, actors.Data, coordinateFields),
	as(21, actors.Data, coordinateAllFields),
)...)

// headSize is what most heads need.
const headSize = 192

// Encode returns the message's kind and lane, and its bytes in pieces. The large ones among them are the message's own:
// they must not change any more. It is not ok where the message can't leave the node.
func (Codec) Encode(message any) (kind uint16, lane actors.Lane, pieces [][]byte, ok bool) {
	what := message
	if q, ok := message.(*messages.Question); ok {
		what = q.Body
	}
	r := kinds.byType[reflect.TypeOf(what)]
	if r == nil {
		return 0, 0, nil, false
	}
	c := &coder{lane: r.lane, head: make([]byte, 0, headSize), large: make([][]byte, 1, 2)}
	b := c.begin()
	r.fields(c, &message)
	c.end(b)
	c.large[0] = c.head
	return r.kind, c.lane, c.large, c.err == nil
}

// Decode returns a message that shares the payload, which is its own from then on. Whatever the payload holds, it does
// no more than return an error.
func (Codec) Decode(kind uint16, payload []byte) (message any, err error) {
	r := kinds.byKind[kind]
	if r == nil {
		return nil, fmt.Errorf("messages of kind %d are not known here: they are of a newer version", kind)
	}
	c := &coder{reading: true, head: payload}
	b := c.begin()
	c.behind = b.after
	r.fields(c, &message)
	if c.err != nil {
		return nil, fmt.Errorf("a %v can't be read: %w", r.typ, c.err)
	}
	return message, nil
}

// Shorten returns what stands for an answer where the way to who asked is full: an error that has clients ask again,
// for what they have asked. It is nil for other messages.
func (Codec) Shorten(message any) any {
	r, ok := message.(*messages.Reply)
	if !ok {
		return nil
	}
	kind := kindOfValue(r.Value)
	switch {
	case kind == noValue:
		return r
	case slices.ContainsFunc(answers, func(a row) bool { return a.kind == kind }):
		return &messages.Reply{Slot: r.Slot, Err: kerr.NotLeaderForPartition}
	}
	return &messages.Reply{Slot: r.Slot, Err: kerr.NotCoordinator}
}
