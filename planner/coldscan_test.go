package planner

import (
	"slices"
	"testing"
)

// Followers take a part of a large scan, unless its rows are cold.
func TestColdTabletsAreScannedByTheirLeaders(t *testing.T) {
	for _, tablets := range []int{1, 4} {
		for _, cold := range []bool{false, true} {
			w := twoTables(t, [2]int{tablets, 1}, [2]uint64{1e8, 1})
			c := evenCluster(w, 3)
			for id, state := range c {
				state.Cold = cold
				c[id] = state
			}
			plan := planOn(t, w, c, countOf(w.Scan("a")))
			followers := slices.ContainsFunc(plan.Fragments, func(f *Fragment) bool {
				for _, id := range f.Tablets() {
					if c[id].Live[0] != f.Assignment.Node {
						return true
					}
				}
				return false
			})
			steals := slices.ContainsFunc(scansOf(plan), func(s *TabletScan) bool { return len(s.Peers) > 0 })
			if followers == cold || steals == cold {
				t.Errorf("%d tablets, cold %v: followers read %v, steal %v in\n%s", tablets, cold, followers, steals, Explain(plan))
			}
		}
	}
}
