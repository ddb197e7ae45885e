package agg_test

import (
	"fmt"
	"slices"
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

func constant(n, rows int) *columnar.Vector {
	return columnar.NewConst(catalog.BigInt, columnar.Bytes([]int64{int64(n)}), rows)
}

// TestTopValuesMatchASort merges the partial states in the order of their rows, so that ties keep that order.
func TestTopValuesMatchASort(t *testing.T) {
	defer threshold.Shrink()()
	for seed := range uint64(400) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g, types := vectest.NewGenerator(seed), append(slices.Clone(vectest.KeyTypes), vectest.ListType)
			anyType := func() arrow.DataType { return types[g.IntN(len(types))] }
			keyType := func() arrow.DataType { return types[g.IntN(len(vectest.KeyTypes))] }
			schema := vectest.Schema(catalog.Boolean, keyType(), anyType(), keyType(), catalog.BigInt)
			batches, n := slices.Concat(g.Batches(schema, 300), g.Batches(schema, 20), g.Batches(schema, 200)), []int{1, 2, 3, 20, 1000}[g.IntN(5)]
			for _, b := range batches {
				b.Cols[4] = constant(n, b.Len)
			}
			call := planner.AggCall{Func: []planner.AggFunc{"min.n", "max.n", "arg_min.n", "arg_max.n"}[seed%4], Arg: 1, Args: []int{4}}
			if seed%4 >= 2 {
				call.Arg, call.Args = 2, []int{1, 4}
			}
			if call.DataType = arrow.ListOf(catalog.PublicType(schema.Field(call.Arg).Type)); g.IntN(4) == 0 {
				call.OrderBy = []planner.SortKey{{Column: 3, Descending: g.IntN(2) == 0, NullsFirst: g.IntN(2) == 0}}
			}
			rows := vectest.RowsOf(batches...)
			slices.SortStableFunc(rows, exectest.CompareRows(append([]planner.SortKey{{Column: 1, Descending: seed%2 == 1}}, call.OrderBy...)))
			first := map[any]any{}
			for _, r := range rows {
				if values, _ := first[r[0]].([]any); r[1] != nil && r[call.Arg] != nil && len(values) < n {
					first[r[0]] = append(values, r[call.Arg])
				} else if values == nil {
					first[r[0]] = nil
				}
			}
			var want []vectest.Row
			for group, values := range first {
				want = append(want, vectest.Row{group, values})
			}
			budget := mem.NewBudget("query", 0, nil)
			partial, final := aggtest.Stages(schema, []int{0}, []planner.AggCall{call})
			states := &exectest.Source{}
			for part := range slices.Chunk(batches, 2) {
				op := vectest.Must(agg.NewPartial(&exectest.Source{Output: schema, Batches: part}, partial, budget))
				for b := vectest.Must(op.Next(t.Context())); b != nil; b = vectest.Must(op.Next(t.Context())) {
					states.Output, states.Batches = op.Schema(), append(states.Batches, b.Clone())
				}
				op.Close()
			}
			got := exectest.Drain(t, vectest.Must(agg.NewFinal(states, final, &operator.Env{Budget: budget}, 0)))
			vectest.EqualTexts(t, vectest.SortedTexts(got), vectest.SortedTexts(want))
			vectest.MustBeEmpty(t, budget)
		})
	}
}

// TestTopValuesBoundTheirMemory has input in which every row is the best so far. The rows that
// are replaced must not pile up, and groups that outgrow the budget must be flushed.
func TestTopValuesBoundTheirMemory(t *testing.T) {
	const rows, batches = 4000, 100
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.BigInt)
	call := planner.AggCall{Func: "max.n", Arg: 1, Args: []int{2}, OrderBy: []planner.SortKey{{}}, DataType: arrow.ListOf(catalog.BigInt)}
	partial, _ := aggtest.Stages(schema, []int{0}, []planner.AggCall{call})
	for n, flushes := range map[int]bool{3: false, rows * batches: true} {
		source := &exectest.Source{Output: schema}
		for b := range batches {
			source.Batches = append(source.Batches, &columnar.Batch{Len: rows, Cols: []*columnar.Vector{
				vectest.Ints(catalog.BigInt, rows, func(i int) int64 { return int64(i % 5) }),
				vectest.Ints(catalog.BigInt, rows, func(i int) int64 { return int64(b*rows + i) }), constant(n, rows),
			}})
		}
		budget := mem.NewBudget("query", 2<<20, nil)
		if states := exectest.Drain(t, vectest.Must(agg.NewPartial(source, partial, budget))); len(states) > 5 != flushes {
			t.Errorf("n = %d: %d states of 5 groups", n, len(states))
		}
		vectest.MustBeEmpty(t, budget)
	}
}
