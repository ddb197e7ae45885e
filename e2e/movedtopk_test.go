package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// bestOnWorkers are queries whose best groups are found on a worker, for they meet
// the rows of a large table there: one by one, from several consumers, and in a union.
var bestOnWorkers = []string{
	"SELECT count(*), sum(t.c), max(w.pad) FROM cut_w AS w JOIN (SELECT id, count(*) AS c FROM cut_w GROUP BY id ORDER BY c, id DESC LIMIT 100) AS t ON w.k = t.id",
	"SELECT w.id, w.pad, t.c FROM (SELECT id, count(*) AS c FROM cut_w GROUP BY id ORDER BY c, id LIMIT 2000) AS t LEFT JOIN cut_w AS w ON w.k = t.id",
	"SELECT max(pad), count(*) FROM cut_w WHERE k IN (SELECT id FROM (SELECT id, min(k) AS m FROM cut_w GROUP BY id ORDER BY m DESC, id LIMIT 90) AS t)",
}

// TestBestGroupsAreFoundOnWorkers compares them with the same rows in one tablet.
func TestBestGroupsAreFoundOnWorkers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const rows = 120_000
	c := harness.Dial(t, harness.StartCluster(t).Flight)
	for prefix, option := range map[string]string{"whole": "", "cut": " PARTITION BY HASH (id) WITH (tablets = 3, replicas = 1)"} {
		harness.Eventually(t, "creating a table", func(ctx context.Context) error {
			_, err := c.Exec(ctx, fmt.Sprintf("CREATE TABLE IF NOT EXISTS %s_w (id BIGINT PRIMARY KEY, k BIGINT, pad TEXT)%s", prefix, option))
			return err
		})
		harness.MustExec(t, c, fmt.Sprintf("INSERT INTO %s_w SELECT i, i * 7 %% 5000, md5(i::text) || md5((i * 3)::text) || md5((i * 5)::text) || md5((i * 11)::text) "+
			"FROM generate_series(1, %d) AS s(i)", prefix, rows))
	}
	for _, cut := range bestOnWorkers {
		harness.Eventually(t, "a plan that finds the best groups on a worker", func(ctx context.Context) error {
			plan, err := harness.Query(ctx, c, "EXPLAIN "+cut)
			if err == nil && !findsBestOnWorker(plan) {
				err = fmt.Errorf("the plan is\n%s", strings.Join(plan, "\n"))
			}
			return err
		})
		want, err := sortedRows(harness.Context(t), c, strings.ReplaceAll(cut, "cut_", "whole_"))
		if err != nil {
			t.Fatal(err)
		}
		got, err := sortedRows(harness.Context(t), c, cut)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %d rows instead of %d, error %v", cut, len(got), len(want), err)
		}
	}
}

// findsBestOnWorker reports whether a stage on tablets has a top-k of what it receives.
func findsBestOnWorker(plan []string) bool {
	onTablets := false
	for i, line := range plan {
		if strings.Contains(line, "Stage ") {
			onTablets = strings.Contains(line, " on tablet")
		}
		if onTablets && i > 0 && strings.Contains(plan[i-1], "TopK ") && strings.Contains(line, "Exchange ") {
			return true
		}
	}
	return false
}
