package supervisor

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/go-kit/log"
	"github.com/go-kit/log/level"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"troupe/actors"
	"troupe/actors/cluster"
)

// adminOptions is what the admin listeners show.
type adminOptions struct {
	Gatherer prometheus.Gatherer
	Alive    func() error // why the node can't go on
	Ready    func() error // why it does not serve clients
	Tree     func() []*actors.Info
	Operator *cluster.Operator // for partitions that have lost their majority
	Hosts    []string          // admin.hosts
	Logger   log.Logger
}

// admin are the listeners of people and machines who watch a node. Both answer HTTP:
//
//	/metrics      Prometheus' text format
//	/healthz      200 while the process can go on, else 503 with the reason
//	/readyz       200 while clients are served, else 503 with the reason
//	/tree         the actors as JSON (actors.Info), with restarts and last failures
//
// Nobody logs in at the port (admin.address): who is answered there is for gate to say. What changes something, or
// costs much, is only at the socket in the data folder (admin_socket.go).
type admin struct {
	o       adminOptions
	servers []*http.Server
}

// watching are the routes that both listeners have.
func (o *adminOptions) watching() *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(o.Gatherer, promhttp.HandlerOpts{
		ErrorHandling: promhttp.ContinueOnError, // one metric that can't be had shall not hide the others
		ErrorLog:      metricsLogger{o.Logger},
	}))
	mux.HandleFunc("GET /healthz", state(o.Alive))
	mux.HandleFunc("GET /readyz", state(o.Ready))
	mux.HandleFunc("GET /tree", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(o.Tree()); err != nil {
			level.Debug(o.Logger).Log("msg", "the tree was not sent", "err", err)
		}
	})
	return mux
}

// portHeaderBytesMax bounds what is parsed before the gate is asked. Tiny headers take twenty times their size.
const portHeaderBytesMax = 16 << 10

// servePort serves the port until Close.
func (a *admin) servePort(l net.Listener) {
	a.serve(l, newGate(l.Addr(), a.o.Hosts).guard(a.o.watching()), portHeaderBytesMax)
}

// serve serves a listener until Close.
func (a *admin) serve(l net.Listener, handler http.Handler, headerBytesMax int) {
	server := &http.Server{
		Handler: handler, ReadHeaderTimeout: 10 * time.Second, MaxHeaderBytes: headerBytesMax,
		ConnState: (&crowd{}).changed,
	}
	a.servers = append(a.servers, server)
	go func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			level.Error(a.o.Logger).Log("msg", "an admin listener has ended", "address", l.Addr(), "err", err)
		}
	}()
}

// crowdMax is how many connections an admin listener has at once.
const crowdMax = 100

// A crowd is the connections of a listener at which nobody logs in, oldest first. Where there are too many, the oldest
// is closed: a stranger who opens many takes no files from the store, and keeps nobody from asking how the node is.
type crowd struct {
	mu    sync.Mutex
	conns []net.Conn
}

// changed is http.Server.ConnState.
func (c *crowd) changed(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch state {
	case http.StateNew:
		if len(c.conns) == crowdMax {
			c.conns[0].Close()
			c.conns = slices.Delete(c.conns, 0, 1)
		}
		c.conns = append(c.conns, conn)
	case http.StateClosed:
		c.conns = slices.DeleteFunc(c.conns, func(other net.Conn) bool { return other == conn })
	}
}

// metricsLogger logs what metrics can't be had.
type metricsLogger struct{ log.Logger }

// Println logs one line.
func (l metricsLogger) Println(v ...any) {
	level.Error(l).Log("msg", "some metrics can't be had", "err", fmt.Sprint(v...))
}

func state(check func() error) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := check(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write([]byte("ok\n")) // who has gone does not hear it
	}
}

// Close ends the listeners and what is being served.
func (a *admin) Close() {
	for _, server := range a.servers {
		_ = server.Close()
	}
}
