package sql_test

import (
	"strings"
	"testing"

	"skein/planner"
)

// comparesAllPairs reports whether a join without keys has several rows in both inputs.
func comparesAllPairs(n planner.Node) bool {
	if j, ok := n.(*planner.Join); ok && len(j.On) == 0 && !oneRow(j.Left) && !oneRow(j.Right) {
		return true
	}
	for _, in := range n.Inputs() {
		if comparesAllPairs(in) {
			return true
		}
	}
	return false
}

func oneRow(n planner.Node) bool {
	switch n := n.(type) {
	case *planner.Project:
		return oneRow(n.Input)
	case *planner.Aggregate:
		return len(n.GroupBy) == 0
	case *planner.Limit:
		return n.Limit == 1
	case *planner.Values:
		return len(n.Rows) == 1
	}
	return false
}

func TestNoJoinComparesAllPairs(t *testing.T) {
	const with = `WITH a AS NOT MATERIALIZED (SELECT nullif(l_partkey, 0) x, nullif(l_suppkey, 0) y, ARRAY[l_partkey, l_suppkey] list FROM lineitem),
		b AS NOT MATERIALIZED (SELECT nullif(p_partkey, 0) id FROM part) SELECT count(*) FROM `
	queries := []string{
		"a WHERE x >= ALL (SELECT id FROM b)",
		"a WHERE y = 1 OR 5 < ANY (SELECT id FROM b)",
		"a WHERE (x, y) = ALL (SELECT id, id FROM b)",
		"a WHERE NOT EXISTS (SELECT FROM b WHERE id > x)",
		"a WHERE EXISTS (SELECT FROM b WHERE id <> x)",
		"a, b, unnest(list) e WHERE id = e",
		"b, a, unnest(list) e WHERE id = e",
	}
	for _, on := range []string{
		"x = id OR (x IS NULL AND id IS NULL)",
		"x = id OR coalesce(x, id) IS NULL",
		"coalesce(x = id, x IS NULL AND id IS NULL)",
		"CASE WHEN x = id OR (x IS NULL AND id IS NULL) THEN 0 ELSE 1 END = 0",
		"x = id OR y = id",
		"id IN (x, y)",
		"id = ANY (list)",
	} {
		for _, shape := range [][2]string{
			{"a JOIN b ON ", ""}, {"a LEFT JOIN b ON ", ""}, {"a RIGHT JOIN b ON ", ""}, {"a FULL JOIN b ON ", ""},
			{"a WHERE EXISTS (SELECT FROM b WHERE ", ")"}, {"a WHERE y = 1 OR NOT EXISTS (SELECT FROM b WHERE ", ")"},
		} {
			queries = append(queries, shape[0]+on+shape[1])
		}
	}
	cluster := newTPCHCluster(t, 2)
	for _, q := range queries {
		if n := optimized(t, with+q, cluster.tables, cluster); comparesAllPairs(n) {
			t.Errorf("%s:\n%s", q, planner.ExplainLite(n))
		}
	}
}

func TestInequalitiesHaveRangeIndexes(t *testing.T) {
	const with = `WITH a AS NOT MATERIALIZED (SELECT nullif(l_partkey, 0) x, l_suppkey y FROM lineitem),
		b AS NOT MATERIALIZED (SELECT nullif(ps_partkey, 0) lo, ps_suppkey hi, ps_availqty id FROM partsupp) `
	queries := map[string]int{} // the number of indexes
	for on, indexes := range map[string]int{
		"NOT (x < lo OR x > hi)":                         1,
		"(x BETWEEN lo AND hi) IS TRUE":                  1,
		"(x BETWEEN lo AND hi) IS NOT FALSE":             1,
		"(x NOT BETWEEN lo AND hi) = false":              1,
		"(x, y) BETWEEN (lo, id) AND (hi, id)":           1,
		"x BETWEEN lo AND hi OR x BETWEEN id AND id + 5": 2,
		"x = id OR y BETWEEN lo AND hi OR hi = 0":        3,
	} {
		for _, shape := range [][2]string{{"a JOIN b ON ", ""}, {"a FULL JOIN b ON ", ""}, {"a WHERE NOT EXISTS (SELECT FROM b WHERE ", ")"}} {
			queries["SELECT count(*) FROM "+shape[0]+on+shape[1]] = indexes
		}
	}
	lookups := []string{
		"SELECT (SELECT max(lo) FROM b WHERE lo <= x) FROM a",
		"SELECT (SELECT id FROM b WHERE hi = y AND lo <= x ORDER BY lo DESC, id LIMIT 1) FROM a",
		"SELECT * FROM a, LATERAL (SELECT id FROM b WHERE x < lo ORDER BY lo LIMIT 3) l",
		"SELECT * FROM a, LATERAL (SELECT count(*) FROM b WHERE lo <= x) l",
	}
	cluster := newTPCHCluster(t, 1)
	plan := func(q string) string {
		return planner.Explain(distributed(t, optimized(t, with+q, cluster.tables, cluster), cluster))
	}
	for q, want := range queries {
		if text := plan(q); strings.Count(text, "range index") != want {
			t.Errorf("%s does not have %d range indexes:\n%s", q, want, text)
		}
	}
	for _, q := range lookups {
		if text := plan(q); !strings.Contains(text, "range index") || !strings.Contains(text, "lag is null") && !strings.Contains(text, "lead is null") {
			t.Errorf("%s does not stop at a neighbour:\n%s", q, text)
		}
	}
}
