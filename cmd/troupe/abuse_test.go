package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/record"
)

// TestAbuse throws whatever is no good request at a server, from many connections at once, while a healthy client
// produces a record every few milliseconds. Nothing that the healthy client was told is lost, and when the others are
// gone so is what they cost: connections, goroutines, memory.
//
// ABUSE_SECONDS says how long (3), and ABUSE_ONLY a part of the names of what is thrown, which may take half as much
// memory by itself. The healthy client is alone and under abuse in turns, so that a noisy minute of the machine hurts
// both. The test prints the two p99 and the slowest answers; with ABUSE_P99=1 it holds them against their targets.
// Where the machine is noisy the figures say little: a p99 alone above 2 ms tells of that.
func TestAbuse(t *testing.T) {
	seconds := envNumber(t, "ABUSE_SECONDS", 3)
	secret, link := filepath.Join(t.TempDir(), "secret"), freeAddresses(t, 1)[0]
	if err := os.WriteFile(secret, []byte(rand.Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	server := launch(t, anyPorts(t.TempDir(), "--link", link, "--seeds", link, "--set", "link.secret.file="+secret)...)
	attacks := abuses(t)
	maps.Copy(attacks, strangers(link, server.admin))
	only := os.Getenv("ABUSE_ONLY")
	maps.DeleteFunc(attacks, func(name string, _ abuse) bool { return !strings.Contains(name, only) })
	if len(attacks) == 0 {
		t.Fatal("no abuse has ABUSE_ONLY in its name")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Duration(seconds)*time.Second+3*time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(server.kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopics(ctx, 1, 1, nil, "healthy", "abused"); err != nil {
		t.Fatal(err)
	}
	// From then on groups have coordinators, which can be kept busy.
	if err := admin.FindGroupCoordinators(ctx, "any").Error(); err != nil {
		t.Fatal(err)
	}
	healthy := &steady{address: server.kafka}
	healthy.produce(t, 300*time.Millisecond) // warm-up
	goroutines := server.goroutines(t)
	var alone, abused []time.Duration
	for left := time.Duration(seconds) * time.Second; left > 0; left -= abuseTurn {
		span := min(left, abuseTurn)
		alone = append(alone, healthy.produce(t, span)...)
		throw(t, attacks, server.kafka, func() { abused = append(abused, healthy.produce(t, span)...) })
		eventually(t, "the connections are gone", func() bool { return server.metric(t, "troupe_sessions") <= 3 })
		eventually(t, "the goroutines are gone", func() bool { return server.goroutines(t) <= goroutines+20 })
	}
	before, during, most := p99(alone), p99(abused), server.memory(t)
	t.Logf("p99 of the healthy client: %v alone, %v under abuse, %.1f times; %d MB of memory",
		before, during, during.Seconds()/before.Seconds(), most>>20)
	t.Logf("its slowest answer: %v alone, %v under abuse", slices.Max(alone), slices.Max(abused))
	if ratio := during.Seconds() / before.Seconds(); os.Getenv("ABUSE_P99") != "" {
		judge(t, "p99 under abuse, in times that alone,", ratio, 2)
		judge(t, "the slowest answer under abuse, in ms,", slices.Max(abused).Seconds()*1000, 100)
	}

	memoryMax := 800 << 20
	if only != "" {
		memoryMax = 400 << 20
	}
	if most > memoryMax {
		t.Errorf("the server takes %d MB", most>>20)
	}
	ends, err := admin.ListEndOffsets(ctx, "healthy")
	if err != nil {
		t.Fatal(err)
	}
	if end, _ := ends.Lookup("healthy", 0); end.Offset != int64(healthy.acknowledged) {
		t.Errorf("%d records were acknowledged, the log ends at %d", healthy.acknowledged, end.Offset)
	}
}

// judge reports whether a figure is within its limit. It fails the test where that is missed by more than three times.
func judge(t *testing.T, what string, got, limit float64) {
	t.Helper()
	verdict := "ok"
	if got > limit {
		verdict = "missed"
	}
	if t.Logf("%s at most %v: %.1f, %s", what, limit, got, verdict); got > 3*limit {
		t.Error("missed by more than three times")
	}
}

// abuseTurn is as long as the slowest abuse takes with its pause.
const abuseTurn = 12 * time.Second

// throw keeps up attacks while a function runs.
func throw(t *testing.T, attacks map[string]abuse, address string, meanwhile func()) {
	var attackers sync.WaitGroup
	defer attackers.Wait()
	over, stop := context.WithCancel(t.Context())
	defer stop()
	for name, attack := range attacks {
		for range attack.connections {
			attackers.Go(func() {
				for over.Err() == nil {
					if err := attack.once(over, address); err != nil && over.Err() == nil && !isHangUp(err) {
						t.Errorf("%s: %v", name, err)
						return
					}
					select { // what is measured is the server, not who gets the cores of this machine
					case <-over.Done():
					case <-time.After(attack.pause):
					}
				}
			})
		}
	}
	meanwhile()
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("never: %s", what)
		}
	}
}

// isHangUp tells whether the server has ended a connection, which is what it should do.
func isHangUp(err error) bool {
	var op *net.OpError
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &op) && !op.Timeout()
}

// get reads a page of the admin listener.
func (p *process) get(t *testing.T, path string) string {
	t.Helper()
	a, err := http.Get("http://" + p.admin + path)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	b, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func (p *process) metric(t *testing.T, name string) int {
	t.Helper()
	_, rest, _ := strings.Cut(p.get(t, "/metrics"), "\n"+name+" ")
	value, _, _ := strings.Cut(rest, "\n")
	n, err := strconv.ParseFloat(value, 64)
	if err != nil {
		t.Fatalf("metric %s: %v", name, err)
	}
	return int(n)
}

func (p *process) goroutines(t *testing.T) int {
	t.Helper()
	return p.metric(t, "go_goroutines")
}

// memory is the process' resident bytes at their highest.
func (p *process) memory(t *testing.T) int {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid))
	if err != nil {
		t.Skipf("no /proc: %v", err)
	}
	_, rest, _ := strings.Cut(string(b), "VmHWM:")
	kib, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Fatal(err)
	}
	return kib << 10
}

// A steady client produces one record after the other.
type steady struct {
	address      string
	acknowledged int
}

// produce returns how long each record took.
func (s *steady) produce(t *testing.T, span time.Duration) (took []time.Duration) {
	t.Helper()
	c, err := dialRaw(s.address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var b record.Builder
	b.Add(record.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, 100)})
	batch, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(span); time.Now().Before(end); time.Sleep(3 * time.Millisecond) {
		began := time.Now()
		a, err := c.ask(produceRequest("healthy", batch))
		if err != nil {
			t.Fatal(err)
		}
		if err := kerr.ErrorForCode(a.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode); err != nil {
			t.Fatal(err)
		}
		took = append(took, time.Since(began))
		s.acknowledged++
	}
	return took
}

func p99(took []time.Duration) time.Duration {
	slices.Sort(took)
	return took[len(took)*99/100]
}

// A rawConn is a connection on which requests are written and answers read by hand.
type rawConn struct{ net.Conn }

func dialRaw(address string) (rawConn, error) {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return rawConn{}, err
	}
	return rawConn{c}, c.SetDeadline(time.Now().Add(2 * time.Minute))
}

func (c rawConn) ask(q kmsg.Request) (kmsg.Response, error) {
	if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)); err != nil {
		return nil, err
	}
	var length [4]byte
	if _, err := io.ReadFull(c, length[:]); err != nil {
		return nil, err
	}
	b := make([]byte, binary.BigEndian.Uint32(length[:]))
	if _, err := io.ReadFull(c, b); err != nil {
		return nil, err
	}
	a := q.ResponseKind()
	b = b[4:]
	if a.IsFlexible() {
		b = b[1:]
	}
	return a, a.ReadFrom(b)
}

func produceRequest(topic string, batch []byte) *kmsg.ProduceRequest {
	q := kmsg.NewPtrProduceRequest()
	q.Version, q.Acks, q.TimeoutMillis = 9, -1, 60_000
	q.Topics = []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
	}
	return q
}

// An abuse is one way of not being a client, done again and again on so many connections at once.
type abuse struct {
	connections int
	pause       time.Duration // between two of them on a connection
	once        func(ctx context.Context, address string) error
}

const (
	often  = 100 * time.Millisecond
	seldom = time.Second // for what keeps a core busy for a while
)

func abuses(t *testing.T) map[string]abuse {
	frame := func(q kmsg.Request) []byte { return kmsg.NewRequestFormatter().AppendRequest(nil, q, 1) }
	head := func(length int32, key, version int16) []byte {
		b := binary.BigEndian.AppendUint32(nil, uint32(length))
		b = binary.BigEndian.AppendUint16(b, uint16(key))
		b = binary.BigEndian.AppendUint16(b, uint16(version))
		return append(binary.BigEndian.AppendUint32(b, 7), 0xff, 0xff) // no client id
	}
	metadata := kmsg.NewPtrMetadataRequest()
	metadata.Version = 9
	// refused sends bytes and reads until the server hangs up.
	refused := func(b []byte) abuse {
		return abuse{1, often, func(_ context.Context, address string) error {
			c, err := dialRaw(address)
			if err != nil {
				return err
			}
			defer c.Close()
			if _, err := c.Write(b); err != nil {
				return err
			}
			_, err = io.Copy(io.Discard, c)
			return err
		}}
	}
	// held sends bytes and then nothing, until the turn is over.
	held := func(connections int, b []byte) abuse {
		return abuse{connections, often, func(ctx context.Context, address string) error {
			c, err := dialRaw(address)
			if err != nil {
				return err
			}
			defer c.Close()
			if _, err := c.Write(b); err != nil {
				return err
			}
			<-ctx.Done()
			return nil
		}}
	}
	// answered sends a batch that must be refused, with a code.
	answered := func(pause time.Duration, batch []byte) abuse {
		return abuse{1, pause, func(_ context.Context, address string) error {
			c, err := dialRaw(address)
			if err != nil {
				return err
			}
			defer c.Close()
			a, err := c.ask(produceRequest("abused", batch))
			if err == nil && a.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode == 0 {
				err = errors.New("it was accepted")
			}
			return err
		}}
	}
	all := map[string]abuse{
		"HTTP":                      refused([]byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n")),
		"TLS":                       refused([]byte{0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01, 0xfc, 0x03, 0x03}),
		"garbage":                   refused(bytes.Repeat([]byte{0, 0, 0x10, 0, 0x7f}, 2000)),
		"a huge length":             refused(head(1<<31-1, 3, 9)),
		"a wrong version":           refused(frame(&kmsg.MetadataRequest{Version: 99})),
		"an unknown API":            refused(head(10, 999, 0)),
		"an endless array":          refused(append(head(15, 3, 1), 0x7f, 0xff, 0xff, 0xff, 0)),
		"endless tags":              refused(append(head(18, 3, 9), 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f)),
		"half a frame":              held(20, frame(metadata)[:10]),
		"half of 60 kB":             held(1500, append(head(60_000, 0, 9), make([]byte, 30_000)...)),
		"60 kB of a request":        held(300, append(head(400_000, 0, 9), make([]byte, 60_000)...)),
		"a part of a large frame":   held(2, append(head(90<<20, 0, 9), make([]byte, 10<<20)...)),
		"a batch that is too large": answered(often, packed(t, 0, make([]byte, 1<<20))),
		"a bad checksum": answered(often,
			func() []byte { b := packed(t, 0, make([]byte, 100)); b[70] ^= 1; return b }()),
	}
	const bomb = 300 << 20
	for codec, body := range bombs(t, bomb) {
		all["a bomb of codec "+record.Codec(codec).String()] = answered(seldom, packed(t, codec, body))
	}
	groups := kmsg.NewPtrDescribeGroupsRequest()
	for i := range 60_000 {
		groups.Groups = append(groups.Groups, fmt.Sprintf("%064d", i))
	}
	b := frame(groups)
	all["4 MB that end together"] = abuse{30, 5 * seldom, func(ctx context.Context, address string) error {
		c, err := dialRaw(address)
		if err != nil {
			return err
		}
		defer c.Close()
		for rest := range slices.Chunk(b[:len(b)-1], 64<<10) { // as much at once would keep the cores busy by itself
			if _, err := c.Write(rest); err != nil {
				return err
			}
			time.Sleep(often)
		}
		now := time.Now()
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(now.Truncate(time.Second).Add(time.Second).Sub(now)):
		}
		if _, err := c.Write(b[len(b)-1:]); err != nil {
			return err
		}
		_, err = io.CopyN(io.Discard, c, 1<<20)
		return err
	}}
	all["byte by byte"] = abuse{20, often, func(ctx context.Context, address string) error {
		c, err := dialRaw(address)
		if err != nil {
			return err
		}
		defer c.Close()
		for _, b := range frame(metadata) {
			if _, err := c.Write([]byte{b}); err != nil {
				return err
			}
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(10 * time.Millisecond):
			}
		}
		_, err = c.Read(make([]byte, 4))
		return err
	}}
	all["many questions, no look at the answers"] = abuse{4, often, func(ctx context.Context, address string) error {
		c, err := dialRaw(address)
		if err != nil {
			return err
		}
		defer c.Close()
		go func() {
			<-ctx.Done()
			c.Close()
		}()
		q := kmsg.NewPtrDescribeConfigsRequest() // a small question with a large answer
		q.Version, q.IncludeDocumentation = 4, true
		q.Resources = []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"},
		}
		for range 500 {
			if _, err := c.Write(frame(q)); err != nil {
				return err
			}
		}
		<-ctx.Done()
		return nil
	}}
	return all
}

// strangers are the abuses of the link and of the admin port.
func strangers(link, admin string) map[string]abuse {
	return map[string]abuse{
		"a stranger's TLS handshake at the link": {10, often, func(ctx context.Context, _ string) error {
			c, err := (&tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}}).DialContext(ctx, "tcp", link)
			if errors.Is(err, syscall.ECONNREFUSED) { // which would pass for a hang-up
				return errors.New("nobody listens at the link")
			} else if err != nil {
				return err
			}
			defer c.Close()
			defer context.AfterFunc(ctx, func() { c.Close() })()
			_, _ = c.Write(make([]byte, 1000))
			_, err = io.Copy(io.Discard, c)
			return err
		}},
		"a stranger's page at the admin port": {10, often, func(ctx context.Context, _ string) error {
			url := "http://" + admin + "/partitions/recover?all=true"
			q, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
			if err != nil {
				return err
			}
			q.Host, q.Close = "evil.example", true
			a, err := http.DefaultTransport.RoundTrip(q)
			if err != nil {
				return err
			}
			defer a.Body.Close()
			if a.StatusCode != http.StatusMisdirectedRequest {
				return errors.New(a.Status)
			}
			return nil
		}},
	}
}

// packed makes a batch of one record out of a body that is compressed already, with a header that fits.
func packed(t *testing.T, codec int16, body []byte) []byte {
	t.Helper()
	b := record.Builder{}
	b.Add(record.Record{Timestamp: time.Now().UnixMilli()})
	batch, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	out := append([]byte(batch[:record.HeaderSize:record.HeaderSize]), body...)
	binary.BigEndian.PutUint32(out[8:], uint32(len(out)-12))
	binary.BigEndian.PutUint16(out[21:], uint16(codec))
	binary.BigEndian.PutUint32(out[17:], crc32.Checksum(out[21:], crc32.MakeTable(crc32.Castagnoli)))
	return out
}

// bombs are bodies that unpack to one record of so many bytes, by codec.
func bombs(t *testing.T, size int) map[int16][]byte {
	t.Helper()
	var plain []byte
	plain = binary.AppendVarint(plain, int64(size)+14)
	plain = append(plain, 0, 0, 0, 1) // attributes, deltas, no key
	plain = binary.AppendVarint(plain, int64(size))
	zeros := make([]byte, 1<<20)
	write := func(w io.WriteCloser) {
		if _, err := w.Write(plain); err != nil {
			t.Fatal(err)
		}
		for n := 0; n < size; n += len(zeros) {
			if _, err := w.Write(zeros); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	var zipped, lz, z bytes.Buffer
	write(gzip.NewWriter(&zipped))
	write(lz4.NewWriter(&lz))
	encoder, err := zstd.NewWriter(&z)
	if err != nil {
		t.Fatal(err)
	}
	write(encoder)
	announced := binary.AppendUvarint(nil, uint64(size)) // snappy: what it claims to unpack to
	snappy := append(announced, s2.EncodeSnappy(nil, zeros[:1000])...)
	return map[int16][]byte{1: zipped.Bytes(), 2: snappy, 3: lz.Bytes(), 4: z.Bytes()}
}
