package adbc

import (
	"strings"
	"testing"

	"skein/e2e/adbc/internal/driver"
	"skein/e2e/internal/harness"
)

// The query runs for minutes unless it is cancelled.
func TestWorkersAreIdleAfterACancel(t *testing.T) {
	c := harness.StartCluster(t, "--query-memory", "64MiB")
	own, ctx := harness.Dial(t, c.Flight), harness.Context(t)
	harness.Until(t, own, "SELECT count(*) FROM skein.nodes WHERE state = 'active' AND reachable", "3")
	harness.MustCreate(t, own, "CREATE TABLE a (id BIGINT PRIMARY KEY, g INTEGER, v TEXT) WITH (tablets = 6, replicas = 1)")
	harness.MustExec(t, own, "INSERT INTO a SELECT n, n % 40, 'value ' || n FROM generate_series(1, 320000) s(n)")
	workers := harness.Watch(t, c)
	workers.Await(ctx, "getting idle", harness.AllIdle)

	s := statement(t, connectADBC(t, c.Flight), "SELECT count(*) FROM a x JOIN a y ON x.g = y.g AND x.v || y.v < 'w'")
	result := make(chan string, 1)
	go func() { result <- execute(ctx, s) }()
	workers.Await(ctx, "starting", func(busy, _ int, memory int64) bool { return busy > 1 && memory > 1<<20 })
	harness.NoError(t, s.(*driver.Statement).Cancel())
	workers.Await(ctx, "ending", harness.AllIdle)
	harness.NoError(t, harness.ContainsAll(strings.ToLower(<-result), "cancel"))
}
