package gateway

import (
	"context"
	"sync"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/gatewaytest"
	"skein/internal/base/compat"
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/sqlstate"
)

// newCoveredFixture returns three workers, each of which can read all tablets.
func newCoveredFixture(t *testing.T) *fixture {
	usual := threshold.RidingBytes
	threshold.RidingBytes = threshold.Size{} // A fake worker needs a start request of its own.
	t.Cleanup(func() { threshold.RidingBytes = usual })
	workers := gatewaytest.NewCluster(t, 3)
	meta := workers.Metadata.Load()
	meta.Compatibility = compat.Cluster{Active: compat.Version, Required: compat.Version}
	for _, w := range workers.Workers {
		w.OnReport = func(status *flightproto.WorkerStatus) {
			led := status.Tablets[0]
			status.Tablets, status.Clock = nil, 1<<50 // long after the last commit
			for _, tablet := range meta.Tables[0].Tablets {
				led.Tablet, led.Leader = tablet.ID, tablet.Replicas[0].Node
				status.Tablets = append(status.Tablets, led)
			}
		}
	}
	f := newFixtureOn(t, workers, func(cfg *Config) { cfg.rules = rules.Switches{} })
	f.Eventually("all replicas are readable", func() bool {
		return len(f.gateway.cluster.Workers().Readers(f.gateway.cluster.Current(), 1)) == 3
	})
	// A fake worker stores no sessions, so the client must keep no cookie.
	if err := f.client.Close(); err != nil {
		t.Fatal(err)
	}
	var err error
	if f.client, err = flightsql.NewClient(f.address, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials())); err != nil {
		t.Fatal(err)
	}
	return f
}

func TestQueryThatOutgrowsItsCoverRunsOnAllWorkers(t *testing.T) {
	for name, c := range map[string]struct {
		code     sqlstate.Code
		failures int // attempts that end with that error
		attempts int
		workers  int // that deliver the rows; 0 if the query fails
	}{
		"within the limit":        {sqlstate.OutOfMemory, 0, 1, 1},
		"out of memory":           {sqlstate.OutOfMemory, 1, 2, 3},
		"out of spill space":      {sqlstate.DiskFull, 1, 2, 3},
		"too large for all three": {sqlstate.OutOfMemory, 2, 2, 0},
		"another error":           {sqlstate.DivisionByZero, 1, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newCoveredFixture(t)
			var mu sync.Mutex
			attempts := map[string]bool{}
			for _, w := range f.Workers {
				w.OnStart = func(_ context.Context, r *pb.StartRequest) error {
					mu.Lock()
					defer mu.Unlock()
					attempts[r.GetQueryId()] = true
					if len(attempts) <= c.failures {
						return sqlstate.New(c.code, "the fragment has failed")
					}
					return nil
				}
			}
			ids, err := f.ids(t.Context(), "SELECT id FROM t")
			if c.workers == 0 && sqlstate.CodeOf(err) != c.code || c.workers > 0 && (err != nil || len(ids) != 3*gatewaytest.TabletRows) {
				t.Errorf("%d rows, error %v", len(ids), err)
			}
			mu.Lock()
			defer mu.Unlock()
			if started := len(f.Starts()); len(attempts) != c.attempts || started != c.workers {
				t.Errorf("%d attempts and %d workers, want %d and %d", len(attempts), started, c.attempts, c.workers)
			}
		})
	}
}
