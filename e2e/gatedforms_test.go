package e2e

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// checkGatedForms runs the queries whose fast plans release 0.4 lacks.
func checkGatedForms(q fileQueries) {
	harness.MustExec(q.T, q.c, "CREATE TABLE numbered (i INT PRIMARY KEY) PARTITION BY HASH (i) WITH (tablets = 6)")
	harness.MustExec(q.T, q.c, "INSERT INTO numbered SELECT generate_series(1, 40)")
	for _, c := range []struct{ query, want, gated string }{
		{`SELECT "7" FROM (PIVOT numbered ON i % 20 USING sum(i))`, "34", "pivot cell"},
		{`SELECT "7" FROM (PIVOT numbered ON i % 20 IN (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16) USING sum(i::bigint * 1))`, "34", "pivot cell"},
		{`SELECT "0.75" FROM (PIVOT numbered ON (i / 4.0)::numeric(6, 2) USING sum(i))`, "3", "pivot cell"},
		{`SELECT "a7_true" FROM (PIVOT numbered ON ('a' || i % 20)::varchar(9), i > 9 USING sum(i))`, "27", "pivot cell"},
		{"SELECT sum(b.i) FROM numbered a ASOF JOIN numbered b ON a.i > b.i AND (a.i + b.i) % 2 = 0", "741", "NearestJoin"},
	} {
		q.expect(c.query, c.want)
		if plan := q.rows("EXPLAIN " + c.query); !strings.Contains(plan, c.gated) {
			q.T.Errorf("%s has the plan %s", c.query, plan)
		}
	}
	// Sibling paths need no gate, because their plan has only released functions.
	q.expect(`SELECT sum(x) + 2 * sum(y) FROM numbered, JSON_TABLE(jsonb_build_array(i, 1), '$'
		COLUMNS (NESTED '$[0]' COLUMNS (x int PATH '$'), NESTED '$[1]' COLUMNS (y int PATH '$')))`, "900")
	harness.MustExec(q.T, q.c, "DROP TABLE numbered")
}

func TestGatedFormsHaveTheirFastPlans(t *testing.T) {
	t.Parallel()
	checkGatedForms(fileQueries{t, harness.Dial(t, harness.StartDev(t, ":memory:").Flight)})
}
