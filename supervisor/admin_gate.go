package supervisor

import (
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
)

// gate decides who is answered at a node's admin port, where nobody logs in.
//
// A browser lets a web page read from its own origin, which is a name and not a machine. The page's owner can point
// that name at 127.0.0.1 a moment later, and the page reads, and posts to, whatever listens there (DNS rebinding). The
// request has the name as its Host. So the gate lets in only hosts that a stranger can't point anywhere: IP addresses,
// this machine's names, and admin.hosts. Vite and others decide alike (server.allowedHosts; GHSA-vg6x-rcgg-rjx6). A
// page also sends requests whose answers it can't read, such as for an image; browsers mark these (Sec-Fetch-Site, W3C
// Fetch Metadata).
type gate struct {
	local bool // only this machine reaches the port
	names []string
}

// newGate is the gate of a port, with the hosts of admin.hosts.
func newGate(port net.Addr, hosts []string) gate {
	names := append([]string{"localhost"}, hosts...)
	if name, err := os.Hostname(); err == nil {
		names = append(names, name)
	}
	at, ok := port.(*net.TCPAddr)
	return gate{local: ok && at.IP.IsLoopback(), names: names}
}

// openToAll are for machines that watch this one, by whatever name.
var openToAll = []string{"/metrics", "/healthz", "/readyz"}

// refusal is the answer to a request that the port does not serve, with its status; 0 where it does.
func (g gate) refusal(path, host, fetchSite string) (status int, words string) {
	host = (&url.URL{Host: host}).Hostname()
	isHost := func(name string) bool { return strings.EqualFold(name, host) }
	switch {
	case slices.Contains(openToAll, path):
		return 0, ""
	case !g.local:
		return http.StatusForbidden, "other machines reach this address, and nobody logs in: it serves " +
			strings.Join(openToAll, ", ") + "; ask for all else on the node's machine, as 'troupe tree --data DIR' does"
	case fetchSite == "cross-site":
		return http.StatusForbidden, "this is not for the pages of other sites"
	case net.ParseIP(host) == nil && !slices.ContainsFunc(g.names, isHost):
		return http.StatusMisdirectedRequest, "the host " + host + " may be anybody's: ask by an IP address, or " +
			"start the node with the name in admin.hosts"
	}
	return 0, ""
}

// guard passes on the requests that the port serves.
func (g gate) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if status, words := g.refusal(q.URL.Path, q.Host, q.Header.Get("Sec-Fetch-Site")); status != 0 {
			http.Error(w, words, status)
			return
		}
		next.ServeHTTP(w, q)
	})
}
