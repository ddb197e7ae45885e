package agg_test

import (
	"context"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// shardedPhases returns the parts of a final aggregate over partial ones that may stop grouping.
func shardedPhases(inputs []operator.Operator, groupBy []int, calls []planner.AggCall, env *operator.Env) []operator.Operator {
	partial, final := aggtest.Stages(vectest.PublicSchema(inputs[0].Schema()), groupBy, calls)
	for i, in := range inputs {
		inputs[i] = vectest.Must(agg.NewPartial(in, partial, env.Budget))
		agg.AllowBypass(inputs[i], false)
	}
	return vectest.Must(operator.NewShards(inputs, 3, operator.Sharding{Keys: groupBy, Outputs: groupBy, FindGrain: true, New: func(in operator.Operator) (operator.Sink, error) {
		return vectest.Must(agg.NewFinal(in, final, env, 0)).(operator.Sink), nil
	}}, env))
}

// TestPartitionedGroupsMatchOracle covers states per row, sums of whole batches, stored partitions,
// and the change to shards when keys repeat or memory is short.
func TestPartitionedGroupsMatchOracle(t *testing.T) {
	bothSizes(t, func(t *testing.T) {
		for seed := range uint64(30) {
			g := vectest.NewGenerator(seed)
			g.Distinct = []int{3, 40, 5000}[g.IntN(3)]
			var types []arrow.DataType
			groupBy := []int{0, 1, 2}[:1+g.IntN(3)]
			for range groupBy {
				types = append(types, []arrow.DataType{catalog.BigInt, catalog.Text, vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))]}[g.IntN(3)])
			}
			calls := []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt}}
			for range g.IntN(7) {
				arg := vectest.KeyTypes[[]int{1, 2, 3, 4, 6, 7}[g.IntN(6)]]
				for range 2 {
					f := []planner.AggFunc{planner.Sum, planner.Sum, planner.Avg, planner.Count, planner.Min, planner.Max}[g.IntN(6)]
					calls = append(calls, planner.AggCall{Func: f, Arg: len(types), DataType: aggtest.ResultType(f, arg)})
				}
				if types = append(types, arg); g.Distinct > 40 && arg == catalog.BigInt { // The sum must fit.
					g.Distinct = 1000
				}
			}
			schema, closed := vectest.Schema(types...), 0
			var batches []*columnar.Batch
			for range 12 {
				batches = append(batches, g.Batches(schema, 80)...)
			}
			env := &operator.Env{Budget: mem.NewBudget("query", 0, nil)}
			if seed%5 == 0 {
				env = (&operator.Env{Budget: mem.NewBudget("query", 200<<10, nil), SpillDir: t.TempDir()}).Shared()
			}
			got := exectest.Drain(t, operator.NewUnion(shardedPhases(exectest.Distribute(g, schema, batches, 2, &closed), groupBy, calls, env)))
			want := aggtest.NaiveGroups(vectest.RowsOf(batches...), schema, groupBy, calls)
			vectest.EqualTexts(t, vectest.SortedTexts(aggtest.RoundFloats(got)), vectest.SortedTexts(aggtest.RoundFloats(want)))
			vectest.MustBeEmpty(t, env.Budget)
		}
	})
}

// TestPartitionsOfRuns groups ascending keys, and also stops after the first batch of groups.
func TestPartitionsOfRuns(t *testing.T) {
	const groups = 60_000
	schema := vectest.Schema(catalog.BigInt)
	for _, early := range []bool{false, true} {
		inputs := []operator.Operator{&exectest.Source{Output: schema}, &exectest.Source{Output: schema}}
		for lo, n := 0, threshold.BatchRows.Int(); lo < 3*groups; lo += n {
			v := vectest.Ints(catalog.BigInt, min(n, 3*groups-lo), func(i int) int64 { return int64((lo+i)/3*2 - groups) })
			in := inputs[lo/n%2].(*exectest.Source)
			in.Batches = append(in.Batches, &columnar.Batch{Len: v.Len, Cols: []*columnar.Vector{v}})
		}
		env := &operator.Env{Budget: mem.NewBudget("query", 0, nil)}
		parts := shardedPhases(inputs, []int{0}, []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt}}, env)
		if early {
			if b := vectest.Must(parts[1].Next(context.Background())); b.Rows() == 0 || operator.CloseAll(parts) != nil {
				t.Error("the first batch is empty, or a part does not close")
			}
		} else {
			seen := map[any]bool{}
			for _, row := range exectest.Drain(t, operator.NewUnion(parts)) {
				if seen[row[0]] = true; row[1] != int64(3) {
					t.Fatalf("group %v", row)
				}
			}
			if len(seen) != groups {
				t.Errorf("%d groups", len(seen))
			}
		}
		vectest.MustBeEmpty(t, env.Budget)
	}
}
