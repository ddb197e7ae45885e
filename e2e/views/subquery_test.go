package views

import (
	"testing"

	"skein/e2e/internal/harness"
)

func TestSubqueryThatCanFail(t *testing.T) {
	t.Parallel()
	const create, refresh = "CREATE MATERIALIZED VIEW v WITH (refresh = 'incremental') AS ", "REFRESH MATERIALIZED VIEW v"
	c := harness.Dial(t, startNode(t).address)
	harness.MustExec(t, c, "CREATE TABLE a AS FROM (VALUES (1), (2), (3)) t(x); CREATE TABLE b AS SELECT 1 AS y")
	harness.MustExec(t, c, create+"SELECT x FROM a WHERE x NOT IN (SELECT y FROM b WHERE 6 / y > 0)")
	harness.MustExec(t, c, "INSERT INTO b VALUES (2)")
	harness.MustExec(t, c, refresh)
	harness.ExpectRows(t, c, "SELECT x, last_mode FROM v, skein.materialized_views", "3,incremental")
	harness.MustExec(t, c, "INSERT INTO b VALUES (0)")
	harness.Refused(t, c, refresh, "22012")
	harness.MustExec(t, c, "DELETE FROM b WHERE y < 2")
	harness.MustExec(t, c, refresh)
	harness.ExpectRows(t, c, "SELECT x FROM v ORDER BY x", "1", "3")
}
