package e2e

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// TestScansReadOnlyWhatTheyNeed checks the results of queries that use segment metadata,
// and how many rows their scans read.
func TestScansReadOnlyWhatTheyNeed(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, "CREATE TABLE t (big bigint, mid integer, small smallint) WITH (tablets = 1)")
	harness.MustExec(t, c, "INSERT INTO t SELECT n, n, n / 16 FROM generate_series(-250000, 249999) s(n) ORDER BY n")
	harness.MustExec(t, c, "CREATE TABLE picks AS SELECT n::bigint big, n::integer mid, n::smallint small FROM (VALUES (-5000), (7000)) v(n)")
	const rows = 500_000
	read := regexp.MustCompile(`TabletScan t .*\n\s+read (\d+) rows`)
	check := func(sql, want string, most int) {
		t.Helper()
		ctx := harness.Context(t)
		if got, err := harness.Query(ctx, c, sql); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s: got %v, %v; want %s", sql, got, err, want)
		}
		lines, err := explainLines(ctx, c, "EXPLAIN ANALYZE "+sql)
		plan := strings.Join(lines, "\n")
		found := read.FindStringSubmatch(plan)
		if err != nil || found == nil {
			t.Fatalf("%s: %v\n%s", sql, err, plan)
		}
		if n, _ := strconv.Atoi(found[1]); n > most {
			t.Errorf("%s read %d rows, want at most %d\n%s", sql, n, most, plan)
		}
	}
	check("SELECT count(*), min(big), max(mid), min(small) FROM t", "500000,-250000,249999,-15625", 0)
	check("SELECT big FROM t ORDER BY big DESC LIMIT 2", "249999 249998", rows/2)
	check("SELECT mid FROM t ORDER BY mid LIMIT 2", "-250000 -249999", rows/2)
	harness.MustExec(t, c, "ANALYZE")
	check("SELECT count(*) FROM t JOIN picks USING (big)", "2", rows/2)
	check("SELECT count(*) FROM t JOIN picks USING (mid)", "2", rows/2)
	check("SELECT count(*) FROM t JOIN picks USING (small)", "32", rows/2)

	harness.MustExec(t, c, "DELETE FROM t WHERE big > 249990")
	check("SELECT count(*) FROM t", "499991", 0)
	check("SELECT max(big) FROM t", "249990", rows/2)
}
