package supervisor

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
)

// Who is answered at the admin port, and with which status who is not.
func TestGate(t *testing.T) {
	machine, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	const loopback, lan = "127.0.0.1", "10.0.0.1"
	for _, c := range []struct {
		port, path, host, fetchSite string
		status                      int
	}{
		{loopback, "/tree", "127.0.0.1:9644", "", 0},
		{loopback, "/tree", "[::1]:9644", "", 0},
		{loopback, "/tree", "[::1]", "", 0},
		{loopback, "/tree", "LocalHost:9644", "none", 0},
		{loopback, "/tree", "localhost", "same-origin", 0},
		{loopback, "/tree", machine + ":9644", "", 0},
		{loopback, "/tree", "Console.example:443", "", 0},
		{loopback, "/tree", "console.example.evil.example", "", http.StatusMisdirectedRequest},
		{loopback, "/tree", "evil.example:9644", "same-origin", http.StatusMisdirectedRequest},
		{loopback, "/tree", "localhost.evil.example", "", http.StatusMisdirectedRequest},
		{loopback, "/tree", "127.0.0.1.evil.example", "", http.StatusMisdirectedRequest},
		{loopback, "/tree", "", "", http.StatusMisdirectedRequest},
		{loopback, "/tree", "localhost:9644", "cross-site", http.StatusForbidden},
		{loopback, "/nothing", "evil.example", "", http.StatusMisdirectedRequest},
		{loopback, "/metrics/", "evil.example", "", http.StatusMisdirectedRequest},
		{loopback, "/metrics", "evil.example", "cross-site", 0},
		{loopback, "/healthz", "evil.example", "", 0},
		{loopback, "/readyz", "", "", 0},
		{lan, "/readyz", "node-1.example", "", 0},
		{lan, "/tree", "localhost:9644", "", http.StatusForbidden},
		{"0.0.0.0", "/tree", "localhost:9644", "", http.StatusForbidden},
		{"::", "/metrics", "10.0.0.1:9644", "", 0},
	} {
		g := newGate(&net.TCPAddr{IP: net.ParseIP(c.port)}, []string{"console.example"})
		status, words := g.refusal(c.path, c.host, c.fetchSite)
		if status != c.status || (words == "") != (status == 0) {
			t.Errorf("%+v: %d %s", c, status, words)
		}
	}
}

// A profile ends when its time is up, however long it was asked to be, and is there.
func TestProfilesEnd(t *testing.T) {
	for _, path := range []string{"/debug/pprof/profile", "/debug/pprof/trace"} {
		a := httptest.NewRecorder()
		endWithin(time.Millisecond, profiles()).ServeHTTP(a,
			httptest.NewRequest(http.MethodGet, path+"?seconds=100000", nil))
		if a.Code != http.StatusOK || a.Body.Len() == 0 {
			t.Errorf("%s: %d %s", path, a.Code, a.Body)
		}
	}
}

// Headers are parsed before the gate is asked, so the port takes few.
func TestPortRefusesLargeHeaders(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a := &admin{}
	a.servePort(l)
	defer a.servers[0].Close()
	answer, err := http.Get("http://" + l.Addr().String() + "/" + strings.Repeat("x", 30_000))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("the port answers %s", answer.Status)
	}
}
