package postgres

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// An upsert that runs again must still wait for the conflicting rows that its earlier attempt has not reached.
func TestDoNothingAwaitsDeletesInLaterBatches(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	s := start(t)
	observer, first, second, upserter := s.connect(t), s.connect(t), s.connect(t), s.connect(t)
	mustExec(t, observer, "CREATE TABLE t (k int PRIMARY KEY, n int)", "INSERT INTO t VALUES (1, 0), (600000, 0)")
	mustExec(t, first, "BEGIN", "DELETE FROM t WHERE k = 1")
	mustExec(t, second, "BEGIN", "DELETE FROM t WHERE k = 600000")
	mustExec(t, upserter, "BEGIN ISOLATION LEVEL READ COMMITTED")
	// The rows fill more than one batch. All but the first and the last have the same key.
	done := blockOn(t, observer, upserter, `INSERT INTO t SELECT CASE WHEN g IN (1, 600000) THEN g ELSE 2 END, 1
		FROM generate_series(1, 600000) s (g) ON CONFLICT DO NOTHING`)
	mustExec(t, first, "COMMIT")
	awaitRows(t, observer, "SELECT count(*) FROM pg_locks WHERE NOT granted AND "+pidOf(second)+" = ANY (pg_blocking_pids(pid))", "1")
	mustExec(t, second, "COMMIT")
	harness.NoError(t, <-done)
	mustExec(t, upserter, "COMMIT")
	expectRows(t, observer, "SELECT k FROM t WHERE n = 1 ORDER BY k", "1", "2", "600000")
}
