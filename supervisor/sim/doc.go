// Package sim simulates clusters: the shipped actors of some nodes, each as cluster.Build makes them, in one thread, in
// simulated time, and from a seed. What is simulated is what a node is handed: its disk (logstoretest.Memory, with
// crashes that keep any part of what was not synced), its links with others, its clients, its clock and chance.
//
//	seed ──► shape, faults ──► nodes, clients, operators ──► steps ──► checks
//
// Of actors/link no connection runs here, and of actors/session no reader or writer: the simulation has its own. So it
// does not try certificates, or the credits of requests.
//
// The package has tests only. A random test that fails prints the command that runs its seed again: SIM_SEED names a
// seed, SIM_SEEDS says how many, and SIM_LOG=1 with SIM_SEED shows what nodes log. A test that calls simulateSeeds
// draws its faults before it begins. With SIM_SEED, SIM_FAULTS then says which of them happen, and SIM_SHRINK=1 looks
// for few that are enough. A test that calls calmSeeds ignores these two: it draws faults as it goes, as those of the
// operator and of copies do, or plays one order of events that went wrong once.
//
//	sim_test.go         what a simulation is, and the random test of one node
//	cluster_test.go     that of a cluster; faults_test.go has its faults, clients_test.go and workloads_test.go its
//	                    clients
//	operator_test.go    that of an operator who recovers what is lost; harsh_test.go has faults at the same time
//	copies_test.go      that of older copies of disks, and of nodes that come late and know more
//	node_test.go        a machine with its disk, through all lives of the process on it
//	net_test.go, links_test.go, conn_test.go    what nodes and clients say to each other
//	checks_test.go      what must hold, with acks_test.go, votes_test.go and state_test.go
//
// testdata/planted has bugs that the random tests have to find (.ci/planted).
package sim
