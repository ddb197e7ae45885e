package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
	"skein/internal/base/compat"
	"skein/internal/client"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// TestRollingUpgradeFromRelease mixes this build with a build of the last release, under load.
func TestRollingUpgradeFromRelease(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const releasedVersion = 3
	const zeroKey = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
	old := harness.BuildRelease(t, release512b66b.commit)
	u := &rollingUpgrade{Cluster: harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 2)}
	root := t.TempDir()
	putIn(t, root)("sent.zip", []byte(zipText(t, "a.csv", "id\n1\n")))
	for i := range u.WorkerArgs {
		u.WorkerArgs[i] = append(u.WorkerArgs[i], "--history-min-free", "0", "--disk-reserve", "none", "--file-roots", root)
	}
	for i := range u.GatewayArgs {
		u.GatewayArgs[i] = append(u.GatewayArgs[i], "--file-roots", root)
	}
	u.Program = old
	u.StartAll()
	u.AwaitAll()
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

	u.replace(harness.Binary, 3)
	step("new_gateway")
	u.replace(harness.Binary, 0, 1)
	u.lead(1)
	step("mixed_workers")
	postgres, releasedFlags := harness.FreePorts(t, 1)[0], u.GatewayArgs[1]
	postgresFlags := append(slices.Clone(releasedFlags), "--postgres", postgres)
	u.GatewayArgs[1] = postgresFlags
	u.replace(harness.Binary, 2, 4)
	u.expectVersions(releasedVersion, "upgraded,5")
	step("all_new")
	const gated = "ALTER ROLE all_new_reader SET skein.division_notice = off"
	harness.Refused(t, u.client(), gated, "55000")
	const gatedDefault = "ALTER ROLE all_new_reader SET default_transaction_read_only = on"
	harness.Refused(t, u.client(), gatedDefault, "55000")
	const gatedScan = "SELECT id FROM read_csv('sent.zip')"
	fileQueries{t, u.client()}.fails(gatedScan, "55000", "upgrade finalize")
	const gatedBlock = "CREATE SCHEMA block; CREATE TABLE block.t (id serial); INSERT INTO block.t DEFAULT VALUES"
	if err := execPostgres(t, postgres, gatedBlock); err == nil || !strings.Contains(err.Error(), "55000") {
		t.Errorf("%s: %v, want 55000", gatedBlock, err)
	}
	harness.NoError(t, execPostgres(t, postgres, "CREATE TABLE early (id serial); INSERT INTO early DEFAULT VALUES"))
	harness.MustExec(t, u.client(), "CREATE USER ann SUPERUSER PASSWORD 'early'") // The release must read her backup.
	const gatedPassword = "ALTER USER ann PASSWORD 'SCRAM-SHA-256$4096:c2FsdHNhbHQ=$" + zeroKey + ":" + zeroKey + "'"
	harness.Refused(t, u.client(), gatedPassword, "55000")
	const gatedLink = `SECURITY LABEL FOR oidc ON ROLE all_new_reader IS '{"issuer": "https://id.example", "subject": "1"}'`
	harness.Refused(t, u.client(), gatedLink, "55000")
	harness.MustExec(t, u.client(), "COPY (SELECT 1 AS n) TO 'lake' (FORMAT iceberg); CREATE VIEW lake AS SELECT * FROM read_iceberg('lake')")
	fileQueries{t, u.client()}.expect("SELECT n FROM lake AS OF SYSTEM TIME now(), iceberg_snapshots('lake')", "1")
	harness.Refused(t, u.client(), `CALL skein.stage_definition('{"table": {"view": {"lakes": [{}]}}}')`, "55000")
	gatedForms := []string{
		"CREATE VIEW lake_then AS FROM read_iceberg('lake') AS OF SYSTEM TIME now()", "CREATE VIEW lake_refs AS FROM iceberg_refs('lake')",
		"CREATE VIEW lake_main AS FROM read_iceberg('lake', snapshot => 'main')",
		"CREATE VIEW halves AS SELECT 7 // 2 AS n", "CREATE FUNCTION trues() RETURNS bigint RETURN (SELECT sum(true))", "CREATE TABLE odd (n int CHECK (n ** 2 > 0))",
		"CREATE TABLE products AS SELECT product(2) AS n", "CREATE TABLE pivoted AS PIVOT (SELECT 'a' AS k) ON k",
	}
	for _, statement := range gatedForms {
		harness.Refused(t, u.client(), statement, "55000")
	}
	fileQueries{t, u.client()}.expect("SELECT sum(n // 2 == 3) FROM VALUES (7) v(n)", "1")
	harness.MustExec(t, u.client(), "CREATE FUNCTION twice(n bigint) RETURNS bigint IMMUTABLE RETURN n * 2")
	gatedSQL := []string{
		"SET skein.mirror = 'm'; CREATE TABLE mirrored (id int) WITH (mirror = 'm'); RESET skein.mirror",
		"GRANT SELECT (cents) ON all_new.parent TO PUBLIC",
		"CREATE VIEW members AS SELECT * FROM JSON_TABLE('{}', '$' COLUMNS (a int))",
		"CREATE INDEX ON all_new_upload0 (twice(id))", "ALTER FUNCTION twice SET search_path = ''",
		"ALTER TABLE all_new_upload1 ENABLE ROW LEVEL SECURITY", "CREATE POLICY few ON all_new_upload1 USING (id < 3)",
		"CREATE VIEW guarded WITH (security_barrier) AS SELECT 1 AS n", "CREATE ROLE auditor BYPASSRLS", "ALTER ROLE all_new_reader BYPASSRLS",
		"SELECT count(DISTINCT CASE WHEN id > 0 THEN timestamp 'infinity' END - timestamp '2024-01-01') FROM all_new_upload0",
	}
	for _, statement := range gatedSQL {
		harness.Refused(t, u.client(), statement, "55000")
	}
	harness.MustExec(t, u.client(), "ALTER ROLE all_new_reader NOBYPASSRLS") // The release accepts that too.
	u.expectFragmentPerTablet("all_new", true)
	backup := filepath.Join(t.TempDir(), "backup")
	mustRun(t, harness.Binary, "backup", backup, "--addr", u.Flight)

	u.GatewayArgs[1] = releasedFlags
	u.replace(old, 0, 1, 2, 3, 4)
	u.expectVersions(releasedVersion, "current,5")
	u.work()
	u.checkDefinitions("new_gateway", "mixed_workers", "all_new")
	fileQueries{t, u.client()}.expect("TABLE lake", "1")
	for _, target := range [][]string{{"--addr", u.Flight}, {"--worker", u.WorkerFlights[0]}} {
		mustRun(t, harness.Binary, append([]string{"admin", "user", "password", "ann", "--new-password-file", harness.PasswordFile(t, "later")}, target...)...)
	}
	address := harness.FreePorts(t, 1)[0]
	harness.StartProgram(t, old, "dev", "--data", ":memory:", "--flight", address, "--http", "", "--disk-reserve", "none", "--file-roots", root)
	harness.AwaitListener(t, address)
	mustRun(t, old, "restore", backup, "--addr", address)

	u.GatewayArgs[1] = postgresFlags
	u.replace(harness.Binary, 0, 1, 2, 3, 4)
	succeeds(t, "the upgrade is finalized", "admin", "upgrade", "finalize", "--addr", u.Flight)
	u.expectVersions(compat.Version, "current,5")
	step("finalized")
	harness.MustExec(t, u.client(), gated)
	harness.Eventually(t, "the other gateway to hear of the finalization", func(context.Context) error { return execPostgres(t, postgres, gatedBlock) })
	for _, statement := range gatedForms {
		harness.MustExec(t, u.client(), statement)
	}
	harness.MustExec(t, u.client(), gatedPassword)
	harness.MustExec(t, u.client(), gatedLink)
	harness.MustExec(t, u.client(), gatedDefault)
	fileQueries{t, u.client()}.expect(gatedScan, "1")
	for _, statement := range gatedSQL {
		harness.MustExec(t, u.client(), statement)
	}
	u.expectFragmentPerTablet("all_new", false)
	u.checkDefinitions("new_gateway", "mixed_workers", "all_new", "finalized")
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

// expectFragmentPerTablet waits until a scan of six tablets has a fragment for each, or no longer has.
func (u *rollingUpgrade) expectFragmentPerTablet(schema string, want bool) {
	u.T.Helper()
	c := u.client()
	harness.Eventually(u.T, "the fragments of a scan", func(ctx context.Context) error {
		lines, err := explainLines(ctx, c, "EXPLAIN SELECT sum(x) FROM "+schema+".hashed")
		if plan := strings.Join(lines, "\n"); err == nil && strings.Contains(plan, "2 stages, 7 fragments") != want {
			err = fmt.Errorf("the plan is\n%s", plan)
		}
		return err
	})
}

// changeDefinitions runs, in a new schema, the statements whose commands differ between the releases.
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
		"DROP TABLE child; UNDROP TABLE child",
		"CREATE TABLE report AS SELECT 1 AS a; CREATE OR REPLACE TABLE report AS SELECT 2 AS a; INSERT INTO report VALUES (3)",
		"CREATE TABLE hashed (id INT PRIMARY KEY, x INT) WITH (tablets = 6); INSERT INTO hashed SELECT i, i * 7 % 3000 FROM generate_series(0, 2999) AS s(i)",
		"CREATE TABLE thinned AS SELECT i FROM generate_series(1, 40000) AS s(i); DELETE FROM thinned WHERE i % 10 <> 0",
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
			harness.Refused(u.T, c, fmt.Sprintf("INSERT INTO %s.child VALUES (9)", schema), "23503")
		}
	}
}
