package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

const plentyOfSpace = 50 << 30

// startFakeDiskCluster starts three workers and a gateway, and returns the free bytes of each worker.
func startFakeDiskCluster(t *testing.T) (*harness.Cluster, []*atomic.Int64) {
	f := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	f.StartGateway(0)
	free := make([]*atomic.Int64, len(f.Workers))
	for i := range f.Workers {
		f.Program, free[i] = f.Control(i, harness.FreeSpace)
		free[i].Store(plentyOfSpace)
		f.StartWorker(i)
	}
	f.AwaitAll()
	return f, free
}

func TestWorkerLowOnDiskSpace(t *testing.T) {
	t.Parallel()
	f, free := startFakeDiskCluster(t)
	c := harness.Dial(t, f.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustCreate(t, c, "CREATE TABLE t (k INT PRIMARY KEY) WITH (tablets = 3, replicas = 3)")
	harness.MustCreate(t, c, "CREATE TABLE sole (k INT PRIMARY KEY) WITH (tablets = 3, replicas = 1)")
	harness.MustCreate(t, c, "CREATE TABLE keyless (n INT) WITH (replicas = 1)")
	harness.MustExec(t, c, "CALL skein.set_setting('spread_rows', '2000')")
	harness.MustExec(t, c, "INSERT INTO keyless SELECT generate_series(1, 3000)")
	harness.Until(t, c, "SELECT count(DISTINCT leader_node) FROM skein.tablets WHERE table_name = 'keyless'", "3")
	harness.MustExec(t, c, "INSERT INTO sole SELECT generate_series(1, 30)")
	metrics := func(want map[string]float64) {
		t.Helper()
		harness.Eventually(t, "the metrics", func(ctx context.Context) error {
			got, err := scrape(ctx, f.Healths[harness.Workers])
			for name, value := range want {
				if v, ok := got[name]; err == nil && (!ok || v != value) {
					return fmt.Errorf("%s is %v, want %v", name, v, value)
				}
			}
			return err
		})
	}

	// No other worker has room for the replicas, but two have room for rows.
	free[0].Store(300 << 20)
	free[1].Store(300 << 20)
	free[2].Store(200 << 20)
	harness.MustExec(t, c, "INSERT INTO t SELECT generate_series(1, 30)")
	for k := 31; k <= 40; k++ {
		harness.MustExec(t, c, fmt.Sprintf("INSERT INTO t VALUES (%d)", k))
	}
	harness.Until(t, c, "SELECT free_bytes, low_disk, stopped_replicas, meta_role FROM skein.nodes WHERE node_id = 3", "209715200,true,0,voter")
	harness.Until(t, c, "SELECT count(*) FROM skein.tablets WHERE table_name = 't' AND leader_node <> 3", "3")
	harness.Refused(t, c, "INSERT INTO sole SELECT generate_series(31, 60)", "53100")
	for range 6 { // These rows go to the tablets of the other two workers.
		harness.MustExec(t, c, "INSERT INTO keyless SELECT generate_series(1, 500)")
	}
	for _, statement := range []string{"DROP TABLE keyless", "DELETE FROM sole WHERE k > 10", "VACUUM sole", "TRUNCATE sole", "DROP TABLE sole"} {
		harness.MustExec(t, c, statement)
	}

	free[2].Store(100 << 20)
	harness.MustExec(t, c, "INSERT INTO t SELECT generate_series(41, 70)")
	harness.AwaitUnready(t, f.Healths[2], "stopped replicas", "MiB")
	const replicas = "SELECT count(*) FILTER (WHERE role = 'stopped'), count(failure), sum(row_count) FROM skein.replicas WHERE node_id = 3"
	harness.Until(t, c, "SELECT count(failure) FROM skein.replicas WHERE node_id = 3 AND role = 'stopped'", "3")
	harness.Until(t, c, "SELECT stopped_nodes, sum(row_count) FROM skein.ranges GROUP BY 1", "3,70")
	metrics(map[string]float64{
		"skein_cluster_under_replicated_tablets": 3, `skein_cluster_low_disk{node="3"}`: 1, `skein_cluster_free_bytes{node="3"}`: 100 << 20,
	})
	harness.ExpectRows(t, c, "SELECT count(*) FROM t", "70")

	free[2].Store(plentyOfSpace)
	harness.Until(t, c, replicas, "0,0,70")
	f.AwaitWorker(2)
	metrics(map[string]float64{"skein_cluster_under_replicated_tablets": 0, `skein_cluster_low_disk{node="3"}`: 0})
}

// TestIngestOutlivesItsReplica has the worker that receives a stream run out of space meanwhile.
func TestIngestOutlivesItsReplica(t *testing.T) {
	t.Parallel()
	f, free := startFakeDiskCluster(t)
	c, loader := harness.Dial(t, f.Flight), harness.Dial(t, f.Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustCreate(t, c, "CREATE TABLE t (n INT) WITH (replicas = 3, auto_split = off)")
	release, done := make(chan struct{}), make(chan error, 1)
	rows := pausedInput{csvInput(t, "n\n"+strings.Repeat("1\n", 100_000)), func() { <-release }}
	go func() {
		_, err := loader.Ingest(harness.Context(t), client.Table{Name: "t"}, client.Append, rows)
		done <- err
	}()
	resume := sync.OnceFunc(func() { close(release) })
	defer resume()
	harness.Until(t, c, "SELECT sum(write_streams) FROM skein.nodes", "1")
	found, err := harness.Query(harness.Context(t), c, "SELECT node_id FROM skein.nodes WHERE write_streams = 1")
	harness.NoError(t, err)
	receiver := free[found[0][0]-'1']

	receiver.Store(100 << 20)
	harness.MustExec(t, c, "INSERT INTO t VALUES (2)")
	harness.Until(t, c, "SELECT node_id FROM skein.replicas WHERE role = 'stopped'", found[0])
	resume()
	harness.NoError(t, <-done)
	harness.ExpectRows(t, c, "SELECT count(*), sum(n) FROM t", "100001,100002")
	receiver.Store(plentyOfSpace)
	harness.Until(t, c, "SELECT sum(row_count) FROM skein.replicas", "300003")
}
