package sql_test

import (
	"testing"

	"skein/planner"
)

// comparesAllPairs reports whether a join without keys has a right input of several rows.
func comparesAllPairs(n planner.Node) bool {
	if j, ok := n.(*planner.Join); ok && len(j.On) == 0 && !oneRow(j.Right) {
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
