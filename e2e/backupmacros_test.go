package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestBackupKeepsMacrosAndUnresolvedViews(t *testing.T) {
	t.Parallel()
	from, to, folder := harness.StartDev(t, ":memory:"), harness.StartDev(t, ":memory:"), t.TempDir()
	source, target := harness.Dial(t, from.Flight), harness.Dial(t, to.Flight)
	for _, statement := range []string{
		"SET skein.profile = duckdb",
		"CREATE TABLE t AS SELECT 7 AS n",
		"CREATE MACRO part(a, b := 2) AS a / b",
		"CREATE MACRO parts() AS TABLE SELECT part(n) AS n FROM t",
		"CREATE TEMP MACRO passing() AS 1",
		"CREATE VIEW of_macro AS FROM parts()",
		"CREATE TABLE gone AS SELECT 1 AS n",
		"CREATE VIEW waiting AS FROM gone",
		"DROP TABLE gone",
	} {
		harness.MustExec(t, source, statement)
	}
	succeeds(t, "1 row", "backup", folder, "--addr", from.Flight)
	succeeds(t, "1 row", "restore", folder, "--addr", to.Flight)
	succeeds(t, "1 row", "restore", folder, "--addr", to.Flight, "--replace")
	harness.MustExec(t, target, "CREATE TABLE gone AS SELECT 'back' AS s")
	harness.ExpectRows(t, target, "SELECT * FROM of_macro, waiting", "3.5,back")
	harness.ExpectRows(t, target, "SELECT function_name FROM duckdb_functions() WHERE NOT internal ORDER BY 1", "part", "parts")
}
