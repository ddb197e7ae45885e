package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestExecuteUsesTheStatementOfItsSession(t *testing.T) {
	address := harness.StartDev(t, t.TempDir()).Flight
	a, b := harness.Dial(t, address), harness.Dial(t, address)
	harness.MustExec(t, a, "PREPARE p(int) AS SELECT $1 + 1")
	harness.ExpectRows(t, a, "EXECUTE p(1)", "2")
	harness.Refused(t, b, "EXECUTE p(1)", "26000")
	harness.ExpectRows(t, b, "SELECT count(*) FROM pg_prepared_statements", "0")
	harness.MustExec(t, b, "PREPARE p(int) AS SELECT $1 + 2")
	harness.ExpectRows(t, b, "EXECUTE p(1)", "3")
	harness.MustExec(t, b, "DISCARD ALL")
	harness.ExpectRows(t, a, "EXECUTE p(1)", "2")
}
