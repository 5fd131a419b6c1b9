package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"github.com/go-kit/log"
	"github.com/go-kit/log/level"

	"troupe/actors/cluster"
)

// serveRecovery adds what is for partitions that have lost their majority:
//
//	GET  /partitions/lost                                those with a replica here, as JSON ([]cluster.LostPartition)
//	POST /partitions/recover?partition=NAME…|all=true    gives the others up (Recovery); what only they had is gone
func serveRecovery(
	mux *http.ServeMux, logger log.Logger, lost func(context.Context) ([]*cluster.LostPartition, error),
	giveUp func(ctx context.Context, names []string, all bool) (*cluster.Recovery, error),
) {
	answer := func(w http.ResponseWriter, value any, err error) {
		switch {
		case errors.Is(err, cluster.ErrNoneNamed):
			http.Error(w, err.Error(), http.StatusBadRequest)
		case err != nil:
			http.Error(w, err.Error(), http.StatusConflict)
		default:
			w.Header().Set("Content-Type", "application/json")
			if err := json.NewEncoder(w).Encode(value); err != nil {
				level.Debug(logger).Log("msg", "an answer was not sent", "err", err)
			}
		}
	}
	mux.HandleFunc("GET /partitions/lost", func(w http.ResponseWriter, q *http.Request) {
		all, err := lost(q.Context())
		answer(w, append([]*cluster.LostPartition{}, all...), err)
	})
	mux.HandleFunc("POST /partitions/recover", func(w http.ResponseWriter, q *http.Request) {
		// The caller may be gone before it is done, and it is done all the same.
		done, err := giveUp(context.WithoutCancel(q.Context()), q.URL.Query()["partition"],
			q.URL.Query().Get("all") == "true")
		answer(w, done, err)
	})
}
