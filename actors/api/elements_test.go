package api

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/actors/messages"
	"troupe/partition/metadata"
)

// What is counted before a request is made is what it then has, in every version.
func TestElements(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for _, row := range APIs() {
		for version := row.Min; version <= row.Max; version++ {
			t.Run(fmt.Sprintf("%s v%d", row.Name(), version), func(t *testing.T) {
				for range 20 {
					q, decoded := row.Key.Request(), row.Key.Request()
					q.SetVersion(version)
					decoded.SetVersion(version)
					anything(rnd, reflect.ValueOf(q).Elem())
					body := q.AppendTo(nil)
					if err := decoded.ReadFrom(body); err != nil {
						t.Fatal(err)
					}
					l := layouts()[apiVersion{row.Key, version}]
					c := elementCount{flexible: l.flexible, in: kbin.Reader{Src: body}}
					c.fields(l.fields, 0)
					want := weightOf(reflect.ValueOf(decoded).Elem())
					if c.bytes != want || len(c.in.Src) > 0 || !c.in.Ok() {
						t.Fatalf("the elements weigh %d, want %d; %d bytes are left", c.bytes, want, len(c.in.Src))
					}
				}
			})
		}
	}
}

// No request takes more memory than half its weight until it is answered, whichever of its arrays is long.
func TestWeight(t *testing.T) {
	const n = 1000
	for _, row := range APIs() {
		for _, version := range []int16{row.Min, row.Max} {
			q := row.Key.Request()
			q.SetVersion(version)
			eachArray(reflect.ValueOf(q).Elem(), n, func(name string) {
				b := newBench(t, nil)
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				r := b.send(q)
				runtime.ReadMemStats(&after)
				of := elementBytes
				if name == "Replicas" {
					of = replicaBytes
				}
				if took := int(after.TotalAlloc - before.TotalAlloc); r.Weight > n*of && took > r.Weight/2 {
					t.Errorf("%s v%d: %d %s take %d bytes, and weigh %d", row.Name(), version, n, name, took, r.Weight)
				}
			})
		}
	}
}

// The answer about each partition may repeat the name of its topic, however long that is.
func TestWeightOfLongNames(t *testing.T) {
	for _, length := range []int{metadata.TopicNameMax, 300, 3000} {
		q := kmsg.NewPtrElectLeadersRequest()
		q.Version, q.TimeoutMillis = 2, 1000
		name := strings.Repeat("x", length)
		q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: name, Partitions: make([]int32, 1000)}}
		b := newBench(t, nil)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r := b.send(q)
		runtime.ReadMemStats(&after)
		if took := int(after.TotalAlloc - before.TotalAlloc); took > r.Weight { // with its garbage
			t.Errorf("with a name of %d bytes it takes %d bytes, and weighs %d", length, took, r.Weight)
		}
	}
}

// eachArray calls f for each array in a struct, with n elements in it and one in those around it.
func eachArray(v reflect.Value, n int, f func(name string)) {
	for i := range v.NumField() {
		a := v.Field(i)
		if a.Kind() != reflect.Slice || a.Type().Elem().Kind() == reflect.Uint8 {
			continue
		}
		a.Set(reflect.MakeSlice(a.Type(), n, n))
		for j := range n {
			number(a.Index(j), j)
		}
		f(v.Type().Field(i).Name)
		if a.Set(a.Slice(0, 1)); a.Type().Elem().Kind() == reflect.Struct {
			eachArray(a.Index(0), n, f)
		}
		a.SetZero()
	}
}

// number gives an element a name, or a value, of its own. The first is the topic that there is.
func number(v reflect.Value, n int) {
	switch v.Kind() {
	case reflect.Struct:
		v.Addr().MethodByName("Default").Call(nil)
		for i := range v.NumField() {
			if k := v.Field(i).Kind(); k != reflect.Struct && k != reflect.Slice && k != reflect.Array {
				number(v.Field(i), n)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		number(v.Elem(), n)
	case reflect.String:
		if v.SetString("orders"); n > 0 {
			v.SetString(strconv.Itoa(n))
		}
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(int64(n % 100))
	}
}

// anything gives a request some content.
func anything(rnd *rand.Rand, v reflect.Value) {
	if t, ok := v.Addr().Interface().(*kmsg.Tags); ok {
		for range rnd.IntN(3) {
			t.Set(100+rnd.Uint32N(1000), make([]byte, rnd.IntN(200)))
		}
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		v.Addr().MethodByName("Default").Call(nil)
		for i := range v.NumField() {
			if name := v.Type().Field(i).Name; name == "UnknownTags" || !isOutside(name) {
				anything(rnd, v.Field(i))
			}
		}
	case reflect.Slice:
		n := rnd.IntN(4)
		if n == 0 && rnd.IntN(2) == 0 {
			return // null
		}
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			anything(rnd, v.Index(i))
		}
	case reflect.Pointer:
		if rnd.IntN(2) == 0 {
			v.Set(reflect.New(v.Type().Elem()))
			anything(rnd, v.Elem())
		}
	case reflect.String:
		v.SetString(string(make([]byte, rnd.IntN(200))))
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(rnd.Int64N(100))
	}
}

func weightOf(v reflect.Value) (n int) {
	if t, ok := v.Addr().Interface().(*kmsg.Tags); ok {
		t.Each(func(_ uint32, content []byte) { n += (1 + len(content)/leastTag) * elementBytes })
		return n
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).Name == "Replicas" {
				n += v.Field(i).Len() * replicaBytes
				continue
			}
			n += weightOf(v.Field(i))
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() != reflect.Uint8 {
			n = v.Len() * elementBytes
			for i := range v.Len() {
				n += weightOf(v.Index(i))
			}
		}
	case reflect.Pointer:
		if !v.IsNil() {
			n = weightOf(v.Elem())
		}
	}
	return n
}

// A plan for all partitions of a large cluster is one request, as kafka-reassign-partitions sends it.
func TestLargeReassignment(t *testing.T) {
	const partitions = 50_000
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	topic := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	topic.Topic, topic.Partitions = "orders", make([]kmsg.AlterPartitionAssignmentsRequestTopicPartition, partitions)
	for i := range topic.Partitions {
		topic.Partitions[i].Partition, topic.Partitions[i].Replicas = int32(i), []int32{1, 2, 3}
	}
	q.Topics = append(q.Topics, topic)
	b := newBench(t, nil)
	b.send(q)
	asked := next[*messages.Coordinate](b).Body.(*kmsg.AlterPartitionAssignmentsRequest)
	if n := len(asked.Topics[0].Partitions); n != partitions {
		t.Errorf("the controller is asked for %d partitions", n)
	}
}

// What only kmsg takes for tags is counted too: those in a tag that it knows, and in a struct that is not null, as
// every byte but -1 says.
func TestHiddenElements(t *testing.T) {
	const n = elementsBytesMax/elementBytes + 1
	hidden := kbin.AppendUvarint(nil, n)
	for key := range uint32(n) {
		hidden = kbin.AppendUvarint(kbin.AppendUvarint(hidden, key), 0)
	}
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Version = 12
	inTag := fetch.AppendTo(nil)
	inTag = append(inTag[:len(inTag)-1], 1, 1) // one tag, of the replica's state
	inTag = append(kbin.AppendUvarint(inTag, uint32(12+len(hidden))), make([]byte, 12)...)
	inTag = append(inTag, hidden...)

	describe := kmsg.NewPtrDescribeTopicPartitionsRequest()
	inCursor := describe.AppendTo(nil)
	inCursor = append(inCursor[:len(inCursor)-2], 0xfe)
	inCursor = append(inCursor, 1, 1, 0xff, 0xff, 0x0f) // without a name; or a tag that has the next 256 KiB
	inCursor = append(append(inCursor, hidden...), make([]byte, 1<<18)...)

	for _, c := range []struct {
		q    kmsg.Request
		body []byte
	}{{fetch, inTag}, {describe, inCursor}} {
		if err := c.q.ReadFrom(c.body); err != nil {
			t.Fatal(err)
		}
		if got := layouts()[apiVersion{kmsg.Key(c.q.Key()), c.q.GetVersion()}].weight(c.body); got <= elementsBytesMax {
			t.Errorf("%T: things of %d bytes are counted, and %d tags are made", c.q, got, n)
		}
	}
}
