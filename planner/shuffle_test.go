package planner

import (
	"slices"
	"testing"

	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestGroupsAreDividedByOneEvenKey(t *testing.T) {
	for name, c := range map[string]struct {
		part ColumnStats
		want []int
	}{
		"many values":    {ColumnStats{Distinct: 200_000}, []int{1}},
		"few values":     {ColumnStats{Distinct: 2000}, []int{0, 1}},
		"many NULLs":     {ColumnStats{Distinct: 200_000, Nulls: 2_000_000}, []int{0, 1}},
		"a frequent one": {ColumnStats{Distinct: 200_000, Frequent: []FrequentValue{{Value: int64(1), Rows: 2_000_000}}}, []int{0, 1}},
	} {
		w := plantest.TPCH(t, 3)
		lines := w.Tables["lineitem"]
		lines.Columns[lines.Column("l_partkey")].Nullable = true
		known := w.Stats[lines.ID]
		known.Columns = make([]ColumnStats, len(lines.Columns))
		known.Columns[lines.Column("l_partkey")], known.Columns[lines.Column("l_suppkey")].Distinct = c.part, 100
		w.Stats[lines.ID] = known
		l := w.Scan("lineitem")
		root := &Aggregate{Input: l, GroupBy: plantest.Ordinals(l, "l_suppkey", "l_partkey"), Calls: []AggCall{plantest.CountStar()}}
		if plan := mustDistributeWith(t, w, root, DefaultOptions()); !slices.Equal(plan.Exchanges[0].Keys, c.want) {
			t.Errorf("%s: the keys are not %v in\n%s", name, c.want, Explain(plan))
		}
	}
}

func TestLargeBuildSidesAreNotCopied(t *testing.T) {
	for probed, want := range map[uint64]ExchangeKind{300_000: HashRepartitionExchange, 6_000_000: BroadcastExchange} {
		w := plantest.TPCH(t, 3)
		w.Stats[w.Tables["lineitem"].ID] = TableStats{Rows: probed, Bytes: 100 * probed}
		parts, lines := w.Scan("part"), w.Scan("lineitem")
		sizes := logical.SelectColumns(parts, plantest.Ordinals(parts, "p_size"))
		root := &Join{Kind: InnerJoin, Left: lines, Right: sizes, On: plantest.Keys(lines, sizes, "l_linenumber", "p_size")}
		if plan := mustDistributeWith(t, w, root, DefaultOptions()); plan.Exchanges[0].Kind != want {
			t.Errorf("%d rows are probed, and there is no %v in\n%s", probed, want, Explain(plan))
		}
	}
}
