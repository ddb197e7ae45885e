package e2e

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// Both releases continue from each other's state. The finalization costs a full refresh only where the state changes.
func TestViewStateAcrossUpgrade(t *testing.T) {
	testtier.Long(t)
	t.Run("new data", func(t *testing.T) { checkViewState(t, t.TempDir(), false) })
	t.Run("data of 0.5", func(t *testing.T) { checkViewState(t, release15cc590.unpack(t, "dev"), true) })
}

func checkViewState(t *testing.T, data string, ofRelease05 bool) {
	old := harness.BuildRelease(t, harness.LastRelease)
	views := map[string]string{
		"sums":     "SELECT k, sum(n) FROM t GROUP BY k",
		"extremes": "SELECT k, count(*), max(n) FROM t GROUP BY k",
		"uniques":  "SELECT k, count(DISTINCT n) FROM t GROUP BY k",
		"latest":   "SELECT DISTINCT ON (k) k, n FROM t ORDER BY k, n DESC",
	}
	server := harness.StartDevProgram(t, old, data)
	c := harness.Dial(t, server.Flight)
	mustRefresh(t, c, "CREATE TABLE t AS SELECT i % 3 AS k, i AS n FROM generate_series(1, 30) g(i)")
	for name, query := range views {
		mustRefresh(t, c, "INCREMENTAL "+name+" AS "+query)
	}
	change := func(full ...string) {
		t.Helper()
		mustRefresh(t, c, "UPDATE t SET n = 1 WHERE n = (SELECT max(n) FROM t)")
		for name, query := range views {
			mustRefresh(t, c, "REFRESH "+name)
			harness.ExpectRows(t, c, fmt.Sprintf("(TABLE %s EXCEPT ALL (%s)) UNION ALL ((%[2]s) EXCEPT ALL TABLE %[1]s)", name, query))
		}
		harness.ExpectRows(t, c, "SELECT table_name FROM skein.materialized_views WHERE table_schema = 'public' AND last_mode = 'full' ORDER BY 1", full...)
	}
	for _, program := range []string{harness.Binary, old, harness.Binary} {
		server.Stop()
		server = harness.StartDevProgram(t, program, data)
		c = harness.Dial(t, server.Flight)
		change()
	}
	newer := []string{"INCREMENTAL a AS TABLE t LIMIT 1", "INCREMENTAL b AS SELECT now()", "INCREMENTAL c AS SELECT sum(n) OVER () FROM t"}
	var changedStates []string
	if ofRelease05 {
		changedStates = []string{"extremes", "latest", "uniques"}
		for _, statement := range newer {
			harness.Refused(t, c, refreshSQL(statement), "55000")
		}
	}
	harness.MustExec(t, c, "CALL skein.finalize_upgrade()")
	change(changedStates...)
	change()
	mustRefresh(t, c, newer...)
}
