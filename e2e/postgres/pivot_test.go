package postgres

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"skein/e2e/internal/harness"
)

// TestPivotSearch checks that the search for the values of a PIVOT is a query of its session.
func TestPivotSearch(t *testing.T) {
	t.Parallel()
	s := start(t)
	conn, other := s.connect(t), s.connect(t)
	const pivot = "PIVOT t ON k USING sum(v)"
	mustExec(t, conn, "CREATE TABLE t (k text, v int)", "INSERT INTO t VALUES ('a', 1)", "BEGIN ISOLATION LEVEL REPEATABLE READ")
	expectRows(t, conn, pivot, "1")
	mustExec(t, other, "INSERT INTO t VALUES ('b', 2)")
	mustExec(t, conn, "INSERT INTO t VALUES ('c', 3)")
	expectRows(t, conn, "SELECT column_name FROM (DESCRIBE "+pivot+")", "a", "c")
	mustExec(t, conn, "COMMIT")

	_, err := conn.Prepare(t.Context(), "p", pivot)
	harness.NoError(t, err)
	var a, b, c int
	harness.NoError(t, conn.QueryRow(t.Context(), "p").Scan(&a, &b, &c))
	if a != 1 || b != 2 || c != 3 {
		t.Errorf("the sums are %d, %d and %d", a, b, c)
	}
	mustExec(t, other, "UPDATE t SET k = 'd' WHERE k = 'c'")
	expectCode(t, conn.QueryRow(t.Context(), "p").Scan(&a, &b, &c), "0A000")

	// The error of a value that is too long would tell that there is one.
	mustExec(t, conn, "REVOKE pg_all_access FROM PUBLIC", "CREATE ROLE stranger", "SET ROLE stranger")
	_, err = conn.Exec(t.Context(), "DESCRIBE PIVOT t ON repeat(k, 999)", pgx.QueryExecModeSimpleProtocol)
	expectCode(t, err, "42501")
	mustExec(t, other, "CREATE VIEW small AS FROM t WHERE v == 1", "GRANT SELECT ON small TO stranger")
	expectRows(t, conn, "PIVOT small ON k", "1|1")
}
