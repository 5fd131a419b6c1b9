// Package metadata is what the log of __cluster_metadata says: which topics, partitions, replicas, brokers, settings
// and producer ids there are. Package controller decides what is written; every node, and every machine, reads it here.
//
//	controller ──► TopicRow, BrokerRow, … ──► the log ──► Image.Apply ──► the next Image, on every node
//
// An Image is what committed rows say. It is immutable: Apply returns another one, so that any goroutine may read an
// image that it holds. Rows are JSON under a key that names what they are about (rows.go has the table), because they
// are few, and a person who reads a log in trouble should need no tool of ours.
//
// What nodes have to decide without a controller is here too: whether a data folder is an older copy (marks.go), and
// the rows with which the log goes on when its own majority is lost (recover.go).
//
// Who leads a partition is not metadata: raft decides it, and nodes tell each other (actors/topology, Router). Nor is
// who is alive: Fenced is what a broker, or another one for it, has said.
//
// The package imports partition/consensus and the nouns below it. It knows no clock and no randomness.
package metadata
