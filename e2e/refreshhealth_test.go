package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// Only one gateway refreshes the views, and both must report their failures.
func TestHealthNamesFailingViews(t *testing.T) {
	testtier.Sequential(t)
	t.Parallel()
	cluster := harness.StartClusterOf(t, 1, 2)
	cluster.AwaitAll()
	first, second := harness.Dial(t, cluster.Flights[0]), harness.Dial(t, cluster.Flights[1])
	const check = "SELECT concat_ws(' ', status, value, replace(summary, ',', ';')) FROM skein.health WHERE name = 'refreshes'"
	expect := func(want string) {
		t.Helper()
		harness.Until(t, first, check, want)
		harness.Until(t, second, check, want)
	}
	execEach(t, first, "CREATE TABLE t AS SELECT '1' AS code")
	for _, name := range []string{"a", "b", "c", "d"} {
		execEach(t, first, "CREATE MATERIALIZED VIEW "+name+oftenInFull+"SELECT sum(code::int) FROM t")
	}
	expect("ok 0 No scheduled refresh fails.")

	execEach(t, first, "INSERT INTO t VALUES ('a secret')")
	expect("warning 4 The refreshes of 4 views fail: public.a (SQLSTATE 22P02); public.b (SQLSTATE 22P02); public.c (SQLSTATE 22P02) and 1 more.")

	execEach(t, first, "REVOKE pg_all_access FROM PUBLIC; CREATE ROLE reader; SET ROLE reader")
	harness.Until(t, first, check, "warning 4 The refreshes of 4 views fail.")
	execEach(t, second, "GRANT SELECT ON d TO reader")
	harness.Until(t, first, check, "warning 4 The refreshes of 4 views fail: public.d (SQLSTATE 22P02) and 3 more.")
	execEach(t, first, "RESET ROLE")

	execEach(t, first, "DELETE FROM t WHERE code <> '1'; DROP MATERIALIZED VIEW b, c, d; REFRESH MATERIALIZED VIEW a")
	expect("ok 0 No scheduled refresh fails.")

	const used = `SELECT count(DISTINCT node_id) FROM skein.node_activity
		WHERE cores > 0 AND cpu_utilization > 0 AND cpu_utilization <= 1 AND process_memory_bytes > query_memory_bytes AND started < now()`
	harness.Until(t, second, used, "1")
}
