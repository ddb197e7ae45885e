package planner

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner/internal/plantest"
)

// referringTables are orderedTables in which both columns of a refer to the first column of b.
func referringTables(t *testing.T, rows [2]uint64) *plantest.Catalog {
	w := orderedTables(t, 8, [2]int64{480, 120}, rows)
	for _, stats := range w.Stats {
		for i := range stats.Columns {
			c := &stats.Columns[i]
			c.Distinct, c.Min, c.Max = rows[1], int64(1), int64(rows[1])
		}
	}
	return w
}

func expectText(t *testing.T, plan *Plan, text string, wanted bool) {
	t.Helper()
	if got := Explain(plan); strings.Contains(got, text) != wanted {
		t.Errorf("%q is wanted: %t, in\n%s", text, wanted, got)
	}
}

func TestTheSmallerSideStaysInRangesThatDivideTheLargerOne(t *testing.T) {
	w := referringTables(t, [2]uint64{1e8, 1e7})
	w.Tables["a"].Columns[1].Nullable = true
	join, c := countOf(plantest.Join(w.Scan("a", "ax"), w.Scan("b"), "ax", "bid")), evenCluster(w, 8)
	expectText(t, planOn(t, w, c, join), "in ranges of bid", true)
	expectText(t, planOn(t, w, c, join, rules.ShuffleToRanges), "in ranges", false)
	column := &w.Stats[w.Tables["a"].ID].Columns[1]
	even := *column
	for _, skew := range []func(){
		func() { column.Max = int64(7e6) }, func() { column.Max = int64(2e7) }, func() { column.Nulls = 2e7 }, func() { column.Distinct = 1e5 },
	} {
		*column = even
		skew()
		expectText(t, planOn(t, w, c, join), "in ranges", false)
	}
}

func TestKeysTravelInPlaceOfWideRows(t *testing.T) {
	for width, stays := range map[uint64]string{8: "in ranges of bid", 100: "in ranges of aid"} {
		w := referringTables(t, [2]uint64{4e6, 1e8})
		id := w.Tables["a"].ID
		stats := w.Stats[id]
		stats.Bytes = width * stats.Rows
		w.Stats[id] = stats
		join, c := countOf(plantest.Join(w.Scan("a"), w.Scan("b", "bid"), "aid", "bid")), evenCluster(w, 8)
		expectText(t, planOn(t, w, c, join), stays, true)
		expectText(t, planOn(t, w, c, join), "awaiting keys", width > 8)
		expectText(t, planOn(t, w, c, join, rules.AwaitJoinKeys), "in ranges of bid", true)
	}
}

func TestDenseKeysIndexStates(t *testing.T) {
	const array = "in an array of 1000000 keys"
	w := referringTables(t, [2]uint64{1e8, 1e6})
	groups, c := &Aggregate{Input: w.Scan("a"), GroupBy: []int{1}, Calls: []AggCall{plantest.CountStar()}}, evenCluster(w, 8)
	expectText(t, planOn(t, w, c, groups), array, true)
	expectText(t, planOn(t, w, c, groups, rules.DenseAggregation), array, false)
	expectText(t, planOn(t, w, c, &Aggregate{Input: w.Scan("b"), GroupBy: []int{1}}), array, false)
	gated, err := Distribute(Description{Root: groups, Options: DefaultOptions(), Cluster: c}, w, w)
	if err != nil {
		t.Fatal(err)
	}
	expectText(t, gated, array, false)
	for kind, distinct := range map[JoinKind]bool{SemiJoin: true, AntiJoin: true, InnerJoin: false, LeftJoin: false, SingleJoin: false} {
		join := countOf(&Join{Kind: kind, Left: w.Scan("b"), Right: w.Scan("a", "ax"), On: []JoinKey{{}}})
		expectText(t, planOn(t, w, c, join), array, distinct)
		expectText(t, planOn(t, w, c, join, rules.DistinctJoinKeys), array, false)
	}
}

func TestEachWorkerReadsOneTabletIfItCan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		workers := []catalog.NodeID{1, 2, 3, 4, 5, 6, 7, 8}
		var states []TabletState
		for _, node := range workers {
			live := rapid.Permutation(workers).Draw(t, "replicas")[:3]
			if !slices.Contains(live, node) {
				live[2] = node
			}
			states = append(states, TabletState{Live: live, CaughtUp: live, Rows: rapid.Uint64Range(1000, 1050).Draw(t, "rows")})
		}
		readers := keepTo(states, workers)
		evenOut(readers, len(workers))
		for i := range readers {
			if len(loadsOf(readers)) < len(workers) || !slices.Contains(states[i].Live, readers[i].leader()) {
				t.Fatalf("the readers of %v are %v", states, readers)
			}
		}
	})
}

// The greedy choice gives two workers two tablets each, and the path of the first leads through the second.
func TestAReaderIsRelievedAfterAnother(t *testing.T) {
	var states []TabletState
	for _, live := range [][]catalog.NodeID{{1, 2, 3}, {4, 2, 3}, {5, 4, 3}, {5, 3, 4}, {3, 4, 5}, {7, 2, 6}, {4, 3, 7}, {1, 2, 8}} {
		states = append(states, TabletState{Live: live, CaughtUp: live, Rows: 1000})
	}
	readers := keepTo(states, []catalog.NodeID{1, 2, 3, 4, 5, 6, 7, 8})
	if evenOut(readers, 8); len(loadsOf(readers)) != 8 {
		t.Errorf("the readers are %v", readers)
	}
}
