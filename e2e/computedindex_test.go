package e2e

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

var readsMany = regexp.MustCompile(` read \d[^ ]+ rows`)

// awaitIndexed waits until each scan of a statement reads fewer than ten rows.
func awaitIndexed(t *testing.T, c *client.Client, statement string) {
	t.Helper()
	harness.Eventually(t, "an index serves "+statement, func(ctx context.Context) error {
		lines, err := harness.Query(ctx, c, "EXPLAIN ANALYZE "+statement)
		if plan := strings.Join(lines, "\n"); err == nil && (!strings.Contains(plan, " read ") || readsMany.MatchString(plan)) {
			err = fmt.Errorf("the plan is\n%s", plan)
		}
		return err
	})
}

func TestComputedIndexesLast(t *testing.T) {
	t.Parallel()
	data, folder := t.TempDir(), t.TempDir()
	server := harness.StartDev(t, data)
	c := harness.Dial(t, server.Flight)
	// The stored rows are older than the predicate's column.
	harness.MustExec(t, c, `CREATE TABLE t (k TEXT PRIMARY KEY, n INT); INSERT INTO t SELECT upper(md5(g::text)) AS k, g * 7919 % 20000 AS n FROM generate_series(1, 20000) g;
		ALTER TABLE t ADD state TEXT DEFAULT 'open'; CREATE UNIQUE INDEX tk ON t (lower(k)); CREATE UNIQUE INDEX tn ON t (n) WHERE state IN ('open', 'new');
		CREATE MATERIALIZED VIEW m AS SELECT n FROM t WHERE n < 5; CREATE UNIQUE INDEX ON m ((n + 1));
		INSERT INTO t VALUES ('closed', 1, 'closed')`)
	check := func(c *client.Client) {
		awaitIndexed(t, c, "SELECT * FROM t WHERE lower(k) = md5('7')")
		awaitIndexed(t, c, "SELECT * FROM t WHERE n = 7919 AND state = 'open'")
		awaitIndexed(t, c, "INSERT INTO t VALUES ('x', 7919) ON CONFLICT (n) WHERE state = 'new' DO NOTHING")
		harness.Until(t, c, "SELECT pg_relation_size('tk') / 20000, pg_indexes_size('t') / 20000", "5,10")
		harness.ExpectRows(t, c, "SELECT n FROM t WHERE lower(k) IN (md5('1'), md5('20000')) ORDER BY n", "0", "7919")
		harness.ExpectRows(t, c, "SELECT state FROM t WHERE n = 1 ORDER BY 1", "closed", "open")
		for _, statement := range []string{"INSERT INTO t VALUES (md5('19999'))", "UPDATE t SET state = 'new' WHERE k = 'closed'", "REFRESH MATERIALIZED VIEW m"} {
			harness.Refused(t, c, statement, "23505")
		}
		for _, rows := range []string{"k,n\nCLOSED,-1\n", "k,n\nother,17\n"} {
			if _, err := c.Ingest(harness.Context(t), client.Table{Name: "t"}, client.Append, csvInput(t, rows)); harness.SQLState(err) != "23505" {
				t.Errorf("ingesting %q: %v", rows, err)
			}
		}
	}
	check(c)
	tablet, err := harness.Query(harness.Context(t), c, "SELECT tablet_id FROM skein.tablets WHERE table_name = 't'")
	harness.NoError(t, err)
	harness.MustExec(t, c, "CALL skein.split_tablet("+tablet[0]+")")
	harness.Until(t, c, "SELECT tablets FROM skein.tables WHERE table_name = 't'", "2")
	check(c)
	server.Stop()
	server = harness.StartDev(t, data)
	c = harness.Dial(t, server.Flight)
	check(c)

	succeeds(t, "rows", "backup", folder, "--addr", server.Flight)
	harness.MustExec(t, c, "DROP TABLE t CASCADE")
	succeeds(t, "rows", "restore", folder, "--addr", server.Flight)
	check(c)

	var script string
	for _, show := range []string{"SHOW CREATE TABLE t", "SHOW CREATE VIEW m"} {
		ddl, err := harness.Query(harness.Context(t), c, show)
		harness.NoError(t, err)
		script += ";" + strings.Trim(strings.Join(ddl, "\n"), `"`)
	}
	const indexes = "SELECT indexdef FROM pg_indexes ORDER BY 1"
	want, err := harness.Query(harness.Context(t), c, indexes)
	harness.NoError(t, err)
	harness.MustExec(t, c, "DROP TABLE t CASCADE"+script)
	harness.ExpectRows(t, c, indexes, want...)
}

func TestJoinsFindRowsByUniqueIndex(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	harness.MustExec(t, c, `CREATE TABLE t (k TEXT UNIQUE, n INT); INSERT INTO t SELECT md5(g::text) AS k, g AS n FROM generate_series(1, 40000) g;
		CREATE TABLE few AS SELECT k FROM t WHERE n % 9000 = 0`)
	const join = "SELECT sum(n) FROM t JOIN few USING (k)"
	awaitIndexed(t, c, join)
	harness.ExpectRows(t, c, join, "90000")
	// MERGE has this join, whose source starts on the gateway.
	harness.MustExec(t, c, "INSERT INTO t SELECT md5(g::text) AS k, g AS n FROM generate_series(40001, 400000) g")
	const outer = "SELECT count(*), sum(n) FROM (VALUES (md5('7')), (md5('8')), ('none')) s(k) LEFT JOIN t USING (k)"
	awaitIndexed(t, c, outer)
	harness.ExpectRows(t, c, outer, "3,15")
}
