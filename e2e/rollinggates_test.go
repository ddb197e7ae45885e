package e2e

import (
	"slices"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/base/compat"
	"skein/internal/schema/tableoption"
)

// gatedOverFlight has the statements behind a gate of this release. Each fails with 55000 until the upgrade is
// finalized, and succeeds afterwards, in this order. They may use the tables of createTables.
var gatedOverFlight = []string{
	"CALL skein.set_setting('ignore_partial_commits_until', '2020-01-01 00:00:00+00')",
	"CALL skein.set_setting('bucket_sweep_delay', '48h')",
	"ALTER ROLE ALL SET max_query_scan = '1TB'",
	"ALTER ROLE ALL SET max_query_fetch = '1TB'",
	"CREATE VIEW of_cpu AS SELECT cpu_us FROM skein.query_history",
	"CREATE VIEW of_total_cpu AS SELECT total_cpu_time FROM pg_stat_statements",
	"ALTER ROLE ALL SET max_total_memory = '64GB'",
	"ALTER ROLE ALL SET query_cache = on",
	"BEGIN ISOLATION LEVEL SERIALIZABLE; COMMIT",
	"SET default_transaction_isolation = serializable",
	"ALTER ROLE ALL SET default_transaction_isolation = serializable; ALTER ROLE ALL RESET default_transaction_isolation",
	"SELECT skein_column_default('declared', 'id')",
	"CREATE VIEW of_feeds AS SELECT * FROM skein.feeds",
	"CREATE VIEW of_node_activity AS SELECT * FROM skein.node_activity",
	"SELECT * FROM 'numbers.json'",
	"CREATE VIEW of_records AS SELECT * FROM read_json('objects.json', records => true)",
	"CREATE VIEW of_waits AS SELECT waits_for FROM skein.materialized_views",
	"CREATE TABLE opening_hours (opens time(0) with time zone)",
	"CREATE TABLE shifts (shift struct('starts timetz'))",
	"SELECT '09:30+02'::timetz",
	"SELECT CURRENT_TIME",
	"SELECT TIME '09:30' AT TIME ZONE 'UTC'",
	"CREATE TABLE IF NOT EXISTS timed (at timestamptz); " +
		"CREATE MATERIALIZED VIEW by_epoch WITH (freeze_after = '1 day', freeze_column = 'n') AS SELECT floor(extract(epoch FROM at)) AS n FROM timed",
	"CREATE PROCEDURE nothing() LANGUAGE sql AS 'SELECT 1'",
	"CREATE FUNCTION scripted() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 1; END'",
}

// gatedTextFiles has such statements that read or write files in the first root.
var gatedTextFiles = []string{
	"COPY (SELECT 1 AS n) TO 'quoted.csv' (FORCE_QUOTE *)",
	"SELECT size FROM read_blob('sent.zip')",
	"CREATE VIEW of_lines AS SELECT * FROM read_csv('large.csv', delimiter => '')",
}

// gatedDuckDBForms has such statements in DuckDB's dialect.
var gatedDuckDBForms = []string{
	"SET skein.dialect = duckdb; SELECT list_reduce([1, 2], lambda a, b: a + b)",
	"SET skein.dialect = duckdb; SELECT histogram(id), sha1('a') FROM declared",
	"SET skein.dialect = duckdb; CREATE VIEW of_tries AS SELECT TRY(1 // id) AS n FROM declared",
	"SET skein.dialect = duckdb; CREATE TABLE months (day date CHECK (days_in_month(day) > 28))",
	"CREATE VIEW of_half AS SELECT id FROM declared LIMIT 50%",
}

// gatedTableOptions returns such a statement for each table option of this release.
func gatedTableOptions() (statements []string) {
	for _, o := range tableoption.All {
		if int(o.Gate) == compat.Version {
			statements = append(statements, "CREATE TABLE with_"+o.Name+optionColumns+" WITH ("+o.Sample.With+")")
		}
	}
	return statements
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
	harness.UseBucket(t)
	root := t.TempDir()
	putIn(t, root)("sent.zip", []byte(zipText(t, "a.csv", "id\n1\n")))
	putIn(t, root)("large.csv", largeCSV())
	putVariantsAndJSON(t, root)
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
	// No feature of the release waits for the finalization.
	g.expectVersion5Open()
	g.expectVersion6Open()
	g.createVariantView()
	g.defineDateCasts()
	g.expectDateOrders()
	g.expectNestedTypes(false)
	harness.MustExec(g.T, g.client(), "DO 'DECLARE n int := 1; BEGIN ASSERT (SELECT count(*) FROM declared WHERE id + n > id) > 0; END'")
}

// beforeFinalization runs while all nodes have this build, and the gates are closed.
func (g gateChecks) beforeFinalization() {
	for _, statement := range slices.Concat(gatedOverFlight, gatedTableOptions(), gatedTextFiles, gatedDuckDBForms) {
		harness.Refused(g.T, g.client(), statement, "55000")
	}
	g.storeLinks()
	g.widenConstants("widened_before", false)
	g.expectRecordedSums("1,0")
}

// afterGoingBack runs while all nodes have the release again. It reads what the phases before have written.
func (g gateChecks) afterGoingBack() {
	g.expectCommonResults()
	g.expectDeclared("declared", true)
	g.expectStoredVariants()
	g.expectLinks()
	harness.ExpectRows(g.T, g.client(), "SELECT sum(n + 0) FROM widened_before", "-700")
	harness.ExpectRows(g.T, g.client(), "SELECT calls FROM pg_stat_statements WHERE query = '"+recordedSum+"'", "1")
}

// afterFinalization runs when the gates are open.
func (g gateChecks) afterFinalization() {
	g.expectCommonResults()
	for _, statement := range slices.Concat(gatedOverFlight, gatedTableOptions(), gatedTextFiles, gatedDuckDBForms) {
		harness.MustExec(g.T, g.client(), statement)
	}
	g.expectVariantsAsJSON()
	g.expectDateOrders()
	g.expectNestedTypes(true)
	g.convertLinks()
	g.widenConstants("widened_after", true)
	g.expectRecordedSums("2,1")
	harness.AwaitConsistent(g.T, g.client()) // Both releases have written these replicas and the metadata.
}

const recordedSum = "SELECT sum(n * random()) FROM widened_before"

// expectRecordedSums runs recordedSum, and compares how often it is in the history and how often with its usage.
func (g gateChecks) expectRecordedSums(want string) {
	c := g.client()
	harness.MustExec(g.T, c, recordedSum)
	harness.Until(g.T, c, "SELECT count(*), count(scanned_bytes) FROM skein.query_history WHERE statement = '"+recordedSum+"'", want)
	harness.Until(g.T, c, "SELECT calls, count(total_cpu_time) FROM pg_stat_statements WHERE query = '"+recordedSum+"' GROUP BY 1", want)
}
