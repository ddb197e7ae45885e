package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// Release 0.6 was killed on these directories. See testdata/released/0d0e464.sh.
var release0d0e464 = release{
	"0d0e464", "test", []string{"worker1", "worker2", "worker3"}, useTablesAndHistoryOf0d0e464, "SELECT sum(n) FROM web.largest", "41",
}

func useTablesOf0d0e464(t *testing.T, c *client.Client) {
	t.Helper()
	const keptHits = "SELECT id, ticket, site, at, ip, doc FROM web.generated WHERE i % 10 <> 0"
	for _, q := range [][2]string{
		{"SELECT count(*), sum(id), sum((doc ->> 'ms')::int), count(*) FILTER (WHERE ip << '10.0.1.0/24') FROM web.hits", "1800,5427804,90000,500"},
		{"SELECT count(*) FROM (TABLE web.hits INTERSECT " + keptHits + ") same", "1800"},
		{"SELECT ticket FROM web.hits WHERE site = 3 ORDER BY at DESC LIMIT 2", "-1998 -1991"},
		{"SELECT site, doc ->> 'page' FROM web.hits WHERE id = 1912", "1,p1"},
		{"SELECT sort_key FROM skein.tables WHERE table_name = 'hits'", `"site, at DESC"`},
		{"SELECT count(*), (SELECT count(*) FROM web.encoded) FROM (TABLE web.encoded INTERSECT TABLE web.patterns) same", "1500,1500"},
		{"SELECT i FROM web.encoded WHERE line LIKE '%st 3100 was%'", "100"},
		{"SELECT count(*) FROM pg_indexes WHERE indexdef LIKE '%gin (line gin_trgm_ops)' OR indexdef LIKE '%brin (i)'", "2"},
		{"SELECT net::text, logo, uuid_extract_version(token) FROM web.sites ORDER BY id", "10.0.1.0/24,4000000000,7 2001:db8::/32,,7"},
		{"SELECT ddl LIKE '%replicas = ''all''%' FROM skein.tables WHERE table_name = 'sites'", "true"},
		{"SELECT host, web.percent(50), n FROM web.hosts JOIN web.secure USING (id), published.one", "one.example,25,1"},
		{"SELECT count(*), sum(n), max(n) FROM web.counters", "10,210,30"},
		{"SELECT count(*), sum(n) FROM web.visits", "20,210"},
		{"SELECT * FROM web.extremes ORDER BY odd", "0,10,5 1,9,5"},
		{"SELECT rolconfig::text FROM pg_roles WHERE rolname = 'analyst'", "{skein.profile=duckdb}"},
	} {
		harness.ExpectAnswer(t, c, q[0], q[1])
	}
	harness.MustExec(t, c, "SET numeric_rules = 'postgresql'")
	harness.ExpectRows(t, c, "SELECT amount::text, third::text FROM web.prices WHERE amount IN (1.5, 'NaN') ORDER BY amount", "1.50,0.50000000000000000000", "NaN,NaN")
	harness.ExpectRows(t, c, "SELECT count(*) FROM web.prices WHERE amount IN (1e-30, 1e40)", "2")
	harness.ExpectRows(t, c, "SELECT seventh::text FROM web.shares", "0.21428571428571428571")
	harness.Refused(t, c, "INSERT INTO web.prices VALUES (1.500)", "23505")
	harness.MustExec(t, c, "RESET numeric_rules")

	// Every stored key must be found, and none that was deleted. The directory `stopped` has key indexes for that.
	harness.ExpectRows(t, c, "INSERT INTO web.hits (id, ticket) SELECT -i, ticket FROM web.generated WHERE i % 10 <> 0 OR i = 10 "+
		"ON CONFLICT DO NOTHING RETURNING ticket", "-10")
	harness.ExpectRows(t, c, "INSERT INTO web.hits "+keptHits+" ON CONFLICT (id) DO NOTHING RETURNING id")

	harness.MustExec(t, c, "INSERT INTO web.clicks VALUES ('2020-01-02 12:00Z', 8); REFRESH MATERIALIZED VIEW web.daily") // That day is frozen.
	harness.ExpectAnswer(t, c, "SELECT n FROM web.daily ORDER BY day", "3 4")
	harness.ExpectRows(t, c, "INSERT INTO web.visits (counter, n) VALUES (1, 21) RETURNING id > 20", "true")
	harness.MustExec(t, c, "DELETE FROM web.visits WHERE counter = 8; REFRESH MATERIALIZED VIEW web.extremes; REFRESH MATERIALIZED VIEW web.largest")
	harness.ExpectAnswer(t, c, "SELECT * FROM web.extremes ORDER BY odd", "0,20,4 1,21,5")
	harness.ExpectAnswer(t, c, "SELECT n FROM web.largest ORDER BY n DESC", "21 20")
}

// useTablesAndHistoryOf0d0e464 also brings back a table, whose history lasts until January 2037.
func useTablesAndHistoryOf0d0e464(t *testing.T, c *client.Client) {
	t.Helper()
	harness.ExpectAnswer(t, c, "SELECT DISTINCT active_version FROM skein.versions", "6")
	useTablesOf0d0e464(t, c)
	harness.MustExec(t, c, "UNDROP TABLE web.closed")
	harness.ExpectAnswer(t, c, "TABLE web.closed", "7")
	harness.MustExec(t, c, "DELETE FROM web.hits WHERE site = 3") // The open transaction had deleted these at the kill.
	harness.ExpectAnswer(t, c, "SELECT count(*) FROM web.hits", "1544")
}

// After a clean stop, the rows, the key indexes and the ledger of scrubs come from the store, and not from a replay of the logs.
func TestRelease06AfterACleanStop(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, release0d0e464.unpack(t, "stopped")).Flight)
	harness.AwaitAnswer(t, c, "SELECT count(last_scrubbed), count(last_compared), count(damage) FROM skein.replicas", "12,12,0")
	harness.AwaitAnswer(t, c, "SELECT sorted_runs > 0 FROM skein.tables WHERE table_name = 'hits'", "true")
	release0d0e464.use(t, c)
	finalize(t, c)
}

// The spare file replaces a lost identity and version, here those of a node with an alias.
func TestRelease06HasASpareIdentity(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	release0d0e464.useDirectories(c)
	damaged := release0d0e464.unpack(t, "worker3")
	for _, name := range []string{"skein-node.json", "skein-version.json"} {
		harness.NoError(t, os.WriteFile(filepath.Join(damaged, name), []byte("{"), 0o600))
	}
	c.SetWorkerFlag(2, "--data", damaged)
	c.StartAll()
	c.AwaitAll()
	conn := harness.Dial(t, c.Flight)
	harness.AwaitAnswer(t, conn, activeNodeIDs, "1 2 4")
	harness.AwaitConsistent(t, conn)
	release0d0e464.use(t, conn)
}

// Only the sync record tells that the lost log had acknowledged writes.
func TestRelease06HasASyncRecord(t *testing.T) {
	t.Parallel()
	dir := release0d0e464.unpack(t, "dev")
	harness.NoError(t, os.Remove(filepath.Join(dir, "worker", "raft", "skein-shared.wal")))
	expectAdmin(t, []string{"check", dir}, 3, "skein-shared.wal is damaged")
}

func TestReleasedBackupsOfFormat5(t *testing.T) {
	t.Parallel()
	release0d0e464.checkBackups(t, useTablesOf0d0e464)
}
