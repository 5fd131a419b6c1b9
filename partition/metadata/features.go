package metadata

import "troupe/partition/record"

// A Feature is one of Kafka's (KIP-584), by which clients choose among protocols. It has nothing to do with the feature
// levels of troupe's brokers (levels.go).
type Feature struct {
	Name      string
	Min, Max  int16 // the levels that are supported
	Finalized int16 // the level that holds; 0 for a feature that is off
	IsFixed   bool  // at that level
}

const (
	// metadataVersion is the level of metadata.version that tools are told: that of Kafka 4.3 (KIP-778).
	metadataVersion = 30
	// transactionVersion is the level from which on clients use the second part of KIP-890.
	transactionVersion = 2

	featurePrefix = "feature/"
	featuresEpoch = "features"
)

// Features returns the features that are served, and a number that grows whenever they change. Groups of KIP-848 and
// share groups are not among them, so clients do without. A feature is at its highest level until it is updated.
func (i *Image) Features() (features []Feature, epoch int64) {
	features = []Feature{{"metadata.version", 7, metadataVersion, metadataVersion, true}}
	if i.Level() < TransactionLevel {
		return features, 0
	}
	f := Feature{"transaction.version", 0, transactionVersion, transactionVersion, false}
	if level, ok := i.counters[featurePrefix+f.Name]; ok {
		f.Finalized = int16(level)
	}
	return append(features, f), i.counter(featuresEpoch, 1)
}

// FeatureRows are the rows that finalize a feature at a level.
func (i *Image) FeatureRows(name string, level int16) []record.KeyValue {
	_, epoch := i.Features()
	return []record.KeyValue{counterRow(featurePrefix+name, int64(level)), counterRow(featuresEpoch, epoch+1)}
}
