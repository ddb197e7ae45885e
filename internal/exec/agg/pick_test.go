package agg_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// TestPickedRowsMatchASort has one part, so that rows which tie keep their order of arrival.
func TestPickedRowsMatchASort(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := vectest.NewGenerator(seed)
			keyType := func() arrow.DataType { return vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))] }
			schema := vectest.Schema(catalog.Boolean, []arrow.DataType{catalog.BigInt, keyType()}[g.IntN(2)], keyType(), keyType())
			batches := g.Batches(schema, 500)
			call := planner.AggCall{Func: []planner.AggFunc{"first", "last", "arg_min", "arg_max"}[seed%4], Arg: 1, DataType: catalog.PublicType(schema.Field(1).Type)}
			for _, c := range g.Perm(3)[:g.IntN(3)] {
				call.OrderBy = append(call.OrderBy, planner.SortKey{Column: c + 1, Descending: g.IntN(2) == 0, NullsFirst: g.IntN(2) == 0})
			}
			order, skipsNulls := call.OrderBy, seed%4 >= 2
			if skipsNulls {
				call.Args, order = []int{2}, append([]planner.SortKey{{Column: 2, Descending: call.Func == "arg_max"}}, order...)
			}
			rows := vectest.RowsOf(batches...)
			if slices.SortStableFunc(rows, exectest.CompareRows(order)); call.Func != "last" {
				slices.Reverse(rows)
			}
			picked := map[any]any{}
			for _, r := range rows {
				if _, known := picked[r[0]]; !skipsNulls || r[1] != nil && r[2] != nil {
					picked[r[0]] = r[1]
				} else if !known {
					picked[r[0]] = nil
				}
			}
			var want []vectest.Row
			for group, value := range picked {
				want = append(want, vectest.Row{group, value})
			}
			budget := mem.NewBudget("query", 0, nil)
			parts := []operator.Operator{&exectest.Source{Output: schema, Batches: batches}}
			got := exectest.Drain(t, vectest.Must(aggtest.TwoPhase(parts, []int{0}, []planner.AggCall{call}, budget)))
			vectest.EqualTexts(t, vectest.SortedTexts(got), vectest.SortedTexts(want))
			vectest.MustBeEmpty(t, budget)
		})
	}
}
