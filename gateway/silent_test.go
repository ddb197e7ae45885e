package gateway

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/gateway/internal/admission"
	"skein/gateway/internal/gatewaytest"
)

// A worker hangs when it has taken fragments: it tells no status and sends no rows,
// though its connection looks alive. Once it has not been heard of for its lease the
// fragments are given up. The query is answered by the others, also where its
// client has rows already, and nothing stays reserved.
func TestFragmentsOnHungWorkersAreGivenUp(t *testing.T) {
	t.Parallel()
	const lease = time.Second
	for _, kind := range []string{"merged", "forwarded"} {
		t.Run(kind, func(t *testing.T) {
			f := newFixture(t, 3, func(c *Config) { c.WorkerLease = lease })
			f.Eventually("all workers are heard of", f.knows)
			awake := make(chan struct{})
			defer close(awake)
			var hangs atomic.Bool
			f.Workers[0].BeforeStatus(func(ctx context.Context) error {
				if hangs.Load() {
					<-ctx.Done()
				}
				return ctx.Err()
			})
			f.Workers[0].OnGet = func(catalog.TabletID, string) (int, error) {
				hangs.Store(true)
				<-awake
				return 0, gatewaytest.ErrWorkerLost
			}
			type answer struct {
				ids []int64
				err error
			}
			began, done := time.Now(), make(chan answer, 1)
			go func() {
				ids, err := f.ids(t.Context(), fakeQueries[kind])
				done <- answer{ids, err}
			}()
			f.Eventually("a worker hangs and the others have answered", func() bool { return hangs.Load() && f.Delivered() == 2 })
			g := f.gateway
			if held := g.ledger.Stats().Held.Fragments; held != 3 {
				t.Errorf("%d fragments are reserved while 3 run", held)
			}
			var got answer
			f.Eventually("the query ends", func() bool {
				g.cluster.Monitor.RequestStatus()
				select {
				case got = <-done:
					return true
				default:
					return false
				}
			})
			if took := time.Since(began); took < lease {
				t.Errorf("the worker was given up after %s", took)
			}
			slices.Sort(got.ids)
			if got.err != nil || !slices.Equal(got.ids, wantIDs(1, 2, 3)) {
				t.Errorf("%d ids, error %v", len(got.ids), got.err)
			}
			f.Eventually("nothing is reserved", func() bool { return g.ledger.Stats().Held == admission.Cost{} })
			f.MustEndAll()
		})
	}
}

// Of two workers that say that they lead a tablet the one heard of last is right.
func TestLeadersAreTheNewest(t *testing.T) {
	f := newFixture(t, 3, nil)
	f.Eventually("all workers are heard of", f.knows)
	f.Workers[0].BeforeStatus(func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	})
	f.ChangeTable(func(table *catalog.Table) {
		table.Tablets[0].Replicas = []catalog.Replica{table.Tablets[0].Replicas[1], table.Tablets[0].Replicas[0]}
	})
	d := f.gateway.cluster
	d.Monitor.RequestStatus()
	f.Eventually("the worker leads that said so last", func() bool { return d.Current().Leader(1) == 2 })
	if _, err := f.ids(t.Context(), fakeQueries["merged"]); err != nil {
		t.Error(err)
	}
}
