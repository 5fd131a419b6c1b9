// Package supervisor puts a node together: settings, the store, the links with other nodes and their certificates, the
// tree of actors (actors/cluster), the listeners, the metrics and the admin port.
//
// A reader who is new here begins with 'Follow one record' (record.go).
//
// The admin port (admin.go) has no login. It serves health and metrics to everybody. It serves the tree of actors only
// where it listens on the loopback, and not to the web pages of other sites (admin_gate.go). Recovery and profiles are
// only at the Unix socket in the data folder (admin_socket.go).
//
// A listener for clients beyond the loopback needs listener.insecure. A link beyond it needs a secret, certificates or
// link.insecure. Each start warns of what is open (load.go). The data folder is made with mode 0700; a folder that
// other users can enter is a warning (public.go).
//
// # Start, end and failures
//
// Start makes sure that the node's ports are free (ports.go), and reads its certificates, before it touches the data
// folder. It makes sure that the disk is mounted, too, where /etc/fstab tells (mounted.go): the folder would be a new
// one, or have what was there before the disk. It builds the tree, and returns when the node serves; Drain ends it in
// order. Settings are read by LoadSettings; actors/cluster turns them into the plain options of the packages below.
//
// An actor that fails is restarted alone. These end the node: a store whose disk fails, a memory that is lost, an actor
// past its budget without which the node is of no use, the end of the tree's top, a cluster that refuses the node for
// good, seeds or a cluster that are not its data folder's, and at its start a listener that can't be opened. Nothing is
// answered from then on, and Err says why.
//
// The package imports everything below it. The Go API that is promised to stay is LoadSettings, Options, Start, Node
// and ErrStoreDead.
package supervisor
