package planner

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/planner/internal/plantest"
)

func TestOnlyStreamedScansKeepTheirOrder(t *testing.T) {
	w := twoTables(t, [2]int{3, 3}, [2]uint64{1e6, 1e6})
	for _, table := range w.Tables {
		table.PrimaryKey, table.Partitioning = nil, catalog.Partitioning{Kind: catalog.Unpartitioned}
	}
	a, b := w.Scan("a"), w.Scan("b")
	for name, tc := range map[string]struct {
		root    Node
		ordered int
	}{
		"scan":               {a, 1},
		"union":              {&Union{Branches: []Node{a, a}}, 2},
		"scalar subquery":    {plantest.CrossJoin(a, countOf(b)), 1},
		"aggregate of limit": {countOf(&Limit{Input: a, Limit: 5}), 1},
		"aggregate":          {countOf(a), 0},
		"join":               {plantest.Join(a, b, "ax", "bx"), 0},
		"sort":               {&Sort{Input: a, Keys: []SortKey{{}}, Limit: -1}, 0},
	} {
		for keeps, want := range map[bool]int{true: tc.ordered, false: 0} {
			options := DefaultOptions()
			options.KeepOrder = keeps
			plan, err := Distribute(Description{Root: tc.root, Options: options, Cluster: evenCluster(w, 1)}, w, w)
			if err != nil {
				t.Fatal(err)
			}
			if got := len(slices.DeleteFunc(scansOf(plan), func(s *TabletScan) bool { return !s.InOrder })); got != want {
				t.Errorf("%s, KeepOrder %t: %d scans keep their order, want %d", name, keeps, got, want)
			}
		}
	}
}
