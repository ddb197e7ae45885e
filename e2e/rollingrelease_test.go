package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/base/compat"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// TestRollingUpgradeFromRelease mixes this build with a build of the last release, under load.
// The checks of single gates are in rollinggates_test.go.
func TestRollingUpgradeFromRelease(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	old := harness.BuildRelease(t, harness.LastRelease)
	gates := planGateChecks(t)
	u := gates.rollingUpgrade
	u.restart(old)
	own, shared := newBankWorkload("own_"), newBankWorkload("shared_")
	own.create(t, u.client())
	shared.create(t, u.client())
	u.loads = []*txnLoad{
		startTxnLoad(u.Cluster, own, 1, 1, failingOver(u.Cluster)),
		startTxnLoad(u.Cluster, shared, 2, 2, failingOver(u.Cluster, sqlstate.SerializationFailure, sqlstate.Deadlock)),
	}
	step := func(name string) {
		t.Log(name)
		u.changeDefinitions(name)
		u.upload(name + "_upload")
		u.work()
	}

	step("released")
	u.replace(harness.Binary, 3)
	step("new_gateway")
	u.replace(harness.Binary, 0, 1)
	u.lead(1)
	step("mixed_workers")
	gates.whileMixed()
	u.replace(harness.Binary, 2, 4)
	u.expectVersions(compat.Version-1, "upgraded,5")
	step("all_new")
	gates.beforeFinalization()
	harness.MustExec(t, u.client(), "CREATE USER ann SUPERUSER PASSWORD 'early'") // The release must read her backup.
	backup := filepath.Join(t.TempDir(), "backup")
	mustRun(t, harness.Binary, "backup", backup, "--addr", u.Flight)

	u.replace(old, 0, 1, 2, 3, 4)
	u.expectVersions(compat.Version-1, "current,5")
	u.work()
	u.checkDefinitions("released", "new_gateway", "mixed_workers", "all_new")
	gates.afterGoingBack()
	for _, target := range [][]string{{"--addr", u.Flight}, {"--worker", u.WorkerFlights[0]}} {
		mustRun(t, harness.Binary, append([]string{"admin", "user", "password", "ann", "--new-password-file", harness.PasswordFile(t, "later")}, target...)...)
	}
	address := harness.FreePorts(t, 1)[0]
	harness.StartProgram(t, old, "dev", "--data", ":memory:", "--flight", address, "--http", "", "--disk-reserve", "none", "--file-roots", gates.root)
	harness.AwaitListener(t, address)
	mustRun(t, old, "restore", backup, "--addr", address)

	u.replace(harness.Binary, 0, 1, 2, 3, 4)
	succeeds(t, "the upgrade is finalized", "admin", "upgrade", "finalize", "--addr", u.Flight)
	u.expectVersions(compat.Version, "current,5")
	step("finalized")
	gates.afterFinalization()
	u.checkDefinitions("released", "new_gateway", "mixed_workers", "all_new", "finalized")
	for _, load := range u.loads {
		harness.NoError(t, load.check(t, u.client()))
	}
	u.StopAll()
	refusesDirectory(t, old, u.Data[0], "was finalized", u.WorkerArgs[0]...)
}

// execPostgres sends a request through PostgreSQL's protocol.
func execPostgres(t *testing.T, address, text string) error {
	ctx := harness.Context(t)
	conn, err := pgconn.Connect(ctx, "postgresql://skein@"+address+"/skein?sslmode=disable")
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return conn.Exec(ctx, text).Close()
}

// upload fills a table through every gateway. Each worker leads several of its tablets.
func (u *rollingUpgrade) upload(table string) {
	u.T.Helper()
	for i, gateway := range u.Flights {
		c, name := harness.Dial(u.T, gateway), fmt.Sprint(table, i)
		harness.MustExec(u.T, c, "CREATE TABLE "+name+" (id BIGINT) PARTITION BY HASH (id) WITH (tablets = 6)")
		ingestSeries(u.T, c, name, client.Append, 40_000, nil)
		wantSeries(u.T, c, name, 1, 40_000)
	}
}

// changeDefinitions runs, in a new schema, statements whose results both releases must read.
func (u *rollingUpgrade) changeDefinitions(schema string) {
	u.T.Helper()
	c := u.client()
	for _, statement := range []string{
		fmt.Sprintf("CREATE SCHEMA %[1]s; CREATE ROLE %[1]s_reader; SET search_path = %[1]s", schema),
		"CREATE TABLE parent (id INT PRIMARY KEY, pay INT) WITH (history_retention = '30 days')",
		"CREATE TABLE child (parent INT REFERENCES parent)",
		"INSERT INTO parent (id, pay) VALUES (1, 10), (2, 20); INSERT INTO child VALUES (1)",
		"BEGIN; ALTER TABLE parent ADD COLUMN cents BIGINT; UPDATE parent SET cents = pay * 100; COMMIT",
		"ALTER TABLE parent DROP COLUMN pay; GRANT SELECT ON parent TO " + schema + "_reader",
		"CREATE TABLE events WITH (ttl = '6 hours') AS SELECT now() AS seen",
		"SET TimeZone = 'America/Los_Angeles'; ALTER TABLE events ALTER seen TYPE TIMESTAMP",
		"CREATE TABLE locked (id INT UNIQUE, parent INT REFERENCES parent); INSERT INTO locked SELECT i, 1 FROM generate_series(1, 20000) AS s(i)",
		"BEGIN; SELECT id FROM parent FOR UPDATE; SELECT id FROM parent FOR UPDATE SKIP LOCKED; SAVEPOINT s; DELETE FROM locked; ROLLBACK TO s; " +
			"INSERT INTO locked VALUES (1, 2) ON CONFLICT DO NOTHING; INSERT INTO locked VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET parent = 2 WHERE false; COMMIT",
		"BEGIN; LOCK TABLE parent; TRUNCATE locked; ALTER TABLE locked RENAME TO unlocked; DROP TABLE unlocked; COMMIT",
		"DROP TABLE child; UNDROP TABLE child",
		"CREATE TABLE report AS SELECT 1 AS a; CREATE OR REPLACE TABLE report AS SELECT 2 AS a; INSERT INTO report VALUES (3)",
		"CREATE TABLE hashed (id INT PRIMARY KEY, x INT) WITH (tablets = 6); INSERT INTO hashed SELECT i, i * 7 % 3000 FROM generate_series(0, 2999) AS s(i)",
		"CREATE TABLE thinned AS SELECT i FROM generate_series(1, 40000) AS s(i); DELETE FROM thinned WHERE i % 10 <> 0",
		"CREATE FUNCTION twice(n bigint) RETURNS bigint IMMUTABLE RETURN n * 2; CREATE VIEW halves AS SELECT id // 2 AS n FROM parent",
		"CREATE TABLE guarded (id INT, name VARCHAR(9), code CHAR(4), amount NUMERIC); CREATE INDEX ON guarded (twice(id))",
		"INSERT INTO guarded VALUES (1, 'a', 'abcd', 0.25), (2, 'b', 'efgh', 0.5); GRANT SELECT (id) ON guarded TO " + schema + "_reader",
		"ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON guarded USING (id < 2)",
	} {
		harness.MustExec(u.T, c, statement)
	}
	u.checkDefinitions(schema)
}

// checkDefinitions checks the tables of changeDefinitions through every gateway.
func (u *rollingUpgrade) checkDefinitions(schemas ...string) {
	u.T.Helper()
	for _, gateway := range u.Flights {
		c := harness.Dial(u.T, gateway)
		for _, schema := range schemas {
			harness.ExpectAnswer(u.T, c, fmt.Sprintf("SELECT sum(cents), (SELECT sum(a) FROM %[1]s.report), (SELECT count(*) FROM %[1]s.events) FROM %[1]s.parent", schema), "3000,5,1")
			harness.ExpectAnswer(u.T, c, fmt.Sprintf("SELECT id + 1, count(*) FROM %s.parent GROUP BY ROLLUP (id) ORDER BY 1", schema), "2,1 3,1 ,2")
			harness.ExpectAnswer(u.T, c, fmt.Sprintf("SELECT count(*), sum(a.id) FROM %[1]s.hashed a JOIN %[1]s.hashed b USING (x)", schema), "3000,4498500")
			harness.ExpectAnswer(u.T, c, fmt.Sprintf("SELECT count(*), min(i) FROM %s.thinned", schema), "4000,10")
			harness.ExpectAnswer(u.T, c, fmt.Sprintf(`SELECT count(*), sum(n.i) FROM %[1]s.hashed h,
				LATERAL (SELECT i FROM %[1]s.thinned WHERE i <= h.id ORDER BY i DESC LIMIT 1) n`, schema), "2990,4485000")
			harness.ExpectAnswer(u.T, c, fmt.Sprintf("SELECT code, amount = 0.5, (SELECT sum(n) FROM %[1]s.halves) FROM %[1]s.guarded WHERE %[1]s.twice(id) = 4", schema), "efgh,true,1")
			harness.Refused(u.T, c, fmt.Sprintf("INSERT INTO %s.child VALUES (9)", schema), "23503")
		}
	}
}
