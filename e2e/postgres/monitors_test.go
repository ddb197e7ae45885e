package postgres

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestMonitorsFindNoFalseAlarm(t *testing.T) {
	t.Parallel()
	conn := connectTo(t, start(t).url())
	expectRows(t, conn, "SELECT count(*) FROM pg_class WHERE relkind = 'r' AND reltuples < 0", "0")
	expectRows(t, conn, "SELECT checkpoints_timed, checkpoint_write_time, buffers_alloc, stats_reset <= now() FROM pg_stat_bgwriter", "0|0|0|t")
	expectRows(t, conn, "SELECT checksum_failures, conflicts, blks_hit, stats_reset <= now() FROM pg_stat_database", "0|0|NULL|t")
	expectRows(t, conn, "SELECT pg_current_wal_lsn(), pg_wal_lsn_diff(pg_current_wal_lsn(), '0/0')", "NULL|NULL")
}

func TestTransactionsAreCounted(t *testing.T) {
	t.Parallel()
	conn := connectTo(t, start(t).url())
	mustExec(t, conn, "CREATE TABLE t (id int PRIMARY KEY)", "CREATE TABLE late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
	ctx := harness.Context(t)
	counts := func() (commits, rollbacks int) {
		harness.NoError(t, conn.QueryRow(ctx, "SELECT xact_commit, xact_rollback FROM pg_stat_database").Scan(&commits, &rollbacks))
		return commits, rollbacks
	}
	for _, tc := range []struct {
		requests           []string
		commits, rollbacks int
	}{
		{[]string{"INSERT INTO t VALUES (1)", "TABLE t"}, 2, 0},
		{[]string{"INSERT INTO t VALUES (1)"}, 0, 1},
		{[]string{"INSERT INTO t VALUES (2); INSERT INTO t VALUES (3)"}, 1, 0},
		{[]string{"INSERT INTO t VALUES (4); INSERT INTO t VALUES (1)"}, 0, 1},
		{[]string{"BEGIN", "TABLE t", "SAVEPOINT s", "DELETE FROM t", "ROLLBACK TO s", "COMMIT"}, 1, 0},
		{[]string{"BEGIN", "DELETE FROM t", "ROLLBACK"}, 0, 1},
		{[]string{"BEGIN", "SELECT 1 / (id - 1) FROM t", "COMMIT"}, 0, 1},
		{[]string{"BEGIN", "INSERT INTO late VALUES (1), (1)", "COMMIT"}, 0, 1},
	} {
		commits, rollbacks := counts()
		commits++ // That query has committed too.
		for _, request := range tc.requests {
			_, _ = conn.PgConn().Exec(ctx, request).ReadAll() // Some are meant to fail.
		}
		if c, r := counts(); c-commits != tc.commits || r-rollbacks != tc.rollbacks {
			t.Errorf("%q: %d commits and %d rollbacks, want %d and %d", tc.requests, c-commits, r-rollbacks, tc.commits, tc.rollbacks)
		}
	}
}
