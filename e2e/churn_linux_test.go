package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/slt"
	"skein/internal/cli/client"
	"skein/internal/testing/compare"
	"skein/internal/testing/sqldiff"
	"skein/internal/testing/testtier"
)

// churn disturbs a cluster while queries run. Its splits make layouts uneven, and its pauses make
// followers lag and scans fall behind.
type churn struct {
	*harness.Cluster
	admin   *client.Client
	rng     *rand.Rand
	running sync.WaitGroup
	turns   int
}

// startChurn starts a cluster. The caller defers running.Wait. A cleanup would be too late,
// because those that a disturbance adds run first, and cancel it.
func startChurn(t *testing.T, workers int) *churn {
	c := &churn{Cluster: harness.StartClusterOf(t, workers, 1), rng: rand.New(rand.NewPCG(uint64(workers), 1))}
	c.admin = harness.Dial(t, c.Flight)
	harness.AwaitNodes(t, c.admin, workers)
	harness.MustExec(t, c.admin, "CALL skein.set_setting('rebalance', 'false')")
	return c
}

// disturb starts the next kind of disturbance, after the last one has ended.
func (c *churn) disturb() {
	c.running.Wait()
	worker, kind := c.rng.IntN(len(c.Workers)), c.turns%8
	c.turns++
	replicas, err := harness.Query(harness.Context(c.T), c.admin, "SELECT tablet_id || ' ' || node_id FROM skein.replicas WHERE tablet_id IN "+
		"(SELECT tablet_id FROM skein.tablets WHERE table_schema = 'public') ORDER BY 1")
	if err != nil || len(replicas) == 0 {
		return
	}
	tablet, node, _ := strings.Cut(replicas[c.rng.IntN(len(replicas))], " ")
	call := func(format string, args ...any) {
		// The cluster may refuse, for example to split one bucket.
		c.running.Go(func() { _, _ = c.admin.Exec(harness.Context(c.T), "CALL skein."+fmt.Sprintf(format, args...)) })
	}
	switch kind {
	case 0, 4:
		c.running.Go(func() { stutter(c.Workers[worker], 5) })
	case 1, 5:
		call("split_tablet(%s)", tablet)
	case 2, 6:
		call("transfer_leader(%s, %s)", tablet, node)
	case 3:
		call("move_replica(%s, %s, %d)", tablet, node, worker+1)
	default:
		c.running.Go(func() {
			c.Workers[worker].Kill()
			c.StartWorker(worker)
			c.AwaitWorker(worker)
		})
	}
}

// stutter runs a process at a fifth of its speed, for so many tenths of a second.
func stutter(p *harness.Process, tenths int) {
	for range tenths {
		_ = p.Cmd.Process.Signal(syscall.SIGSTOP) // fails only if the process has ended
		time.Sleep(80 * time.Millisecond)
		_ = p.Cmd.Process.Signal(syscall.SIGCONT)
		time.Sleep(20 * time.Millisecond)
	}
}

var unavailable = regexp.MustCompile(`SQLSTATE (08006|57P03|40001)`)

// read runs a query, and disturbs the cluster before one in so many. A query that fails for a
// lost worker runs again when the cluster is calm. Wrong rows are never retried.
func (c *churn) read(every int, query func() error) error {
	if c.rng.IntN(every) == 0 {
		c.disturb()
	}
	err := query()
	if err != nil && unavailable.MatchString(err.Error()) {
		c.running.Wait()
		err = query()
	}
	return err
}

// churnedEngine is a session whose queries run under churn, and whose other statements do not.
type churnedEngine struct {
	session *sqldiff.Session
	churn   *churn
}

func (e churnedEngine) Query(ctx context.Context, sql string) (rows compare.Rows, err error) {
	err = e.churn.read(10, func() (err error) {
		rows, err = e.session.Query(ctx, sql)
		return err
	})
	return rows, err
}

func (e churnedEngine) Exec(ctx context.Context, sql string) error {
	e.churn.running.Wait()
	return e.session.Exec(ctx, sql)
}

// onClusters runs a test with the smallest thresholds, on each size of cluster.
func onClusters(t *testing.T, test func(t *testing.T, c *churn)) {
	for _, workers := range []int{1, 3, 8} {
		t.Run(fmt.Sprint(workers), func(t *testing.T) {
			harness.ShrinkThresholds(t)
			c := startChurn(t, workers)
			defer c.running.Wait()
			test(t, c)
		})
	}
}

func TestRandomQueriesUnderChurn(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	dial := func(t *testing.T, address string) *sqldiff.Session {
		s, err := sqldiff.Dial(harness.Context(t), address)
		harness.NoError(t, err)
		t.Cleanup(func() { _ = s.Close() }) // the server may be gone by then
		return s
	}
	oracle := harness.StartDev(t, ":memory:").Flight
	onClusters(t, func(t *testing.T, c *churn) {
		var out strings.Builder
		sum, err := sqldiff.Run(t.Context(), sqldiff.Pair{Skein: churnedEngine{dial(t, c.Flight), c}, Oracle: dial(t, oracle)}, sqldiff.Options{
			Seed: uint64(len(c.Workers)), Queries: 200, Exposed: 30, Stop: 3, Timeout: harness.Timeout,
		}, &out)
		sum.Print(&out)
		if err != nil || len(sum.Differences) > 0 || sum.Verdicts[sqldiff.Agreed] < sum.Queries*3/4 {
			t.Errorf("%v\n%s", err, out.String())
		}
	})
}

// withFollowers gives the tables of a suite three tablets with the default replicas.
func withFollowers(records []slt.Record) []slt.Record {
	records = slices.DeleteFunc(forAnyPlan(inTablets(records)), func(r slt.Record) bool { return isQuery(r) && strings.Contains(r.SQL, "skein.") })
	for i, r := range records {
		records[i].SQL = strings.Replace(r.SQL, "(tablets = 3, replicas = 1)", "(tablets = 3)", 1)
	}
	return records
}

// changeSuites are the suites whose reads feed writes, locks and checks, or are of the past.
var changeSuites = regexp.MustCompile(`^(alter_columns|asof|changes|create_as|dml|excluded_rows|foreign_keys|indexes|locking|merge|transactions|volatile_once)\.`)

func TestSLTUnderChurn(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("changes", func(t *testing.T) { // Followers share every scan, and read the small side of every join.
		harness.ShrinkThresholds(t)
		runSuites(t, changeSuites, func(t *testing.T) string { return startChurn(t, harness.Workers).Flight }, withFollowers, checkOnce)
	})
	onClusters(t, func(t *testing.T, c *churn) {
		runSuites(t, querySuites, func(*testing.T) string { return c.Flight }, withFollowers, func(ctx context.Context, conn *client.Client, r slt.Record) error {
			if r.Kind == slt.Query && isQuery(r) {
				return c.read(25, func() error { return checkOnce(ctx, conn, r) })
			}
			c.running.Wait()
			return checkOnce(ctx, conn, r)
		})
	})
}

// TestSharedScansReadEachRowOnce has the usual thresholds, and a table that is large enough to be shared.
func TestSharedScansReadEachRowOnce(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const rows = 2_000_000
	c := startChurn(t, harness.Workers)
	defer c.running.Wait()
	conn := harness.Dial(t, c.Flight)
	harness.MustCreate(t, conn, "CREATE TABLE t (id BIGINT, g INT) WITH (auto_split = off)")
	harness.MustExec(t, conn, fmt.Sprintf("INSERT INTO t SELECT i, i %% 10 FROM generate_series(1, %d) AS s(i)", rows))
	harness.MustExec(t, conn, "CREATE TABLE d AS SELECT i::INT AS g FROM generate_series(0, 9) AS s(i)")
	harness.MustExec(t, conn, "SET query_cache = off") // A repeated run would leave no rows to take.
	const query = "SELECT count(*), sum(id), max(md5(id::TEXT)) > '' FROM t JOIN d USING (g)"
	check := func() error {
		got, err := harness.Query(harness.Context(t), conn, query)
		if want := fmt.Sprintf("%d,%d,true", rows, rows*(rows+1)/2); err == nil && got[0] != want {
			t.Fatalf("%v instead of %s", got, want)
		}
		return err
	}
	harness.Eventually(t, "three replicas share the one tablet, and read the small table themselves", func(ctx context.Context) error {
		plan, err := explainLines(ctx, conn, "EXPLAIN "+query)
		if err != nil {
			return err
		}
		return harness.ContainsAll(strings.Join(plan, "\n"), "2 stages, 4 fragments", "replicated")
	})
	harness.Eventually(t, "the others take rows from a slow worker", func(ctx context.Context) error {
		c.running.Go(func() { stutter(c.Workers[1], 10) })
		harness.NoError(t, check())
		c.running.Wait()
		if series, err := scrape(ctx, c.Healths[1]); err != nil || series["skein_worker_given_ranges_total"] == 0 {
			return fmt.Errorf("it has given nothing: %v", err)
		}
		return nil
	})
	harness.MustExec(t, conn, "BEGIN; DELETE FROM t WHERE id % 1000 = 0; INSERT INTO t SELECT i * 1000, 0 FROM generate_series(1, 2000) AS s(i)")
	harness.NoError(t, check())
	harness.MustExec(t, conn, "COMMIT")
	alterUnderSharedScan(t, c, conn, rows)
	for range 8 {
		harness.NoError(t, c.read(1, check))
	}
}

// alterUnderSharedScan changes the table while a client reads it. The workers that have no matching
// rows are done early, and would take those of the others.
func alterUnderSharedScan(t *testing.T, c *churn, conn *client.Client, rows int64) {
	result, err := conn.Run(harness.Context(t), fmt.Sprintf("SELECT id, repeat('x', 50) FROM t WHERE id %% %d > %d", rows+1, rows/4))
	harness.NoError(t, err)
	defer result.Close()
	for read := int64(0); ; {
		b, err := result.Next()
		harness.NoError(t, err)
		if b == nil {
			if read != rows-rows/4 {
				t.Fatalf("%d rows", read)
			}
			return
		}
		if read == 0 {
			harness.MustExec(t, c.admin, "ALTER TABLE t ADD COLUMN added INT")
		}
		read += b.NumRows()
	}
}
