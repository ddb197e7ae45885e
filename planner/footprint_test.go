package planner

import (
	"testing"

	"skein/planner/internal/plantest"
)

func TestFootprintCountsWhatOperatorsKeep(t *testing.T) {
	w := twoTables(t, [2]int{6, 6}, [2]uint64{1e9, 1e7})
	a, b := w.Scan("a"), w.Scan("b")
	for name, c := range map[string]struct {
		root              Node
		least, most, rows uint64
	}{
		"a scan":  {a, 1, 3 * streamedBytes, 1e9},
		"a count": {countOf(a), 1, 1e4, 1},
		"a top-k": {&Sort{Input: a, Keys: []SortKey{{Column: 1}}, Limit: 10}, 1, 1e4, 10},
		"a sort":  {&Sort{Input: a, Keys: []SortKey{{Column: 1}}, Limit: -1}, 8e9, 1e12, 1e9},
		"a join":  {countOf(plantest.Join(a, b, "aid", "bid")), 8e7, 1e9, 1},
	} {
		plan := planOn(t, w, evenCluster(w, 3), c.root)
		if memory, rows := Footprint(plan); memory < c.least || memory > c.most || rows < c.rows || rows > c.rows+c.rows/100 {
			t.Errorf("%s: %d bytes and %d rows in\n%s", name, memory, rows, Explain(plan))
		}
	}
}
