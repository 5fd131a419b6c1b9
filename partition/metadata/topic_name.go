package metadata

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/partition/kafka"
)

// The topics that are the cluster's own: the logs of its metadata, of its groups' offsets, and of its transactions.
const (
	MetadataTopic     = "__cluster_metadata"
	OffsetsTopic      = "__consumer_offsets"
	TransactionsTopic = "__transaction_state"
)

// TopicNameMax is how long a topic's name may be, as in Kafka, where it had to fit a folder's name.
const TopicNameMax = 249

// CheckTopicName tells whether a topic may have this name (Kafka's org.apache.kafka.common.internals.Topic).
func CheckTopicName(name string) error {
	invalid := func(format string, args ...any) error {
		return kafka.Errorf(kerr.InvalidTopicException, "Topic name is invalid: "+format, args...)
	}
	switch {
	case name == "":
		return invalid("the empty string is not allowed")
	case name == "." || name == "..":
		return invalid("'%s' is not allowed", name)
	case len(name) > TopicNameMax:
		return invalid("the length of '%s' is longer than the max allowed length %d", name, TopicNameMax)
	}
	for _, r := range name {
		if !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-", r)) {
			return invalid("'%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
				name)
		}
	}
	return nil
}

// CheckNewTopicName tells whether a client may make a topic of this name. The metadata's log is there before any topic,
// and is none (Kafka's ControllerApis).
func CheckNewTopicName(name string) error {
	if name == MetadataTopic {
		return kafka.Errorf(kerr.InvalidRequest, "Creation of internal topic %s is prohibited.", name)
	}
	return CheckTopicName(name)
}
