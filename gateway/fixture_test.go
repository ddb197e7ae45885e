package gateway

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/gatewaytest"
	"skein/internal/base/rules"
)

// fixture is a gateway over fake workers, with a Flight SQL client.
type fixture struct {
	*gatewaytest.Cluster
	t       *testing.T
	gateway *Server
	address string // of the gateway
	client  *flightsql.Client
}

// planByTablet gives each tablet its own fragment, so that a test can fail the scan of one tablet.
var planByTablet = rules.Switches{}.Without(rules.WorkerFragments)

func newFixture(t *testing.T, workers int, configure func(*Config)) *fixture {
	t.Helper()
	return newFixtureOn(t, gatewaytest.NewCluster(t, workers), configure)
}

func newFixtureOn(t *testing.T, workers *gatewaytest.Cluster, configure func(*Config)) *fixture {
	t.Helper()
	f := &fixture{Cluster: workers, t: t}
	cfg := Config{Workers: f.Addresses(), Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), SpillDir: t.TempDir(), rules: planByTablet}
	if configure != nil {
		configure(&cfg)
	}
	g, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	f.gateway = g
	l := gatewaytest.Listen(t)
	f.address = l.Addr().String()
	server := grpc.NewServer(ServerOptions()...)
	g.Register(server)
	var wg sync.WaitGroup
	wg.Go(func() { _ = server.Serve(l) })
	if f.client, err = flightsql.NewClient(l.Addr().String(), nil, []flight.ClientMiddleware{flight.NewClientCookieMiddleware()}, grpc.WithTransportCredentials(insecure.NewCredentials())); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.client.Close(); err != nil {
			t.Error(err)
		}
		server.Stop()
		wg.Wait()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := g.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	f.Eventually("the gateway knows the workers", func() bool { return g.Ready() == nil })
	return f
}

// knows reports whether the gateway knows leaders and sizes of all tablets.
func (f *fixture) knows() bool {
	snap := f.gateway.cluster.Current()
	return snap.Leader(1) != 0 && snap.Leader(2) != 0 && snap.Leader(3) != 0 && snap.TableSize(7).Rows == 3*gatewaytest.TabletRows
}

// set changes a setting of the client's session.
func (f *fixture) set(name, value string) {
	f.t.Helper()
	// Of a call that is no stream the library's middleware always keeps the cookie.
	if _, err := f.client.Execute(f.t.Context(), "SELECT 1"); err != nil {
		f.t.Fatal(err)
	}
	if _, err := f.client.ExecuteUpdate(f.t.Context(), "SET "+name+" = '"+value+"'"); err != nil {
		f.t.Fatal(err)
	}
}

// ids runs a query of one BIGINT column.
func (f *fixture) ids(ctx context.Context, query string) ([]int64, error) {
	info, err := f.client.Execute(ctx, query)
	if err != nil {
		return nil, flightproto.FromStatus(err)
	}
	r, err := f.client.DoGet(ctx, info.Endpoint[0].Ticket)
	if err != nil {
		return nil, flightproto.FromStatus(err)
	}
	defer r.Release()
	var out []int64
	for r.Next() {
		out = append(out, r.RecordBatch().Column(0).(*array.Int64).Int64Values()...)
	}
	return out, flightproto.FromStatus(r.Err())
}

// wantIDs are all ids of some tablets, in order.
func wantIDs(tablets ...catalog.TabletID) []int64 {
	var out []int64
	for _, tablet := range tablets {
		for i := range int64(gatewaytest.TabletRows) {
			out = append(out, int64(tablet)*gatewaytest.TabletRows+i)
		}
	}
	slices.Sort(out)
	return out
}

// fakeQueries gather what the workers send, encoded as it comes and in order.
var fakeQueries = map[string]string{"forwarded": "SELECT id FROM t", "merged": "SELECT id FROM t ORDER BY id"}
