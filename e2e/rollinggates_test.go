package e2e

import (
	"strconv"
	"testing"

	"skein/e2e/internal/harness"
)

// gatedOverFlight has the statements behind a gate of this release. Each fails with 55000 until the upgrade is
// finalized, and succeeds afterwards, in this order. They may use the tables of changeDefinitions in the schema all_new.
var gatedOverFlight = []string{
	"CREATE EXTENSION pg_trgm",
	"CREATE EXTENSION btree_gin",
	"CREATE TABLE IF NOT EXISTS searched (line text); CREATE INDEX ON searched USING gin (line gin_trgm_ops)",
	"CREATE INDEX ON searched USING brin (line)",
	"CALL skein.check_consistency()",
	"CALL skein.set_setting('consistency_check_interval', '1s')",
	"CALL skein.set_setting('scrub_interval', '1s')",
	"CREATE TABLE peers (ip inet PRIMARY KEY, nets cidr[])",
	"CREATE TABLE nested_peers (peer struct('ip inet'))",
	"CREATE TABLE ordered_ids (id uuid DEFAULT uuidv7(), other uuid DEFAULT uuidv4())",
	"CREATE VIEW url_hosts AS SELECT url_extract_host('http://example.com')",
	"CREATE VIEW networks AS SELECT network('10.1.2.3/8')",
	"CREATE MACRO doubled(n) AS n * 2",
	"CREATE VIEW table_names AS SELECT table_name FROM duckdb_tables()",
	"CREATE TABLE sorted_empty (a int) WITH (sort_key = 'a')",
	"CREATE MATERIALIZED VIEW sorted_view WITH (sort_key = 'a') AS SELECT 1 AS a",
	"ALTER TABLE digits SET (sort_key = 'n DESC')",
	"CREATE TABLE everywhere (a int) WITH (replicas = 'all')",
	"ALTER TABLE digits SET (replicas = 'all')",
	"CREATE TABLE IF NOT EXISTS stamps (day date); CREATE MATERIALIZED VIEW by_day WITH (freeze_after = '1 day') AS SELECT day, count(*) FROM stamps GROUP BY 1",
	"CREATE MATERIALIZED VIEW zoned WITH (refresh = 'full', refresh_time_zone = 'Asia/Tokyo') AS SELECT 1 AS a",
	"CREATE MATERIALIZED VIEW last_days WITH (refresh = 'incremental') AS SELECT day FROM stamps ORDER BY day DESC LIMIT 3",
	"CREATE MATERIALIZED VIEW this_week WITH (refresh = 'incremental') AS SELECT count(*) FROM stamps WHERE day > current_date - 7",
	"CREATE MATERIALIZED VIEW day_ranks WITH (refresh = 'incremental') AS SELECT day, rank() OVER (ORDER BY count(*)) FROM stamps GROUP BY 1",
	"SELECT txid_current()",
	"CREATE TABLE large_objects (blob oid)",
	"CREATE SCHEMA IF NOT EXISTS to_rename; ALTER SCHEMA to_rename RENAME TO was_renamed",
	"EXPLAIN (ANALYZE, BUFFERS) SELECT * FROM digits",
}

// gateChecks has what TestRollingUpgradeFromRelease checks about the gates of this release, with
// a method for each phase. Check a gate that has an old form in those methods.
type gateChecks struct {
	*rollingUpgrade
	root     string   // the file root of all nodes
	postgres []string // the addresses of the gateways
}

// planGateChecks describes a cluster with two gateways, without starting it.
func planGateChecks(t *testing.T) gateChecks {
	u := &rollingUpgrade{Cluster: harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 2)}
	root := t.TempDir()
	putIn(t, root)("sent.zip", []byte(zipText(t, "a.csv", "id\n1\n")))
	putIn(t, root)("large.csv", largeCSV())
	postgres := harness.FreePorts(t, len(u.GatewayArgs))
	for i := range u.WorkerArgs {
		u.WorkerArgs[i] = append(u.WorkerArgs[i], "--history-min-free", "0", "--disk-reserve", "none", "--file-roots", root)
	}
	for i := range u.GatewayArgs {
		u.GatewayArgs[i] = append(u.GatewayArgs[i], "--file-roots", root, "--postgres", postgres[i])
	}
	return gateChecks{u, root, postgres}
}

// whileMixed runs while the first gateway and two workers have this build. The other gateway and worker have the release.
func (g gateChecks) whileMixed() {
	g.createTables()
	g.expectVersion5Open() // No feature of the release waits for the finalization.
	g.refusedOverPostgres(storeTinyNumber, "22003")
	g.consistencyWhileMixed()
	g.readLargeCSV(false)
	g.rankManyRows(false)
	g.sendGeneratedKeys(1)
	g.pauseAndWiden(false)
	g.rewriteTable(false)
	g.loadUniqueValues()
}

// sendGeneratedKeys sends one attempt of a named write so many times. It claims its id only after the finalization.
func (g gateChecks) sendGeneratedKeys(times int) {
	c := g.client()
	harness.MustExec(g.T, c, "CREATE TABLE claimed (id bigserial PRIMARY KEY, v bigint) WITH (tablets = 3)")
	w := newResentWrite(g.T, c, "claimed", "a", 1)
	for range times {
		if err := w.send(c); err != nil {
			g.T.Fatal(err)
		}
	}
	w.expectStored(c, "after the last sending", 1)
	harness.MustExec(g.T, c, "DROP TABLE claimed")
}

// pauseAndWiden checks that a paused view keeps its zone, and that its column can be widened, only after the finalization.
func (g gateChecks) pauseAndWiden(finalized bool) {
	const widen = "ALTER TABLE narrow ALTER n TYPE bigint"
	const zoned = "SELECT relname FROM pg_class WHERE relname = 'paused' AND reloptions LIKE '%Tokyo%'"
	c := g.client()
	execEach(g.T, c, `CREATE TABLE narrow AS SELECT 1 AS n;
		CREATE MATERIALIZED VIEW paused WITH (refresh_every = '1 hour', refresh_time_zone = 'Asia/Tokyo') AS TABLE narrow;
		ALTER MATERIALIZED VIEW paused RESET (refresh_every)`)
	if finalized {
		harness.MustExec(g.T, c, widen)
		harness.ExpectRows(g.T, c, zoned, "paused")
	} else {
		harness.Refused(g.T, c, widen, "0A000")
		harness.ExpectRows(g.T, c, zoned)
	}
	execEach(g.T, c, "REFRESH MATERIALIZED VIEW paused; DROP TABLE narrow CASCADE")
}

// rewriteTable checks that a rewritten table keeps its origin only after the finalization.
func (g gateChecks) rewriteTable(finalized bool) {
	const origin = "SELECT origin FROM skein.tables WHERE table_name = 'rewritten'"
	c := g.client()
	execEach(g.T, c, "CREATE TABLE rewritten (was bigint, n int); INSERT INTO rewritten VALUES (("+origin+"), 1); ALTER TABLE rewritten ALTER n TYPE text")
	harness.ExpectRows(g.T, c, "SELECT (was = ("+origin+"))::text FROM rewritten", strconv.FormatBool(finalized))
	harness.MustExec(g.T, c, "DROP TABLE rewritten")
}

// rankManyRows checks a large window and a large quantile, which use sampled ranges only after the finalization.
func (g gateChecks) rankManyRows(sampled bool) {
	const query = "SELECT median(r)::int, count(DISTINCT r) FROM (SELECT rank() OVER (ORDER BY -id) AS r FROM ranked) w"
	c := g.client()
	harness.MustExec(g.T, c, "CREATE TABLE ranked (id int, k int, s text) PARTITION BY HASH (id) WITH (tablets = 3)")
	harness.MustExec(g.T, c, "INSERT INTO ranked SELECT i, i * 7 % 100000, (i % 100000)::text FROM generate_series(1, 300001) g(i)")
	planned := "HashJoin" // of the separate aggregates
	if sampled {
		planned = "RangeWindow"
	}
	rangeTwins{T: g.T, cluster: c}.awaitPlan(planned, query)
	harness.ExpectRows(g.T, c, query, "150001,300001")
	for _, key := range []string{"k", "s"} { // Dense aggregates and partitioned scans have gates too.
		harness.ExpectRows(g.T, c, "SELECT count(*), max(n) FROM (SELECT count(*) AS n FROM ranked GROUP BY "+key+") g", "100000,4")
	}
	harness.MustExec(g.T, c, "DROP TABLE ranked")
}

// loadUniqueValues writes more values than a gateway lists. Their validation may use no new field before the finalization.
func (g gateChecks) loadUniqueValues() {
	c := g.client()
	harness.MustExec(g.T, c, "CREATE TABLE unique_load (id int PRIMARY KEY, v int UNIQUE) WITH (tablets = 3)")
	harness.MustExec(g.T, c, "INSERT INTO unique_load SELECT i, i FROM generate_series(1, 20000) g(i)")
	harness.Refused(g.T, c, "INSERT INTO unique_load SELECT -i, i FROM generate_series(20000, 40000) g(i)", "23505")
	harness.MustExec(g.T, c, "DROP TABLE unique_load")
}

// beforeFinalization runs while all nodes have this build, and the gates are closed.
func (g gateChecks) beforeFinalization() {
	for _, statement := range gatedOverFlight {
		harness.Refused(g.T, g.client(), statement, "55000")
	}
}

// afterGoingBack runs while all nodes have the release again. It reads what the phases before have written.
func (g gateChecks) afterGoingBack() {
	g.expectCommonResults()
	g.expectDeclared("declared", true)
}

// afterFinalization runs when the gates are open.
func (g gateChecks) afterFinalization() {
	g.expectCommonResults()
	for _, statement := range gatedOverFlight {
		harness.MustExec(g.T, g.client(), statement)
	}
	harness.AwaitConsistent(g.T, g.client()) // Both releases have written these replicas and the metadata.
	g.expectAllDigits()
	g.readLargeCSV(true)
	g.rankManyRows(true)
	g.sendGeneratedKeys(4)
	g.pauseAndWiden(true)
	g.rewriteTable(true)
	g.loadUniqueValues()
}

const storeTinyNumber = "UPDATE digits SET n = (s || 'e-25')::numeric"

// expectAllDigits checks a plain numeric column that is older than compat.Numerics.
func (g gateChecks) expectAllDigits() {
	g.mustExecPostgres(storeTinyNumber + "; SELECT 1 / (n = 0.25e-25)::int FROM digits")
}
