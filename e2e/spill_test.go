package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// TestLargeSortsRunOnWorkers checks where sorts and windows are planned, and their
// results when they spill.
func TestLargeSortsRunOnWorkers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir(), "--query-memory", "16MiB", "--broadcast-threshold", "1KiB").Flight)
	for _, tablets := range []int{1, 3} {
		harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE t (id BIGINT PRIMARY KEY, s TEXT) WITH (tablets = %d)", tablets))
		harness.MustExec(t, c, "INSERT INTO t SELECT g, (1000 + g % 500)::text FROM generate_series(1, 1000) AS s(g)")
		for _, text := range []string{
			"SELECT * FROM t ORDER BY s",
			"SELECT rank() OVER (ORDER BY s) FROM t",
			"SELECT id, rank() OVER (ORDER BY s) FROM t ORDER BY 2, 1",
			"SELECT s, sum(count(*)) OVER (ORDER BY s) FROM t GROUP BY s ORDER BY 2",
			"SELECT * FROM (SELECT * FROM t LIMIT 900) AS x ORDER BY s",
			"SELECT * FROM t AS a FULL JOIN t AS b ON a.id < b.id ORDER BY a.s",
		} {
			harness.Eventually(t, "a gateway that only merges", func(ctx context.Context) error {
				lines, err := explainLines(ctx, c, "EXPLAIN "+text)
				_, plan, _ := strings.Cut(strings.Join(lines, "\n"), "Stage 1 ")
				gateway, workers, _ := strings.Cut(plan, "Stage 2 ")
				if err == nil && (strings.Contains(gateway, "Window") || !strings.Contains(workers, "Sort") && !strings.Contains(workers, "Window")) {
					err = fmt.Errorf("the plan is\n%s", plan)
				}
				return err
			})
		}
		harness.Until(t, c, "SELECT sum(r) FROM (SELECT rank() OVER (ORDER BY lpad(s, 30000)) AS r FROM t) AS x", "500000")
		harness.Until(t, c, "SELECT sum(id) FROM (SELECT DISTINCT ON (lpad(s, 30000)) id FROM t ORDER BY lpad(s, 30000), id) AS x", "125250")
		harness.MustExec(t, c, "DROP TABLE t")
	}
}

func TestSpillLimitSetting(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir(), "--query-memory", "16MiB", "--spill-limit", "16KiB", "--spill-dir", t.TempDir()+"/new").Flight)
	harness.MustExec(t, c, "CREATE TABLE t (s TEXT)")
	harness.MustExec(t, c, "INSERT INTO t SELECT g::text FROM generate_series(1, 1000) AS s(g)")
	_, err := harness.Query(harness.Context(t), c, "SELECT s FROM t ORDER BY lpad(s, 30000)")
	if err == nil || !strings.Contains(err.Error(), "spill budget of 16.0 KiB") {
		t.Errorf("error %v", err)
	}
}

// TestWideChanges computes more text for one batch of a write than is evaluated at once.
func TestWideChanges(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir()).Flight)
	const insert = "INSERT INTO t SELECT g, 'a' FROM generate_series(1, 100) AS s(g)"
	const sums = "SELECT count(*), sum(length(s)) FROM t"
	harness.MustExec(t, c, "CREATE TABLE t (id BIGINT PRIMARY KEY, s TEXT)")
	harness.MustExec(t, c, insert)
	harness.MustExec(t, c, insert+" ON CONFLICT (id) DO UPDATE SET s = lpad(t.s, 100000) WHERE length(lpad(t.s, 100000 + t.id::int)) > 100010")
	harness.Until(t, c, sums, "100,9000010")
	harness.MustExec(t, c, "UPDATE t SET s = rpad(s, 60000)")
	harness.Until(t, c, sums, "100,6000000")
	harness.Until(t, c, "SELECT length(repeat('x', 20000000) || s) FROM t WHERE id = 1", "20060000")
	rows, err := harness.Query(harness.Context(t), c, "DELETE FROM t RETURNING length(repeat(s, 10))")
	if got := strings.Count(strings.Join(rows, " "), "600000"); err != nil || got != 100 {
		t.Errorf("RETURNING gave %d of 100 values, error %v", got, err)
	}
}

// spill_limit counts per tablet, also where one fragment works on several.
func TestSpillLimitIsPerTablet(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, t.TempDir(), "--query-memory", "16MiB", "--spill-limit", "4MiB").Flight)
	const query = "SELECT sum(r) FROM (SELECT rank() OVER (PARTITION BY id %% 100 ORDER BY s) AS r FROM %s) AS x"
	for table, tablets := range map[string]int{"one": 1, "many": 16} {
		harness.MustExec(t, c, fmt.Sprintf("CREATE TABLE %s (id BIGINT PRIMARY KEY, s TEXT) WITH (tablets = %d)", table, tablets))
		harness.MustExec(t, c, "INSERT INTO "+table+" SELECT g, md5(g::text) || md5(g || 'a') || md5(g || 'b') FROM generate_series(1, 100000) AS s(g)")
	}
	harness.Refused(t, c, fmt.Sprintf(query, "one"), "53100")
	harness.ExpectAnswer(t, c, fmt.Sprintf(query, "many"), "50050000")
}
