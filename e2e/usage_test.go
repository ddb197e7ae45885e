package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// metered has a superuser's client, and one of the user bob. The table w has usageRows rows of two bigints in six tablets.
type metered struct {
	*testing.T
	admin, bob *client.Client
}

const usageRows = 1_200_000 // 9.6 MB in each column

func (m metered) createTable() {
	harness.MustExec(m.T, m.admin, fmt.Sprintf(`GRANT pg_all_access TO bob; CREATE TABLE w (id bigint PRIMARY KEY, n bigint) WITH (tablets = 6);
		INSERT INTO w SELECT i, i %% 1000 FROM range(%d) r(i); CREATE TABLE copied (id bigint, n bigint)`, usageRows))
}

// expectUse runs a statement, whose outcome is a SQLSTATE, and checks a condition on its row in the history and in the recent
// statements of bob's gateway.
func (m metered) expectUse(statement, code, condition string) {
	m.Helper()
	_, err := harness.Query(harness.Context(m.T), m.bob, statement)
	if (err == nil) != (code == "00000") {
		m.Fatalf("%s: %v", statement, err)
	}
	for _, table := range []string{"query_history", "recent_queries"} {
		harness.ExpectRows(m.T, m.bob, fmt.Sprintf(`SELECT sqlstate, CASE WHEN %s THEN 'as expected' ELSE concat_ws(' ', statement, cpu_us, peak_memory_bytes, scanned_bytes, fetched_bytes) END
			FROM skein.%s WHERE statement = $$%s$$ ORDER BY started DESC LIMIT 1`, condition, table, statement), code+",as expected")
	}
}

func (m metered) checkUsage() {
	const column = 8 * usageRows
	scanned := func(bytes int) string {
		return fmt.Sprintf("cpu_us > 0 AND fetched_bytes = 0 AND scanned_bytes = %d", bytes)
	}
	harness.MustExec(m.T, m.bob, "SET statement_timeout = '10min'")
	const sum = "SELECT sum(n + random()) FROM w" // No part of it can be reused.
	for range 2 {                                 // The second run finds the column in the cache.
		m.expectUse(sum, "00000", scanned(column))
	}
	harness.ExpectRows(m.T, m.bob, `SELECT calls, scanned_bytes, fetched_bytes, abs(total_cpu_time - h.ms) < 0.01, max_memory_bytes = h.peak
		FROM pg_stat_statements JOIN (SELECT queryid, sum(cpu_us) / 1000.0 AS ms, max(peak_memory_bytes) AS peak FROM skein.query_history GROUP BY 1) h USING (queryid)
		WHERE query = '`+sum+"'", fmt.Sprintf("2,%d,0,true,true", 2*column))
	m.expectUse("SELECT n FROM w WHERE id = 77", "00000", "scanned_bytes BETWEEN 8 AND 16")
	m.expectUse("SELECT n FROM w WHERE id IN (5, 6, 7)", "00000", "scanned_bytes BETWEEN 24 AND 500000")
	m.expectUse("SELECT n FROM w LIMIT 3", "00000", fmt.Sprintf("scanned_bytes BETWEEN 1 AND %d", column/4))
	m.expectUse("SELECT id FROM w WHERE n + id = 2", "00000", scanned(2*column))
	m.expectUse("SELECT max(c) FROM (SELECT count(*) AS c FROM w GROUP BY id + n) x", "00000", scanned(2*column)+" AND peak_memory_bytes > 4000000")
	m.expectUse("SELECT sum(1 / (id - 1100000)) FROM w", "22012", "cpu_us > 0 AND scanned_bytes > 100000")
	m.expectUse("INSERT INTO copied SELECT * FROM w", "00000", scanned(2*column)+" AND peak_memory_bytes > 1000000")
	m.expectUse("DELETE FROM copied WHERE n + id >= 0", "00000", fmt.Sprintf("scanned_bytes >= %d", 2*column))
	m.expectUse("SELECT pg_sleep(0.5)", "00000", "cpu_us < 250000")

	harness.MustExec(m.T, m.bob, "SET statement_timeout = '2s'")
	m.expectUse("SELECT sum(a.n # b.n) FROM w a, w b", "57014", "cpu_us > 10000 AND scanned_bytes > 0")
	harness.MustExec(m.T, m.bob, "RESET statement_timeout")
}

func (m metered) checkScanLimit() {
	// Each of three workers stays below this limit with its part of a column.
	harness.MustExec(m.T, m.admin, "CREATE ROLE team; GRANT team TO bob; ALTER ROLE team SET max_query_scan = '8MB'")
	harness.ExpectRows(m.T, m.bob, "SELECT limit_name, value, set_on FROM skein.role_limits WHERE role_name = 'bob'", "max_query_scan,8MB,team")
	for _, statement := range []string{
		"SELECT sum(n + random()) FROM w", "SELECT n FROM w WHERE n < random() - 1", "SELECT count(*) FROM w a JOIN w b ON a.id = b.n + 1",
		"INSERT INTO copied SELECT n, n FROM w", "UPDATE w SET n = -1 WHERE n % 500 = 1", "DELETE FROM w WHERE n % 500 = 1",
		"CREATE TABLE partial AS SELECT n FROM w", "EXPLAIN ANALYZE SELECT sum(n + random()) FROM w",
	} {
		expectRefusal(m.T, m.bob, statement, "53400", `scans more than the limit max_query_scan = 8MB of role "team"`)
	}
	harness.ExpectRows(m.T, m.admin, "SELECT count(*), min(n), (SELECT count(*) FROM copied), to_regclass('partial') IS NULL FROM w", fmt.Sprint(usageRows, ",0,0,true"))
	harness.ExpectRows(m.T, m.bob, "SELECT n FROM w WHERE id = 1077", "77")
	harness.ExpectRows(m.T, m.bob, "SELECT count(*) FROM (SELECT n FROM w LIMIT 5) x WHERE n >= 0", "5")

	// The limit is for all plans of a statement together.
	harness.MustExec(m.T, m.admin, "ALTER ROLE team SET max_query_scan = '15MB'")
	const step = "INSERT INTO copied SELECT 0, sum(n + random()) FROM w"
	expectRefusal(m.T, m.bob, "WITH a AS ("+step+") "+step, "53400", "max_query_scan = 15MB")
	harness.MustExec(m.T, m.bob, step)
	harness.ExpectRows(m.T, m.admin, "SELECT count(*) FROM copied", "1")

	harness.MustExec(m.T, m.admin, "ALTER ROLE team SET max_query_scan = '1MB'")
	m.expectUse("SELECT sum(n + id + random()) FROM w", "53400", fmt.Sprintf("scanned_bytes BETWEEN %d AND %d", 1<<20, 8<<20))
}

func TestUsageOfStatements(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	m := metered{t, g.ann, g.bob}
	m.createTable()
	m.checkUsage()

	file := filepath.Join(g.files, "w.parquet")
	harness.MustExec(t, g.ann, "GRANT pg_read_server_files TO bob; COPY w TO '"+file+"'")
	m.expectUse("SELECT sum(n) FROM '"+file+"'", "00000", fmt.Sprint("scanned_bytes = ", 8*usageRows))
	m.checkScanLimit()
	expectRefusal(t, g.bob, "SELECT sum(n) FROM '"+file+"'", "53400", "max_query_scan = 1MB")

	// An export that passes the limit with its last rows may succeed. If it fails, it must have left the former file.
	harness.MustExec(t, g.ann, "GRANT pg_write_server_files TO bob")
	for _, limit := range []string{"1MB", "9MB", "9300kB"} {
		harness.MustExec(t, g.ann, "COPY (SELECT 1 AS n) TO '"+file+"'; ALTER ROLE team SET max_query_scan = '"+limit+"'")
		want := fmt.Sprint(usageRows)
		if _, err := harness.Query(harness.Context(t), g.bob, "COPY (SELECT n FROM w) TO '"+file+"'"); err != nil {
			want = "1"
		}
		harness.ExpectRows(t, g.ann, "SELECT count(*) FROM '"+file+"'", want)
	}
}

func TestUsageOfStatementsInACluster(t *testing.T) {
	testtier.Long(t)
	cl := harness.PlanCluster(t, harness.FreeNodePorts(t, 3), 1)
	cl.StartAll()
	cl.AwaitAll()
	harness.AwaitNodes(t, harness.Dial(t, cl.Flight), 3)
	harness.MustExec(t, harness.Dial(t, cl.Flight), "CREATE USER ann SUPERUSER PASSWORD 'a'; CREATE USER bob PASSWORD 'b'")
	cl.Gateways[0].Stop()
	cl.GatewayArgs[0] = append(cl.GatewayArgs[0], "--auth", "users")
	cl.StartGateway(0)
	cl.AwaitGateway(0)
	m := metered{t, harness.DialAs(t, cl.Flight, client.Access{User: "ann", Password: "a"}), harness.DialAs(t, cl.Flight, client.Access{User: "bob", Password: "b"})}
	m.createTable()
	m.checkUsage()
	m.checkScanLimit()
}

func TestFetchedBytesAndTheirLimit(t *testing.T) {
	t.Parallel()
	data, bucket := t.TempDir(), t.TempDir()
	server := harness.StartDev(t, data, "--bucket", bucket)
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, `CREATE USER ann SUPERUSER PASSWORD 'a'; CREATE USER bob PASSWORD 'b'; CREATE TABLE cold (a text, b text) WITH (cold_after = '0');
		INSERT INTO cold SELECT md5(i::text), md5((-i)::text) FROM range(1500000) r(i);
		ALTER ROLE bob SET max_query_fetch = '12MB'`)
	harness.MustExec(t, c, "VACUUM cold")
	coldTwins{t, c}.awaitCold()
	server.Stop()
	harness.NoError(t, os.RemoveAll(filepath.Join(data, "worker", "bucket-cache")))
	server = harness.StartDev(t, data, "--bucket", bucket, "--auth", "users")
	m := metered{t, harness.DialAs(t, server.Flight, client.Access{User: "ann", Password: "a"}), harness.DialAs(t, server.Flight, client.Access{User: "bob", Password: "b"})}

	m.expectUse("SELECT a FROM cold LIMIT 1", "00000", "fetched_bytes > 0")
	expectRefusal(t, m.bob, "SELECT max(a || 'x') FROM cold", "53400", `from the bucket than the limit max_query_fetch = 12MB of role "bob"`)
	harness.MustExec(t, m.admin, "ALTER ROLE bob RESET max_query_fetch")
	const query = "SELECT max(b || random()) FROM cold"
	m.expectUse(query, "00000", "fetched_bytes > 4000000")
	m.expectUse(query, "00000", "fetched_bytes = 0")
	harness.ExpectRows(t, m.bob, "SELECT count(*), count(DISTINCT scanned_bytes) FROM skein.query_history WHERE statement = '"+query+"'", "2,1")
}

func TestReadsDoNotCrowdWritesOutOfTheHistory(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "GRANT pg_all_access TO bob; CREATE TABLE t (id int PRIMARY KEY, v text); CALL skein.set_setting('query_history_rate', '1024')")
	padding := " /*" + strings.Repeat("x", 12_000) + "*/"
	for i := range 60 { // These are more than the rate allows.
		harness.MustExec(t, g.bob, fmt.Sprintf("SELECT 1 AS c%d%s", i, padding))
		harness.MustExec(t, g.ann, fmt.Sprintf("INSERT INTO t VALUES (%d)%s", i, padding))
	}
	writes := []string{
		"INSERT INTO t VALUES (100)", "UPDATE t SET v = 'a'", "DELETE FROM t WHERE id = 1", "MERGE INTO t USING (SELECT 2 AS id) s ON s.id = t.id WHEN MATCHED THEN DELETE",
		"WITH d AS (DELETE FROM t WHERE id = 3 RETURNING id) SELECT * FROM d", "EXPLAIN ANALYZE DELETE FROM t WHERE id = 4", "TRUNCATE t", "CREATE TABLE u (k int)",
	}
	for _, write := range writes {
		harness.MustExec(t, g.bob, write+padding)
	}
	harness.ExpectRows(t, g.ann, `SELECT count(*) FILTER (WHERE statement LIKE 'SELECT%') < 60, count(*) FILTER (WHERE statement NOT LIKE 'SELECT%')
		FROM skein.query_history WHERE user_name = 'bob'`, fmt.Sprint("true,", len(writes)))
	harness.ExpectRows(t, g.ann, `SELECT calls, (SELECT count(*) < 60 FROM skein.query_history h WHERE h.queryid = s.queryid AND user_name = 'ann')
		FROM pg_stat_statements s WHERE user_name = 'ann' AND query LIKE 'INSERT INTO t %'`, "60,true")
}

// The bytes of a scan would tell how many rows a policy hides.
func TestSizesOfStatementsAreHiddenUnderAPolicy(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	m := metered{t, g.ann, g.bob}
	harness.MustExec(t, g.ann, "CREATE TABLE p AS SELECT i AS n FROM range(1000) r(i); GRANT SELECT ON p TO bob")
	const query = "SELECT sum(n) FROM p"
	m.expectUse(query, "00000", "scanned_bytes = 8000")
	harness.MustExec(t, g.ann, "ALTER TABLE p ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON p USING (n % 100 = 0)")
	m.expectUse(query, "00000", "cpu_us >= 0 AND num_nonnulls(peak_memory_bytes, scanned_bytes, fetched_bytes) = 0")
	const totals = "SELECT count(*) FROM pg_stat_statements WHERE query = '" + query + "' AND num_nonnulls(max_memory_bytes, scanned_bytes, fetched_bytes) > 0"
	harness.ExpectRows(t, g.bob, totals, "0")
	harness.ExpectRows(t, g.ann, totals, "1")
	harness.MustExec(t, g.ann, "DROP TABLE p")
	harness.ExpectRows(t, g.bob, totals, "0")
}

func TestLimitsOfUsageSurviveARestore(t *testing.T) {
	t.Parallel()
	folder, first, other := t.TempDir(), harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:")
	harness.MustExec(t, harness.Dial(t, first.Flight), `CREATE ROLE team; CREATE TABLE t AS SELECT 1 AS n; ALTER ROLE team SET max_query_scan = '8MB';
		ALTER ROLE team SET max_query_fetch = '2MB'; ALTER ROLE team SET max_total_memory = '1GB'; ALTER ROLE team SET query_cache = off`)
	succeeds(t, "1 row", "backup", folder, "--addr", first.Flight)
	succeeds(t, "1 row", "restore", folder, "--addr", other.Flight)
	harness.ExpectRows(t, harness.Dial(t, other.Flight), "SELECT unnest(setconfig) FROM pg_db_role_setting ORDER BY 1",
		"max_query_fetch=2MB", "max_query_scan=8MB", "max_total_memory=1GB", "query_cache=off")
}

// Such a value cannot spill, and the limits of a query leave it out.
func TestTotalMemoryBoundsLargeValues(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	harness.MustExec(t, g.ann, "GRANT pg_all_access TO bob; CREATE TABLE m AS SELECT i FROM range(400000) r(i); ALTER ROLE bob SET max_total_memory = '16MB'")
	for _, large := range []string{"length(string_agg(repeat(md5(i::text), 5), ''))", "cardinality(array_agg(repeat(md5(i::text), 5)))", "length(repeat(max(i)::text, 10000000))"} {
		expectRefusal(t, g.bob, "SELECT "+large+" FROM m", "53200", "max_total_memory = 16MB")
	}
	harness.ExpectRows(t, g.bob, "SELECT length(string_agg(md5(i::text), '')) FROM m", "12800000")
}
