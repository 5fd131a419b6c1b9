package api

import (
	"github.com/twmb/franz-go/pkg/kbin"

	"troupe/partition/metadata"
)

// An elementCount goes over a request's body and weighs what stands in its arrays, and its tags, before any of it is
// made: a byte may stand for something that takes hundreds until it is answered.
type elementCount struct {
	flexible bool
	in       kbin.Reader
	bytes    int
}

// weight returns what the elements of a body may take, and stops beyond elementsBytesMax. What can't be read is not
// counted: kmsg makes no array that is longer than the bytes that are left, and refuses the request.
func (l *layout) weight(body []byte) int {
	c := elementCount{flexible: l.flexible, in: kbin.Reader{Src: body}}
	c.fields(l.fields, 0)
	return c.bytes
}

// leastTag is the size of the smallest tag. A tag that kmsg knows may hold others, and is counted as if it held no more
// than those.
const leastTag = 2

// fields weighs a struct. An answer may repeat for each element of an array the names that stand before it, such as
// the topic's in the error of each partition. elementBytes has room for a name of ordinary length. What the names of
// this struct and of those around it have beyond that is their excess.
func (c *elementCount) fields(fields []field, excess int) {
	for i := range fields {
		switch f := &fields[i]; f.kind {
		case fixed:
			c.in.Span(f.size)
		case prefixed:
			excess += max(0, len(c.prefixed(f.size))-metadata.TopicNameMax)
		case array:
			c.array(f, excess)
		case nullable:
			if c.in.Int8() != -1 {
				c.fields(f.of, excess)
			}
		case tags:
			for n := c.in.Uvarint(); n > 0 && c.goesOn(); n-- {
				c.in.Uvarint()
				size := int(c.in.Uvarint())
				c.in.Span(size)
				c.bytes += (1 + size/leastTag) * elementBytes
			}
		}
	}
}

func (c *elementCount) goesOn() bool { return c.in.Ok() && c.bytes <= elementsBytesMax }

func (c *elementCount) prefixed(size int) []byte {
	switch {
	case c.flexible:
		return c.in.CompactNullableBytes()
	case size == 2:
		return c.in.Span(max(0, int(c.in.Int16())))
	}
	return c.in.NullableBytes()
}

// array counts all of an array's elements before it looks at them: they are made at once.
func (c *elementCount) array(f *field, excess int) {
	length := int32(0)
	if c.flexible {
		length = c.in.CompactArrayLen()
	} else {
		length = c.in.ArrayLen()
	}
	c.bytes += int(max(0, length)) * (f.size + excessTimes*excess)
	for ; length > 0 && c.goesOn(); length-- {
		c.fields(f.of, excess)
	}
}
