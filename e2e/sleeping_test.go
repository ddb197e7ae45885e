package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// The tablets are more than a start opens at once, and nobody uses them between the steps.
func TestSleepingTabletsOutliveAWorker(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const tables = 90
	c := harness.StartCluster(t)
	sql := harness.Dial(t, c.Flight)
	harness.AwaitNodes(t, sql, 3)
	for i := range tables {
		harness.MustExec(t, sql, fmt.Sprintf("CREATE TABLE t%d (id int PRIMARY KEY); INSERT INTO t%[1]d VALUES (1)", i))
	}
	allAre := func(condition string) {
		t.Helper()
		harness.AwaitAnswer(t, sql, "SELECT count(*) FROM skein.ranges WHERE table_schema = 'public' AND "+condition, fmt.Sprint(tables))
	}
	c.StopAll() // The replicas then start asleep.
	c.StartAll()
	c.AwaitAll()
	sql = harness.Dial(t, c.Flight)
	allAre("health = 'healthy' AND row_count = 1")

	c.Workers[0].Kill()
	allAre("health = 'degraded' AND leader_node > 1")
	for i := 0; i < tables; i += 2 {
		harness.MustExec(t, sql, fmt.Sprintf("UPDATE t%d SET id = 2 WHERE id = 1", i))
	}
	c.StartWorker(0)
	c.AwaitWorker(0)
	allAre("health = 'healthy' AND lag = 0")

	c.Workers[1].Kill()
	for i := range tables {
		harness.ExpectAnswer(t, sql, fmt.Sprint("SELECT id FROM t", i), fmt.Sprint(2-i%2))
	}
	c.Workers[2].Kill()
	allAre("health = 'no quorum'")
}
