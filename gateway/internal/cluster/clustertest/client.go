package clustertest

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"skein/flightproto"
	"skein/gateway/auth"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/gatewaytest"
)

// Connect returns a client that knows the metadata of fake workers. Now is its
// Config.Now. The client is closed when the test ends.
func Connect(t *testing.T, f *gatewaytest.Cluster, now func() time.Time) *cluster.Client {
	t.Helper()
	pool := flightproto.NewPool()
	c := cluster.New(cluster.Config{
		Seeds: f.Addresses(), Pool: pool, WorkerLease: time.Minute, Now: now, Logger: slog.New(slog.DiscardHandler),
		Identify: func(context.Context) auth.Identity { return auth.Identity{User: "ann"} },
	})
	c.Start()
	t.Cleanup(func() {
		c.Close()
		if err := pool.Close(); err != nil {
			t.Error(err)
		}
	})
	f.Eventually("the client knows the workers", func() bool { return c.Ready() == nil })
	return c
}
