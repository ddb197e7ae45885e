package e2e

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// TestWideUnion runs unions with more table references and more scans than a query may have fragments.
func TestWideUnion(t *testing.T) {
	testtier.Long(t)
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	harness.MustExec(t, c, `CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH (tablets = 3);
		INSERT INTO t SELECT g, 11 - g FROM generate_series(1, 10) g; CREATE TABLE copied (branch INT, n BIGINT)`)
	shapes := []string{ // Each yields one row with the value 10.
		"10 AS n", "v FROM t WHERE id = 1", "id FROM t WHERE v = 1", "count(*) FROM t", "count(DISTINCT v) FROM t", "id FROM t ORDER BY v LIMIT 1",
		"10 FROM t LIMIT 5 OFFSET 9", "v FROM t ORDER BY v OFFSET 9", "count(*) FROM t JOIN t u ON u.v = t.id", "v FROM shared WHERE id = 1",
		"(SELECT max(v) FROM t)",
	}
	var branches []string
	for i := range 700 {
		branches = append(branches, fmt.Sprintf("(SELECT %d AS branch, %s)", i, shapes[i%len(shapes)]))
	}
	harness.MustExec(t, c, "CREATE VIEW wide AS WITH shared AS MATERIALIZED (SELECT * FROM t) "+strings.Join(branches, " UNION ALL "))
	harness.MustExec(t, c, "INSERT INTO copied SELECT * FROM wide")
	for _, from := range []string{"wide", "copied"} {
		harness.ExpectRows(t, c, "SELECT n, count(*), count(DISTINCT branch) FROM "+from+" GROUP BY n", "10,700,700")
	}
	harness.Refused(t, c, strings.Repeat("SELECT 1 FROM t, t u, t v, t w UNION ALL ", 4200)+"SELECT 1", "54000")
}
