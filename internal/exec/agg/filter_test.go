package agg_test

import (
	"fmt"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/join"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
)

// TestFiltersReachScans checks that a filter goes below joins, projections and
// aggregates, and that the result is that of the join alone.
func TestFiltersReachScans(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	for seed := range uint64(20) {
		g := vectest.NewGenerator(seed)
		fact, dim, small := g.Batches(schema, 6000), g.Batches(schema, 60), g.Batches(schema, 5)
		sum := []planner.AggCall{{Func: planner.Count, Arg: 1, DataType: catalog.BigInt, Name: "n"}}
		run := func(filters bool) ([]vectest.Row, operator.Operator) {
			partial, final := aggtest.Stages(vectest.PublicSchema(schema), []int{0}, sum)
			partials := []operator.Operator{
				vectest.Must(agg.NewPartial(&exectest.Source{Output: schema, Batches: fact}, partial, nil)),
				vectest.Must(agg.NewPartial(&exectest.Source{Output: schema}, partial, nil)),
			}
			grouped := vectest.Must(agg.NewFinal(operator.NewUnion(partials), final, &operator.Env{}, 0))
			inner := &planner.HashJoin{Kind: planner.LeftJoin, On: []planner.JoinKey{{}}, Build: planner.BuildRight, Schema: exectest.JoinOutput(planner.LeftJoin, schema, schema)}
			low := vectest.Must(join.New(inner, []operator.Operator{grouped}, []operator.Operator{&exectest.Source{Output: schema, Batches: dim}}, nil, &operator.Env{}))
			outer := &planner.HashJoin{Kind: planner.SemiJoin, On: []planner.JoinKey{{}}, Build: planner.BuildRight, Schema: vectest.PublicSchema(low[0].Schema())}
			if !filters { // a key that is NULL-safe has none
				outer.On[0].NullSafe = true
				outer.Residual = &planner.Call{Func: "is not null", DataType: catalog.Boolean, Args: []planner.Expr{&planner.Column{DataType: catalog.BigInt, Null: true}}}
			}
			top := vectest.Must(join.New(outer, low, []operator.Operator{&exectest.Source{Output: schema, Batches: small}}, nil, &operator.Env{}))[0]
			return exectest.Drain(t, top), partials[0]
		}
		with, partial := run(true)
		without, _ := run(false)
		vectest.EqualTexts(t, vectest.SortedTexts(with), vectest.SortedTexts(without))
		if got := fmt.Sprintf("%T", agg.InputOf(partial)); !strings.HasSuffix(got, ".joinFilterOp") {
			t.Errorf("below the aggregate is %s", got)
		}
	}
}
