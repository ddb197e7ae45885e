package agg_test

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// topOf returns the first k rows of some parts, as the builder of a fragment arranges that.
func topOf(t *testing.T, parts []operator.Operator, keys []planner.SortKey, k int, env *operator.Env) []vectest.Row {
	for i, part := range parts {
		parts[i] = vectest.Must(sorting.NewTopK(part, keys, 1, int64(k), nil, env))
	}
	return exectest.Drain(t, vectest.Must(sorting.NewMerge(parts, keys, int64(k), env.Budget)))
}

// TestTopGroupsMatchOracle covers the cutoff in the sieve and in the output, in memory and on disk.
func TestTopGroupsMatchOracle(t *testing.T) {
	bothSizes(t, func(t *testing.T) {
		for seed := range uint64(60) {
			g := vectest.NewGenerator(seed)
			g.Distinct = []int{10, 100, 1000}[g.IntN(3)]
			groupBy := []int{0, 1}[:1+g.IntN(2)]
			var types []arrow.DataType
			for range groupBy {
				types = append(types, []arrow.DataType{catalog.BigInt, catalog.Text, vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))]}[g.IntN(3)])
			}
			arg := len(types)
			schema := vectest.Schema(append(types, catalog.SmallInt)...)
			calls := []planner.AggCall{
				{Func: planner.Count, Arg: -1, DataType: catalog.BigInt},
				{Func: planner.Count, Arg: arg, DataType: catalog.BigInt},
				{Func: planner.Sum, Arg: arg, DataType: catalog.BigInt},
			}
			var batches []*columnar.Batch
			for range 30 {
				batches = append(batches, g.Batches(schema, 50)...)
			}
			env := &operator.Env{Budget: mem.NewBudget("query", 0, nil)}
			if seed%4 == 0 {
				env = (&operator.Env{Budget: mem.NewBudget("query", 100<<10, nil), SpillDir: t.TempDir()}).Shared()
			}
			closed := 0
			inputs := exectest.Distribute(g, schema, batches, 2, &closed)
			var parts []operator.Operator
			if g.IntN(3) > 0 {
				parts = shardedPhases(inputs, groupBy, calls, env)
			} else {
				_, final := aggtest.Stages(vectest.PublicSchema(schema), groupBy, calls)
				op := &planner.CompleteAggregate{GroupBy: groupBy, Calls: calls, Schema: final.Schema}
				parts = shards(inputs, groupBy, 2, env, func(in operator.Operator) (operator.Operator, error) { return agg.NewComplete(in, op, env, 0) })
			}
			keys := []planner.SortKey{{Column: arg + g.IntN(3), Descending: g.IntN(5) > 0}, {Column: g.IntN(arg + 3), Descending: g.IntN(2) == 0}}
			keys = sorting.WithTieBreakers(keys, parts[0].Schema())
			want := aggtest.NaiveGroups(vectest.RowsOf(batches...), schema, groupBy, calls)
			slices.SortFunc(want, exectest.CompareRows(keys))
			k := 1 + g.IntN(6)
			got := topOf(t, parts, keys, k, env)
			same := func(a, b vectest.Row) bool { return exectest.CompareRows(keys)(a, b) == 0 }
			if want = want[:min(k, len(want))]; !slices.EqualFunc(got, want, same) {
				t.Fatalf("seed %d: got %v, want %v", seed, got, want)
			}
			vectest.MustBeEmpty(t, env.Budget)
		}
	})
}

// TestTiedTopOfSpilledPartitions has more rows than fit in memory, and one group that is larger than all others.
func TestTiedTopOfSpilledPartitions(t *testing.T) {
	const rows, larger = 1 << 20, 777_777
	schema := vectest.Schema(catalog.BigInt)
	inputs := []operator.Operator{&exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(larger << 20)}}, &exectest.Source{Output: schema}}
	for lo, n := 0, columnar.BatchRows; lo < 2*rows; lo += n {
		keys := vectest.Ints(catalog.BigInt, n, func(i int) int64 { return int64(lo+i) * 40503 % (2 * rows) << 20 })
		in := inputs[lo/n%2].(*exectest.Source)
		in.Batches = append(in.Batches, &columnar.Batch{Len: n, Cols: []*columnar.Vector{keys}})
	}
	env := (&operator.Env{Budget: mem.NewBudget("query", 24<<20, nil), SpillDir: t.TempDir(), Spilled: new(atomic.Int64)}).Shared()
	parts := shardedPhases(inputs, []int{0}, []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt}}, env)
	got := topOf(t, parts, []planner.SortKey{{Column: 1, Descending: true}, {Column: 0}}, 3, env)
	want := []vectest.Row{{int64(larger << 20), int64(2)}, {int64(0), int64(1)}, {int64(1 << 20), int64(1)}}
	vectest.EqualTexts(t, vectest.ExactTexts(got), vectest.ExactTexts(want))
	if spilled := env.Spilled.Load(); spilled == 0 || spilled > 2*rows*12 {
		t.Errorf("%d bytes are spilled", spilled)
	}
	vectest.MustBeEmpty(t, env.Budget)
}
