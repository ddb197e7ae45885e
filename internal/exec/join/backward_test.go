package join

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

func satisfies(function string, a, b any) bool {
	if a == nil || b == nil {
		return false
	}
	return strings.Contains(function, []string{"<", "=", ">"}[1+cmp.Compare(vectest.CompareCells(a, b), 0)])
}

func TestNearestJoinTestsAFurtherCondition(t *testing.T) {
	functions, spills := []string{"<", "<=", ">", ">=", "<>", "="}, 0
	for seed := range 200 {
		g := vectest.NewGenerator(uint64(seed))
		schema := vectest.Schema(catalog.Integer, catalog.BigInt, []arrow.DataType{catalog.Integer, catalog.Text, catalog.Double}[seed%3])
		pair, near, further := exectest.JoinSchema(schema, schema), functions[g.IntN(4)], functions[g.IntN(6)]
		op := &planner.HashJoin{
			Kind: []planner.JoinKind{planner.InnerJoin, planner.LeftJoin, planner.RightJoin, planner.FullJoin}[g.IntN(4)], Build: planner.BuildRight,
			Residual: planner.And(predicate(near, exectest.Column(pair, 4), exectest.Column(pair, 1)), predicate(further, exectest.Column(pair, 5), exectest.Column(pair, 2))),
			Nearest:  []planner.SortKey{{Column: 1, Descending: near[0] == '<'}},
		}
		if op.Schema = exectest.JoinOutput(op.Kind, schema, schema); g.IntN(2) == 0 {
			op.On = []planner.JoinKey{{}}
		}
		env, rows, restore := &operator.Env{Budget: mem.NewBudget("query", 0, nil), Parallelism: 2}, []int{0, 3, 64, 200}[g.IntN(4)], func() {}
		if seed%8 == 0 {
			env, rows = (&operator.Env{Budget: mem.NewBudget("query", 24<<10, nil), SpillDir: t.TempDir(), MaxSpill: 64 << 20}).Shared(), 900
		} else if seed%2 == 0 {
			restore = threshold.Shrink()
		}
		left, right, next := g.Batches(schema, 100), g.Batches(schema, rows), int64(0)
		for _, b := range slices.Concat(left, right) { // Without ties, each match is unique.
			b.Cols[1] = vectest.Ints(catalog.BigInt, b.Len, func(int) int64 { next++; return next * 7919 % 100003 })
			b.Cols[1].Valid = g.Validity(b.Len)
		}
		stored := slices.SortedFunc(slices.Values(vectest.RowsOf(right...)), exectest.CompareRows(op.Nearest))
		var want []vectest.Row
		chosen, nulls := map[int]bool{}, make(vectest.Row, 3)
		for _, l := range vectest.RowsOf(left...) {
			at := slices.IndexFunc(stored, func(r vectest.Row) bool {
				return (op.On == nil || satisfies("=", r[0], l[0])) && satisfies(near, r[1], l[1]) && satisfies(further, r[2], l[2])
			})
			if chosen[at] = true; at >= 0 {
				want = append(want, slices.Concat(l, stored[at]))
			} else if op.Kind == planner.LeftJoin || op.Kind == planner.FullJoin {
				want = append(want, slices.Concat(l, nulls))
			}
		}
		for at, r := range stored {
			if !chosen[at] && (op.Kind == planner.RightJoin || op.Kind == planner.FullJoin) {
				want = append(want, slices.Concat(nulls, r))
			}
		}
		parts := vectest.Must(New(op, exectest.Distribute(g, schema, left, 2, nil), exectest.Distribute(g, schema, right, 2, nil), nil, env))
		got, err := exectest.DrainCtx(context.Background(), operator.NewUnion(parts))
		restore()
		vectest.MustBeEmpty(t, env.Budget)
		if seed%8 == 0 && sqlstate.CodeOf(err) == sqlstate.OutOfMemory {
			continue
		}
		if parts[0].(*joinOp).build.spill != nil {
			spills++
		}
		if err != nil || !slices.Equal(vectest.SortedTexts(got), vectest.SortedTexts(want)) {
			t.Fatalf("seed %d, %s join on %s: %d rows and %v, want %d rows", seed, op.Kind, op.Residual, len(got), err, len(want))
		}
	}
	if spills == 0 {
		t.Error("no join has spilled")
	}
}
