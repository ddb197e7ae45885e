package views

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"skein/e2e/internal/harness"
)

// A sum has the greatest scale of its remaining rows, and recovers from NaN and the infinities.
func TestViewsOfNumerics(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	exec := func(format string, args ...any) {
		t.Helper()
		harness.MustExec(t, c, fmt.Sprintf(format, args...))
	}
	exec("SET numeric_rules = 'postgresql'")
	exec("CREATE TABLE t (id bigint PRIMARY KEY, x numeric, wide numeric(50,3), d numeric(38,2))")
	exec("INSERT INTO t VALUES (-1, NULL, NULL, NULL)")
	queries := []string{
		"SELECT sum(x) a, avg(x) b, count(x) c, count(*) d FROM t WHERE id BETWEEN 0 AND 1",
		"SELECT id % 3 a, sum(x) b, avg(wide) c, sum(d / 3) d, avg(id) e FROM t GROUP BY ROLLUP (1)",
		"SELECT id % 2 a, sum(d) b, avg(d) c, avg(id) d, sum(id) e FROM t GROUP BY 1",
		"SELECT x FROM t",
	}
	for i, query := range queries {
		exec("CREATE MATERIALIZED VIEW v%d WITH (refresh = 'incremental') AS %s", i, query)
	}
	values := []string{"1", "1.0", "1.00", "-2.125", "1e45", "1e-45", "NULL", "'NaN'", "'Infinity'", "'Infinity'", "'-Infinity'"}
	rng := rand.New(rand.NewPCG(1, 2))
	for step := range 30 {
		id := rng.IntN(6)
		exec("DELETE FROM t WHERE id IN (%d, %d)", id, rng.IntN(12))
		exec("INSERT INTO t VALUES (%d, %s, %s, %d.25)", id, values[rng.IntN(len(values))], values[rng.IntN(8)], step)
		for i, query := range queries {
			exec("REFRESH MATERIALIZED VIEW v%d", i)
			want, err := harness.Query(t.Context(), c, "SELECT v::text FROM ("+query+") v ORDER BY 1")
			harness.NoError(t, err)
			harness.ExpectRows(t, c, fmt.Sprintf("SELECT v::text FROM v%d v ORDER BY 1", i), want...)
		}
		harness.ExpectRows(t, c, "SELECT DISTINCT last_mode FROM skein.materialized_views", "incremental")
	}
}
