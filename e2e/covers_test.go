package e2e

import (
	"context"
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// Two of six workers cover all tables, and a mid-sized table has two tablets until it is busy.
func TestFewWorkersCoverATable(t *testing.T) {
	testtier.LongSequential(t)
	t.Parallel()
	const rows = 400_000
	c := harness.Dial(t, harness.StartClusterOf(t, 6, 1).Flight)
	harness.AwaitNodes(t, c, 6)
	harness.MustExec(t, c, "CREATE TABLE declared (id INT PRIMARY KEY) WITH (tablets = 6)")
	harness.MustExec(t, c, "CREATE TABLE t (id BIGINT PRIMARY KEY)")
	ingestSeries(t, c, "t", client.Append, rows, nil)
	awaitCovered := func(tablets int) {
		t.Helper()
		awaitEven(t, c, "t", tablets)
		awaitLayout(t, c, "even covers", fmt.Sprintf(`
			WITH r AS (SELECT t.table_name, tablet_id, node_id
				FROM skein.tablets t JOIN skein.replicas USING (tablet_id) WHERE t.table_schema = 'public')
			SELECT count(*) = 6 AND bool_and(n = %d) AND NOT EXISTS (SELECT FROM r GROUP BY tablet_id HAVING count(DISTINCT node_id %% 3) < 3)
			FROM (SELECT count(*) n FROM r WHERE table_name = 't' GROUP BY node_id)`, tablets/2))
		wantSeries(t, c, "t", 1, rows)
	}
	awaitCovered(2)

	// The rows of one such statement in each survey are too much work. The statements alone stay below split_load.
	harness.MustExec(t, c, "CALL skein.set_setting('split_load', '200')")
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Timeout)
	defer cancel()
	for len(tabletsOf(t, c, "t")) == 2 {
		harness.NoError(t, ctx.Err())
		harness.MustExec(t, c, "UPDATE t SET id = id WHERE id <= 20000; SELECT pg_sleep(0.5)")
	}
	awaitCovered(6)
}
