package gateway

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/gatewaytest"
	"skein/sqlstate"
)

// The first cancel that a worker gets is lost: the fragments of a query that has failed
// end all the same, long before their lease.
func TestLostCancelsAreRepeated(t *testing.T) {
	f := newFixture(t, 3, nil)
	f.Eventually("all workers are heard of", f.knows) // so that each gets a fragment
	var lost atomic.Int32
	for _, w := range f.Workers {
		var once sync.Once
		w.OnCancel = func(string) (err error) {
			once.Do(func() {
				lost.Add(1)
				err = gatewaytest.ErrWorkerLost
			})
			return err
		}
		w.OnGet = func(catalog.TabletID, string) (int, error) {
			return 0, sqlstate.New(sqlstate.InternalError, "it cannot read that")
		}
	}
	if ids, err := f.ids(t.Context(), fakeQueries["merged"]); sqlstate.CodeOf(err) != sqlstate.InternalError {
		t.Errorf("%d ids, error %v", len(ids), err)
	}
	f.MustEndAll()
	if n := lost.Load(); n != 3 {
		t.Errorf("%d cancels were lost", n)
	}
}

// A worker without room for fragments is asked again a little later, by another attempt.
func TestFullWorkersAreAskedAgain(t *testing.T) {
	for kind, query := range fakeQueries {
		t.Run(kind, func(t *testing.T) {
			f := newFixture(t, 2, nil)
			f.Eventually("all workers are heard of", f.knows) // so that each gets fragments
			var refused atomic.Bool
			f.Workers[0].OnStart = func(context.Context, *pb.StartRequest) error {
				if refused.CompareAndSwap(false, true) {
					return flightproto.WithReason(flightproto.Reservation, sqlstate.New(sqlstate.TooManyRequests, "there is no room"))
				}
				return nil
			}
			ids, err := f.ids(t.Context(), query)
			slices.Sort(ids)
			if err != nil || !slices.Equal(ids, wantIDs(1, 2, 3)) {
				t.Errorf("%d ids, error %v", len(ids), err)
			}
			if !refused.Load() {
				t.Error("the full worker was not asked")
			}
			f.MustEndAll()
		})
	}
}

// Tickets, and exchanges between workers, say which generation of a tablet the plan was
// made for, so that no worker takes another one for it.
func TestWorkersAreToldGenerations(t *testing.T) {
	f := newFixture(t, 3, nil)
	f.ChangeTable(func(table *catalog.Table) {
		for i := range table.Tablets {
			table.Tablets[i].Generation = 10 + uint64(table.Tablets[i].ID)
		}
	})
	if _, err := f.gateway.cluster.Fresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	if ids, err := f.ids(t.Context(), fakeQueries["merged"]); err != nil || len(ids) != 3*gatewaytest.TabletRows {
		t.Fatalf("%d ids, error %v", len(ids), err)
	}
	want := map[uint32]uint64{} // by fragment
	var tickets, exchanges int
	for _, r := range f.Starts() {
		for _, fragment := range r.GetFragments() {
			want[fragment.GetId()] = 10 + fragment.GetTabletId()
		}
		for _, x := range r.GetExchanges() {
			exchanges++
			if got := x.GetProducerGeneration(); got != want[x.GetProducer()] {
				t.Errorf("exchange %d is of generation %d instead of %d", x.GetId(), got, want[x.GetProducer()])
			}
		}
	}
	for _, w := range f.Workers {
		for _, ticket := range w.Pulled() {
			tickets++
			if got := ticket.GetTabletGeneration(); got != want[ticket.GetFragment()] {
				t.Errorf("the ticket for fragment %d is of generation %d instead of %d", ticket.GetFragment(), got, want[ticket.GetFragment()])
			}
		}
	}
	if tickets != 3 || exchanges != 3 {
		t.Errorf("there were %d tickets and %d exchanges", tickets, exchanges)
	}
}
