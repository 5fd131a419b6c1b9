package supervisor_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/supervisor"
	"troupe/supervisor/troupetest"
)

// asked sends a request with a Host, empty for that of the URL, and returns what comes back.
func asked(t *testing.T, c *http.Client, method, url, host string) (status int, body string) {
	t.Helper()
	q, err := http.NewRequestWithContext(testContext(t), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Host = host
	a, err := c.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	b, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	return a.StatusCode, string(b)
}

// atSocket is a client of the node that runs with a data folder.
func atSocket(t *testing.T, dir string) *http.Client {
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return supervisor.DialAdmin(ctx, dir)
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// The admin port shows what there is to watch, and changes nothing. A page whose name means 127.0.0.1 gets no more than
// machines that watch this one do, and so does another machine.
func TestAdminPort(t *testing.T) {
	n := troupetest.Start(t, "admin.hosts=troupe.example")
	c := client(t, n, kgo.AllowAutoTopicCreation(), byHand())
	publish(t, c, "orders", 1, 0, 10)
	port := "http://" + n.AdminAddr()
	for path, wants := range map[string][]string{
		"/healthz": {"ok"}, "/readyz": {"ok"},
		"/metrics": {
			`troupe_requests_total{api="Produce",error="NONE"}`, "troupe_request_seconds_bucket",
			"troupe_fsync_seconds_count", "troupe_partitions 2", "troupe_sessions ",
		},
		"/tree": {
			`"kind":"directory"`, `orders-0`, `__cluster_metadata-0:1/coordinator/controller`, `"kind":"session"`,
		},
	} {
		status, body := asked(t, http.DefaultClient, http.MethodGet, port+path, "")
		for _, want := range wants {
			if status != http.StatusOK || !strings.Contains(body, want) {
				t.Errorf("%s lacks %s: %d %s", path, want, status, body)
			}
		}
		want := http.StatusOK
		if path == "/tree" {
			want = http.StatusMisdirectedRequest
		}
		if status, body := asked(t, http.DefaultClient, http.MethodGet, port+path, "evil.example:9644"); status !=
			want {
			t.Errorf("a page asks for %s: %d %s", path, status, body)
		}
	}
	if status, body := asked(t, http.DefaultClient, http.MethodGet, port+"/tree", "troupe.example:9644"); status !=
		http.StatusOK {
		t.Errorf("a host of admin.hosts: %d %s", status, body)
	}
	for path, method := range map[string]string{
		"/partitions/recover?all=true": http.MethodPost, "/partitions/lost": http.MethodGet,
		"/debug/pprof/profile?seconds=1": http.MethodGet,
	} {
		if status, body := asked(t, http.DefaultClient, method, port+path, ""); status != http.StatusNotFound {
			t.Errorf("%s: %d %s", path, status, body)
		}
	}

	n = troupetest.Start(t, "admin.address=0.0.0.0:0")
	_, number, err := net.SplitHostPort(n.AdminAddr())
	if err != nil {
		t.Fatal(err)
	}
	port = "http://127.0.0.1:" + number
	for path, want := range map[string]int{
		"/metrics": http.StatusOK, "/readyz": http.StatusOK, "/tree": http.StatusForbidden,
	} {
		if status, body := asked(t, http.DefaultClient, http.MethodGet, port+path, ""); status != want {
			t.Errorf("open to other machines, %s: %d %s", path, status, body)
		}
	}
}

// The socket in the data folder is for the folder's owner, and does all that there is to do. It is there after a crash,
// which leaves one behind, and in a folder whose path is longer than a socket's may be.
func TestAdminSocket(t *testing.T) {
	for _, name := range []string{"data", strings.Repeat("long", 30)} {
		dir := filepath.Join(t.TempDir(), name)
		troupetest.Stop(t, troupetest.Start(t, "data.dir="+dir))
		socket := filepath.Join(dir, "admin", "socket")
		if err := os.WriteFile(socket+".left", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(socket+".left", socket); err != nil { // as of a process that was killed
			t.Fatal(err)
		}
		n := troupetest.Start(t, "data.dir="+dir)
		if at, err := os.Stat(socket); err != nil || at.Mode() != os.ModeSocket|0o600 {
			t.Errorf("the socket is %v, %v", at.Mode(), err)
		}
		if at, err := os.Stat(filepath.Dir(socket)); err != nil || at.Mode() != os.ModeDir|0o700 {
			t.Errorf("its folder is %v, %v", at.Mode(), err)
		}
		publish(t, client(t, n, kgo.AllowAutoTopicCreation(), byHand()), "orders", 1, 0, 10)
		c := atSocket(t, dir)
		for _, q := range []struct {
			method, path string
			status       int
			want         string
		}{
			{http.MethodGet, "/readyz", http.StatusOK, "ok"},
			{http.MethodGet, "/tree", http.StatusOK, `"kind":"directory"`},
			{http.MethodGet, "/partitions/lost", http.StatusOK, "[]\n"},
			{http.MethodPost, "/partitions/recover", http.StatusBadRequest, "no partition is named"},
			{
				http.MethodPost, "/partitions/recover?all=true", http.StatusOK,
				`{"recovered":[],"failed":[],"lost_nodes":[],"only_lost":[]}`,
			},
			{
				http.MethodPost, "/partitions/recover?partition=orders-0&partition=none-1", http.StatusOK,
				`"failed":[{"partition":"orders-0","reason":"it is not lost, has no replica on this node, ` +
					`or is no topic or partition, such as orders or orders-0"},` +
					`{"partition":"none-1",`,
			},
			{http.MethodGet, "/debug/pprof/goroutine?debug=1", http.StatusOK, "goroutine profile: total "},
		} {
			status, body := asked(t, c, q.method, "http://node"+q.path, "")
			if status != q.status || !strings.Contains(body, q.want) {
				t.Errorf("%s: %d %s", q.path, status, body)
			}
		}
		troupetest.Stop(t, n)
		if conn, err := supervisor.DialAdmin(testContext(t), dir); err == nil {
			conn.Close()
			t.Error("somebody answers once the node has ended")
		}
	}
}

// What somebody else has in the data folder stays as it is, also where a node wants to have its socket.
func TestAdminSocketRemovesNothing(t *testing.T) {
	dir := t.TempDir()
	theirs := filepath.Join(dir, "admin", "views.py")
	if err := os.Mkdir(filepath.Dir(theirs), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(theirs, []byte("theirs"), 0o644); err != nil {
		t.Fatal(err)
	}
	troupetest.Start(t, "data.dir="+dir)
	if b, err := os.ReadFile(theirs); err != nil || string(b) != "theirs" {
		t.Errorf("the file holds %q, %v", b, err)
	}
}
