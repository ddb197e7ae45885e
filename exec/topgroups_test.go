package exec

import (
	"testing"

	"skein/catalog"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// TestLargestCountsNeedFewGroups has a projection between the aggregate and the top-k, and nearly all counts tie.
func TestLargestCountsNeedFewGroups(t *testing.T) {
	const rows = 1 << 20
	_, batches := exectest.NumberedBy(4096, rows, func(i int) int64 { return int64(i%(rows-2)) * 1_000_003 })
	keys := vectest.Schema(catalog.BigInt)
	for _, b := range batches {
		b.Cols = b.Cols[:1]
	}
	calls := []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt}}
	partial, final := aggtest.Stages(vectest.PublicSchema(keys), []int{0}, calls)
	swap := &planner.ProjectOp{Schema: final.Schema, Exprs: []planner.Expr{planner.ColumnOf(final.Schema, 1), planner.ColumnOf(final.Schema, 0)}}
	top := &planner.TopK{K: 3, Keys: []planner.SortKey{{Column: 0, Descending: true}}}
	for _, cores := range []int{1, 2} {
		d := &described{kind: planner.Exchange{Kind: planner.HashRepartitionExchange}, sources: []Operator{&exectest.Source{Output: keys, Batches: batches}}}
		env := &Env{Exchanges: d, Parallelism: cores, Budget: NewBudget("query", 0, nil), Profile: NewProfile(false)}
		op := vectest.Must(Build(t.Context(), []planner.Operator{&planner.ExchangeSource{Schema: keys}, partial, final, swap, top}, env))
		want := []vectest.Row{{int64(2), int64(0)}, {int64(2), int64(1_000_003)}, {int64(1), int64(2_000_006)}}
		vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, op)), vectest.ExactTexts(want))
		// A table of all groups takes over 40 bytes for each.
		if stats := env.Profile.Operators()[2]; stats.Rows > rows/50 || stats.Memory > 28*rows {
			t.Errorf("on %d cores, the aggregate emits %d groups and holds %d bytes", cores, stats.Rows, stats.Memory)
		}
		vectest.MustBeEmpty(t, env.Budget)
	}
}
