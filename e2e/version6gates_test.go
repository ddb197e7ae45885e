package e2e

import (
	"strconv"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// The gates of version 6 are closed on the data of release 0.5, and one finalization opens them.
func TestGatesOnTheDataOfRelease05(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	g := planGateChecks(t)
	release15cc590.useDirectories(g.Cluster)
	g.restart(harness.Binary)
	g.expectVersions(versionOf15cc590, "upgraded,5")
	harness.MustExec(t, g.client(), `DROP SCHEMA bank CASCADE; DROP EXTENSION "uuid-ossp"`) // The checks create that extension.
	g.createTables()
	g.expectVersion5Open()
	g.expectVersion6Closed()
	finalize(t, g.client())
	g.expectCommonResults()
	g.expectVersion6Open()
}

// version6Statements fail with 55000 until version 6 is active, and succeed afterwards, in this order.
// They may use the tables of createTables.
var version6Statements = []string{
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
	"CREATE VIEW sort_keys AS SELECT sort_key FROM skein.tables",
	"CREATE VIEW listed_tables AS SELECT table_name FROM skein.duckdb_tables",
	"CREATE VIEW days AS /* skein: dialect=duckdb */ WITH RECURSIVE d (day) AS " +
		"(SELECT DATE '2024-01-01' UNION ALL SELECT day + INTERVAL '1 day' FROM d WHERE day < DATE '2024-01-03') TABLE d",
}

func (g gateChecks) expectVersion6Closed() {
	for _, statement := range version6Statements {
		harness.Refused(g.T, g.client(), statement, "55000")
	}
	g.refusedOverPostgres(storeTinyNumber, "22003")
	harness.ExpectAnswer(g.T, g.client(), integrityFaults, "none")
	g.readLargeCSV(false)
	g.rankManyRows(false)
	g.sendGeneratedKeys(1)
	g.pauseAndWiden(false)
	g.rewriteTable(false)
	g.loadUniqueValues()
}

func (g gateChecks) expectVersion6Open() {
	for _, statement := range version6Statements {
		harness.MustExec(g.T, g.client(), statement)
	}
	harness.AwaitConsistent(g.T, g.client())
	g.expectAllDigits()
	g.readLargeCSV(true)
	g.rankManyRows(true)
	g.sendGeneratedKeys(4)
	g.pauseAndWiden(true)
	g.rewriteTable(true)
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

const storeTinyNumber = "UPDATE digits SET n = (s || 'e-25')::numeric"

// expectAllDigits checks a plain numeric column that is older than compat.Numerics.
func (g gateChecks) expectAllDigits() {
	g.mustExecPostgres(storeTinyNumber + "; SELECT 1 / (n = 0.25e-25)::int FROM digits")
}
