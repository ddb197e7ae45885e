package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skein/e2e/internal/harness"
	"skein/flightproto/pb"
	"skein/internal/cli/client"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
)

// refreshSQL expands the abbreviations that testdata/refresh/statements.txt explains.
func refreshSQL(statement string) string {
	switch verb, rest, _ := strings.Cut(statement, " "); verb {
	case "LAST": // Commas would make the result a quoted CSV field.
		return `SELECT replace(replace(concat_ws(': ', last_mode, last_reason), current_schema || '.', ''), ',', '')
			FROM skein.materialized_views WHERE table_schema = current_schema AND table_name = '` + rest + "'"
	case "INCREMENTAL":
		return "CREATE MATERIALIZED VIEW " + strings.Replace(rest, " ", " WITH (refresh = 'incremental') ", 1)
	}
	return strings.ReplaceAll(statement, "REFRESH ", "REFRESH MATERIALIZED VIEW ")
}

func mustRefresh(t *testing.T, c *client.Client, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		harness.MustExec(t, c, refreshSQL(statement))
	}
}

func playRefreshes(t *testing.T, f *harness.Cluster) {
	for i, scenario := range readScenarios(t, "refresh") {
		t.Run(scenario.name, func(t *testing.T) {
			c, schema := harness.Dial(t, f.Flights[0]), fmt.Sprint("s", i)
			mustRefresh(t, c, "CREATE SCHEMA "+schema, "CREATE TABLE "+schema+".t (k int PRIMARY KEY, n int)")
			s := newStage(t, f, schema, len(f.Flights))
			s.do("a", refreshSQL("INCREMENTAL v AS SELECT count(*) AS rows, sum(n) AS total FROM t"), "changed 1")
			for k, step := range scenario.steps {
				scenario.steps[k].sql = refreshSQL(step.sql)
			}
			scenario.play(s)
			mustRefresh(t, c, "DROP SCHEMA "+schema+" CASCADE")
		})
	}
}

func TestRefreshScenarios(t *testing.T) {
	t.Parallel()
	playRefreshes(t, &harness.Cluster{Flights: []string{harness.StartDev(t, ":memory:").Flight}})
}

func TestRefreshScenariosOnTwoGateways(t *testing.T) {
	testtier.Long(t)
	f := harness.StartClusterOf(t, harness.Workers, 2)
	f.AwaitAll()
	playRefreshes(t, f)
}

func TestRefreshRunsAsTheOwner(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	expect := func(change, rows, mode string) {
		t.Helper()
		mustRefresh(t, g.ann, change, "REFRESH s.v")
		harness.ExpectRows(t, g.ann, "SELECT v.*, last_mode FROM s.v, skein.materialized_views", rows+","+mode)
	}
	mustRefresh(t, g.ann, "GRANT ALL ON SCHEMA s TO bob; GRANT SELECT (id) ON s.t TO bob")
	harness.Refused(t, g.bob, refreshSQL("INCREMENTAL s.v AS SELECT v FROM s.t"), "42501")
	mustRefresh(t, g.bob, "INCREMENTAL s.v AS SELECT current_user AS who, count(id) FROM s.t")
	expect("DELETE FROM s.t WHERE id = 50", "bob,49", "incremental")

	mustRefresh(t, g.ann, "REVOKE SELECT (id) ON s.t FROM bob; DELETE FROM s.t WHERE id = 49")
	harness.Refused(t, g.ann, refreshSQL("REFRESH s.v"), "42501")
	expect("GRANT SELECT ON s.t TO bob", "bob,48", "incremental")

	expect(`CREATE TABLE s.allowed AS SELECT generate_series(1, 5) AS id; GRANT SELECT ON s.allowed TO bob;
		ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON s.t USING (id IN (SELECT id FROM s.allowed))`, "bob,5", "full")
	expect("DELETE FROM s.allowed WHERE id = 5; DELETE FROM s.t WHERE id IN (1, 48)", "bob,3", "incremental")
	expect("ALTER POLICY p ON s.t USING (id <= 10)", "bob,9", "full")
	expect("ALTER MATERIALIZED VIEW s.v OWNER TO ann; GRANT SELECT ON s.v TO bob", "ann,46", "full")
	harness.Refused(t, g.bob, refreshSQL("REFRESH s.v"), "42501")
}

// The views are larger than the memory of a query, and than all buffers between a scan and its client.
func TestRefreshOfLargeViewsSparesReaders(t *testing.T) {
	t.Parallel()
	const rows = 120_000
	address := harness.StartDev(t, t.TempDir()).Flight
	c := harness.Dial(t, address)
	mustRefresh(t, c, fmt.Sprintf("CREATE TABLE t AS SELECT k, repeat(md5(k::text), 10) AS pad, 1 AS n FROM generate_series(1, %d) k", rows),
		"SET skein.query_memory = '32MB'", "INCREMENTAL copied AS TABLE t", "INCREMENTAL grouped AS SELECT pad, sum(n) AS n FROM t GROUP BY pad")
	for i, view := range []string{"copied", "grouped"} {
		stream, err := harness.Dial(t, address).Run(harness.Context(t), "TABLE "+view)
		harness.NoError(t, err)
		defer stream.Close()
		batch, err := stream.Next()
		mustRefresh(t, c, "UPDATE t SET n = n + 1", "REFRESH "+view, fmt.Sprint("DELETE FROM t WHERE k % 100 = ", i), "REFRESH "+view)
		harness.ExpectRows(t, c, refreshSQL("LAST "+view), "incremental")
		harness.ExpectRows(t, c, "SELECT sum(n) = (SELECT sum(n) FROM t) FROM "+view, "true")
		var read int64
		for ; err == nil && batch != nil; batch, err = stream.Next() {
			read += batch.NumRows()
		}
		if err != nil && !errors.Is(err, io.EOF) || read != rows {
			t.Errorf("%s: read %d rows, want %d: %v", view, read, rows, err)
		}
	}
}

// Two sessions move amounts and refresh, and a third reads. The sum shows a change that is lost or applied twice.
func TestRefreshesUnderFaults(t *testing.T) {
	testtier.Long(t)
	f, proxies := harness.StartFaultyCluster(t)
	f.AwaitAll()
	c := harness.Dial(t, f.Flight)
	const query = "SELECT k % 500 AS g, sum(n) AS n FROM t GROUP BY 1"
	mustRefresh(t, c, "CREATE TABLE t (k int PRIMARY KEY, n int) WITH (tablets = 3)", "INSERT INTO t SELECT generate_series(1, 5000), 1", "INCREMENTAL v AS "+query)

	var stop atomic.Bool
	var refreshes atomic.Int64
	var sessions sync.WaitGroup
	finish := func() { stop.Store(true); sessions.Wait() }
	defer finish()
	repeat := func(step func(*client.Client, int) error) {
		own := harness.Dial(t, f.Flight)
		sessions.Go(func() {
			for i := 0; !stop.Load(); i++ {
				if err := step(own, i); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for range 2 {
		repeat(func(c *client.Client, i int) error {
			// The update may fail with a worker, and keeps the sum either way.
			_, _ = c.Exec(t.Context(), fmt.Sprintf("UPDATE t SET n = n + 1 - k %% 2 * 2 WHERE k - %d IN (1, 2)", i%4000))
			_, err := c.Exec(t.Context(), refreshSQL("REFRESH v"))
			refreshes.Add(1)
			return err
		})
	}
	repeat(func(c *client.Client, _ int) error {
		got, err := harness.Query(t.Context(), c, "SELECT count(*), sum(n) FROM v")
		if err == nil && got[0] != "500,5000" {
			err = fmt.Errorf("the view has %s", got)
		}
		return err
	})
	progress := func() {
		want := refreshes.Load() + 6
		harness.Eventually(t, "further refreshes", func(context.Context) error {
			if refreshes.Load() < want && !t.Failed() {
				return errors.New("too few")
			}
			return nil
		})
	}
	for _, table := range []string{"t", "v"} {
		tablet, err := harness.Query(harness.Context(t), c, "SELECT min(tablet_id) FROM skein.tablets WHERE table_name = '"+table+"'")
		harness.NoError(t, err)
		mustRefresh(t, c, "CALL skein.split_tablet("+tablet[0]+")")
		progress()
	}
	mustRefresh(t, c, "CREATE UNIQUE INDEX ON v (g)")
	for i, worker := range f.Workers {
		worker.Kill()
		progress()
		f.StartWorker(i)
		f.AwaitAll()
		progress()
	}
	finish()

	mustRefresh(t, c, "UPDATE t SET n = 100 WHERE k = 1")
	for _, p := range proxies { // Each worker applies a commit, and its reply is lost.
		p.Arm(&faultproxy.Fault{Kind: faultproxy.Reset, Place: faultproxy.Response, AnyRequest: true, Match: isStep(pb.TransactRequest_COMMIT)})
	}
	mustRefresh(t, c, "REFRESH v", "REFRESH v")
	if proxies[0].Fired()+proxies[1].Fired()+proxies[2].Fired() == 0 {
		t.Error("no reply was lost")
	}
	harness.ExpectRows(t, c, "SELECT count(*) FROM (TABLE v UNION "+query+") both_sides", "500")
}
