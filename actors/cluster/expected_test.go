package cluster

import (
	"testing"

	"troupe/actors/link"
	"troupe/partition/config"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
	"troupe/partition/record"
)

// expecting is a node that knows of two others, by their seeds and by the metadata.
func expecting(t *testing.T) (*config.Settings, *metadata.Image) {
	t.Helper()
	s, err := config.Load(config.Sources{Set: []string{
		"seeds=10.0.0.1:9640,node-2.example.com:9640", "link.tls.allowed.names=*.nodes.example.com,10.0.1.1",
	}})
	if err != nil {
		t.Fatal(err)
	}
	image, err := metadata.NewImage().Apply([]record.KeyValue{
		{Key: []byte("broker/1"), Value: []byte(`{"link":"10.0.0.1:9640"}`)},
		{Key: []byte("broker/3"), Value: []byte(`{"link":"[fd00::3]:9640"}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	return s, image
}

func TestExpectedHosts(t *testing.T) {
	s, image := expecting(t)
	for host, want := range map[string]bool{
		"10.0.0.1": true, "node-2.example.com": true, "NODE-2.example.com": true,
		"fd00::3": true, "FD00:0::3": true, "10.0.1.1": true,
		"a.nodes.example.com": true, "a.b.nodes.example.com": false, "nodes.example.com": false,
		"10.0.0.2": false, "www.example.com": false, "": false,
	} {
		if err := ExpectsHost(s, image, host); (err == nil) != want {
			t.Errorf("%q: %v", host, err)
		}
	}
	if err := ExpectsHost(s, metadata.NewImage(), "fd00::3"); err == nil {
		t.Error("a node is expected at a host that is neither registered nor a seed's")
	}
}

func TestStrangersAreTold(t *testing.T) {
	s, image := expecting(t)
	at := func(node kafka.BrokerID, address string) link.Met {
		return link.Met{Address: address, Hello: link.Hello{Node: node, Address: address}}
	}
	seed := link.Met{Address: "node-2.example.com:9640", Hello: link.Hello{Node: 2, Address: "10.0.0.2:9640"}}
	for _, c := range []struct {
		name  string
		image *metadata.Image
		met   link.Met
		want  bool
	}{
		{"a seed", image, seed, false},
		{"it greets with a seed's address", image, at(9, seed.Address), true},
		{"a registered node", image, at(3, "[fd00::3]:9640"), false},
		{"at another address", image, at(3, "10.0.0.3:9640"), true},
		{"nobody knows it", image, at(9, "10.0.0.1:9641"), true},
		{"it knows nobody", metadata.NewImage(), at(9, "10.0.0.1:9641"), false},
	} {
		if got := isStranger(s.List("seeds"), c.image, 1, &c.met, &seed); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}
