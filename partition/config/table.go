package config

import (
	"maps"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
)

// The indexes of the tables.
var (
	byBrokerName = index(func(p *Property) []string { return []string{p.Name} })
	byTopicName  = index(func(p *Property) []string { return []string{p.Topic} })
	synonymOf    = index(func(p *Property) (names []string) {
		for _, s := range p.Synonyms {
			names = append(names, s.Name)
		}
		return names
	})
	// otherNames are those under which a broker's setting can be made, beside its own.
	otherNames  = nameOthers()
	brokerNames = slices.Sorted(maps.Keys(byBrokerName))
	topicNames  = slices.Sorted(maps.Keys(byTopicName))
	// settingNames are all names under which a node's settings can be made.
	settingNames = slices.Sorted(slices.Values(slices.Concat(brokerNames, slices.Collect(maps.Keys(otherNames)))))
)

func nameOthers() map[string]*Property {
	out := maps.Clone(synonymOf)
	for name, a := range aliases {
		out[name] = byBrokerName[a.name]
	}
	for name, own := range listenerNames {
		out[name] = byBrokerName[own]
	}
	return out
}

func index(names func(*Property) []string) map[string]*Property {
	out := map[string]*Property{}
	for _, list := range [][]Property{shared, broker} {
		for i := range list {
			for _, name := range names(&list[i]) {
				if name != "" {
					out[name] = &list[i]
				}
			}
		}
	}
	return out
}

// TopicProperties returns the settings that a topic has, by name.
func TopicProperties() []*Property { return lookAll(topicNames, byTopicName) }

// BrokerProperties returns the settings that a broker has, by name.
func BrokerProperties() []*Property { return lookAll(brokerNames, byBrokerName) }

func lookAll(names []string, in map[string]*Property) []*Property {
	out := make([]*Property, len(names))
	for i, name := range names {
		out[i] = in[name]
	}
	return out
}

// TopicProperty returns the topic's setting of that name, nil where there is none.
func TopicProperty(name string) *Property { return byTopicName[name] }

// BrokerProperty returns the broker's setting of that name, nil where there is none.
func BrokerProperty(name string) *Property { return byBrokerName[name] }

// nearest ends a sentence about an unknown name with the known one that is spelt most like it, where any is.
func nearest(name string, known []string) string {
	name = strings.ToLower(name)
	found, least := "", len(name)/2+1
	for _, k := range known {
		if len(name)-len(k) >= least { // the distance is no less; and a client's name may have megabytes
			continue
		}
		if distance := levenshtein.ComputeDistance(name, k); distance < least {
			found, least = k, distance
		}
	}
	if found == "" {
		return ""
	}
	return "; the nearest known one is " + found
}
