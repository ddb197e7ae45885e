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

// awaitLayout waits until a query about skein.tablets returns true.
func awaitLayout(t *testing.T, c *client.Client, what, query string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Timeout)
	defer cancel()
	harness.EventuallyIn(ctx, t, what, func(ctx context.Context) error {
		got, err := harness.Query(ctx, c, query)
		if err != nil || got[0] == "true" {
			return err
		}
		tablets, err := harness.Query(ctx, c, "SELECT table_name, bucket_low, leader_node, row_count FROM skein.tablets WHERE table_schema = 'public'")
		return fmt.Errorf("the tables, buckets, leaders and rows are %q, %v", tablets, err)
	})
}

// awaitEven waits until each of some workers leads a part of a table, and none more than 1.25 times the mean.
func awaitEven(t *testing.T, c *client.Client, table string, workers int) {
	t.Helper()
	awaitLayout(t, c, "even shares of "+table, fmt.Sprintf(`SELECT count(*) = %d AND max(n) <= 1.25 * avg(n)
		FROM (SELECT sum(row_count) n FROM skein.tablets WHERE table_name = '%s' AND row_count > 0 GROUP BY leader_node)`, workers, table))
}

// awaitColocated waits until every bucket of two tables has one leader.
func awaitColocated(t *testing.T, c *client.Client, a, b string) {
	t.Helper()
	awaitLayout(t, c, "colocation of "+a+" and "+b, fmt.Sprintf(`SELECT bool_and(a.leader_node IS NOT DISTINCT FROM b.leader_node) FROM skein.tablets a, skein.tablets b
		WHERE a.table_name = '%s' AND b.table_name = '%s' AND a.bucket_low < b.bucket_high AND b.bucket_low < a.bucket_high`, a, b))
}

// With default settings, tables are even and colocated after their load, and again after a worker has joined.
func TestLayoutIsEvenAndColocated(t *testing.T) {
	t.Parallel()
	const rows = 320_000
	cluster := newGrownCluster(t)
	cluster.found(1, 2)
	cluster.start(1, 2)
	address := harness.FreePorts(t, 1)[0]
	harness.Start(t, "gateway", "--workers", cluster.flight[1], "--flight", address, "--http", "", "--log-level", "warn")
	c := harness.Dial(t, address)
	harness.Until(t, c, "SELECT count(*) FROM skein.nodes WHERE state = 'active'", "2")
	for _, table := range []string{"a (id BIGINT PRIMARY KEY) WITH (tablets = 4)", "between_them (id BIGINT)", "b (id BIGINT PRIMARY KEY) WITH (tablets = 4)"} {
		harness.MustExec(t, c, "CREATE TABLE "+table)
	}
	plan, err := harness.Query(harness.Context(t), c, "EXPLAIN SELECT count(*) FROM a JOIN b USING (id)")
	if err != nil || !strings.Contains(strings.Join(plan, "\n"), "colocated") {
		t.Fatalf("%v\n%s", err, strings.Join(plan, "\n"))
	}
	ingestSeries(t, c, "keyless", client.Create, rows, nil)
	awaitEven(t, c, "keyless", 2)
	if testtier.Reduced(t) {
		return
	}
	harness.MustExec(t, c, "CREATE TABLE ingested (id BIGINT PRIMARY KEY)")
	ingestSeries(t, c, "ingested", client.Append, rows, nil)
	harness.MustExec(t, c, "CREATE TABLE selected (id BIGINT PRIMARY KEY)")
	harness.MustExec(t, c, "INSERT INTO selected SELECT * FROM keyless")
	harness.MustExec(t, c, "CREATE TABLE rewritten AS SELECT * FROM keyless")
	harness.MustExec(t, c, "ALTER TABLE rewritten ADD PRIMARY KEY (id)")
	folder := t.TempDir()
	succeeds(t, "7 tables", "backup", folder, "--addr", address)
	succeeds(t, "rows", "restore", folder, "--addr", address, "--table", "ingested", "--replace")
	harness.MustExec(t, c, "CALL skein.split_tablet("+tabletsOf(t, c, "a")[0]+")")
	cluster.place(3)
	cluster.admin(cluster.joining(3, cluster.token(1))...)
	cluster.start(3)
	for _, table := range []string{"keyless", "ingested", "selected", "rewritten"} {
		awaitEven(t, c, table, 3)
		wantSeries(t, c, table, 1, rows)
	}
	awaitColocated(t, c, "ingested", "selected")
	awaitColocated(t, c, "ingested", "rewritten")
	awaitColocated(t, c, "a", "b")
}
