package cluster

import (
	"cmp"
	"strconv"
	"strings"
	"sync"

	"github.com/go-kit/log"
	"github.com/go-kit/log/level"

	"troupe/actors/topology"
	"troupe/partition/config"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// liveSettings are the settings of a broker that can be altered while it runs: those of its start, below what the
// metadata says. They are safe for use by many goroutines.
type liveSettings struct {
	start  *config.Settings
	nodeID kafka.BrokerID
	router *topology.Router
	logger log.Logger

	unreadable sync.Map // NAME=VALUE of those that the log has a line about
}

// number returns a setting that is a number, as it is now.
func (s *liveSettings) number(name string) int { return s.numberIn(s.router.View().Image, name) }

// numberIn returns such a setting as an image has it. A value that the metadata holds and that can't be read, such
// as an earlier version may have taken, is passed over for that of the node's start.
func (s *liveSettings) numberIn(image *metadata.Image, name string) int {
	l := image.BrokerConfig(s.nodeID, nil)
	if value := cmp.Or(l.Broker[name], l.DefaultBroker[name]); value != "" {
		n, err := strconv.Atoi(strings.TrimSpace(value))
		if err == nil {
			return n
		}
		if _, again := s.unreadable.LoadOrStore(name+"="+value, true); !again {
			const words = "a setting that was altered can't be read; the one of the start is used"
			level.Error(s.logger).Log("msg", words, "name", name, "value", value, "err", err)
		}
	}
	return int(s.start.Int(name))
}

// connectionLimits are session.Options.Limits.
func (s *liveSettings) connectionLimits() (all, perHost int) {
	return s.number("max.connections"), s.number("max.connections.per.ip")
}
