package api

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/config"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// A Decoder turns the frames of one connection into requests. It is used by one goroutine.
type Decoder struct {
	env   *Env
	image *metadata.Image // that limits were made from
	// limits are those of topics that were produced to, as long as the image stays the same; those that don't exist
	// share one.
	limits map[string]record.Limits
	// copiesNext says that each batch of the last produce request was less than half of it; see WillCopy.
	copiesNext bool
}

// NewDecoder returns a decoder.
func (e *Env) NewDecoder() *Decoder { return &Decoder{env: e} }

// A compressed batch may unpack to unpackedBytesMax, and on topics that take larger batches to so many times
// max.message.bytes. Kafka has no bound, so that a request of a megabyte may cost a gigabyte's work. All batches of
// a request may unpack to requestUnpackedBytes, and unpackedTimesMax times its size more: it holds credits.
const (
	requestUnpackedBytes = 256 << 20
	unpackedBytesMax     = 64 << 20
	unpackedTimesMax     = 64
	searchedBytesMax     = 1 << 30 // what is searched for a timestamp, at most: package replica's
)

// plainBytesMax is how large a request without records may be. What groups store, the largest of them, is bounded by
// what a record of __consumer_offsets may have.
const plainBytesMax = 4 << 20

// What a request names, such as topics, partitions, groups, settings and tags, takes at most half of elementBytes each
// from when it is decoded until it is answered, and the other half is for garbage that was not collected yet. The
// brokers of a partition's replicas are numbers that nothing is answered to: a reassignment of a large cluster names
// three of them for each partition. So what a request takes of the node's memory is known before, and has a bound.
const (
	elementBytes     = 2 << 10
	replicaBytes     = 64
	excessTimes      = 8 // how often a byte of a long name is copied for an element; see elementCount.fields
	elementsBytesMax = 1 << 16 * elementBytes
)

var errShort = errors.New("the request ends within its header")

// Open reads the header of a frame, which the request then owns, and finds out what it takes to decode and serve it. An
// error is a reason to close the connection: what comes after such a frame can't be understood either. A version of
// ApiVersions that is not served is no error: the client learns from the answer which versions are.
func (d *Decoder) Open(frame []byte, received time.Time) (*Request, error) {
	if len(frame) < 8 {
		return nil, errShort
	}
	key, version := int16(binary.BigEndian.Uint16(frame)), int16(binary.BigEndian.Uint16(frame[2:]))
	r := &Request{
		env: d.env, Received: received, Version: version, correlation: binary.BigEndian.Uint32(frame[4:]),
		Size: len(frame), Weight: len(frame),
	}
	r.API = d.env.rows[key]
	switch {
	case r.API == nil:
		return nil, fmt.Errorf("API %d (%s) is not served", key, kmsg.NameForKey(key))
	case r.API.Key == kmsg.ApiVersions && (version < r.API.Min || version > r.API.Max):
		r.Body = &kmsg.ApiVersionsRequest{Version: version}
		return r, nil
	case version < r.API.Min || version > r.API.Max:
		return nil, fmt.Errorf("version %d of %s is not served: it must be %d to %d",
			version, r.API.Name(), r.API.Min, r.API.Max)
	}
	if r.API.Key != kmsg.Produce && len(frame) > plainBytesMax {
		return nil, fmt.Errorf("a request of %d bytes for %s: only those that hold records may have more than %d",
			len(frame), r.API.Name(), plainBytesMax)
	}
	r.Body = r.API.Key.Request()
	r.Body.SetVersion(version)
	var err error
	if r.undecoded, err = r.header(frame[8:]); err != nil {
		return nil, fmt.Errorf("%s version %d: %w", r.API.Name(), version, err)
	}
	elements := layouts()[apiVersion{r.API.Key, version}].weight(r.undecoded)
	if elements > elementsBytesMax {
		return nil, fmt.Errorf("a request for %s names more than %d things, counting very long names as many: "+
			"ask for fewer of them at once",
			r.API.Name(), elementsBytesMax/elementBytes)
	}
	r.Weight += elements
	return r, nil
}

// WillCopy tells, by the first bytes of the next frame, whether Decode is going to copy everything out of it. Such a
// frame may lie in a pooled buffer. That is so for a produce request after one whose batches had to be copied anyway:
// a client that writes to many partitions at once goes on doing so.
func (d *Decoder) WillCopy(first []byte) bool {
	return d.copiesNext && len(first) >= 2 && kmsg.Key(binary.BigEndian.Uint16(first)) == kmsg.Produce
}

// Decode parses the body of a request that was opened, and checks its records. An error is a reason to close the
// connection.
func (d *Decoder) Decode(r *Request) error {
	if r.undecoded == nil {
		return nil
	}
	if err := r.Body.ReadFrom(r.undecoded); err != nil {
		return fmt.Errorf("%s version %d can't be parsed: %w", r.API.Name(), r.Version, err)
	}
	r.undecoded = nil
	if p, ok := r.Body.(*kmsg.ProduceRequest); ok {
		d.validate(r, p)
		d.copyOut(r, p)
	}
	return nil
}

// header reads what stands between the correlation id and the body: the client id, and tags in flexible versions.
func (r *Request) header(b []byte) (body []byte, err error) {
	in := kbin.Reader{Src: b}
	r.ClientID = string(in.Span(max(0, int(in.Int16())))) // null is none
	if r.Body.IsFlexible() {
		for tags := in.Uvarint(); tags > 0 && in.Ok(); tags-- {
			in.Uvarint()
			in.Span(int(in.Uvarint()))
		}
	}
	if !in.Ok() {
		return nil, errShort
	}
	return in.Src, nil
}

// A checkedBatch is a batch of a produce request, or why it is refused.
type checkedBatch struct {
	batch record.Batch
	err   error
}

// validate checks the batches of a produce request, in the order in which they stand in it. Topics that are not known
// are left to the handler.
func (d *Decoder) validate(r *Request, p *kmsg.ProduceRequest) {
	image := d.env.Router.View().Image
	if d.image != image {
		d.image, d.limits = image, map[string]record.Limits{}
	}
	left, blamed := requestUnpackedBytes+unpackedTimesMax*r.Size, 0
	for i := range p.Topics {
		t := &p.Topics[i]
		name := ""
		if known, _ := topicBy(image, t.Topic, t.TopicID, p.Version >= 13); known != nil {
			name = known.Name
		}
		limits, ok := d.limits[name]
		if !ok {
			limits = limitsOf(image.TopicConfig(name, d.env.Broker, d.env.Static))
			d.limits[name] = limits
		}
		limits.ZstdAllowed, limits.UnpackedBytesLeft = p.Version >= 7, &left
		for j := range t.Partitions {
			limits.BlamesOne = blamed >= record.RefusalsMax // a hundred packed bytes may be answered with 40 kB
			b, err := record.Validate(t.Partitions[j].Records, limits, r.Received.UnixMilli())
			blamed += len(record.RecordErrors(err))
			r.batches = append(r.batches, checkedBatch{b, err})
		}
	}
}

// copyOut copies the batches out of their frame: each will be in memory for long, and would keep all of the frame
// there. One that is at least half of the frame stays in it, unless WillCopy has promised otherwise.
func (d *Decoder) copyOut(r *Request, p *kmsg.ProduceRequest) {
	isLarge := func(b checkedBatch) bool { return 2*len(b.batch) >= r.Size }
	hasLarge := slices.ContainsFunc(r.batches, isLarge)
	r.IsCopied = d.copiesNext || !hasLarge
	d.copiesNext = !hasLarge
	for i, b := range r.batches {
		if r.IsCopied || !isLarge(b) {
			r.batches[i].batch = slices.Clone(b.batch)
		}
	}
	p.UnknownTags = kmsg.Tags{} // tags and records point into the frame
	for i := range p.Topics {
		t := &p.Topics[i]
		t.UnknownTags = kmsg.Tags{}
		for j := range t.Partitions {
			t.Partitions[j] = kmsg.ProduceRequestTopicPartition{Partition: t.Partitions[j].Partition}
		}
	}
}

func limitsOf(c config.Topic) record.Limits {
	return record.Limits{
		BatchBytesMax:            c.MessageBytesMax,
		UnpackedBytesMax:         min(max(unpackedBytesMax, unpackedTimesMax*c.MessageBytesMax), searchedBytesMax),
		LogAppendTime:            c.LogAppendTime,
		TimestampBeforeMaxMillis: c.TimestampBeforeMaxMillis, TimestampAfterMaxMillis: c.TimestampAfterMaxMillis,
	}
}
