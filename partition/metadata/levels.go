package metadata

// A feature level says what a broker can do that others may rely on. There is a new one when what nodes say to each
// other, or the metadata's rows, change in a way that an older version does not understand. What is new is used only
// once Image.Level has reached its level.
const (
	// LeastLevel is that of the oldest version beside which this one runs.
	LeastLevel = 1
	// SurvivorLevel is that from which on a broker understands rows that name a survivor. An older one would let
	// given-up replicas vote, or, as the controller, lose what such a row says. So partitions are not recovered while
	// one is there, and none is taken while there are such rows.
	SurvivorLevel = 2
	// MendingLevel is that from which on a broker gives copies of its entries to others, and its controller renews a
	// replica that is damaged.
	MendingLevel = 3
	// TransactionLevel is that from which on a broker knows markers, the machines of transactional ids, and offsets in
	// transactions.
	TransactionLevel = 4
	// NewestLevel is that of this version.
	NewestLevel = TransactionLevel
)
