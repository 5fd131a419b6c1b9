package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Topic is what the settings of a topic come to.
type Topic struct {
	RetentionMillis          int64 // -1: no limit
	RetentionBytes           int64 // -1: no limit
	SegmentBytes             int64
	SegmentMillis            int64
	MessageBytesMax          int
	MinInsyncReplicas        int
	LogAppendTime            bool
	TimestampBeforeMaxMillis int64
	TimestampAfterMaxMillis  int64
}

// ResolveTopic returns what a topic's own settings and, for those that it lacks, the brokers' come to. The maps hold
// values that were checked when they were made.
func ResolveTopic(own map[string]string, brokers ...map[string]string) Topic {
	long := func(name string) int64 { return topicNumber(name, own, brokers) }
	return Topic{
		RetentionMillis: long("retention.ms"), RetentionBytes: long("retention.bytes"),
		SegmentBytes: long("segment.bytes"), SegmentMillis: long("segment.ms"),
		MessageBytesMax: int(long("max.message.bytes")), MinInsyncReplicas: int(long("min.insync.replicas")),
		LogAppendTime:            topicValue("message.timestamp.type", own, brokers) == "LogAppendTime",
		TimestampBeforeMaxMillis: long("message.timestamp.before.max.ms"),
		TimestampAfterMaxMillis:  long("message.timestamp.after.max.ms"),
	}
}

// topicValue returns a topic's value: its own, that of the first of the brokers' maps that has one, or the default.
func topicValue(name string, own map[string]string, brokers []map[string]string) string {
	p := byTopicName[name]
	if v, ok := own[name]; ok {
		return v
	}
	for _, m := range brokers {
		if v, ok := m[p.Name]; ok && p.Name != "" {
			return v
		}
	}
	return p.Default
}

// topicNumber is topicValue of a setting that is a number.
func topicNumber(name string, own map[string]string, brokers []map[string]string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(topicValue(name, own, brokers)), 10, 64)
	return n
}

// CheckTopic tells whether a topic may have these settings. It names the first one, by name, that it may not. A topic
// of troupe's own may say that it is compacted, as Kafka's tools expect of it.
func CheckTopic(values map[string]string, internal bool) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		p := byTopicName[name]
		if p == nil {
			return refusef("Unknown topic config name: %s%s", name, nearest(name, topicNames))
		}
		if internal && name == "cleanup.policy" {
			continue
		}
		if err := p.Check(name, values[name]); err != nil {
			return err
		}
	}
	return checkLags(values)
}

// checkLags refuses a record that must be compacted before it may be (Kafka's LogConfig).
func checkLags(own map[string]string) error {
	least, most := topicNumber("min.compaction.lag.ms", own, nil), topicNumber("max.compaction.lag.ms", own, nil)
	if least > most {
		return refusef("conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)",
			least, most)
	}
	return nil
}

// CheckBroker tells whether these settings may be made for a running broker. Those of Kafka's that have no meaning here
// may, where Kafka's may.
func CheckBroker(values map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		p := byBrokerName[name]
		switch {
		case p == nil && slices.Contains(foreignDynamic, name):
			continue
		case p == nil && !slices.Contains(settingNames, name) && !isForeign(name):
			return refusef("Unknown broker config name: %s%s", name, nearest(name, brokerNames))
		case p == nil || !p.Dynamic:
			return refusef("Cannot update these configs dynamically: [%s]", name)
		}
		if err := p.Check(name, values[name]); err != nil {
			return err
		}
	}
	return nil
}

// An Op is what IncrementalAlterConfigs does to a setting (KIP-339).
type Op = kmsg.IncrementalAlterConfigOp

// The operations.
const (
	Set      = kmsg.IncrementalAlterConfigOpSet
	Delete   = kmsg.IncrementalAlterConfigOpDelete
	Append   = kmsg.IncrementalAlterConfigOpAppend   // to a list
	Subtract = kmsg.IncrementalAlterConfigOpSubtract // from a list
)

// Alter does one operation on values. The property tells what the list is when no value was set.
func Alter(values map[string]string, p *Property, name string, op Op, value string) error {
	switch op {
	case Set:
		values[name] = value
	case Delete:
		delete(values, name)
	case Append, Subtract:
		if p == nil || p.Type != List {
			return refusef("Can't %s to key %s because its type is not LIST.", op, name)
		}
		current, ok := values[name]
		if !ok {
			current = p.Default
		}
		values[name] = strings.Join(alterList(splitList(current), op, splitList(value)), ",")
	default:
		return fmt.Errorf("unknown operation %d for config key: %s", op, name)
	}
	return nil
}

// alterList appends the operands that a list lacks, or subtracts them all. A client may send any number of them.
func alterList(list []string, op Op, operands []string) []string {
	setOf := func(elements []string) map[string]bool {
		set := map[string]bool{}
		for _, e := range elements {
			set[e] = true
		}
		return set
	}
	if op == Subtract {
		goes := setOf(operands)
		return slices.DeleteFunc(list, func(e string) bool { return goes[e] })
	}
	has := setOf(list)
	for _, e := range operands {
		if !has[e] {
			list, has[e] = append(list, e), true
		}
	}
	return list
}
