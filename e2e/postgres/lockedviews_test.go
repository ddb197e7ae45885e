package postgres

import (
	"fmt"
	"testing"

	"skein/e2e/internal/harness"
)

func TestLockingQueryRefusesViews(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE t (id int)", "CREATE VIEW v AS TABLE t", "CREATE MATERIALIZED VIEW m AS TABLE t")
	for statement, want := range map[string][]string{
		"SELECT * FROM v FOR UPDATE":                  {"0A000", "FOR UPDATE or FOR SHARE on view public.v"},
		"SELECT * FROM t JOIN m USING (id) FOR SHARE": {"42809", "cannot lock rows in materialized view public.m"},
	} {
		_, err := query(t, conn, statement)
		harness.NoError(t, harness.ContainsAll(fmt.Sprint(err), want...))
	}
	mustExec(t, conn, "SELECT * FROM t JOIN v USING (id) FOR UPDATE OF t")
}
