package controller

import (
	"strings"

	"troupe/partition/metadata"
)

// collisions finds existing topics whose names differ in nothing but '.' and '_', which Kafka's metrics can't tell
// apart. It looks through the topics once for a request.
type collisions struct {
	image *metadata.Image
	names map[string]string // the first name of those that are alike, by what they have in common
}

func plainName(name string) string { return strings.ReplaceAll(name, ".", "_") }

// with returns an existing topic with which that of a new name would collide, empty for none.
func (x *collisions) with(name string) string {
	plain := plainName(name)
	if !strings.Contains(plain, "_") {
		return ""
	}
	if x.names == nil {
		x.names = map[string]string{}
		for _, t := range x.image.Topics() {
			x.add(t.Name)
		}
	}
	return x.names[plain]
}

// add takes in a topic that has been created.
func (x *collisions) add(name string) {
	plain := plainName(name)
	if first, ok := x.names[plain]; x.names != nil && (!ok || name < first) {
		x.names[plain] = name
	}
}
