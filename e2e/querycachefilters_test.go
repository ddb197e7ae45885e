package e2e

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// What a join's filter spares a fresh run, it must spare a run that fills the cache.
func TestQueryCacheBeneathRuntimeFilters(t *testing.T) {
	t.Parallel()
	s := panelSession{t, harness.Dial(t, harness.StartDev(t, ":memory:").Flight)}
	// Only the build side makes a filter. So dim has far fewer rows than mixed has groups, and the planner knows it from the start.
	s.do("CREATE TABLE mixed AS SELECT i % 1000 AS k, i AS a, CASE WHEN i % 10 = 7 THEN 0 ELSE 1 END AS b FROM range(600000) r(i)",
		"CREATE TABLE ordered AS SELECT i / 1000 AS k, i AS a FROM range(600000) r(i)",
		"CREATE TABLE dim AS SELECT i AS k, 'name ' || i AS name FROM range(10) r(i)",
		"ANALYZE mixed, ordered, dim")
	s.expectFresh("the load", "SELECT * FROM dim JOIN (SELECT k, sum(a / b) FROM mixed GROUP BY k) s USING (k) WHERE name = 'name 1'")

	const selective = "SELECT name, sum(a) FROM ordered JOIN dim USING (k) GROUP BY name"
	s.expectFresh("the load", selective)
	if _, stored, plan := s.measure(selective); stored > 0 {
		t.Error(plan)
	}
	// The second query moves its period, and so reads a segment twice when it fills the cache.
	const period = "SELECT k, sum(a) FROM mixed WHERE a % 3 > 0 AND a >= 70001 GROUP BY k"
	s.expectFresh("the load", period)
	s.awaitReuse(period)
	for _, query := range []string{selective, period} {
		harness.ExpectRows(t, s.c, "SELECT count(*) > 3, max(scanned_bytes) < 1.01 * min(scanned_bytes) FROM skein.recent_queries WHERE statement = '"+query+"'", "true,true")
	}
}

// The digest of a build side needs about as much memory as its join. A query that has none left must do without the cache.
func TestQueryCacheYieldsToTheMemoryLimit(t *testing.T) {
	t.Parallel()
	s := panelSession{t, harness.Dial(t, harness.StartDev(t, ":memory:").Flight)}
	s.do("CREATE TABLE facts AS SELECT i % 60000 AS k, i AS a FROM range(1200000) r(i)",
		"CREATE TABLE dim AS SELECT i AS k, i % 3 AS kind FROM range(60000) r(i)", "ANALYZE facts, dim")
	const panel = "SELECT kind, sum(a * (kind + 1)) FROM facts JOIN dim USING (k) GROUP BY 1"
	s.do("SET skein.query_memory = '3MB'")
	s.expectFresh("a small limit", panel)
	if reused, stored, plan := s.measure(panel); reused+stored > 0 || strings.Contains(plan, "spill") {
		t.Fatal(plan)
	}
	s.do("RESET skein.query_memory")
	s.awaitReuse(panel)
}
