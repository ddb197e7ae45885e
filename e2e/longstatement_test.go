package e2e

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

func TestLongStatementsOnWorkers(t *testing.T) {
	const rows, size = 150_000, 17 << 20
	cluster := harness.StartCluster(t)
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	list := func(pattern string, step int) string {
		var out strings.Builder
		for i := 0; i < rows; i += step {
			fmt.Fprintf(&out, pattern+",          ", i)
		}
		return strings.TrimRight(out.String(), ", ")
	}
	harness.MustExec(t, c, "CREATE TABLE t (id int PRIMARY KEY, v text)")
	harness.MustExec(t, c, "INSERT INTO t VALUES "+list("(%d, 'a')", 1))
	harness.ExpectRows(t, c, "SELECT count(*) FROM t WHERE id IN ("+list("%d", 2)+")", fmt.Sprint(rows/2))
	harness.MustExec(t, c, "UPDATE t SET v = '"+strings.Repeat("x", size)+"' WHERE id = 7")
	harness.ExpectRows(t, c, "SELECT id FROM t WHERE v = '"+strings.Repeat("x", size)+"'", "7")
}
