package exec

import (
	"context"
	"fmt"
	"testing"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/spill"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

// countingOps are those of: WITH RECURSIVE r(n) AS (SELECT 1 UNION ALL SELECT
// n % modulus + 1 FROM r).
func countingOps(distinct bool, modulus int64) []planner.Operator {
	schema := vectest.PublicSchema(vectest.Schema(catalog.BigInt))
	constant := func(v int64) planner.Expr { return &planner.Literal{Value: v, DataType: catalog.BigInt} }
	call := func(op string, x, y planner.Expr) planner.Expr {
		return &planner.Call{Func: op, Args: []planner.Expr{x, y}, DataType: catalog.BigInt, Null: true}
	}
	next := call("+", call("%", planner.ColumnOf(schema, 0), constant(modulus)), constant(1))
	return []planner.Operator{
		&planner.ValuesSource{Schema: schema, Rows: [][]planner.Expr{{constant(1)}}},
		&planner.RecursiveOp{Name: "r", Distinct: distinct, Schema: schema, Step: []planner.Operator{
			&planner.StoredSource{Schema: schema},
			&planner.ProjectOp{Exprs: []planner.Expr{next}, Schema: schema},
		}},
	}
}

func TestRecursionEnds(t *testing.T) {
	budget := NewBudget("query", 0, nil)
	op := vectest.Must(Build(context.Background(), countingOps(true, 2000), &Env{Budget: budget}))
	rows := exectest.Drain(t, op)
	for i, r := range rows {
		if r[0] != int64(i+1) {
			t.Fatalf("row %d is %v", i, r)
		}
	}
	if len(rows) != 2000 {
		t.Errorf("%d rows", len(rows))
	}
	vectest.MustBeEmpty(t, budget)
}

// TestRecursionKeepsRowsWhoseHashesCollide has the paths of large inputs, where groups get their ids out of order.
func TestRecursionKeepsRowsWhoseHashesCollide(t *testing.T) {
	defer threshold.Shrink()()
	const seeds, rounds = 200, 3
	schema := vectest.PublicSchema(vectest.Schema(catalog.BigInt, catalog.BigInt))
	constant := func(v int) planner.Expr { return &planner.Literal{Value: int64(v), DataType: catalog.BigInt} }
	call := func(op string, x, y planner.Expr) planner.Expr {
		return &planner.Call{Func: op, Args: []planner.Expr{x, y}, DataType: catalog.BigInt, Null: true}
	}
	seed := &planner.ValuesSource{Schema: schema}
	for i := range 2 * seeds {
		seed.Rows = append(seed.Rows, []planner.Expr{constant(i % seeds * 7919), constant(0)})
	}
	next := call("%", call("+", planner.ColumnOf(schema, 1), constant(1)), constant(rounds))
	op := vectest.Must(Build(t.Context(), []planner.Operator{seed, &planner.RecursiveOp{Name: "r", Distinct: true, Schema: schema, Step: []planner.Operator{
		&planner.StoredSource{Schema: schema},
		&planner.ProjectOp{Exprs: []planner.Expr{planner.ColumnOf(schema, 0), next}, Schema: schema},
	}}}, &Env{Budget: NewBudget("query", 0, nil)}))
	var want []vectest.Row
	for i := range int64(seeds * rounds) {
		want = append(want, vectest.Row{i / rounds * 7919, i % rounds})
	}
	vectest.EqualTexts(t, vectest.SortedTexts(exectest.Drain(t, op)), vectest.SortedTexts(want))
}

func TestRecursionStopsWithItsReader(t *testing.T) {
	for _, limit := range []int64{0, 1, 300} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			budget := NewBudget("query", 0, nil)
			ops := append(countingOps(false, 1<<40), &planner.LimitOp{Limit: limit})
			op := vectest.Must(Build(context.Background(), ops, &Env{Budget: budget}))
			if rows := exectest.Drain(t, op); int64(len(rows)) != limit {
				t.Errorf("%d rows", len(rows))
			}
			vectest.MustBeEmpty(t, budget)
		})
	}
}

func TestRecursionIsCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	budget := NewBudget("query", 0, nil)
	op := vectest.Must(Build(ctx, countingOps(false, 1<<40), &Env{Budget: budget}))
	for range 10 {
		if b, err := op.Next(ctx); b == nil || err != nil {
			t.Fatal(b, err)
		}
	}
	cancel()
	if _, err := op.Next(ctx); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Errorf("error %v", err)
	}
	if err := op.Close(); err != nil {
		t.Fatal(err)
	}
	vectest.MustBeEmpty(t, budget)
}

// TestRecursionWithoutEnd: a recursion of no end and no reader's limit ends in an
// error, without using more and more memory.
func TestRecursionWithoutEnd(t *testing.T) {
	b := &builder{env: &Env{Budget: NewBudget("query", 1<<20, nil)}, parallelism: 1}
	op := vectest.Must(b.run(context.Background(), countingOps(false, 3)))
	r := op.(*recursiveOp)
	r.round = maxRounds - 5
	r.stored[0], r.next = r.next, r.stored[0]
	if err := r.stored[0].Append(vectest.IntBatch(1)); err != nil {
		t.Fatal(err)
	}
	r.step = spill.NewLogReader(r.stored[0])
	_, err := exectest.DrainCtx(context.Background(), op)
	if sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded {
		t.Errorf("error %v", err)
	}
}
