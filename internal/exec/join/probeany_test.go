package join

import (
	"context"
	"fmt"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
)

// TestAnyMatchWillDo asks for rows that have a match among very many with their key.
// To pair all of them would take minutes.
func TestAnyMatchWillDo(t *testing.T) {
	testtier.Sequential(t)
	const rows = 100_000
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	side := func(rows int) []operator.Operator {
		m := &exectest.Source{Output: schema}
		for lo := 0; lo < rows; lo += columnar.BatchRows {
			n := min(columnar.BatchRows, rows-lo)
			m.Batches = append(m.Batches, &columnar.Batch{Len: n, Cols: []*columnar.Vector{
				vectest.Ints(catalog.BigInt, n, func(int) int64 { return 7 }), vectest.Ints(catalog.BigInt, n, func(i int) int64 { return int64(lo + i) })}})
		}
		return []operator.Operator{m}
	}
	for _, c := range []struct {
		operator    string
		left, right int
		matched     int
	}{
		{"<>", rows, rows, rows},
		{"=", 30, rows / 2, 30},
		{"=", rows / 2, 30, 30},
	} {
		residual := &planner.Call{Func: c.operator, DataType: catalog.Boolean, Args: []planner.Expr{
			&planner.Column{Index: 1, DataType: catalog.BigInt}, &planner.Column{Index: 3, DataType: catalog.BigInt}}}
		for kind, want := range map[planner.JoinKind]int{planner.SemiJoin: c.matched, planner.AntiJoin: c.left - c.matched, planner.MarkJoin: c.left} {
			for _, build := range []planner.BuildSide{planner.BuildLeft, planner.BuildRight} {
				t.Run(fmt.Sprint(c.operator, c.left, kind, build), func(t *testing.T) {
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					defer cancel()
					op := &planner.HashJoin{Kind: kind, On: []planner.JoinKey{{}}, Build: build, Residual: residual, Schema: exectest.JoinOutput(kind, schema, schema)}
					got, err := exectest.DrainCtx(ctx, vectest.Must(New(op, side(c.left), side(c.right), nil, &operator.Env{}))[0])
					if err != nil || len(got) != want {
						t.Errorf("%d rows instead of %d, error %v", len(got), want, err)
					}
				})
			}
		}
	}
}
