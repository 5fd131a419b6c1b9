package supervisor

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"path/filepath"
	"time"

	"github.com/go-kit/log/level"
)

// A node's socket is DATA/admin/socket. The owner of the data folder can read and delete all records anyway, and so may
// do here what changes something or costs much; no web page and no other machine can. Beside what the port has (admin)
// it answers:
//
//	/partitions/… those that have lost their majority (admin_recover.go)
//	/debug/pprof  Go's profiles, of a minute at most

// profileWithin is how long a profile may take: the node works for it all the while.
const profileWithin = time.Minute

// serveSocket serves the socket of a data folder until Close. Not every file system can have one; clients are served
// all the same.
func (a *admin) serveSocket(dataDir string) {
	l, err := listenIn(dataDir)
	if err != nil {
		level.Warn(a.o.Logger).Log("msg", "the data folder can't have an admin socket: no partition can be recovered "+
			"on this node, and it can't be profiled", "err", err)
		return
	}
	mux := a.o.watching()
	serveRecovery(mux, a.o.Logger, a.o.Operator.Lost, a.o.Operator.Recover)
	mux.Handle("/debug/pprof/", endWithin(profileWithin, profiles()))
	a.serve(l, mux, http.DefaultMaxHeaderBytes) // a recovery may name thousands of partitions
}

func profiles() http.Handler {
	mux := http.NewServeMux()
	for path, profile := range map[string]http.HandlerFunc{
		"": pprof.Index, "cmdline": pprof.Cmdline, "profile": pprof.Profile, "symbol": pprof.Symbol,
		"trace": pprof.Trace,
	} {
		mux.HandleFunc("/debug/pprof/"+path, profile)
	}
	return mux
}

// endWithin ends the context of a request after a while. A profile of the CPU and a trace end with it, and are sent. Of
// the others, those that compare two moments (?seconds=) are refused then.
func endWithin(within time.Duration, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		ctx, cancel := context.WithTimeout(q.Context(), within)
		defer cancel()
		next.ServeHTTP(w, q.WithContext(ctx))
	})
}

// listenIn opens the socket of a data folder that this process has locked: a socket that is there is what an earlier
// one has left. All else that the folder may have had before it was a node's stays. The socket's own folder is closed
// to others before there is a socket, which can't have its mode from the beginning.
func listenIn(dataDir string) (l net.Listener, err error) {
	path := socketOf(dataDir)
	own := filepath.Dir(path)
	for _, left := range []string{path, own} {
		if err := os.Remove(left); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	if err := os.Mkdir(own, 0o700); err != nil {
		return nil, err
	}
	err = atShortPath(path, func(at string) (err error) {
		if l, err = net.Listen("unix", at); err == nil && at != path {
			l.(*net.UnixListener).SetUnlinkOnClose(false) // the link is gone by then, or is somebody else's
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// DialAdmin connects to the admin socket of the node that runs with a data folder. It answers HTTP.
func DialAdmin(ctx context.Context, dataDir string) (conn net.Conn, err error) {
	dataDir, err = filepath.Abs(dataDir)
	if err != nil {
		return nil, err
	}
	err = atShortPath(socketOf(dataDir), func(path string) (err error) {
		conn, err = (&net.Dialer{}).DialContext(ctx, "unix", path)
		return err
	})
	return conn, err
}

func socketOf(dataDir string) string { return filepath.Join(dataDir, "admin", "socket") }

// socketPathMax is how long the path of a socket may be with the zero at its end: 104 bytes on macOS and the BSDs
// (unix(4)), 108 on Linux (unix(7)).
const socketPathMax = 104

// atShortPath calls do with the path of a socket, or with one that leads there by a link in the temporary folder where
// it is too long: the limit is for the path that is handed over, not for where it leads.
func atShortPath(path string, do func(path string) error) error {
	if len(path) < socketPathMax {
		return do(path)
	}
	dir, err := os.MkdirTemp("", "troupe")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	link := filepath.Join(dir, "admin")
	if err := os.Symlink(filepath.Dir(path), link); err != nil {
		return err
	}
	return do(filepath.Join(link, filepath.Base(path)))
}
