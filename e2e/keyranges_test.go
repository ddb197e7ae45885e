package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// orderedQueries join, group and partition by the column in whose order createOrdered loads its tables.
var orderedQueries = []string{
	"SELECT count(*), sum(n * n), count(id) FROM (SELECT id, count(*) AS n FROM lines GROUP BY id) g",
	"SELECT count(*), sum(l.v::bigint * h.v), max(h.note) FROM lines l JOIN heads h USING (id)",
	"SELECT count(*), count(l.v), count(h.v) FROM lines l FULL JOIN heads h USING (id)",
	"SELECT count(*) FROM lines l JOIN heads h ON l.id IS NOT DISTINCT FROM h.id",
	"SELECT count(*), sum(v) FROM lines a WHERE NOT EXISTS (SELECT FROM lines b WHERE b.id = a.id AND b.v > a.v)",
	"SELECT count(*) FROM heads WHERE id NOT IN (SELECT id FROM lines WHERE v % 7 > 0)",
	"SELECT sum(r * v) FROM (SELECT v, rank() OVER (PARTITION BY id ORDER BY v) AS r FROM lines) w",
	"WITH g AS MATERIALIZED (SELECT id, sum(v) AS s FROM lines GROUP BY id) SELECT sum(a.s - b.s), count(*) FROM g a JOIN g b ON a.id = b.id / 2",
	"SELECT count(*) FROM (SELECT id FROM lines GROUP BY id LIMIT 5) few",
}

// createOrdered loads two keyless tables in the order of id. The seven lines of a head may lie in two tablets.
func createOrdered(t *testing.T, c *client.Client, replicas int) {
	options := fmt.Sprintf("WITH (replicas = %d)", replicas)
	harness.MustCreate(t, c, "CREATE TABLE lines (unused int, id int, v int) "+options)
	harness.MustCreate(t, c, "CREATE TABLE heads (id int, v int, note text) "+options)
	harness.MustExec(t, c, "INSERT INTO lines SELECT 0, i / 7 - 1000, i FROM generate_series(1, 700000) i")
	harness.MustExec(t, c, "INSERT INTO heads SELECT i, i % 100, 'note ' || i % 9 FROM generate_series(1, 300000) i")
}

// planText returns the text of a statement's plan.
func planText(ctx context.Context, c *client.Client, statement string) (string, error) {
	lines, err := harness.Query(ctx, c, "EXPLAIN "+statement)
	return strings.Join(lines, "\n"), err
}

func awaitKeyRanges(t *testing.T, c *client.Client) {
	t.Helper()
	harness.Eventually(t, "a plan with key ranges", func(ctx context.Context) error {
		plan, err := planText(ctx, c, orderedQueries[0])
		if err != nil {
			return err
		}
		return harness.ContainsAll(plan, "in ranges of id")
	})
}

// With one replica the misplaced rows move, and with three each worker reads them itself.
func TestKeyRangesKeepResults(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.Dial(t, harness.StartCluster(t).Flight)
	harness.AwaitNodes(t, c, harness.Workers)
	const ranged, hashed = "SET disabled_rules = 'few_workers'", "SET disabled_rules = 'key_ranges'"
	for _, replicas := range []int{1, 3} {
		createOrdered(t, c, replicas)
		for _, change := range []string{
			"ANALYZE lines",
			"INSERT INTO lines VALUES (0, NULL, 1), (0, NULL, 2), (0, -2147483648, 3), (0, 2147483647, 4), (0, 50000, 5); INSERT INTO heads VALUES (NULL, 1, 'none')",
			"UPDATE lines SET id = nullif(90000 - id, 2) WHERE v % 499 = 0; DELETE FROM lines WHERE v % 13 = 0",
			"ALTER TABLE lines DROP COLUMN unused; VACUUM lines",
			"BEGIN; INSERT INTO lines SELECT i * 97, i FROM generate_series(1, 1000) i; DELETE FROM lines WHERE v % 1001 = 1",
			"COMMIT",
		} {
			t.Log(replicas, "replicas:", change)
			for statement := range strings.SplitSeq(change+";"+ranged, ";") {
				harness.MustExec(t, c, statement)
			}
			if !strings.HasPrefix(change, "BEGIN") {
				awaitKeyRanges(t, c)
			}
			for _, query := range orderedQueries {
				harness.MustExec(t, c, hashed)
				want, err := harness.Query(harness.Context(t), c, query)
				harness.NoError(t, err)
				harness.MustExec(t, c, ranged)
				harness.ExpectRows(t, c, query, want...)
			}
		}
		harness.MustExec(t, c, "DELETE FROM lines l USING heads h WHERE l.id = h.id")
		harness.ExpectRows(t, c, "SELECT count(*) FROM lines WHERE id BETWEEN 1 AND 300000", "0")
		harness.MustExec(t, c, "DROP TABLE lines, heads")
	}
}

func (g gateChecks) rangesAfterFinalization() {
	c := harness.Dial(g.T, g.Flights[0])
	harness.MustExec(g.T, c, "SET disabled_rules = 'few_workers'")
	harness.MustExec(g.T, c, "ANALYZE lines")
	awaitKeyRanges(g.T, c)
	harness.ExpectAnswer(g.T, c, orderedQueries[0], "100001,4899988,100001")
}
