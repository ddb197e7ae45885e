package e2e

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// Release 0.6 casts 02.03.2024 to a day in February, and version 7 to one in March. Each definition here depends on that.
// In them, # stands for their schema, and MONTH for the month that they should compute.
var definitionsByMonth = []string{
	"CREATE SCHEMA #",
	"CREATE DOMAIN #.dotted AS text CHECK (month(VALUE::date) = MONTH)",
	`CREATE TABLE #.t (id int PRIMARY KEY, d text CHECK (month(d::date) = MONTH), kept #.dotted DEFAULT '02.03.2024',
		generated int GENERATED ALWAYS AS (month(d::date)) STORED, drawn int DEFAULT month(('02.03.2024' || repeat('x', random()::int / 9))::date))`,
	"INSERT INTO #.t (id, d) VALUES (0, '02.03.2024')",
	"CREATE UNIQUE INDEX by_day ON #.t (id, (month(d::date))) WHERE month(d::date) = MONTH",
	"CREATE VIEW #.v AS SELECT id, month(d::date) AS m FROM #.t",
	"CREATE VIEW #.bare AS SELECT d::date AS day FROM #.t", // Release 0.6 stores no switch for this one.
	"CREATE MATERIALIZED VIEW #.copy AS SELECT id, month(d::date) AS m FROM #.t",
	"CREATE MATERIALIZED VIEW #.counts WITH (refresh = 'incremental') AS SELECT month(d::date) AS m, count(*) AS n FROM #.t GROUP BY 1",
	"CREATE FUNCTION #.standard(d text) RETURNS int RETURN month(d::date)",
	"CREATE FUNCTION #.quoted(d text) RETURNS int LANGUAGE sql AS 'SELECT month(d::date)'",
	"CREATE FUNCTION #.defaulted(m int DEFAULT month(('02.03.2024' || repeat('x', random()::int / 9))::date)) RETURNS int RETURN m",
	"CREATE MACRO #.macro(d) AS month(d::date)",
	"CREATE MACRO #.macro_default(m := month('02.03.2024'::date)) AS m",
	"CREATE TABLE #.secured AS SELECT '02.03.2024' AS d",
	"ALTER TABLE #.secured ENABLE ROW LEVEL SECURITY",
	"CREATE POLICY p ON #.secured USING (month(d::date) = MONTH)",
	"GRANT USAGE ON SCHEMA # TO PUBLIC",
	"GRANT SELECT ON #.secured TO PUBLIC",
}

// monthSchema is a schema with those definitions.
type monthSchema struct{ name, month string }

func (s monthSchema) spell(text string) string {
	return strings.NewReplacer("#", s.name, "MONTH", s.month).Replace(text)
}

func (s monthSchema) run(t *testing.T, c *client.Client, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		harness.MustExec(t, c, s.spell(statement))
	}
}

func (s monthSchema) check(t *testing.T, c *client.Client) {
	t.Helper()
	s.run(t, c, "DELETE FROM #.t WHERE id = 1", "INSERT INTO #.t (id, d) VALUES (1, '02.03.2024')",
		"INSERT INTO #.t (id, d) VALUES (1, '02.03.2024') ON CONFLICT (id, (month(d::date))) WHERE month(d::date) = MONTH DO NOTHING",
		"REFRESH MATERIALIZED VIEW #.copy", "REFRESH MATERIALIZED VIEW #.counts")
	for _, query := range []string{
		"SELECT generated FROM #.t", "SELECT drawn FROM #.t", "SELECT m FROM #.v", "SELECT month(day) FROM #.bare", "SELECT m FROM #.copy", "SELECT m FROM #.counts",
		"SELECT #.standard(d) FROM #.t", "SELECT #.quoted(d) FROM #.t", "SELECT #.defaulted()", "SELECT #.macro(d) FROM #.t", "SELECT #.macro_default()",
	} {
		harness.ExpectRows(t, c, s.spell("SELECT DISTINCT * FROM ("+query+")"), s.month)
	}
	expectAsAnn(t, c, s.spell("SELECT count(*) FROM #.secured"), "1")
}

func TestEachKindOfDefinitionKeepsItsVersion(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	release, servers, data := harness.BuildRelease(t, "0d0e464"), newFileServers(t), t.TempDir()
	released, pending, current := monthSchema{"released", "2"}, monthSchema{"pending", "2"}, monthSchema{"finalized", "3"}
	server, c := servers.start(release, data)
	harness.MustExec(t, c, "CREATE ROLE ann")
	released.run(t, c, definitionsByMonth...)
	released.check(t, c)
	server.Stop()

	server, c = servers.start(harness.Binary, data)
	pending.run(t, c, definitionsByMonth...)
	released.check(t, c)
	pending.check(t, c)
	server.Stop()
	server, c = servers.start(release, data)
	pending.check(t, c)
	server.Stop()

	server, c = servers.start(harness.Binary, data)
	finalize(t, c)
	current.run(t, c, definitionsByMonth...)
	for _, s := range []monthSchema{released, pending, current} {
		s.check(t, c)
		s.run(t, c, "ALTER TABLE #.t RENAME d TO other", "ALTER TABLE #.t RENAME other TO d", "ALTER TABLE #.t ALTER id TYPE bigint",
			"CREATE TABLE #.twin (LIKE #.t INCLUDING ALL)", "INSERT INTO #.twin (id, d) VALUES (1, '02.03.2024')")
		harness.ExpectRows(t, c, s.spell("SELECT generated, drawn FROM #.twin"), s.spell("MONTH,MONTH"))
		s.check(t, c)
	}

	t.Log("nested definitions")
	servers.run(c, "CREATE VIEW outer_new AS SELECT m, month('02.03.2024'::date) AS own FROM released.v WHERE id = 0",
		"CREATE VIEW outer_old AS /* skein: version=6 */ SELECT m, month('02.03.2024'::date) AS own FROM finalized.v WHERE id = 0")
	harness.ExpectRows(t, c, "FROM outer_new, outer_old", "2,3,3,2")

	t.Log("replaced tables")
	servers.run(c, "CREATE TABLE days AS SELECT DATE '2024-01-01' AS d", "CREATE VIEW months AS SELECT month(d::date) FROM days",
		"CREATE OR REPLACE TABLE days AS SELECT '02.03.2024' AS d", "CREATE VIEW old_months AS /* skein: version=6 */ SELECT month(d::date) FROM days",
		"DROP TABLE days", "CREATE TABLE days AS SELECT '02.03.2024' AS d")
	harness.ExpectRows(t, c, "FROM months, old_months", "3,2")

	t.Log("printed definitions")
	for _, s := range []monthSchema{released, current} {
		for _, what := range []string{"TABLE #.twin", "VIEW #.v", "VIEW #.bare", "FUNCTION #.quoted", "FUNCTION #.standard", "FUNCTION #.macro"} {
			query := "SHOW CREATE " + what
			if name, isFunction := strings.CutPrefix(what, "FUNCTION #."); isFunction {
				query = "SELECT pg_get_functiondef(p.oid) FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace WHERE nspname = '#' AND proname = '" + name + "'"
			}
			printed, err := flightDatabase{c}.Run(t.Context(), s.spell(query))
			harness.NoError(t, err)
			s.run(t, c, "DROP "+what)
			harness.MustExec(t, c, printed.Rows[0][0])
		}
		s.run(t, c, "INSERT INTO #.twin (id, d) VALUES (1, '02.03.2024')")
		harness.ExpectRows(t, c, s.spell("SELECT generated, drawn FROM #.twin"), s.spell("MONTH,MONTH"))
		s.check(t, c)
	}

	t.Log("a backup")
	folder := t.TempDir()
	succeeds(t, "", "backup", folder, "--addr", server.Flight)
	server, c = servers.start(harness.Binary, ":memory:")
	succeeds(t, "restored", "restore", folder, "--addr", server.Flight)
	released.check(t, c)
	current.check(t, c)
}
