package e2e

import (
	"context"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// foreignKeyQueries group and join by a dense key in no order. Each has a text that its plan must contain.
var foreignKeyQueries = [][2]string{
	{"SELECT count(*), sum(n * head), sum(s * n), sum(m) FROM (SELECT head, count(v) n, sum(v) s, min(v) m FROM refs GROUP BY 1) g", "array"},
	{"SELECT sum(n), count(*) FROM heads JOIN (SELECT head, count(*) n FROM refs GROUP BY 1) g ON head = id WHERE v = 3", "array"},
	{"SELECT sum(n * id), count(a) FROM (SELECT id, count(r.v) n, avg(r.v) a FROM heads LEFT JOIN refs r ON head = id GROUP BY 1) g", "Join"},
	{"SELECT count(*) FROM (SELECT head, avg(v) FROM refs GROUP BY 1 LIMIT 5) few", "array"},
	{"SELECT count(*), sum(id) FROM heads WHERE NOT EXISTS (SELECT FROM refs WHERE head = id)", "array"},
	{"SELECT id IN (SELECT head FROM refs), count(*) FROM heads GROUP BY 1 ORDER BY 1", "array"},
	{"SELECT count(*), count(r.v), sum(h.v) FROM heads h LEFT JOIN refs r ON head = id", "Join"},
	{"SELECT count(*), count(r.v), sum(h.v) FROM heads h FULL JOIN refs r ON head = id", "Join"},
	{"SELECT count(*), max(pad || h.v) FROM wide JOIN heads h USING (id) WHERE wide.v < 10", "Join"},
}

func TestPlansForForeignKeysKeepResults(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.Dial(t, harness.StartCluster(t).Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	harness.MustCreate(t, c, "CREATE TABLE heads (id int, v int) WITH (replicas = 1)")
	harness.MustCreate(t, c, "CREATE TABLE wide (id int, v int, pad text) WITH (replicas = 1)")
	harness.MustCreate(t, c, "CREATE TABLE refs (head int, v int) WITH (replicas = 1)")
	harness.MustExec(t, c, "INSERT INTO heads SELECT nullif(i, 7), i % 100 FROM generate_series(1, 300000) i")
	harness.MustExec(t, c, "INSERT INTO wide SELECT nullif(i, 8), i % 100, md5(i::text) FROM generate_series(1, 300000) i")
	harness.MustExec(t, c, "INSERT INTO refs SELECT nullif(i::bigint * 7919 % 200000 * 3 / 2, 9), nullif(i % 11, 0) "+
		"FROM generate_series(1, 1000000) i")
	harness.MustExec(t, c, "ANALYZE")
	check := func() {
		for _, query := range foreignKeyQueries {
			harness.MustExec(t, c, "SET disabled_rules = 'key_ranges, dense_aggregation'")
			want, err := harness.Query(harness.Context(t), c, query[0])
			harness.NoError(t, err)
			harness.MustExec(t, c, "SET disabled_rules = 'few_workers, limit_groups'")
			harness.Eventually(t, "the plan of "+query[0], func(ctx context.Context) error {
				plan, err := planText(ctx, c, query[0])
				if err != nil {
					return err
				}
				return harness.ContainsAll(plan, query[1])
			})
			harness.ExpectRows(t, c, query[0], want...)
		}
	}
	check()
	// The statistics lack the rows of an open transaction, so these keys lie outside the arrays.
	harness.MustExec(t, c, "BEGIN")
	harness.MustExec(t, c, "INSERT INTO refs VALUES (-2147483648, 1), (2147483647, 2), (300000, 3), (-1, 4)")
	check()
}
