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

// TestCrowdedKeysAreJoinedEverywhere joins rows of which half share a key: statistics
// tell the planner, which has all workers take part in joining these.
func TestCrowdedKeysAreJoinedEverywhere(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster, _ := harness.StartFaultyCluster(t, "--broadcast-threshold", "1")
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, 3)
	harness.MustExec(t, c, "SET disabled_rules = few_workers")
	harness.MustExec(t, c, "CREATE TABLE visits (id BIGINT PRIMARY KEY, page BIGINT) WITH (tablets = 3)")
	harness.MustExec(t, c, "CREATE TABLE pages (page BIGINT PRIMARY KEY, title TEXT) WITH (tablets = 3)")
	harness.MustExec(t, c, "INSERT INTO visits SELECT g, CASE WHEN g % 2 = 0 THEN 7 ELSE g END FROM generate_series(1, 30000) AS s(g)")
	harness.MustExec(t, c, "INSERT INTO pages SELECT g, 'page ' || g FROM generate_series(1, 20000) AS s(g)")
	const joined = "SELECT count(*), count(*) FILTER (WHERE title = 'page 7'), count(DISTINCT id) FROM visits JOIN pages USING (page)"
	awaitPlan(t, c, joined, "(page) 7 anywhere", "(page) 7 everywhere")
	harness.Until(t, c, joined, "25000,15001,25000")
	// NaN is a key like any other.
	harness.MustExec(t, c, "CREATE TABLE readings (id BIGINT PRIMARY KEY, level DOUBLE PRECISION) WITH (tablets = 3)")
	harness.MustExec(t, c, "INSERT INTO readings SELECT g, CASE WHEN g % 2 = 0 THEN 'NaN'::double precision ELSE g END FROM generate_series(1, 10000) AS s(g)")
	const levels = "SELECT count(*) FROM readings AS a JOIN (SELECT level FROM readings WHERE id < 3) AS b ON a.level = b.level"
	awaitPlan(t, c, levels, "(level) NaN anywhere")
	harness.Until(t, c, levels, "5001")
}

// awaitPlan waits until statistics have led to a plan in which some texts occur.
func awaitPlan(t *testing.T, c *client.Client, text string, parts ...string) {
	t.Helper()
	harness.Eventually(t, "a plan with "+strings.Join(parts, " and "), func(ctx context.Context) error {
		plan, err := harness.Query(ctx, c, "EXPLAIN "+text)
		all := strings.Join(plan, "\n")
		for _, part := range parts {
			if err == nil && !strings.Contains(all, part) {
				err = fmt.Errorf("the plan is\n%s", all)
			}
		}
		return err
	})
}
