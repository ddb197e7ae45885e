package e2e

import (
	"fmt"
	"strings"

	"skein/e2e/internal/harness"
)

// These statements are behind a gate of this release. Each fails with 55000 until the upgrade is
// finalized, and succeeds afterwards, in this order. They may use the tables of changeDefinitions in the schema all_new.
var (
	gatedOverFlight = []string{
		"CREATE DOMAIN vintage AS int CHECK (VALUE > 1900)",
		`CREATE EXTENSION "uuid-ossp"`,
		"CREATE TABLE laps (at time(3))",
		`ALTER TABLE all_new.guarded ALTER name SET (arrow_type = '{"categories": ["b", "a"]}')`,
		"CREATE TABLE pauses (took interval(3))",
		"CREATE FUNCTION owners_name() RETURNS text SECURITY DEFINER RETURN current_user",
		"CREATE TABLE by_tenant (tenant text DEFAULT current_setting('app.tenant'))",
		"CREATE MATERIALIZED VIEW counted WITH (refresh = 'incremental') AS SELECT count(*) FROM digits",
		"CREATE MATERIALIZED VIEW hourly WITH (refresh_every = '1 hour') AS SELECT 1 AS n WITH NO DATA",
		"ALTER MATERIALIZED VIEW recomputed SET (refresh = 'incremental')",
		"CREATE ROLE authenticator NOINHERIT",
		"FROM read_csv('sent.zip', ignore_errors = true)",
		"FROM read_csv('sent.zip', null_padding = true)",
		"FROM read_csv('sent.zip', timestampformat = '%Y%m%d%H')",
		"CREATE VIEW typed_file AS FROM read_csv('sent.zip', types = {'id': 'text'})",
		"CREATE ROLE contractor VALID UNTIL '2100-01-01'",
		"SELECT pg_try_advisory_xact_lock(1)",
		"CREATE VIEW waiters AS SELECT pid FROM pg_locks WHERE NOT granted",
		"CREATE VIEW lock_key AS SELECT hashtext('a') AS k",
		"ALTER DEFAULT PRIVILEGES REVOKE USAGE ON TYPES FROM PUBLIC",
		`CREATE VIEW letter AS /* skein: value_rules=postgresql */ SELECT 'é' ~ '\w' AS found`,
		"CREATE VIEW halved AS /* skein: integer_division=off */ SELECT 1 / 2 AS half",
		"CREATE VIEW capitals AS /* skein: column_names=preserve */ SELECT 1 AS One",
		"CREATE TABLE halves (n int CHECK (/* skein: integer_division=off */ n / 2 > 0))",
		"CREATE FUNCTION half_of(n int) RETURNS float8 LANGUAGE sql AS '/* skein: integer_division=off */ SELECT n / 2'",
		"CREATE VIEW described AS SELECT pg_describe_object(1259, 1259, 0)",
		"ALTER ROLE anonymous SET timezone = 'UTC'",
		"CREATE VIEW names AS SELECT name FROM all_new.guarded GROUP BY name::varchar(9)",
		"CREATE TABLE deferred_unique (n int UNIQUE DEFERRABLE)",
		"CREATE TABLE deferred_tree (id int PRIMARY KEY, up int REFERENCES deferred_tree INITIALLY DEFERRED)",
	}

	gatedOverPostgres = []string{
		"SELECT to_regprocedure('f' || id || '()') FROM digits",
	}
)

// gateChecks has what TestRollingUpgradeFromRelease checks about the gates of this release, with
// a method for each phase. Check a gate that has an old form in those methods.
type gateChecks struct {
	*rollingUpgrade
	root     string   // the file root of all nodes
	postgres []string // the addresses of the gateways
}

// whileMixed runs while the first gateway and two workers have this build. The other gateway and worker have the release.
func (g gateChecks) whileMixed() {
	g.numbersWhileMixed()
	g.expectTopValues()
	g.declaredWhileMixed()
	g.filesWhileMixed()
	g.rangesWhileMixed()
	g.pollWhileGated()
	harness.Refused(g.T, harness.Dial(g.T, g.Flights[0]), "DROP SCHEMA public", "55000")
	harness.NoError(g.T, execPostgres(g.T, g.postgres[0], "SET skein.integer_division = off; SELECT sum(id / 2) FROM digits"))
	g.expectSharedCatalog()
	runEach(g.T, g.client(), shortTables, 3)
	g.payEverywhere()
	checkGatedForms(fileQueries{g.T, harness.Dial(g.T, g.Flights[0])}, false)
	for i, gateway := range g.Flights {
		fileQueries{g.T, harness.Dial(g.T, gateway)}.expect("SELECT id FROM read_csv('sent.zip')", "1")
		harness.NoError(g.T, execPostgres(g.T, g.postgres[i], fmt.Sprintf("CREATE SCHEMA block%[1]d; CREATE TABLE block%[1]d.t (id serial); INSERT INTO block%[1]d.t DEFAULT VALUES", i)))
		// Until the finalization, a PostgreSQL client has Skein's value rules. Otherwise this would divide by zero.
		harness.NoError(g.T, execPostgres(g.T, g.postgres[i], fmt.Sprintf(`SELECT 1 / (chr(232 + id) !~ '\w')::int FROM block%d.t`, i)))
	}
}

// expectTopValues runs max(x, n) on all workers. One of the release would refuse the aggregate behind compat.TopValues.
func (g gateChecks) expectTopValues() {
	for _, gateway := range g.Flights {
		harness.ExpectAnswer(g.T, harness.Dial(g.T, gateway), "SELECT (max(id, 3))[3], (arg_min(id, -id, 2))[2] FROM digits", "28,29")
	}
}

// expectSharedCatalog checks that each gateway sees the other's DDL, which arrives in another form behind compat.CatalogDeltas.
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

// beforeFinalization runs while all nodes have this build, and the gates are closed.
func (g gateChecks) beforeFinalization() {
	g.pollWhileGated()
	if err := execPostgres(g.T, g.postgres[0], manyWideViews()); !strings.Contains(fmt.Sprint(err), "54000") {
		g.T.Errorf("definitions beyond one plain log entry: %v, want 54000", err)
	}
	// Options that ask for nothing new store nothing new.
	harness.MustExec(g.T, g.client(), `CREATE MATERIALIZED VIEW recomputed WITH (refresh = 'full') AS SELECT 1 AS n;
		ALTER MATERIALIZED VIEW recomputed RESET (refresh, refresh_every)`)
	for _, statement := range gatedOverFlight {
		harness.Refused(g.T, g.client(), statement, "55000")
	}
	for _, statement := range gatedOverPostgres {
		if err := execPostgres(g.T, g.postgres[0], statement); !strings.Contains(fmt.Sprint(err), "55000") {
			g.T.Errorf("%s: %v, want 55000", statement, err)
		}
	}
	harness.MustExec(g.T, g.client(), "COPY (SELECT 1 AS n) TO 'lake' (FORMAT iceberg); CREATE VIEW lake AS SELECT * FROM read_iceberg('lake')")
}

// afterGoingBack runs while all nodes have the release again. It reads what the phases before have written.
func (g gateChecks) afterGoingBack() {
	fileQueries{g.T, g.client()}.expect("TABLE lake", "1")
	g.expectDeclared("undeclared", false)
	harness.MustExec(g.T, g.client(), "REFRESH MATERIALIZED VIEW recomputed")
}

// afterFinalization runs when the gates are open.
func (g gateChecks) afterFinalization() {
	g.numbersAfterFinalization()
	harness.NoError(g.T, execPostgres(g.T, g.postgres[0], manyWideViews()))
	g.expectTopValues()
	g.declaredAfterFinalization()
	g.filesAfterFinalization()
	g.rangesAfterFinalization()
	g.pollAfterFinalization()
	harness.Refused(g.T, g.client(), "DROP SCHEMA public", "2BP01") // Only its tables keep it.
	g.expectSharedCatalog()
	g.payEverywhere()
	checkGatedForms(fileQueries{g.T, g.client()}, true)
	for _, statement := range gatedOverFlight {
		harness.MustExec(g.T, g.client(), statement)
	}
	for _, statement := range gatedOverPostgres {
		harness.NoError(g.T, execPostgres(g.T, g.postgres[0], statement))
	}
	harness.NoError(g.T, execPostgres(g.T, g.postgres[0], `SELECT 1 / (chr(232 + id) ~ '\w')::int FROM block0.t`))
}
