package partition

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"troupe/partition/consensus"
	"troupe/partition/kafka"
)

// stateFormat is the version of the encoding below. Earlier ones are read too: format 1 had no configuration, which was
// always the founding one, format 2 did not say where the configuration and the machine's rows are from, format 3 did
// not tell the log before from others, format 4 had only the offset of the rows, and format 5 no transactions. A reader
// refuses a newer one.
const (
	stateFormat              = 6
	formatBeforeTransactions = 5
)

// encode returns the state as checkpoints and snapshots hold it: the format, then everything as varints, lists led by
// their length.
func (s *state) encode(terms consensus.Terms) []byte { return s.encodeAs(stateFormat, terms) }

// hasTransactions tells whether the state needs a format with them.
func (s *state) hasTransactions() bool {
	for _, p := range s.producers {
		if p.isTransactional() {
			return true
		}
	}
	return false
}

func (s *state) encodeAs(format byte, terms consensus.Terms) []byte {
	c := coder{b: make([]byte, 0, 64+48*len(s.producers)+24*len(s.segments))}
	c.b = append(c.b, format)
	s.code(&c, format, &terms)
	return c.b
}

// decode reads what encode wrote.
func decode(b []byte) (*state, consensus.Terms, error) {
	if len(b) == 0 || b[0] == 0 || b[0] > stateFormat {
		return nil, nil, fmt.Errorf("partition state has format %v; this version reads formats 1 to %d",
			b[:min(1, len(b))], stateFormat)
	}
	s, terms, c := newState(), consensus.Terms(nil), coder{b: b[1:], reads: true}
	s.code(&c, b[0], &terms)
	if c.failed || len(c.b) > 0 {
		return nil, nil, errors.New("partition state is damaged: its fields do not fill its bytes")
	}
	s.findOpen()
	return s, terms, nil
}

// code writes the fields that a format has, or reads them.
func (s *state) code(c *coder, format byte, terms *consensus.Terms) {
	unsigned(c, &s.applied)
	signed(c, &s.highWatermark)
	signed(c, &s.logStart)
	unsigned(c, &s.lastAppendMillis)
	list(c, terms, func(t *consensus.TermStart) {
		unsigned(c, &t.Term)
		unsigned(c, &t.Start)
	})
	list(c, &s.epochs, func(e *epochStart) {
		unsigned(c, &e.epoch)
		signed(c, &e.start)
	})
	list(c, &s.segments, func(g *segment) {
		signed(c, &g.base)
		unsigned(c, &g.index)
		unsigned(c, &g.bytes)
		signed(c, &g.createdMillis)
		signed(c, &g.maxTimestamp)
		signed(c, &g.maxTimestampAt)
	})
	// Earlier versions kept here how far the store's index had come. They get snapshots from this one, and read these
	// numbers as 'nothing is indexed yet'.
	for _, unused := range [...]int64{-1, 0, 0, 0, -1, -1} {
		signed(c, &unused)
	}
	ids := slices.Sorted(maps.Keys(s.producers))
	list(c, &ids, func(id *kafka.ProducerID) {
		unsigned(c, id)
		if c.reads {
			s.producers[*id] = &producer{lastTimestamp: -1}
		}
		s.producers[*id].code(c, format)
	})
	if format > 1 {
		of := &s.configuration
		for _, ids := range []*[]uint64{&of.Voters, &of.Learners, &of.Outgoing, &of.LearnersNext} {
			list(c, ids, func(id *uint64) { unsigned(c, id) })
		}
		boolean(c, &of.AutoLeave)
	}
	if format > 2 {
		unsigned(c, &s.configuration.Index)
		signed(c, &s.rows.Offset)
	} else { // the configuration is from no later, and the log from there on changes no row
		s.configuration.Index, s.rows.Offset = s.applied, s.begin()
	}
	if format > 3 {
		unsigned(c, &s.snapshotPrint)
	}
	if format > 4 {
		unsigned(c, &s.rows.Index)
	}
}

func (p *producer) code(c *coder, format byte) {
	signed(c, &p.epoch)
	list(c, &p.batches, func(b *producedBatch) {
		unsigned(c, &b.first)
		unsigned(c, &b.last)
		signed(c, &b.base)
		signed(c, &b.timestamp)
	})
	if format <= formatBeforeTransactions {
		return
	}
	signed(c, &p.lastTimestamp)
	if boolean(c, &p.isOpen); p.isOpen {
		signed(c, &p.opened)
	}
	if boolean(c, &p.hasMarker); p.hasMarker {
		unsigned(c, &p.ended)
		signed(c, &p.coordinatorEpoch)
	}
}

// A coder writes fields, or reads them: so the order in which they stand is told once.
type coder struct {
	b      []byte // what is written, or still to be read
	reads  bool
	failed bool // what was read is not whole
}

type integer interface {
	~int | ~int16 | ~int32 | ~int64 | ~uint64
}

// unsigned is for a field that is not below zero.
func unsigned[T integer](c *coder, field *T) { number(c, field, binary.AppendUvarint, binary.Uvarint) }

// signed is for a field that may be below zero.
func signed[T integer](c *coder, field *T) { number(c, field, binary.AppendVarint, binary.Varint) }

func boolean(c *coder, field *bool) {
	n := 0
	if *field {
		n = 1
	}
	unsigned(c, &n)
	*field = n == 1
}

func number[T integer, W int64 | uint64](
	c *coder, field *T, write func([]byte, W) []byte, read func([]byte) (v W, size int),
) {
	if !c.reads {
		c.b = write(c.b, W(*field))
		return
	}
	v, size := read(c.b)
	*field = T(v)
	if size <= 0 {
		c.failed, size = true, len(c.b)
	}
	c.b = c.b[size:]
}

// list is for a list, led by its length, which can't be more than the bytes that are left.
func list[L ~[]E, E any](c *coder, of *L, code func(*E)) {
	n := len(*of)
	unsigned(c, &n)
	if c.reads {
		if n < 0 || n > len(c.b) {
			c.failed, c.b, n = true, nil, 0
		}
		*of = slices.Grow(*of, n)[:n]
	}
	for i := range *of {
		code(&(*of)[i])
	}
}
