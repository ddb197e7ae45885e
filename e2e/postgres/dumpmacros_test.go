package postgres

import (
	"testing"

	"skein/e2e/internal/harness"
)

// TestDumpKeepsMacrosAndUnresolvedViews gives its objects names that sort before those of what they read.
func TestDumpKeepsMacrosAndUnresolvedViews(t *testing.T) {
	t.Parallel()
	required(t, "E2E_PG_BIN")
	source, target := start(t), start(t)
	from, to := harness.Dial(t, source.Flight), harness.Dial(t, target.Flight)
	for _, statement := range []string{
		"SET skein.profile = duckdb",
		"CREATE TABLE z AS SELECT 7 AS n",
		"CREATE MACRO y(a, b := 2) AS a / b, (a text, b, c) AS a || b || c",
		"CREATE MACRO x(low := 0) AS TABLE SELECT y(n) AS Half FROM z WHERE n > low",
		"CREATE TEMP MACRO passing() AS 1",
		"CREATE VIEW a AS FROM x()",
		"CREATE TABLE gone AS SELECT 1 AS n",
		"CREATE VIEW b AS SELECT n / 2 AS n, 'it''s' AS s FROM gone",
		"CREATE VIEW above AS FROM b",
		"COMMENT ON COLUMN b.n IS 'a half'",
		"DROP TABLE gone",
	} {
		harness.MustExec(t, from, statement)
	}
	plain := source.dump(t)
	target.restore(t, plain)
	sameLines(t, target.dump(t), plain)
	harness.ExpectRows(t, to, `SELECT "Half", y(1), y('a', 1, 2) FROM a`, "3.5,0.5,a12")
	harness.MustExec(t, to, "SET skein.profile = duckdb")
	harness.MustExec(t, to, "CREATE TABLE gone AS SELECT 3 AS n")
	harness.ExpectRows(t, to, "SELECT n, s, (SELECT bool_and(is_bound) FROM duckdb_views()) FROM above", "1.5,it's,true")
}
