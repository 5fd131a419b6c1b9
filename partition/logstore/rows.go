package logstore

import (
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"troupe/partition/kafka"
)

// A span is a range of keys.
type span struct{ start, end []byte }

// rowsOf is the span of a partition's rows of a kind.
func rowsOf(kind byte, p kafka.PartitionNumber) span { return span{key(kind, p), after(kind, p)} }

// allRows is the span of the rows of a kind.
func allRows(kind byte) span { return span{[]byte{kind}, []byte{kind + 1}} }

func (sp span) in(db pebble.Reader) (*pebble.Iterator, error) {
	return db.NewIter(&pebble.IterOptions{LowerBound: sp.start, UpperBound: sp.end})
}

// each calls visit for the rows of a span in their order. Key and value live until it returns. An error ends the walk.
func (sp span) each(db pebble.Reader, visit func(key, value []byte) error) error {
	it, err := sp.in(db)
	if err != nil {
		return err
	}
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		value, err := valueOf(it)
		if err == nil {
			err = visit(it.Key(), value)
		}
		if err != nil {
			return err
		}
	}
	return it.Error()
}

// seek has an iterator stand at the first row of a span, and returns that row, which lives until the iterator moves.
// The key is nil where there is none.
func (sp span) seek(it *pebble.Iterator) (key, value []byte, err error) {
	if it.SetBounds(sp.start, sp.end); !it.First() {
		return nil, nil, it.Error()
	}
	if value, err = valueOf(it); err != nil {
		return nil, nil, err
	}
	return it.Key(), value, nil
}

// firstKey returns the key of a span's first row, and lastKey that of its last; nil where there is none.
func (sp span) firstKey(db pebble.Reader) ([]byte, error) {
	return sp.key(db, (*pebble.Iterator).First)
}
func (sp span) lastKey(db pebble.Reader) ([]byte, error) { return sp.key(db, (*pebble.Iterator).Last) }

func (sp span) key(db pebble.Reader, seek func(*pebble.Iterator) bool) ([]byte, error) {
	it, err := sp.in(db)
	if err != nil {
		return nil, err
	}
	defer it.Close()
	if !seek(it) {
		return nil, it.Error()
	}
	return slices.Clone(it.Key()), nil
}

// valueOf returns the value at which an iterator stands. Pebble 2.1 panics where the footer of a blob file is damaged.
func valueOf(it *pebble.Iterator) (value []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("row %x: %v: %w", it.Key(), p, ErrDamaged)
		}
	}()
	return it.ValueAndErr()
}

// get returns a copy of a row, nil where there is none. A row that is too short is damaged.
func get(db pebble.Reader, k []byte, least int) ([]byte, error) {
	it, err := db.NewIter(nil)
	if err != nil {
		return nil, err
	}
	defer it.Close()
	row, err := getWith(it, k)
	if row != nil && len(row) < least {
		return nil, fmt.Errorf("row %x has %d bytes, at least %d were expected: %w", k, len(row), least, ErrDamaged)
	}
	return row, err
}

func getWith(it *pebble.Iterator, k []byte) ([]byte, error) {
	found, row, err := span{k, append(slices.Clip(k), 0)}.seek(it)
	if found == nil {
		return nil, err
	}
	return append(make([]byte, 0, len(row)), row...), nil
}

// must is for what goes into a batch. That can fail only where Pebble indexes the batch, which is so for none of ours.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
