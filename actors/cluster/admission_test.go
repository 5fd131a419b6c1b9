package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"troupe/actors/link"
	"troupe/actors/topology"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// An id is refused to another folder only while the one that is registered under it is there.
func TestAdmission(t *testing.T) {
	image, err := metadata.NewImage().Apply([]record.KeyValue{
		{Key: []byte("broker/3"), Value: []byte(`{"store":"old","link":"here:7000"}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct {
		name           string
		linked         string // with which folder of node 3 there is a link
		store, address string // of who comes
		admitted       bool
	}{
		{"it is the registered one", "old", "old", "here:7000", true},
		{"the registered one is not there", "", "new", "there:7000", true},
		{"the registered one is there", "old", "new", "there:7000", false},
		{"it is linked already, in another lane", "new", "new", "there:7000", true},
		{"it was wiped, and this node has not noticed that it was gone", "old", "new", "here:7000", true},
	} {
		a := admissionOf(image)
		a.linkedWith(3, x.linked)
		if err := a.Admit(link.Hello{Node: 3, Store: x.store, Address: x.address}); (err == nil) != x.admitted {
			t.Errorf("%s: %v", x.name, err)
		}
	}
}

// admissionOf is that of a node with some metadata, and admissionBy that of one with some rows.
func admissionOf(image *metadata.Image) *Admission {
	a := NewAdmission(time.Now)
	a.router.Set(topology.NewView(image))
	return a
}

func admissionBy(t *testing.T, rows []record.KeyValue) *Admission {
	t.Helper()
	image, err := metadata.NewImage().Apply(rows)
	if err != nil {
		t.Fatal(err)
	}
	return admissionOf(image)
}

// A node has left the others where that run of it has served clients, and was fenced before it ended. One that dies as
// it starts was fenced all the time.
func TestHasLeft(t *testing.T) {
	a := admissionBy(t, []record.KeyValue{
		{Key: []byte("broker/1"), Value: []byte(`{"store":"a","incarnation":"7","host":"h"}`)},
		{Key: []byte("broker/2"), Value: []byte(`{"store":"b","incarnation":"7","host":"h","fenced":true}`)},
		{Key: []byte("broker/3"), Value: []byte(`{"store":"c","incarnation":"7","fenced":true}`)},
	})
	if a.HasLeft(1, 7) || !a.HasLeft(2, 7) || a.HasLeft(2, 8) || a.HasLeft(3, 7) || a.HasLeft(4, 7) {
		t.Error("another node than 2 has left, or another run of it")
	}
}

// A node of a version that the cluster can't have any more gets no link, and is told so for good, however it was
// before: its replicas would vote before it asks to be registered.
func TestAdmissionOfOlderVersions(t *testing.T) {
	row := func(key, value string) record.KeyValue {
		return record.KeyValue{Key: []byte(key), Value: []byte(value)}
	}
	image, err := metadata.NewImage().Apply([]record.KeyValue{
		row("broker/1", `{"store":"a","level":2}`), row("broker/3", `{"store":"c","level":1,"fenced":true}`),
		row("topic/t", `{"partitions":[{"number":7,"replicas":[{"broker":1,"raft":1}]}]}`),
	})
	if err != nil {
		t.Fatal(err)
	}
	recovered, err := image.Apply([]record.KeyValue{
		row("topic/t", `{"partitions":[{"number":7,"replicas":[{"broker":1,"raft":1}],"survivor":1,"since":50001}]}`),
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct {
		image    *metadata.Image
		level    int32
		admitted bool
	}{{image, 1, true}, {recovered, 1, false}, {recovered, 2, true}} {
		a := admissionOf(x.image)
		err := a.Admit(link.Hello{Node: 3, Store: "c", Level: x.level})
		var refused *link.Refused
		if errors.As(err, &refused) == x.admitted ||
			!x.admitted && (!refused.Final || !strings.Contains(refused.Words, "older version")) {
			t.Errorf("recovered: %v, level %d: %v", len(x.image.Recovered()) > 0, x.level, err)
		}
	}
}

// A node that was given up is told so for good, and to begin anew with its data folder: but for one that has given this
// node up later itself, or does not know yet. One that has gone on by itself before that is not taken. As another store
// it is linked.
func TestAdmissionOfLostBrokers(t *testing.T) {
	value := `{"store":"c","lost":true,"fenced":true}`
	a := admissionBy(t, []record.KeyValue{
		{Key: []byte("broker/3"), Value: []byte(value)}, {Key: []byte("counter/recovered/5/2"), Value: []byte("3")},
		{Key: []byte("counter/recovered/7/3"), Value: []byte("4")},
	})
	for _, x := range []struct {
		hello link.Hello
		want  link.Refused // without its words
	}{
		{link.Hello{}, link.Refused{Final: true, BeginAnew: true}},
		{link.Hello{Recovered: 5}, link.Refused{Final: true, BeginAnew: true}},
		{link.Hello{Recovered: 6}, link.Refused{Final: true}},
		{link.Hello{Recovered: 7}, link.Refused{Final: true, BeginAnew: true}},
		{link.Hello{Recovered: 8}, link.Refused{Passing: true}},
		{link.Hello{Reading: true}, link.Refused{Passing: true}},
	} {
		x.hello.Node, x.hello.Store = 3, "c"
		var refused *link.Refused
		if errors.As(a.Admit(x.hello), &refused) {
			refused.Words = ""
		}
		if refused == nil || *refused != x.want {
			t.Errorf("with the folder that was given up: %+v is answered %+v, want %+v", x.hello, refused, x.want)
		}
	}
	if err := a.Admit(link.Hello{Node: 3, Store: "d"}); err != nil {
		t.Errorf("with another one: %v", err)
	}
}

// Who was given up and has joined again with another folder comes with the one of before: that is refused as if the
// metadata still said that it was given up. A folder that has replaced one, and that of another node's later
// registration, are taken.
func TestAdmissionOfFoundFolders(t *testing.T) {
	a := admissionBy(t, []record.KeyValue{
		{Key: []byte("broker/3"), Value: []byte(`{"store":"new"}`)},
		{Key: []byte("counter/recovered/5/2"), Value: []byte("3")},
		{Key: []byte("counter/recovered/7/3"), Value: []byte("4")},
	})
	for _, x := range []struct {
		hello link.Hello
		want  *link.Refused // without its words
	}{
		{link.Hello{Store: "old", Registered: true}, &link.Refused{Final: true, BeginAnew: true}},
		{link.Hello{Store: "old", Registered: true, Recovered: 5}, &link.Refused{Final: true, BeginAnew: true}},
		{link.Hello{Store: "old", Reading: true}, &link.Refused{Passing: true}},
		{link.Hello{Store: "new", Registered: true}, nil}, // it has not heard of the recovery
		{link.Hello{Store: "newer"}, nil},
		{link.Hello{Store: "newer", Registered: true, Recovered: 7}, nil}, // this node has not heard of it
	} {
		x.hello.Node = 3
		var refused *link.Refused
		if errors.As(a.Admit(x.hello), &refused) {
			refused.Words = ""
		}
		if (refused == nil) != (x.want == nil) || refused != nil && *refused != *x.want {
			t.Errorf("%+v is answered %+v, want %+v", x.hello, refused, x.want)
		}
	}
}

// A node that has come with an older copy of its data folder is refused, and told what it has: the next process begins
// anew. A process that lacks a mark with which it has registered itself was reverted with its memory, and is to end.
// One that was registered since, as the reverted majority of a cluster is, is told what an older copy is told.
func TestAdmissionOfOlderCopies(t *testing.T) {
	value := fmt.Sprintf(`{"store":"c","incarnation":"7","mark":%d}`, uint64(2)<<32)
	a := admissionBy(t, []record.KeyValue{{Key: []byte("broker/3"), Value: []byte(value)}})
	const older, reverted = "is an older copy", "start it again"
	for _, x := range []struct {
		incarnation uint64
		marks       []uint64
		refusal     string
	}{
		{8, []uint64{0, 1 << 32}, older},
		{8, []uint64{0, 1 << 32, 2 << 32}, ""},
		{8, nil, ""}, // of a version without marks
		{7, []uint64{0, 1 << 32}, reverted},
		{7, []uint64{0, 1 << 32, 2<<32 | 1}, older},
		{7, []uint64{0, 1 << 32, 2 << 32}, ""},
		{7, []uint64{0, 1 << 32, 2 << 32, 3 << 32}, ""},
	} {
		err := a.Admit(link.Hello{Node: 3, Store: "c", Incarnation: x.incarnation, Marks: x.marks})
		var refused *link.Refused
		if x.refusal == "" && err == nil {
			continue
		}
		if !errors.As(err, &refused) || x.refusal == "" || !strings.Contains(refused.Words, x.refusal) ||
			refused.BeginAnew != (x.refusal == older) || refused.Final != (x.refusal == reverted) {
			t.Errorf("incarnation %d with marks %x: %+v", x.incarnation, x.marks, err)
		}
	}
}

// The previous version has recovered the metadata twice: it kept the time of the last one alone. A node that was given
// up in the second one, and has heard of the first, comes back. It is told to begin anew, as that version did.
func TestTwoRecoveriesOfThePreviousVersion(t *testing.T) {
	row := func(key, value string) record.KeyValue {
		return record.KeyValue{Key: []byte(key), Value: []byte(value)}
	}
	rows := []record.KeyValue{
		row("broker/1", `{"store":"a","level":2,"raft":1}`),
		row("broker/3", `{"store":"c","level":2,"lost":true,"fenced":true}`),
		row("counter/unheard/2", "10002"), row("counter/unheard/10007", "20007"),
		row("counter/recovered", "1790000002000"),
	}
	a := admissionBy(t, rows)
	err := a.Admit(link.Hello{Node: 3, Store: "c", Level: 2, Recovered: 1790000001000})
	var refused *link.Refused
	if !errors.As(err, &refused) || !refused.BeginAnew {
		t.Errorf("it is told %+v", err)
	}
}

// A node that has begun anew greets others with the recovery that its folder had gone by, as long as it knows of no
// later one.
func TestIntroduction(t *testing.T) {
	rows := []record.KeyValue{{Key: []byte("counter/recovered/7/3"), Value: []byte("4")}}
	for _, x := range []struct {
		rows       []record.KeyValue
		knew, says int64
	}{{nil, 5, 5}, {rows, 5, 7}, {rows, 8, 8}} {
		h := link.Hello{Node: 1, Recovered: x.knew}
		admissionBy(t, x.rows).Introduce(&h)
		if h.Recovered != x.says {
			t.Errorf("with %v and %d it says %d, want %d", x.rows, x.knew, h.Recovered, x.says)
		}
	}
}
