package e2e

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// The gates of version 5 are closed on the data of release 0.4, and one finalization opens them.
func TestGatesOfASkippedReleaseOnACluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	g := planGateChecks(t)
	release25cb0e2.useDirectories(g.Cluster)
	g.restart(harness.Binary)
	g.expectVersions(versionOf25cb0e2, "upgraded,5")
	g.createTables()
	g.expectVersion5Closed()
	finalize(t, g.client())
	g.expectVersion5Open()
	g.expectAllDigits()
	g.expectDeclared("undeclared", false)
}

// version5Statements fail with 55000 until version 5 is active, and succeed afterwards, in this order.
var version5Statements = []string{
	"CREATE DOMAIN vintage AS int CHECK (VALUE > 1900)",
	`CREATE EXTENSION "uuid-ossp"`,
	"CREATE TABLE laps (at time(3))",
	`ALTER TABLE labels ALTER name SET (arrow_type = '{"categories": ["b", "a"]}')`,
	"CREATE TABLE pauses (took interval(3))",
	"CREATE FUNCTION owners_name() RETURNS text SECURITY DEFINER RETURN current_user",
	"CREATE TABLE by_tenant (tenant text DEFAULT current_setting('app.tenant'))",
	"CREATE MATERIALIZED VIEW counted WITH (refresh = 'incremental') AS SELECT count(*) FROM digits",
	"CREATE MATERIALIZED VIEW hourly WITH (refresh_every = '1 hour') AS SELECT 1 AS n WITH NO DATA",
	"ALTER MATERIALIZED VIEW recomputed SET (refresh = 'incremental')",
	"CREATE ROLE authenticator NOINHERIT",
	"CREATE ROLE contractor VALID UNTIL '2100-01-01'",
	"SELECT pg_try_advisory_xact_lock(1)",
	"ALTER DEFAULT PRIVILEGES REVOKE USAGE ON TYPES FROM PUBLIC",
	"ALTER ROLE anonymous SET timezone = 'UTC'",
	"CREATE TABLE deferred_unique (n int UNIQUE DEFERRABLE)",
	"CREATE TABLE deferred_tree (id int PRIMARY KEY, up int REFERENCES deferred_tree INITIALLY DEFERRED)",
}

// ungatedDefinitions have SQL that release 0.4 lacks. They need no gate, because the way back leads only to a later release.
var ungatedDefinitions = []string{
	"CREATE VIEW typed_file AS FROM read_csv('sent.zip', types = {'id': 'text'})",
	"CREATE VIEW waiters AS SELECT pid FROM pg_locks WHERE NOT granted",
	"CREATE VIEW lock_key AS SELECT hashtext('a') AS k",
	`CREATE VIEW letter AS /* skein: value_rules=postgresql */ SELECT 'é' ~ '\w' AS found`,
	"CREATE VIEW halved AS /* skein: integer_division=off */ SELECT 1 / 2 AS half",
	"CREATE VIEW capitals AS /* skein: column_names=preserve */ SELECT 1 AS One",
	"CREATE TABLE halves (n int CHECK (/* skein: integer_division=off */ n / 2 > 0))",
	"CREATE FUNCTION half_of(n int) RETURNS float8 LANGUAGE sql AS '/* skein: integer_division=off */ SELECT n / 2'",
	"CREATE VIEW described AS SELECT pg_describe_object(1259, 1259, 0)",
	"CREATE VIEW names AS SELECT name FROM labels GROUP BY name::varchar(9)",
}

// createTables creates what the checks of version 5 use. No gate refuses it.
func (g gateChecks) createTables() {
	g.mustExecPostgres("CREATE TABLE digits (id int PRIMARY KEY, s text, n numeric) WITH (tablets = 6)")
	g.mustExecPostgres("INSERT INTO digits SELECT i, '0.25' FROM generate_series(1, 30) i; UPDATE digits SET n = s::numeric / 3")
	g.mustExecPostgres(`CREATE TABLE matched AS SELECT 1 AS id, 0.5 AS half;
		CREATE VIEW unmatched AS SELECT count(*) FROM digits ANTI JOIN matched USING (id)`)
	c := g.client()
	harness.MustExec(g.T, c, "CREATE TABLE labels (name varchar(9)); INSERT INTO labels VALUES ('a'), ('b')")
	// Options that ask for nothing new store nothing new.
	harness.MustExec(g.T, c, `CREATE MATERIALIZED VIEW recomputed WITH (refresh = 'full') AS SELECT 1 AS n;
		ALTER MATERIALIZED VIEW recomputed RESET (refresh, refresh_every)`)
	harness.MustExec(g.T, c, "COPY (SELECT 1 AS n) TO 'lake' (FORMAT iceberg); CREATE VIEW lake AS SELECT * FROM read_iceberg('lake')")
	runEach(g.T, c, shortTables, 3)
	createOrdered(g.T, c, 3)
}

// expectCommonResults runs the statements whose plans and messages depend on the active version, but whose results do not.
func (g gateChecks) expectCommonResults() {
	g.expectTopValues()
	g.expectSharedCatalog()
	g.expectSpreadFiles()
	g.payEverywhere()
	fileQueries{g.T, g.client()}.expect("FROM read_csv('sent.zip', ignore_errors = true, null_padding = true)", "1")
	checkGatedForms(fileQueries{g.T, g.client()})
	g.mustExecPostgres("SELECT to_regprocedure('f' || id || '()') FROM digits")
	g.mustExecPostgres(`SELECT 1 / (chr(232 + id) ~ '\w')::int FROM matched`)
	g.mustExecPostgres("SET skein.integer_division = off; SELECT sum(id / 2) FROM digits")
	harness.MustExec(g.T, g.client(), "REFRESH MATERIALIZED VIEW recomputed")
	for _, gateway := range g.Flights {
		fileQueries{g.T, harness.Dial(g.T, gateway)}.expect("SELECT * FROM unmatched, lake, read_csv('sent.zip')", "29,1,1")
	}
}

func (g gateChecks) expectVersion5Closed() {
	g.expectCommonResults()
	g.createDeclared("undeclared", false)
	g.pollWhileGated()
	g.expectReplacedFileRefused()
	harness.Refused(g.T, g.client(), "DROP SCHEMA public", "55000")
	for _, statement := range version5Statements {
		harness.Refused(g.T, g.client(), statement, "55000")
	}
	for _, statement := range ungatedDefinitions {
		harness.MustExec(g.T, g.client(), statement)
	}
}

func (g gateChecks) expectVersion5Open() {
	g.expectCommonResults()
	g.createDeclared("declared", true)
	g.rangesAfterFinalization()
	g.pollAfterFinalization()
	harness.Refused(g.T, g.client(), "DROP SCHEMA public", "2BP01") // Only its tables keep it.
	g.mustExecPostgres(manyWideViews())
	for _, statement := range version5Statements {
		harness.MustExec(g.T, g.client(), statement)
	}
}

func (g gateChecks) mustExecPostgres(text string) {
	g.T.Helper()
	harness.NoError(g.T, execPostgres(g.T, g.postgres[0], text))
}

func (g gateChecks) refusedOverPostgres(text, state string) {
	g.T.Helper()
	if err := execPostgres(g.T, g.postgres[0], text); !strings.Contains(fmt.Sprint(err), state) {
		g.T.Errorf("%.100s: %v, want %s", text, err, state)
	}
}

// expectTopValues runs max(x, n) on all workers.
func (g gateChecks) expectTopValues() {
	for _, gateway := range g.Flights {
		harness.ExpectAnswer(g.T, harness.Dial(g.T, gateway), "SELECT (max(id, 3))[3], (arg_min(id, -id, 2))[2] FROM digits", "28,29")
	}
}

// expectSharedCatalog checks that each gateway sees the other's DDL.
func (g gateChecks) expectSharedCatalog() {
	for i, gateway := range g.Flights {
		writer, reader := harness.Dial(g.T, gateway), harness.Dial(g.T, g.Flights[(i+1)%len(g.Flights)])
		harness.MustExec(g.T, writer, "CREATE SCHEMA deltas; CREATE TABLE deltas.t (id serial); INSERT INTO deltas.t DEFAULT VALUES; CREATE VIEW deltas.v AS SELECT id FROM deltas.t")
		harness.ExpectAnswer(g.T, reader, "TABLE deltas.v", "1")
		harness.MustExec(g.T, writer, "ALTER TABLE deltas.t ADD n int DEFAULT 2; ALTER TABLE deltas.t RENAME TO u; DROP VIEW deltas.v")
		harness.ExpectAnswer(g.T, reader, "TABLE deltas.u", "1,2")
		harness.Refused(g.T, reader, "TABLE deltas.t", "42P01")
		harness.Refused(g.T, reader, "TABLE deltas.v", "42P01")
		harness.MustExec(g.T, writer, "DROP SCHEMA deltas CASCADE")
		harness.ExpectAnswer(g.T, reader, "SELECT count(*) FROM information_schema.tables WHERE table_schema = 'deltas'", "0")
	}
}
