package placement

import (
	"slices"
	"testing"

	"skein/catalog"
)

// Each node starts with one whole table. The totals are even, and the tables are not.
func TestSetsAreSpread(t *testing.T) {
	for _, replicated := range []bool{false, true} {
		tablets := tabletsOn(9, 1, 2, 3)
		for i := range tablets {
			tablets[i].Set, tablets[i].Leader = catalog.TabletID(1+i/3), catalog.NodeID(1+i/3)
			if !replicated {
				tablets[i].Replicas = []catalog.NodeID{tablets[i].Leader}
			}
		}
		serving := map[setOnNode]bool{}
		for _, tablet := range settle(t, nodes(3), tablets, func(Plan) {}) {
			node := tablet.Replicas[0]
			if replicated {
				node = tablet.Leader
			}
			serving[setOnNode{tablet.Set, node}] = true
		}
		if len(serving) != 9 {
			t.Errorf("replicated %v: %v", replicated, serving)
		}
	}
}

func TestResize(t *testing.T) {
	list := nodes(4)
	list[2].Takes, list[2].Unreachable = false, true
	plan := Make(list, []Tablet{
		{ID: 1, Replicas: []catalog.NodeID{1, 2}, Leader: 1, Want: 3},
		{ID: 2, Replicas: []catalog.NodeID{1, 2, 3}, Leader: 3, Want: 1},
		{ID: 3, Replicas: []catalog.NodeID{1, 2}, Leader: 1, Want: 1},
	}, Limits{Moves: 3, PerNode: 2})
	if want := []Move{{1, 0, 4, Resize}, {2, 3, 0, Resize}, {3, 2, 0, Resize}}; !slices.Equal(plan.Moves, want) {
		t.Errorf("%v, want %v", plan.Moves, want)
	}
}
