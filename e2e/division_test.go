package e2e

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
	"skein/internal/base/notice"
)

// truncating are statements with an integer division that has a fraction in PostgreSQL.
var truncating = []string{
	"SELECT sum(b) / count(*) FROM t",
	"SELECT count(*) / sum(b), sum(b) / 2, sum(b) / sum(i) FROM t",
	"SELECT round(100 * sum(b) / count(*), 1) FROM t",
	"SELECT sum(b) / count(*) * 100.0 FROM t",
	"SELECT (sum(b) / count(*))::bigint FROM t",
	"SELECT (-abs(sum(b)) % 100 + 1) / nullif(count(*), 0) FROM t",
	"SELECT sum(i::bigint) FILTER (WHERE i > 1) / count(*) FROM t",
	"SELECT CASE WHEN count(*) > 0 THEN sum(b) ELSE 0 END / 2 FROM t",
	"SELECT greatest(coalesce(sum(b), 0), 1) / 2 FROM t",
	"SELECT (array[sum(b)])[1] / 2 FROM t",
	"SELECT i FROM t GROUP BY ROLLUP (i) HAVING sum(b) / count(*) > 1",
	"SELECT i FROM t GROUP BY i ORDER BY sum(b) / count(*)",
	"SELECT 100 * i / (SELECT sum(b) FROM t) FROM t",
	"SELECT max(s) / 2 FROM (SELECT sum(b) AS s FROM t GROUP BY i) x",
	"SELECT s / i FROM t, LATERAL (SELECT sum(u.b) AS s FROM t u WHERE u.i <= t.i) x",
	"WITH c AS (SELECT count(*) AS n FROM t GROUP BY i) SELECT 100 * n / (SELECT sum(n) FROM c) FROM c",
	"WITH RECURSIVE r(n) AS (SELECT sum(b) FROM t UNION SELECT n / 2 FROM r WHERE n > 1) SELECT count(*) FROM r",
	"SELECT s / 2 FROM (SELECT 1 AS s UNION ALL SELECT sum(b) FROM t) x",
	"SELECT 100 * count(*) / sum(count(*)) OVER () FROM t GROUP BY i",
	"SELECT lag(sum(b)) OVER (ORDER BY i) / 2 FROM t GROUP BY i",
	"SELECT extract(minute FROM at) / 60 FROM t",
	"SELECT extract(minute FROM timestamp '2024-01-01 10:30') / 60",
	"SELECT make_date(extract(year FROM min(at)), 1, 1), sum(b) / count(*) FROM t",
	"SELECT s / n FROM totals",
	"TABLE mean",
	"SELECT mean_b()",
	"SELECT sum(id) / count(*) FROM read_csv('a.csv')",
	"EXPLAIN SELECT sum(b) / count(*) FROM t",
	"INSERT INTO sink SELECT sum(b) / count(*) FROM t",
	"UPDATE sink SET n = (SELECT sum(b) FROM t) / 2",
	"DELETE FROM sink WHERE n > (SELECT sum(b) / 2 FROM t) RETURNING n",
	"CREATE OR REPLACE TABLE made AS SELECT sum(b) / count(*) AS m FROM t",
	"EXECUTE share(2)",
	"SELECT sum(b) / 2 FROM t; SELECT sum(b) / 3 FROM t",
}

// agreeing are statements whose divisions truncate in both systems, or in neither.
var agreeing = []string{
	"SELECT i / 2, b / 2, 7 / 2 FROM t",
	"SELECT sum(i) / count(*), max(b) / count(*) FROM t",
	"SELECT sum(b), count(*) / 2, sum(b / 2) FROM t",
	"SELECT sum(b)::bigint / count(*), sum(b)::int / 2 FROM t",
	"SELECT 100.0 * sum(b) / count(*), sum(b)::numeric / count(*), sum(b) / count(*)::float8, avg(b) / 2, count(*) / 2 FROM t",
	"SELECT div(sum(b), count(*)), sum(b) % 2, count(*) / 2 FROM t",
	"SELECT CASE WHEN sum(b) > 0 THEN count(*) END / 2 FROM t",
	"SELECT extract(minute FROM at)::int / 60, extract(epoch FROM at) / 60, date_part('minute', at) / 60 FROM t",
	"SELECT n / 2 FROM totals",
	"SELECT total_b() / 2",
	"SELECT sum(b) // count(*) FROM t",
	"SELECT m / 2 FROM made",
}

func TestDivisionNotice(t *testing.T) {
	t.Parallel()
	root, ctx := t.TempDir(), harness.Context(t)
	putIn(t, root)("a.csv", []byte("id\n1\n2\n"))
	server := harness.StartDev(t, ":memory:", "--file-roots", root)
	c := harness.Dial(t, server.Flight)
	for _, statement := range []string{
		"CREATE TABLE t (i int, b bigint, at timestamp)", "CREATE TABLE sink (n bigint)",
		"INSERT INTO t VALUES (1, 1, '2024-01-01 10:30'), (2, 2, '2024-01-01 10:45')",
		"CREATE VIEW totals AS SELECT sum(b) AS s, count(*) AS n FROM t",
		"CREATE VIEW mean AS SELECT sum(b) / count(*) AS m FROM t",
		"CREATE FUNCTION mean_b() RETURNS numeric LANGUAGE sql RETURN (SELECT sum(b) / count(*) FROM t)",
		"CREATE FUNCTION total_b() RETURNS bigint LANGUAGE sql RETURN (SELECT sum(b) FROM t)",
		"PREPARE share(int) AS SELECT sum(b) / $1 FROM t",
	} {
		harness.MustExec(t, c, statement)
	}
	expect := func(want int, statements ...string) {
		t.Helper()
		for _, statement := range statements {
			r, err := c.Run(ctx, statement)
			if err != nil {
				t.Errorf("%s: %v", statement, err)
				continue
			}
			if got := r.Notices(); len(got) != want || want > 0 && !strings.Contains(got[0], "numeric_rules") {
				t.Errorf("%s has the notices %q, want %d", statement, got, want)
			}
			r.Close()
		}
	}
	for range 2 { // The second round finds the statements in the plan cache.
		expect(1, truncating...)
		expect(0, agreeing...)
	}
	expect(0, "SET skein.division_notice = off")
	expect(0, truncating...)
	expect(0, "RESET skein.division_notice")
	expect(1, truncating[0])
	expect(0, "SET numeric_rules = postgresql", truncating[0])
	expect(1, "TABLE mean", "SELECT s / n FROM totals") // The views keep their rules.

	plain, err := flightsql.NewClient(server.Flight, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	harness.NoError(t, err)
	defer plain.Close()
	prepared, err := plain.Prepare(ctx, truncating[0])
	harness.NoError(t, err)
	for range 2 {
		info, err := prepared.Execute(ctx)
		harness.NoError(t, err)
		schema, err := flight.DeserializeSchema(info.Schema, memory.DefaultAllocator)
		harness.NoError(t, err)
		if got := notice.Of(schema); len(got) != 1 {
			t.Errorf("the prepared statement has the notices %q", got)
		}
	}

	out, printed, code := harness.Command(t, "", "sql", "--addr", server.Flight, "--format", "csv", "-c", "SELECT sum(b) / count(*) AS m FROM t")
	if code != 0 || out != "m\n1\n" || strings.Count(printed, "skein: notice: ") != 1 || !strings.Contains(printed, "numeric_rules") {
		t.Errorf("exit code %d, output %q, and on standard error:\n%s", code, out, printed)
	}
}
