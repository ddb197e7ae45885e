package exec

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/agg"
	"skein/internal/exec/exectest"
	"skein/internal/exec/join"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vectest"
	"skein/internal/exec/window"
	"skein/internal/testing/testtier"
	"skein/planner"
	"skein/sqlstate"
)

// overflowCases are operators over about a megabyte of rows that cannot be
// partitioned to fit in memory, or not at first.
func overflowCases() map[string]func(env *Env) (Operator, error) {
	join := func(kind planner.JoinKind, on []planner.JoinKey, residual planner.Expr, leftKey, rightKey func(i int) int64, leftRows int) func(env *Env) (Operator, error) {
		return func(env *Env) (Operator, error) {
			schema, left := exectest.Numbered(leftRows, leftKey)
			_, right := exectest.Numbered(20000, rightKey)
			op := &planner.HashJoin{Kind: kind, On: on, Residual: residual, Build: planner.BuildRight, Schema: exectest.JoinOutput(kind, schema, schema)}
			parts, err := join.New(op, []Operator{&exectest.Source{Output: schema, Batches: left}}, []Operator{&exectest.Source{Output: schema, Batches: right}}, nil, env)
			return operator.NewUnion(parts), err
		}
	}
	same := func(int) int64 { return 5 }
	id := func(i int) int64 { return int64(i) }
	pairs := vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.Text, catalog.BigInt, catalog.BigInt, catalog.Text)
	less := &planner.Call{Func: "=", Args: []planner.Expr{exectest.Column(pairs, 1), exectest.Column(pairs, 4)}, DataType: catalog.Boolean, Null: true}
	aggregate := func(groupBy []int, key func(i int) int64, calls ...planner.AggCall) func(env *Env) (Operator, error) {
		return func(env *Env) (Operator, error) {
			schema, batches := exectest.Numbered(30000, key)
			var fields []arrow.Field
			for _, g := range groupBy {
				fields = append(fields, schema.Field(g))
			}
			for i := range calls {
				calls[i].Name = fmt.Sprint(calls[i].Func, i)
				fields = append(fields, arrow.Field{Name: calls[i].Name, Type: calls[i].DataType, Nullable: true})
			}
			return agg.NewComplete(&exectest.Source{Output: schema, Batches: batches},
				&planner.CompleteAggregate{GroupBy: groupBy, Calls: calls, Schema: arrow.NewSchema(fields, nil)}, env, 0)
		}
	}
	window := func(calls ...planner.WindowCall) func(env *Env) (Operator, error) {
		return func(env *Env) (Operator, error) {
			schema, batches := exectest.Numbered(20000, same)
			fields := schema.Fields()
			for i := range calls {
				calls[i].Name = fmt.Sprint(calls[i].Func, i)
				fields = append(fields, arrow.Field{Name: calls[i].Name, Type: calls[i].DataType, Nullable: true})
			}
			return window.New(&exectest.Source{Output: schema, Batches: batches}, &planner.WindowOp{PartitionBy: []int{0},
				OrderBy: []planner.SortKey{{Column: 1}}, Calls: calls, Schema: arrow.NewSchema(fields, nil)}, env)
		}
	}
	frame := planner.Frame{Mode: planner.RowsFrame, Start: planner.FrameBound{Kind: planner.Preceding, Offset: &planner.Literal{Value: int64(50), DataType: catalog.BigInt}},
		End: planner.FrameBound{Kind: planner.CurrentRow}}
	half := planner.AggCall{Func: planner.Count, Arg: 1, Distinct: true, DataType: catalog.BigInt}
	joined := planner.AggCall{Func: planner.StringAgg, Arg: 2, Args: []int{2}, OrderBy: []planner.SortKey{{Column: 1}}, DataType: catalog.Text}
	return map[string]func(env *Env) (Operator, error){
		"join without keys":  join(planner.InnerJoin, nil, less, id, id, 50),
		"join of one key":    join(planner.SemiJoin, []planner.JoinKey{{}}, less, same, same, 300),
		"mark join":          join(planner.MarkJoin, []planner.JoinKey{{}}, nil, id, func(i int) int64 { return int64(i * 2) }, 20000),
		"distinct, global":   aggregate(nil, id, half),
		"distinct, a few":    aggregate([]int{0}, func(i int) int64 { return int64(i % 3) }, half),
		"distinct, many":     aggregate([]int{0}, id, half, planner.AggCall{Func: planner.Count, Arg: -1, DataType: catalog.BigInt}),
		"ordered, one group": aggregate([]int{0}, same, joined),
		"ordered, many":      aggregate([]int{0, 1}, id, joined),
		"window": window(planner.WindowCall{Func: planner.RowNumber, DataType: catalog.BigInt}, planner.WindowCall{Func: planner.CumeDist, DataType: catalog.Double},
			planner.WindowCall{Func: "max", Args: []int{1}, DataType: catalog.BigInt, Frame: frame},
			planner.WindowCall{Func: planner.FirstValue, Args: []int{2}, DataType: catalog.Text, Frame: frame}),
		"top-k": func(env *Env) (Operator, error) {
			schema, batches := exectest.Numbered(20000, id)
			return sorting.NewTopK(&exectest.Source{Output: schema, Batches: batches}, sorting.WithTieBreakers([]planner.SortKey{{Column: 1}}, schema), 1, 15000, nil, env)
		},
	}
}

// spillWatch notes how much of its spill space an operator used.
type spillWatch struct {
	Operator
	env  *Env
	most int64
}

func (s *spillWatch) Next(ctx context.Context) (*columnar.Batch, error) {
	b, err := s.Operator.Next(ctx)
	s.most = max(s.most, operator.SpillSpace(s.env).Used())
	return b, err
}

func TestOverflowMatchesMemory(t *testing.T) {
	testtier.Sequential(t)
	for name, build := range overflowCases() {
		t.Run(name, func(t *testing.T) {
			want := vectest.SortedTexts(exectest.Drain(t, vectest.Must(build((&Env{}).Shared()))))
			env := (&Env{Budget: NewBudget("query", 192<<10, nil), SpillDir: t.TempDir()}).Shared()
			watch := &spillWatch{Operator: vectest.Must(build(env)), env: env}
			vectest.EqualTexts(t, vectest.SortedTexts(exectest.Drain(t, watch)), want)
			vectest.MustBeEmpty(t, env.Budget)
			if watch.most == 0 {
				t.Error("nothing went to disk")
			}
			if left := operator.SpillSpace(env).Used(); left != 0 {
				t.Errorf("%d bytes of spill space were not given back", left)
			}
		})
	}
}

// TestOverflowLimits checks the error when both memory and spill space run out, and that a query that ends early
// releases everything.
func TestOverflowLimits(t *testing.T) {
	testtier.Sequential(t)
	for name, build := range overflowCases() {
		t.Run(name, func(t *testing.T) {
			env := (&Env{Budget: NewBudget("query", 64<<10, nil)}).Shared()
			_, err := exectest.DrainCtx(context.Background(), vectest.Must(build(env)))
			if sqlstate.CodeOf(err) != sqlstate.OutOfMemory || !strings.Contains(err.Error(), "query budget") {
				t.Errorf("without a directory: %v", err)
			}
			vectest.MustBeEmpty(t, env.Budget)
			env = (&Env{Budget: NewBudget("query", 64<<10, nil), SpillDir: t.TempDir(), MaxSpill: 64 << 10}).Shared()
			_, err = exectest.DrainCtx(context.Background(), vectest.Must(build(env)))
			if sqlstate.CodeOf(err) != sqlstate.DiskFull || !strings.Contains(err.Error(), "spill budget") {
				t.Errorf("with little space: %v", err)
			}
			vectest.MustBeEmpty(t, env.Budget)
			env = (&Env{Budget: NewBudget("query", 192<<10, nil), SpillDir: t.TempDir()}).Shared()
			ctx, cancel := context.WithCancel(context.Background())
			op := vectest.Must(build(env))
			if _, err := op.Next(ctx); err != nil {
				t.Error(err)
			}
			cancel()
			if _, err := exectest.DrainCtx(ctx, op); err != nil && sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
				t.Errorf("canceled: %v", err)
			}
			vectest.MustBeEmpty(t, env.Budget)
			if left := operator.SpillSpace(env).Used(); left != 0 {
				t.Errorf("%d bytes of spill space were not given back", left)
			}
		})
	}
}

// TestTopKTies checks that the result does not depend on how the rows are distributed to parts.
func TestTopKTies(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	var want []string
	for seed := range uint64(10) {
		g := vectest.NewGenerator(seed)
		var batches []*columnar.Batch
		for _, i := range g.Perm(12) {
			batches = append(batches, &columnar.Batch{Len: 1000, Cols: []*columnar.Vector{
				vectest.Ints(catalog.BigInt, 1000, func(k int) int64 { return int64((i*1000 + k) % 3) }),
				vectest.Ints(catalog.BigInt, 1000, func(k int) int64 { return int64(i*1000 + k) }),
			}})
		}
		w := &exectest.World{}
		b := &builder{env: &Env{Exchanges: w}, parallelism: 2, stack: []*stream{{parts: exectest.Distribute(g, schema, batches, 3, nil)}}}
		if err := b.sorted([]planner.SortKey{{Column: 0, Descending: true}}, 50); err != nil {
			t.Fatal(err)
		}
		got := vectest.ExactTexts(exectest.Drain(t, b.stack[0].parts[0]))
		if want == nil {
			want = got
		}
		vectest.EqualTexts(t, got, want)
	}
}
