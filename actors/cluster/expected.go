package cluster

import (
	"crypto/x509"
	"fmt"
	"net"
	"slices"

	"troupe/actors/link"
	"troupe/partition/config"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// ExpectsHost returns nil for a host at which there may be a node, where nodes have certificates: that of a seed, that
// of a registered node, and those that are allowed.
func ExpectsHost(s *config.Settings, image *metadata.Image, host string) error {
	names := s.List("link.tls.allowed.names")
	links := s.List("seeds")
	for _, b := range image.Brokers() {
		links = append(links, b.Link)
	}
	for _, address := range links {
		if host, _, err := net.SplitHostPort(address); err == nil {
			names = append(names, host)
		}
	}
	expected := &x509.Certificate{} // hosts are compared with these names as with those in a certificate
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			expected.IPAddresses = append(expected.IPAddresses, ip)
		} else {
			expected.DNSNames = append(expected.DNSNames, name)
		}
	}
	if expected.VerifyHostname(host) == nil {
		return nil
	}
	return fmt.Errorf("nobody expects a node at %s: it is the host of no seed and of no registered node; "+
		"if it is yours, start the other nodes with --set link.tls.allowed.names=%s", host, host)
}

// isStranger tells whether a node that was met is no seed, and not registered at its address. Nobody is a stranger as
// long as the image lacks even the own node: it may lack others as well. Anybody can greet with a seed's address: where
// another node was met there before (nil for none), this one is not the seed.
func isStranger(seeds []string, image *metadata.Image, own kafka.BrokerID, m, before *link.Met) bool {
	isAnother := before != nil && before.Hello.Node != 0 && before.Hello.Node != m.Hello.Node
	b := image.Broker(m.Hello.Node)
	isRegistered := b != nil && b.Link == m.Hello.Address
	return image.Broker(own) != nil && !isRegistered && (isAnother || !slices.Contains(seeds, m.Address))
}
