// Command troupe is the broker and its tools in one binary.
//
//	troupe server     a node
//	troupe topic      create, list, describe, alter, delete
//	troupe produce    publish lines
//	troupe consume    print records
//	troupe group      list, describe, delete, reset-offsets
//	troupe cluster    status: how it is; rebalance: fill a new node; drain, unregister: take a node out of it
//	troupe partition  recover: go on without a majority that is lost
//	troupe log        reindex: make a data folder's index anew
//	troupe tree       the actors of a running node
//	troupe health     whether a node is alive and serves
//	troupe settings   all settings, or what one of them does
//	troupe manual     pages for operators
//	troupe version    what this binary is
//
// Commands end with 0 where all went well, 1 where it did not, 2 where they were not understood; server ends with 3
// where its data folder can't be written, and with 0 after a drain, even if clients had to be cut off. What a program
// wants comes with --json to stdout; errors go to stderr.
//
// How the cluster is, cluster status, rebalance and drain ask all nodes that are there: none of them knows all while a
// link between two is cut. Which replicas a rebalance moves follows from where they are (spread), and from nothing
// else.
package main
