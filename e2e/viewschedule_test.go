package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

const (
	oftenInFull        = " WITH (refresh_every = '100 ms') AS "
	oftenIncrementally = " WITH (refresh = 'incremental', refresh_every = '100 ms') AS "
)

func scheduleOf(view, columns string) string {
	return "SELECT " + columns + " FROM skein.materialized_views WHERE table_name = '" + view + "'"
}

// awaitOneRow waits until a query has one row, and returns it.
func awaitOneRow(t *testing.T, c *client.Client, query string) string {
	t.Helper()
	var rows []string
	harness.Eventually(t, query, func(ctx context.Context) (err error) {
		if rows, err = harness.Query(ctx, c, query); err == nil && len(rows) != 1 {
			err = fmt.Errorf("the rows are %q", rows)
		}
		return err
	})
	return rows[0]
}

// awaitIdleView waits until a view is known to be current well after its last refresh, and returns the time of that.
func awaitIdleView(t *testing.T, c *client.Client, view string) string {
	t.Helper()
	return awaitOneRow(t, c, scheduleOf(view, "as_of::text")+" AND extract(epoch FROM now() - as_of) > age_seconds + 0.5")
}

func TestScheduleFollowsChanges(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c, reader := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	harness.MustExec(t, c, `CREATE TABLE t (k int PRIMARY KEY, n int) WITH (tablets = 2); INSERT INTO t VALUES (1, 1), (2, 2);
		CREATE MATERIALIZED VIEW total`+oftenIncrementally+`SELECT sum(n) AS n FROM t;
		CREATE VIEW scaled AS SELECT n * 10 AS n FROM total;
		CREATE MATERIALIZED VIEW top`+oftenInFull+`SELECT n FROM scaled ORDER BY n LIMIT 1;
		CREATE MATERIALIZED VIEW daily WITH (refresh_every = '1 day') AS SELECT count(*) FROM t;
		CREATE MATERIALIZED VIEW empty`+oftenInFull+`SELECT n FROM t WITH NO DATA;
		CREATE MATERIALIZED VIEW plain AS SELECT n FROM t`)
	awaitIdleView(t, c, "daily")
	before := awaitIdleView(t, c, "total")
	harness.MustExec(t, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ")
	harness.ExpectRows(t, reader, scheduleOf("total", "as_of::text"), before)

	harness.MustExec(t, c, "UPDATE t SET n = 5 WHERE k = 2; CREATE MATERIALIZED VIEW young"+oftenInFull+"SELECT 1")
	harness.Until(t, c, "SELECT n FROM top", "60")
	harness.ExpectRows(t, reader, "SELECT as_of::text FROM skein.materialized_views WHERE table_name IN ('total', 'young') AND as_of IS NOT NULL", before)
	harness.ExpectRows(t, reader, "SELECT n FROM total", "3")
	harness.MustExec(t, reader, "COMMIT; DROP MATERIALIZED VIEW young")
	harness.ExpectRows(t, c, "SELECT table_name, refresh, refresh_every::text, populated::int, last_mode, failures FROM skein.materialized_views ORDER BY 1",
		"daily,full,24:00:00,1,full,0", "empty,full,00:00:00.1,0,,", "plain,full,,1,,", "top,full,00:00:00.1,1,full,0", "total,incremental,00:00:00.1,1,incremental,0")

	// Other tables and their definitions leave a view idle.
	before = awaitIdleView(t, c, "top")
	harness.MustExec(t, c, "CREATE TABLE other AS SELECT now() AS at")
	harness.Until(t, c, scheduleOf("top", "as_of::text")+" AND age_seconds + 0.5 < (SELECT extract(epoch FROM now() - at) FROM other)", before)

	for _, step := range [][2]string{
		{"CREATE OR REPLACE VIEW scaled AS SELECT n * 100 AS n FROM total", "600"},
		{"DELETE FROM t WHERE k = 1", "500"},
		{"CREATE OR REPLACE TABLE t AS SELECT 1 AS k, 7 AS n", "700"},
		{"TRUNCATE t", "0"},
		{"INSERT INTO t VALUES (1, 8)", "800"},
	} {
		harness.MustExec(t, c, step[0])
		harness.Until(t, c, "SELECT coalesce(n, 0) FROM top", step[1])
	}
	harness.ExpectRows(t, c, "SELECT * FROM daily", "2")
	harness.ExpectRows(t, c, "SELECT count(*) FROM skein.recent_queries WHERE statement LIKE 'REFRESH%'", "0")
}

func TestScheduleOfViewsWithoutWrites(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "n.csv")
	harness.NoError(t, os.WriteFile(file, []byte("n\n1\n"), 0o600))
	dir := t.TempDir()
	lease, c := openEmbedded(t, dir)
	harness.MustExec(t, c, `CREATE TABLE t WITH (history_retention = '4 seconds') AS SELECT 1 AS n;
		CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE moods AS SELECT 'sad'::mood AS m;
		CREATE FUNCTION f() RETURNS int LANGUAGE sql RETURN 1;
		CREATE MATERIALIZED VIEW kept`+oftenIncrementally+`SELECT n FROM t;
		CREATE MATERIALIZED VIEW kept_in_full`+oftenInFull+`SELECT n FROM t`)
	first := map[string]string{}
	for view, query := range map[string]string{
		"clock": "now()::text", "dice": "random()", "files": "n FROM '" + file + "'", "labels": "m::text FROM moods", "calls": "f()",
		"catalog": "count(*) FROM skein.tables WHERE table_name = 'later'",
	} {
		harness.MustExec(t, c, "CREATE MATERIALIZED VIEW "+view+" (x)"+oftenInFull+"SELECT "+query)
		first[view] = awaitOneRow(t, c, "SELECT x::text FROM "+view)
	}
	harness.NoError(t, os.WriteFile(file, []byte("n\n22\n"), 0o600))
	harness.MustExec(t, c, `CREATE TABLE later (n int); ALTER TYPE mood RENAME VALUE 'sad' TO 'blue';
		CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE sql RETURN 2`)
	for view, value := range first {
		awaitOneRow(t, c, "SELECT x FROM "+view+" WHERE x::text <> '"+value+"'")
	}
	harness.Until(t, c, "SELECT last_mode FROM skein.materialized_views WHERE table_name LIKE 'kept%'", "unchanged", "unchanged")

	// Closing does not wait for a refresh, and the schedule goes on after it.
	harness.MustExec(t, c, "CREATE MATERIALIZED VIEW slow"+oftenInFull+"SELECT pg_sleep(n)::text FROM later; INSERT INTO later VALUES (3600)")
	awaitOneRow(t, c, `SELECT 1 FROM skein.queries WHERE statement LIKE 'REFRESH%slow%' AND started < now() - interval '200 ms'`)
	harness.NoError(t, lease.Close())
	_, c = openEmbedded(t, dir)
	harness.MustExec(t, c, "UPDATE t SET n = 2")
	harness.Until(t, c, "SELECT * FROM kept, kept_in_full", "2,2")
}

func TestScheduleRunsAsTheOwner(t *testing.T) {
	t.Parallel()
	_, files := harness.PublicFiles(t)
	server := harness.StartSecuredDev(t, files)
	c := harness.DialAs(t, "grpc+tls://"+server.Flight, client.Access{CA: files.CA, User: "ann", Password: "ann's: secret"})
	harness.MustExec(t, c, `REVOKE pg_all_access FROM PUBLIC; CREATE ROLE maker; CREATE ROLE reader; GRANT CREATE ON SCHEMA public TO maker;
		CREATE TABLE t AS SELECT * FROM (VALUES ('1'), ('hidden')) v (code); CREATE TABLE pauses (seconds int); GRANT SELECT ON t, pauses TO maker;
		ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (code <> 'hidden');
		SET ROLE maker;
		CREATE MATERIALIZED VIEW v`+oftenIncrementally+`SELECT sum(code::int) FROM t; GRANT SELECT ON v TO reader;
		CREATE MATERIALIZED VIEW slow`+oftenInFull+`SELECT pg_sleep(seconds)::text FROM pauses;
		RESET ROLE; INSERT INTO pauses VALUES (3600)`)
	const running = `FROM skein.queries WHERE user_name = 'maker' AND statement LIKE 'REFRESH%slow%'`
	id := awaitOneRow(t, c, "SELECT query_id "+running+" AND started < now() - interval '2 seconds'")
	harness.MustExec(t, c, "INSERT INTO t VALUES ('2')")
	harness.Until(t, c, "SELECT * FROM v", "3")

	harness.MustExec(t, c, "ALTER POLICY p ON t USING (true)")
	failure := scheduleOf("v", "error_code, (error LIKE '%hidden%')::int")
	harness.Until(t, c, failure, "22P02,1")
	harness.MustExec(t, c, "SET ROLE reader")
	harness.ExpectRows(t, c, "SELECT table_name, error_code, error, v.* FROM skein.materialized_views, v", "v,22P02,,3")
	harness.MustExec(t, c, "SET ROLE maker")
	harness.ExpectRows(t, c, failure, "22P02,1")
	harness.MustExec(t, c, "RESET ROLE; DELETE FROM t WHERE code <> '1'")
	harness.Until(t, c, scheduleOf("v", "failures, error, (SELECT * FROM v)"), "0,,1")
	harness.MustExec(t, c, "REVOKE SELECT ON t FROM maker")
	harness.Until(t, c, scheduleOf("v", "error_code"), "42501")

	harness.MustExec(t, c, "CALL skein.cancel_query('"+id+"')")
	harness.Until(t, c, scheduleOf("slow", "error_code"), "57014")
	harness.Until(t, c, "SELECT count(*) "+running, "1")
	harness.MustExec(t, c, "ALTER MATERIALIZED VIEW slow RESET (refresh_every)")
	harness.Until(t, c, "SELECT count(*) "+running, "0")
	harness.MustExec(t, c, "ALTER ROLE maker SET statement_timeout = '100ms'; ALTER MATERIALIZED VIEW slow SET (refresh_every = '1 second')")
	harness.Until(t, c, scheduleOf("slow", "error_code, (error LIKE '%timeout%')::int"), "57014,1")
}

// startScheduleCluster returns two gateways with a client each, and which of them refreshes the view v.
func startScheduleCluster(t *testing.T) (f *harness.Cluster, clients [2]*client.Client, holder int) {
	f = harness.StartClusterOf(t, 3, 2)
	f.AwaitAll()
	clients = [2]*client.Client{harness.Dial(t, f.Flights[0]), harness.Dial(t, f.Flights[1])}
	harness.AwaitNodes(t, clients[0], 3)
	harness.MustCreate(t, clients[0], "CREATE TABLE t (k int PRIMARY KEY, d int) WITH (tablets = 3)")
	harness.MustExec(t, clients[0], "CREATE MATERIALIZED VIEW v"+oftenIncrementally+"SELECT count(k / d) AS n FROM t")
	harness.Eventually(t, "a gateway with the schedule", func(ctx context.Context) error {
		holder = 1 - holder
		series, err := scrape(ctx, f.Healths[3+holder])
		if err == nil && series[`skein_view_refresh_interval_seconds{schema="public",view="v"}`] != 0.1 {
			err = fmt.Errorf("gateway %d has no view", holder)
		}
		return err
	})
	return f, clients, holder
}

func TestScheduleThroughAnotherGateway(t *testing.T) {
	t.Parallel()
	f, clients, holder := startScheduleCluster(t)
	c, rows := clients[1-holder], 0
	for seen := map[string]bool{}; len(seen) < 6; rows++ {
		harness.MustExec(t, c, fmt.Sprintf("INSERT INTO t VALUES (%d, 1)", rows))
		at, n, _ := strings.Cut(awaitOneRow(t, c, scheduleOf("v", "as_of::text, (SELECT n FROM v)")+" AND age_seconds < 60"), ",")
		harness.ExpectRows(t, c, "SELECT count(*) FROM t AS OF SYSTEM TIME '"+at+"'", n)
		seen[at] = true
	}
	harness.Until(t, c, "SELECT n FROM v", fmt.Sprint(rows))
	awaitIdleView(t, c, "v")
	harness.ExpectRows(t, c, "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'", "0")

	harness.MustExec(t, c, "INSERT INTO t VALUES (-1, 0)")
	harness.Until(t, c, scheduleOf("v", "error_code, (error LIKE '%division by zero%')::int"), "22012,1")
	if sampleOf(t, f.Healths[3+holder], `skein_view_refresh_failures{schema="public",sqlstate="22012",view="v"}`) == 0 {
		t.Error("the metric has no failure")
	}
	harness.MustExec(t, c, "DELETE FROM t WHERE k <> 0; REFRESH MATERIALIZED VIEW v")
	for _, c := range clients {
		harness.ExpectRows(t, c, scheduleOf("v", "failures, error"), "0,")
	}
	if n := sampleOf(t, f.Healths[4-holder], `skein_gateway_view_refreshes_total{result="incremental"}`); n != 0 {
		t.Errorf("the second gateway has run %v refreshes", n)
	}

	f.Gateways[holder].Stop()
	harness.MustExec(t, c, "INSERT INTO t VALUES (1, 1)")
	harness.Until(t, c, "SELECT n FROM v", "2")
}

func TestScheduleSurvivesKills(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f, clients, holder := startScheduleCluster(t)
	c := clients[1-holder]
	f.Gateways[holder].Kill()
	harness.MustExec(t, c, "INSERT INTO t SELECT n, 1 FROM generate_series(1, 30) n")
	f.Workers[0].Kill()
	harness.Until(t, c, "SELECT n FROM v", "30")
	awaitIdleView(t, c, "v")
	harness.MustExec(t, c, "DELETE FROM t WHERE k > 10")
	harness.Until(t, c, "SELECT n FROM v", "10")
}

func TestScheduledRefreshesAreInTheHistory(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:", "--init-privileges").Flight)
	harness.MustExec(t, c, `CREATE ROLE maker; GRANT CREATE ON SCHEMA public TO maker; CREATE TABLE t (n int); GRANT SELECT ON t TO maker;
		SET ROLE maker; CREATE MATERIALIZED VIEW v`+oftenInFull+`SELECT sum(100 / n) FROM t; RESET ROLE`)
	const recorded = "SELECT count(*) > 0 FROM skein.query_history WHERE statement LIKE 'REFRESH%scheduled%' AND user_name = 'maker' AND "
	harness.MustExec(t, c, "INSERT INTO t SELECT 1 + i FROM range(200000) r(i)")
	harness.Until(t, c, recorded+"sqlstate = '00000' AND cpu_us > 0 AND scanned_bytes > 0", "true")
	harness.MustExec(t, c, "INSERT INTO t VALUES (0)")
	harness.Until(t, c, recorded+"sqlstate = '22012'", "true")
}
