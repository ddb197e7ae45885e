package e2e

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// rangedRows has ties, NULLs, skew, special floats, long common prefixes, and sums that only just fit.
const rangedRows = `SELECT i::bigint AS id, nullif(i % 4, 3) AS g, nullif(i::bigint * 7919 % 1000003, 7919) AS x,
	CASE WHEN i % 10 < 7 THEN 5 WHEN i % 10 < 9 THEN i % 13 END AS skewed,
	CASE i % 17 WHEN 0 THEN 'NaN' WHEN 1 THEN '-Infinity' WHEN 2 THEN NULL ELSE (i % 41) / 7.0::float8 END AS f,
	CASE WHEN i % 11 > 0 THEN 'a common prefix ' || (i * 31 % 5003) END AS s, (i % 97 / 4.0)::decimal(10, 2) AS d,
	(i % 89)::decimal(38, 10) AS wide, DATE '2020-01-01' + (i % 500)::int AS day, i % 7 * INTERVAL '5 hours' AS span,
	(1 - i % 2 * 2) * 9000000000000000000 AS huge FROM generate_series(1, ROWS) n(i)`

// rangeTwins has the same rows on three workers and on one node.
type rangeTwins struct {
	*testing.T
	cluster, single *client.Client
	watcher         *harness.Watcher
}

func startRangeTwins(t *testing.T, rows int, settings ...string) rangeTwins {
	return twinsOn(t, harness.StartCluster(t, settings...), rows)
}

func twinsOn(t *testing.T, c *harness.Cluster, rows int) rangeTwins {
	c.AwaitAll()
	w := rangeTwins{t, harness.Dial(t, c.Flight), harness.Dial(t, harness.StartDev(t, ":memory:").Flight), nil}
	for _, db := range []*client.Client{w.cluster, w.single} {
		harness.MustExec(t, db, `CREATE TABLE t (id bigint, g int, x bigint, skewed int, f float8, s text, d decimal(10, 2),
			wide decimal(38, 10), day date, span interval, huge bigint) PARTITION BY HASH (id) WITH (tablets = 3, replicas = 1)`)
		harness.MustExec(t, db, "INSERT INTO t "+strings.Replace(rangedRows, "ROWS", fmt.Sprint(rows), 1))
	}
	w.watcher = harness.Watch(t, c)
	return w
}

// awaitPlan waits for the statistics under which a query's plan has a text.
func (w rangeTwins) awaitPlan(text, query string) {
	w.Helper()
	harness.Eventually(w.T, query, func(ctx context.Context) error {
		plan, err := harness.Query(ctx, w.cluster, "EXPLAIN "+query)
		return cmp.Or(err, harness.ContainsAll(strings.Join(plan, "\n"), text))
	})
}

// same checks the plan of a query, and that both sides return the same rows in the same order.
func (w rangeTwins) same(planned, query string) {
	w.Helper()
	want, err := harness.Query(harness.Context(w.T), w.single, query)
	if err != nil {
		w.Errorf("%s on one node: %v", query, err)
		return
	}
	w.awaitPlan(planned, query)
	if got, err := harness.Query(harness.Context(w.T), w.cluster, query); err != nil || !slices.Equal(got, want) {
		at := 0
		for at < min(len(got), len(want)) && got[at] == want[at] {
			at++
		}
		w.Errorf("%s: %v\nfrom row %d: %.300s\nwant %.300s", query, err, at, fmt.Sprint(got[at:]), fmt.Sprint(want[at:]))
	}
}

const rankingCalls = "rank() OVER w, dense_rank() OVER w, percent_rank() OVER w, cume_dist() OVER w, row_number() OVER w, ntile(7) OVER w"

func TestWindowsOverRanges(t *testing.T) {
	t.Parallel()
	harness.ShrinkThresholds(t)
	w := startRangeTwins(t, 120)
	for _, order := range []string{
		"x", "skewed DESC", "f", "f DESC NULLS LAST", "s NULLS FIRST", "g DESC, s", "wide", "span", "ARRAY[g, skewed]", "repeat('a', 300) || s",
	} {
		w.same("RangeWindow", "SELECT "+rankingCalls+", sum(x) OVER w, min(s) OVER w FROM t WINDOW w AS (ORDER BY "+order+")")
	}
	framed := strings.Join([]string{
		"count(*)", "count(f)", "sum(g)", "sum(x) FILTER (WHERE g = 1)", "avg(x)", "avg(d)", "sum(wide)", "avg(wide)", "avg(span)", "max(f)",
		"min(ARRAY[x])", "bool_and(id <> 50)", "bit_xor(x)", "count_if(g = 1)", "first_value(s)", "last_value(x)", "nth_value(id, 3)", "id",
	}, " OVER w, ")
	bounds := []string{"UNBOUNDED PRECEDING", "3 PRECEDING", "CURRENT ROW", "2 FOLLOWING", "UNBOUNDED FOLLOWING"}
	for i, start := range bounds[:4] {
		for _, end := range bounds[max(i, 1):] {
			w.same("RangeWindow", fmt.Sprintf("SELECT %s FROM t WINDOW w AS (ORDER BY f, id ROWS BETWEEN %s AND %s)", framed, start, end))
		}
	}
	for _, rows := range []int{0, 1, 2, 7, 120} {
		w.same("RangeWindow", fmt.Sprintf(`SELECT %s, lag(s) OVER w, lead(x, 4, id) OVER w, lag(id, -2) OVER w, sum(huge) OVER w,
			ntile(NULL) OVER w FROM t WHERE abs(id) <= %d WINDOW w AS (ORDER BY id)`, rankingCalls, rows))
	}
	const numbered = "(SELECT id, row_number() OVER (ORDER BY x DESC) AS n FROM t) r"
	for _, query := range []string{
		"SELECT row_number() OVER (), ntile(5) OVER (), count(*) OVER (), sum(x) OVER () FROM t",
		"SELECT sum(x) OVER (ORDER BY skewed RANGE BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING) FROM t",
		"SELECT rank() OVER (ORDER BY random()) FROM t",
		"SELECT rank() OVER (ORDER BY s), rank() OVER (ORDER BY x) FROM t ORDER BY id",
		"SELECT * FROM " + numbered + " WHERE n % 2 = 0 LIMIT 30 OFFSET 15",
		"SELECT n, (SELECT max(x) FROM t) FROM " + numbered,
		"SELECT array_agg(id) FROM " + numbered + " WHERE n > 3",
		"SELECT id % 3, array_agg(n), first(n), last(n) FROM " + numbered + " GROUP BY 1 ORDER BY 1",
		"SELECT id % 3, first(n), last(n) FROM " + numbered + " GROUP BY 1 ORDER BY 1",
		"SELECT n FROM " + numbered + " UNION ALL SELECT id FROM t WHERE abs(id) < 0",
		"SELECT n FROM " + numbered + " UNION ALL SELECT count(*) FROM t HAVING count(*) < 0",
		"WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 40) SELECT n > 0 OR i > 0 FROM " +
			numbered + " FULL JOIN c ON i = id",
	} {
		w.same("RangeWindow", query)
	}
	// Only the sort of these is shared.
	w.same("RangeNumber", "SELECT sum(x / 7::float8) OVER w, median(x) OVER w, lag(x, g) OVER w FROM t WINDOW w AS (ORDER BY id)")
	w.same("RangeNumber", "SELECT count(*) OVER (ORDER BY d RANGE 3 PRECEDING) FROM t")
	harness.Refused(t, w.cluster, "SELECT ntile(0) OVER (ORDER BY x) FROM t", "22014")
	harness.Refused(t, w.cluster, "SELECT sum(abs(huge)) OVER (ORDER BY x) FROM t", "22003")
	w.watcher.Await(harness.Context(t), "the workers are idle", harness.AllIdle)
}

func TestAggregatesOfFewGroups(t *testing.T) {
	t.Parallel()
	harness.ShrinkThresholds(t)
	w := startRangeTwins(t, 200)
	for _, from := range []string{
		"FROM t", "FROM t WHERE abs(id) < 0", "FROM t WHERE abs(id) = 5", ", g FROM t GROUP BY g ORDER BY g",
		"FROM t JOIN (SELECT id + 1 AS id FROM t) u USING (id) GROUP BY id % 2, x > 9000 ORDER BY id % 2, x > 9000",
	} {
		for _, value := range []string{"x", "skewed", "f", "s", "d", "wide", "day", "span", "ARRAY[g, skewed]"} {
			const calls = "median(V), quantile_disc(V, [0, 0.3, NULL, -0.2, 1]), percentile_disc(0.9) WITHIN GROUP (ORDER BY V DESC) "
			w.same("median.weighted", "SELECT "+strings.ReplaceAll(calls, "V", value)+from)
		}
		w.same("percentile_cont.weighted", `SELECT percentile_cont(ARRAY[0.01, 0.333, 0.99]) WITHIN GROUP (ORDER BY x DESC),
			quantile_cont(d, 0.37) FILTER (WHERE g = 1), count(*), count(DISTINCT x::text) `+from)
		w.same("HashJoin", `SELECT count(DISTINCT s), avg(x), count(DISTINCT f) FILTER (WHERE g = 2), sum(DISTINCT d), count(DISTINCT d),
			mode() WITHIN GROUP (ORDER BY skewed), string_agg(DISTINCT g::text, ',' ORDER BY g::text) `+from)
	}
	w.same("quantile_disc.weighted", "SELECT quantile_disc(r, 1) = max(r), count(DISTINCT r) FROM (SELECT random() AS r FROM t) v")
	w.same("median.weighted", "SELECT x - median(x) OVER () FROM t ORDER BY id")
	harness.Refused(t, w.cluster, "SELECT percentile_cont(1.5) WITHIN GROUP (ORDER BY x) FROM t", "22003")
	w.watcher.Await(harness.Context(t), "the workers are idle", harness.AllIdle)
}

func TestSharedAggregatesYieldToLimits(t *testing.T) {
	t.Parallel()
	harness.ShrinkThresholds(t)
	c := harness.PlanCluster(t, harness.FreeNodePorts(t, harness.Workers), 1)
	c.GatewayArgs[0] = append(c.GatewayArgs[0], "--max-query-fragments", "20")
	c.StartAll()
	w := twinsOn(t, c, 200)
	w.awaitPlan("HashJoin", "SELECT count(DISTINCT x), count(DISTINCT s) FROM t") // Two branches fit.
	var calls []string
	for i := range 22 { // Each branch needs at least one fragment.
		calls = append(calls, fmt.Sprintf("count(DISTINCT id %% %d) AS c%[1]d", i+2))
	}
	query := "SELECT " + strings.Join(calls, ", ") + " FROM t"
	w.same("Aggregate", query)
	harness.MustExec(t, w.cluster, "CREATE TABLE counts AS "+query)
	harness.ExpectRows(t, w.cluster, "SELECT c2, c23 FROM counts", "2,23")
}

// TestRangesBeyondMemory has the usual thresholds, and more bytes than the operators have memory.
func TestRangesBeyondMemory(t *testing.T) {
	testtier.LongSequential(t)
	w := startRangeTwins(t, 300_000, "--memory-limit", "256MiB")
	const padded = "(SELECT id, x, s, repeat(md5(id::text), 32) AS pad FROM t) p"
	const window = "SELECT id, " + rankingCalls + ", sum(x) OVER w, md5(lag(pad, 3000) OVER w) FROM " + padded + " WINDOW w AS (ORDER BY s, id)"
	w.same("RangeWindow", "SELECT * FROM ("+window+") r WHERE id % 997 = 0")
	w.same("RangeWindow", window+" LIMIT 5") // The limit cancels the other ranges.
	w.same("RangeWindow", "SELECT avg(x / 7::float8) OVER (ORDER BY id ROWS 6 PRECEDING) FROM t")
	w.same("RangeNumber", "SELECT median(pad), median(x), count(DISTINCT s), count(DISTINCT x) FROM "+padded)
	w.watcher.Await(harness.Context(t), "the workers are idle", harness.AllIdle)
}
