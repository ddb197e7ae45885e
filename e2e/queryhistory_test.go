package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// awaitSeries waits until a metric is above 0, or is 0.
func awaitSeries(t *testing.T, address, name string, positive bool) {
	t.Helper()
	harness.Eventually(t, name, func(ctx context.Context) error {
		series, err := scrape(ctx, address)
		if value, ok := series[name]; err == nil && (!ok || value > 0 != positive) {
			return fmt.Errorf("it is %v", value)
		}
		return err
	})
}

func TestQueryHistorySurvivesARestart(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	data := t.TempDir()
	server := harness.StartDev(t, data)
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CALL skein.set_setting('query_history_interval', '1h'); CREATE TABLE t (k INT PRIMARY KEY); INSERT INTO t VALUES (1), (2), (3)")
	harness.ExpectRows(t, c, "INSERT INTO t VALUES (4) RETURNING k", "4")
	harness.Refused(t, c, "INSERT INTO t VALUES (1)", "23505")
	const reads = 600
	for i := range reads {
		harness.ExpectRows(t, c, fmt.Sprintf("SELECT count(*) FROM t WHERE k < %d", i+5), "4")
	}
	server.Stop()

	server = harness.StartDev(t, data)
	c = harness.Dial(t, server.Flight)
	harness.ExpectRows(t, c, "select COUNT(*) from t where k < 2", "1")
	harness.ExpectRows(t, c, "SELECT query, calls, errors, rows FROM pg_stat_statements WHERE query LIKE '% t %' ORDER BY query",
		"CREATE TABLE t (k INT PRIMARY KEY),1,0,0", `"INSERT INTO t VALUES ($1) /*, ... */",2,1,3`, "INSERT INTO t VALUES ($1) RETURNING k,1,0,1",
		"SELECT count(*) FROM t WHERE k < $1,601,0,601")
	harness.ExpectRows(t, c, `SELECT count(*), abs(sum(duration_us) / 1000.0 - total_exec_time) < 1, abs(stddev_pop(duration_us) / 1000 - stddev_exec_time) < 0.01,
		min_exec_time <= mean_exec_time AND mean_exec_time <= max_exec_time, rolname
		FROM skein.query_history JOIN pg_stat_statements USING (queryid) JOIN pg_roles ON oid = userid WHERE calls > 500
		GROUP BY total_exec_time, stddev_exec_time, 4, 5`, "601,true,true,true,anonymous")
	harness.ExpectRows(t, c, "SELECT statement, kind, sqlstate FROM skein.query_history WHERE error IS NOT NULL AND started > now() - interval '1 hour'",
		"INSERT INTO t VALUES (1),insert,23505")
	harness.ExpectRows(t, c, "SELECT count(*) FROM (SELECT * FROM skein.query_history, pg_stat_statements LIMIT 3)", "3")

	// The tables behind it are not the user's.
	harness.ExpectRows(t, c, `SELECT (SELECT count(*) FROM skein.tables), (SELECT count(*) FROM skein.tablets), (SELECT count(*) FROM skein.table_history),
		(SELECT count(*) FROM pg_class WHERE relname LIKE 'stored%'), tablets, leaders FROM skein.nodes`, "1,1,1,0,1,1")
	for _, statement := range []string{"DELETE FROM skein.query_history", "DROP TABLE skein.query_history", "TRUNCATE pg_stat_statements"} {
		harness.Refused(t, c, statement, "42809")
	}
	harness.Refused(t, c, "SELECT * FROM skein.stored_queries", "42P01")
	harness.MustExec(t, c, "BEGIN; INSERT INTO t VALUES (9); CREATE TABLE kept AS SELECT * FROM pg_stat_statements; CREATE VIEW v AS SELECT * FROM skein.query_history; COMMIT")
	harness.ExpectRows(t, c, "SELECT max(calls), (SELECT count(*) > 600 FROM v) FROM kept", "601,true")

	harness.MustExec(t, c, "SELECT pg_stat_statements_reset()")
	harness.ExpectRows(t, c, "SELECT query, calls FROM pg_stat_statements", "SELECT pg_stat_statements_reset(),1")
	harness.ExpectRows(t, c, "SELECT count(*) > 600 FROM skein.query_history", "true")

	awaitSeries(t, server.HTTP, "skein_cluster_history_bytes", true)
	harness.MustExec(t, c, "CALL skein.set_setting('query_history_retention', '1 second')")
	harness.Until(t, c, "SELECT count(*) FROM skein.query_history", "0")
	harness.MustExec(t, c, "CALL skein.set_setting('query_history_retention', '0'); SELECT 1")
	harness.ExpectRows(t, c, "SELECT count(*) FROM pg_stat_statements", "0")
	harness.MustExec(t, c, "CALL skein.set_setting('query_history_retention', NULL)")
	harness.ExpectRows(t, c, "SELECT kind FROM skein.query_history", "call")
	if log := server.Stderr.String(); strings.Contains(log, "history") {
		t.Errorf("the log is:\n%s", log)
	}
}

func TestQueryHistoryOfPreparedStatements(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	harness.MustExec(t, c, `CREATE TABLE t (v TEXT); PREPARE p(text) AS INSERT INTO t VALUES ($1); EXECUTE p('hunter2'); EXECUTE p('hunter2');
		SET statement_timeout = '0.001ms'; DISCARD ALL;
		PREPARE p(text) AS SELECT v FROM t WHERE v = $1; CREATE TABLE u AS EXECUTE p('hunter2'); EXECUTE p('hunter2')`)
	harness.Refused(t, c, "EXECUTE nothing('hunter2')", "26000")
	harness.ExpectRows(t, c, "SELECT statement FROM skein.query_history WHERE statement LIKE '%EXECUTE%' ORDER BY started",
		"EXECUTE p($1)", "EXECUTE p($1)", "CREATE TABLE u AS EXECUTE p($1)", "EXECUTE p($1)", "EXECUTE nothing($1)")
	harness.ExpectRows(t, c, "SELECT query, calls, rows FROM pg_stat_statements WHERE rows > 0 ORDER BY query",
		"CREATE TABLE u AS SELECT v FROM t WHERE v = $1,1,2", "INSERT INTO t VALUES ($1),2,2", "SELECT v FROM t WHERE v = $1,1,2")
}

func TestQueryHistoryExpires(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, "CALL skein.set_setting('query_history_interval', '100ms')")
	awaitSeries(t, server.HTTP, "skein_cluster_history_bytes", true)
	harness.MustExec(t, c, "CALL skein.set_setting('query_history_retention', '1 second')")
	awaitSeries(t, server.HTTP, "skein_cluster_history_bytes", false)
	harness.ExpectRows(t, c, "SELECT count(*) FROM skein.jobs", "0")
}

func TestQueryHistoryObeysGrants(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.ExpectRows(t, g.bob, "SELECT 'mine'", "mine")
	harness.ExpectRows(t, g.bob, "SELECT statement, query FROM skein.query_history FULL JOIN pg_stat_statements USING (queryid)", "SELECT 'mine',SELECT $1")
	harness.ExpectRows(t, g.bob, "SELECT count(*) FROM skein.query_history WHERE replace(statement, 'SELECT ''mine''', '1')::int = 1", "1")
	harness.Refused(t, g.bob, "SELECT pg_stat_statements_reset()", "42501")
	harness.ExpectRows(t, g.ann, "SELECT DISTINCT user_name FROM skein.query_history ORDER BY 1", "ann", "anonymous", "bob")

	awaitSeries(t, g.server.HTTP, "skein_cluster_history_bytes", true)
	if status := plainAction(g.ctx, t, g.flight.Client, "skein.cluster_status", ""); strings.Contains(string(status), "stored_") {
		t.Errorf("the status has the history's tablets, whose statistics hold statements: %s", status)
	}

	for _, statement := range []string{
		"CREATE TABLE u (n INT CHECK (n > 0), password TEXT)", "INSERT INTO u (n, password) VALUES (1, 'hunter2')", "UPDATE u SET n = 0",
		"SELECT u.* FROM u AS u (n, p) WHERE p::int = 1", "ALTER USER bob PASWORD hunter2", "CREATE UESR u PASSWROD 'hunter2'", "SET my.token = hunter2",
		"CALL skein.set_setting('s3_secret', 'hunter2')", "SELECT * FROM read_csv('s3://me:hunter2@bucket/a.csv')", "SELECT 1; ALTER USER bob PASSWORD 'hunter2'",
		"SELECT E'\\xff', '\x00'", "DROP USER bob; CREATE USER bob PASSWORD 'hunter2'",
	} {
		_, _ = g.ann.Exec(harness.Context(t), statement) // Most fail.
	}
	rows, err := harness.Query(harness.Context(t), g.ann, "SELECT * FROM skein.query_history FULL JOIN pg_stat_statements USING (queryid)")
	if text := strings.Join(rows, "\n"); err != nil || strings.Contains(text, "hunter2") || !strings.Contains(text, "DROP USER bob") {
		t.Errorf("%v; the history is:\n%s", err, text)
	}
	namesake := harness.DialAs(t, g.server.Flight, client.Access{User: "bob", Password: "hunter2"})
	harness.ExpectRows(t, namesake, "SELECT (SELECT count(*) FROM skein.query_history), count(*) FROM pg_stat_statements", "0,0")
}

func TestQueryHistoryOfACluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f := harness.StartClusterOf(t, 3, 2)
	f.AwaitAll()
	a, b := harness.Dial(t, f.Flights[0]), harness.Dial(t, f.Flights[1])
	harness.AwaitNodes(t, a, 3)
	harness.MustExec(t, a, "CALL skein.set_setting('query_history_interval', '100ms')")
	const calls = "SELECT calls FROM pg_stat_statements WHERE query = 'SELECT $1 AS probe'"
	probe := func(want string) {
		t.Helper()
		harness.ExpectRows(t, a, "SELECT 1 AS probe", "1")
		harness.ExpectRows(t, b, "SELECT 2 AS probe", "2")
		harness.Until(t, a, calls, want)
	}
	probe("2")
	harness.MustExec(t, a, "CALL skein.reset_statement_totals()")
	probe("2")
	f.Workers[0].Kill()
	probe("4")
	f.StartWorker(0)
	harness.AwaitNodes(t, a, 3)

	// Its three replicas do not keep the cluster from shrinking.
	harness.MustExec(t, a, "CALL skein.drain_node(1); CALL skein.remove_node(1)")
	probe("6")
	harness.ExpectRows(t, b, "SELECT count(*) FROM skein.query_history WHERE statement LIKE '% AS probe'", "8")

	// Nor does it keep a gateway from stopping.
	harness.ExpectRows(t, a, "SELECT 1 AS probe", "1")
	f.Workers[1].Kill()
	f.Workers[2].Kill()
	f.Gateways[0].Stop()
}

func TestQueryHistoryWaitsForDiskSpace(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	f, free := startFakeDiskCluster(t)
	c, gateway := harness.Dial(t, f.Flight), f.Healths[harness.Workers]
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustExec(t, c, "CALL skein.set_setting('query_history_interval', '100ms')")
	harness.Until(t, c, "SELECT count(*) FROM skein.query_history WHERE kind = 'call'", "1")
	setFree := func(bytes int64, low string) {
		for _, volume := range free {
			volume.Store(bytes)
		}
		harness.Until(t, c, "SELECT count(*) FROM skein.nodes WHERE low_disk", low)
	}
	setFree(1<<20, "3")
	harness.ExpectRows(t, c, "SELECT 1 AS probe", "1")
	awaitSeries(t, gateway, "skein_gateway_history_write_failures_total", true)
	const statements = 600 // They exceed the buffer.
	harness.MustExec(t, c, "CALL skein.set_setting('query_history_rate', '1000000')")
	for range statements {
		harness.ExpectRows(t, c, "SELECT 2 AS probe -- "+strings.Repeat("x", 16<<10), "2")
	}
	awaitSeries(t, gateway, `skein_gateway_history_dropped_total{reason="buffer"}`, true)
	setFree(plentyOfSpace, "0")
	harness.Until(t, c, "SELECT calls FROM pg_stat_statements WHERE query = 'SELECT $1 AS probe'", fmt.Sprint(statements+1))
	harness.Until(t, c, "SELECT count(*) FROM skein.query_history WHERE statement = 'SELECT 1 AS probe'", "1")
}
