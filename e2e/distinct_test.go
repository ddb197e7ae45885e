package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

// TestDistinctCountsOfManyTablets: the planner's counts do not depend on how rows lie in tablets and on workers.
func TestDistinctCountsOfManyTablets(t *testing.T) {
	t.Parallel()
	cluster := harness.StartCluster(t)
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	// expect waits until each of so many columns is within 12 % of its true count.
	expect := func(table string, want int, columns ...string) {
		t.Helper()
		for _, column := range columns {
			harness.Until(t, c, fmt.Sprintf(`SELECT CASE WHEN abs(distinct_count - %d) <= 0.12 * %[1]d THEN %[1]d ELSE distinct_count END
				FROM skein.columns WHERE table_name = '%s' AND column_name = '%s'`, want, table, column), fmt.Sprint(want))
		}
	}
	values := []string{"n", "s", "f", "d", "m", "w"}
	const columns = "(k bigint, n int, s text, f float8, d date, m numeric(10, 2), w numeric(30, 2)) PARTITION BY HASH (k)"
	const rows = "SELECT g / 4, n, 'v' || n, n / 8.0, DATE '2000-01-01' + n, n, n FROM (SELECT g, (g %% %d)::int AS n FROM generate_series(0, %d) AS s (g)) AS r"
	harness.MustExec(t, c, "CREATE TABLE t "+columns+" WITH (tablets = 12, replicas = 1)")
	harness.MustExec(t, c, "INSERT INTO t "+fmt.Sprintf(rows, 2000, 23999))
	expect("t", 6000, "k")
	expect("t", 2000, values...)

	// No segment is large enough to store a sketch, and each value lies in several replicas.
	harness.MustExec(t, c, "CREATE TABLE small "+columns+" WITH (tablets = 8, replicas = 3)")
	harness.MustExec(t, c, "INSERT INTO small "+fmt.Sprintf(rows, 50, 199))
	expect("small", 50, values...)

	harness.MustExec(t, c, "DELETE FROM t WHERE n >= 500")
	harness.MustExec(t, c, "ALTER TABLE t DROP COLUMN f")
	harness.MustExec(t, c, "ANALYZE t")
	expect("t", 500, "n", "s", "d", "w")

	cluster.Workers[0].Kill()
	cluster.StartWorker(0)
	cluster.AwaitWorker(0)
	harness.MustExec(t, c, "TRUNCATE small")
	harness.MustExec(t, c, "INSERT INTO small "+fmt.Sprintf(rows, 20, 199))
	expect("small", 20, values...)
}
