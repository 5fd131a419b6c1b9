// Package topology is the cluster as one node knows it: what the metadata says, who leads what, which nodes are there,
// whose disks are full, and which replicas are out of service. From that it says which members a partition should have,
// who may lead it, who takes over, and what clients are told meanwhile.
//
//	rows of the metadata's log, Leaders of other nodes, links ──► directory ──► View ──► Router ◄── all others
//
// A View is immutable. One actor of a node, the directory, makes the next one and hands it to the Router; a request
// looks at one view from its start to its end. An actor that has to wait for the cluster to change asks the directory
// (Await).
//
// It imports actors/messages and partition/metadata, and what lies below these.
package topology
