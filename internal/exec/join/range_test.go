package join

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
	"skein/sqlstate"
)

func predicate(f string, args ...planner.Expr) planner.Expr {
	return &planner.Call{Func: f, Args: args, DataType: catalog.Boolean, Null: true}
}

// randomRange returns a condition on two inputs that each have a key and then two values.
func randomRange(g *vectest.Generator, pair *arrow.Schema) planner.Expr {
	var all planner.Expr
	for i := range 1 + g.IntN(4) {
		x, y := exectest.Column(pair, 1+g.IntN(2)), exectest.Column(pair, 4+g.IntN(2))
		if g.IntN(2) == 0 {
			x, y = y, x
		}
		op := []string{"<", "<=", ">", ">="}[g.IntN(4)]
		e := predicate(op, x, y)
		switch g.IntN(10) {
		case 0:
			e = predicate("not", e)
		case 1:
			e = predicate("or", e, predicate("is null", y))
		case 2:
			e = predicate("or", predicate("is null", x), predicate("or", e, predicate("is null", y)))
		case 3:
			e = predicate("or", e, predicate(op, x, y))
		case 4, 5:
			if i > 0 {
				e = predicate("<>", x, y)
			}
		}
		if i > 0 {
			e = predicate("and", all, e)
		}
		all = e
	}
	return all
}

// randomBranches returns an OR of ranges, equalities, row comparisons and conditions on one input.
func randomBranches(g *vectest.Generator, pair *arrow.Schema) planner.Expr {
	var either planner.Expr
	for i := range 1 + g.IntN(3) {
		x, y := exectest.Column(pair, 1+g.IntN(2)), exectest.Column(pair, 4+g.IntN(2))
		e, same := randomRange(g, pair), predicate([]string{"=", "is not distinct from"}[g.IntN(2)], x, y)
		switch g.IntN(6) {
		case 0:
			e = same
		case 1:
			e = predicate("and", same, e)
		case 2:
			e = predicate("or", predicate("<", x, y), predicate("and", same, e))
		case 3:
			e = predicate("and", exectest.Column(pair, 3*g.IntN(2)), e)
		case 4:
			e = predicate("or", e, exectest.Column(pair, 3*g.IntN(2)))
		}
		if i > 0 {
			e = predicate("or", either, e)
		}
		either = e
	}
	return either
}

// runJoin returns the rows of a join of two parts by two, and whether it had a range index.
func runJoin(g *vectest.Generator, spec *joinSpec, schema *arrow.Schema, left, right []*columnar.Batch, env *operator.Env) ([]string, bool, error) {
	var closed [2]int
	parts := vectest.Must(spec.parts(exectest.Distribute(g, schema, left, 2, &closed[0]), exectest.Distribute(g, schema, right, 2, &closed[1]), env, 0))
	rows, err := exectest.DrainCtx(context.Background(), operator.NewUnion(parts))
	return vectest.SortedTexts(rows), parts[0].(*joinOp).searches != nil, err
}

func TestRangeJoinMatchesNestedLoop(t *testing.T) {
	testtier.Sequential(t)
	t.Run("and", func(t *testing.T) { compareWithNestedLoop(t, randomRange) })
	t.Run("or", func(t *testing.T) { compareWithNestedLoop(t, randomBranches) })
}

func compareWithNestedLoop(t *testing.T, condition func(*vectest.Generator, *arrow.Schema) planner.Expr) {
	seeds, indexed := 630, 0
	if testtier.Reduced(t) {
		seeds = 210
	}
	for seed := range seeds {
		g := vectest.NewGenerator(uint64(seed))
		kind, dt := joinKinds[seed%len(joinKinds)], vectest.KeyTypes[seed%len(vectest.KeyTypes)]
		schema := vectest.Schema(catalog.Boolean, dt, dt)
		op := &planner.HashJoin{Kind: kind, Build: []planner.BuildSide{planner.BuildLeft, planner.BuildRight}[g.IntN(2)],
			Residual: condition(g, exectest.JoinSchema(schema, schema)), Schema: exectest.JoinOutput(kind, schema, schema)}
		if g.IntN(2) == 0 {
			op.On = []planner.JoinKey{{NullSafe: g.IntN(2) == 0}}
		}
		left, right := g.Batches(schema, 20+g.IntN(80)), g.Batches(schema, 20+g.IntN(80))
		env := &operator.Env{Budget: mem.NewBudget("query", 0, nil)}
		spec := vectest.Must(newJoinSpec(op, schema, schema))
		got, searched, err := runJoin(g, spec, schema, left, right, env)
		spec.ranged = nil
		want, _, loopErr := runJoin(g, spec, schema, left, right, env)
		if err != nil || loopErr != nil || !slices.Equal(got, want) {
			t.Fatalf("seed %d, %s join of %s on %s: %d rows and %v, want %d rows and %v", seed, kind, dt, op.Residual, len(got), err, len(want), loopErr)
		}
		vectest.MustBeEmpty(t, env.Budget)
		if searched {
			indexed++
		}
	}
	if indexed < seeds/2 {
		t.Errorf("only %d of %d joins had a range index", indexed, seeds)
	}
}

var spanSchema = vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.BigInt)

// spans returns n rows in a scattered order. Row i has the key i%2, then 10*i and 10*i+length.
func spans(n int, length int64) []operator.Operator {
	source := &exectest.Source{Output: spanSchema}
	for lo := 0; lo < n; lo += columnar.BatchRows {
		rows := min(columnar.BatchRows, n-lo)
		column := func(value func(i int64) int64) *columnar.Vector {
			return vectest.Ints(catalog.BigInt, rows, func(i int) int64 { return value(int64(lo+i) * 7919 % int64(n)) })
		}
		source.Batches = append(source.Batches, &columnar.Batch{Len: rows, Cols: []*columnar.Vector{
			column(func(i int64) int64 { return i % 2 }), column(func(i int64) int64 { return 10 * i }), column(func(i int64) int64 { return 10*i + length })}})
	}
	return []operator.Operator{source}
}

// overlap is true for two rows of spans that share a point.
func overlap() planner.Expr {
	pair := exectest.JoinSchema(spanSchema, spanSchema)
	return predicate("and", predicate("<=", exectest.Column(pair, 1), exectest.Column(pair, 5)), predicate("<=", exectest.Column(pair, 4), exectest.Column(pair, 2)))
}

func countRows(ctx context.Context, op operator.Operator) (n int, err error) {
	defer op.Close()
	for {
		b, err := op.Next(ctx)
		if b == nil || err != nil {
			return n, err
		}
		n += b.Rows()
	}
}

// TestRangeJoinOfManyRows has 10^10 pairs, and less memory than its build side needs.
func TestRangeJoinOfManyRows(t *testing.T) {
	testtier.Sequential(t)
	const rows = 100_000
	pair := exectest.JoinSchema(spanSchema, spanSchema)
	sameKey, touches := predicate("=", exectest.Column(pair, 0), exectest.Column(pair, 3)), predicate("=", exectest.Column(pair, 1), exectest.Column(pair, 5))
	for _, c := range []struct {
		kind     planner.JoinKind
		on       []planner.JoinKey
		length   int64
		want     int
		residual planner.Expr
	}{
		{planner.InnerJoin, nil, 10, 3*rows - 2, overlap()},
		{planner.FullJoin, []planner.JoinKey{{}}, 10, rows, overlap()},
		{planner.SemiJoin, nil, 10 * rows, rows, overlap()}, // all pairs match
		{planner.AntiJoin, []planner.JoinKey{{}}, 10 * rows, 0, overlap()},
		{planner.LeftJoin, nil, 10, 3*rows - 2, predicate("or", touches, overlap())},
		{planner.RightJoin, nil, 10, 2*rows - 1, predicate("or", touches, predicate("and", sameKey, overlap()))},
	} {
		for _, build := range []planner.BuildSide{planner.BuildLeft, planner.BuildRight} {
			t.Run(fmt.Sprint(c.kind, build), func(t *testing.T) {
				env := (&operator.Env{Budget: mem.NewBudget("query", 512<<10, nil), SpillDir: t.TempDir(), MaxSpill: 256 << 20}).Shared()
				op := &planner.HashJoin{Kind: c.kind, On: c.on, Build: build, Residual: c.residual, Schema: exectest.JoinOutput(c.kind, spanSchema, spanSchema)}
				got, err := countRows(t.Context(), vectest.Must(New(op, spans(rows, c.length), spans(rows, c.length), nil, env))[0])
				if err != nil || got != c.want {
					t.Errorf("%d rows instead of %d, error %v", got, c.want, err)
				}
				vectest.MustBeEmpty(t, env.Budget)
				if used := operator.SpillSpace(env).Used(); used != 0 {
					t.Errorf("%d bytes are still spilled", used)
				}
			})
		}
	}
}

func TestRangeJoinStopsWhenCanceled(t *testing.T) {
	env := &operator.Env{Budget: mem.NewBudget("query", 0, nil)}
	op := &planner.HashJoin{Kind: planner.InnerJoin, Build: planner.BuildRight, Residual: overlap(), Schema: exectest.JoinSchema(spanSchema, spanSchema)}
	join := vectest.Must(New(op, spans(1000, 10000), spans(1000, 10000), nil, env))[0]
	ctx, cancel := context.WithCancel(t.Context())
	if b, err := join.Next(ctx); err != nil || b.Rows() != columnar.BatchRows {
		t.Fatalf("batch %v, error %v", b, err)
	}
	cancel()
	if _, err := countRows(ctx, join); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Errorf("error %v", err)
	}
	vectest.MustBeEmpty(t, env.Budget)
}
