package gateway

import (
	"context"
	"slices"
	"testing"

	"skein/flightproto/pb"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/gatewaytest"
	"skein/sqlstate"
)

// A query is cancelled while its workers take its fragments, one of them for ever: all
// of them are told, and nothing stays reserved.
func TestCancelWhileFragmentsAreStarted(t *testing.T) {
	for kind, query := range fakeQueries {
		t.Run(kind, func(t *testing.T) {
			f := newFixture(t, 3, nil)
			f.Eventually("all workers are heard of", f.knows) // so that each gets a fragment
			starting := make(chan string, 3*len(f.Workers))
			for i, w := range f.Workers {
				w.OnStart = func(ctx context.Context, r *pb.StartRequest) error {
					starting <- r.GetQueryId()
					if i == 0 {
						<-ctx.Done()
					}
					return nil // it may have them when nobody waits for its answer any more
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			done := make(chan error, 1)
			go func() {
				_, err := f.ids(ctx, query)
				done <- err
			}()
			var id string
			for range f.Workers {
				id = <-starting
			}
			cancel()
			if err := <-done; sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
				t.Errorf("the query ended with %v", err)
			}
			f.Eventually("all workers are told", func() bool {
				return !slices.ContainsFunc(f.Workers, func(w *gatewaytest.Worker) bool {
					return !w.Cancelled(id)
				})
			})
			f.Eventually("nothing is reserved", func() bool { return f.gateway.ledger.Stats().Held == admission.Cost{} })
		})
	}
}
