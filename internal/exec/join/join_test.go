package join

import (
	"context"
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

func TestJoinMatchesOracle(t *testing.T) {
	for seed := range uint64(90) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := vectest.NewGenerator(seed)
			var keys []arrow.DataType
			for range g.IntN(4) {
				keys = append(keys, vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))])
			}
			left := vectest.Schema(append(append([]arrow.DataType{catalog.Integer}, keys...), vectest.ListType)...)
			right := vectest.Schema(append(append([]arrow.DataType{}, keys...), catalog.Text)...)
			var on []planner.JoinKey
			for i := range keys {
				on = append(on, planner.JoinKey{Left: i + 1, Right: i})
			}
			size := 160
			if len(keys) == 0 {
				size = 50
			}
			lb, rb := g.Batches(left, g.IntN(size)), g.Batches(right, g.IntN(size))
			kind := planner.InnerJoin
			if len(keys) == 0 {
				kind = planner.CrossJoin
			}
			op := &planner.HashJoin{Kind: kind, On: on, Build: planner.BuildLeft, Schema: exectest.JoinSchema(left, right)}
			if g.IntN(2) == 0 {
				op.Build = planner.BuildRight
			}
			budget := mem.NewBudget("query", 0, nil)
			closed := 0
			nl, nr := 1+g.IntN(4), 1+g.IntN(4)
			parts := vectest.Must(New(op, exectest.Distribute(g, left, lb, nl, &closed), exectest.Distribute(g, right, rb, nr, &closed), nil, &operator.Env{Budget: budget}))
			got := exectest.Drain(t, operator.NewUnion(parts))
			vectest.EqualTexts(t, vectest.SortedTexts(got), vectest.SortedTexts(exectest.NaiveJoin(vectest.RowsOf(lb...), vectest.RowsOf(rb...), on)))
			vectest.MustBeEmpty(t, budget)
			if closed < nl+nr {
				t.Errorf("%d of %d inputs were closed", closed, nl+nr)
			}
		})
	}
}

func TestJoinEmitsChainsInPieces(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	same := make([]int64, 300)
	in := func() []operator.Operator {
		return []operator.Operator{&exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(same...)}}}
	}
	op := &planner.HashJoin{Kind: planner.InnerJoin, On: []planner.JoinKey{{}}, Build: planner.BuildRight, Schema: exectest.JoinSchema(schema, schema)}
	join := vectest.Must(New(op, in(), in(), nil, &operator.Env{}))[0]
	total := 0
	for {
		b, err := join.Next(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		if b == nil {
			break
		}
		if b.Rows() > columnar.BatchRows {
			t.Fatalf("a batch of %d rows", b.Rows())
		}
		total += b.Rows()
	}
	if err := join.Close(); err != nil || total != 90000 {
		t.Errorf("%d rows, error %v", total, err)
	}
}

func TestJoinResidual(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	in := func(vals ...int64) []operator.Operator {
		return []operator.Operator{&exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(vals...)}}}
	}
	less := &planner.Call{Func: "<", DataType: catalog.Boolean, Args: []planner.Expr{
		&planner.Column{Index: 0, DataType: catalog.BigInt}, &planner.Column{Index: 1, DataType: catalog.BigInt}}}
	for _, build := range []planner.BuildSide{planner.BuildLeft, planner.BuildRight} {
		op := &planner.HashJoin{Kind: planner.CrossJoin, Build: build, Residual: less, Schema: exectest.JoinSchema(schema, schema)}
		got := exectest.Drain(t, vectest.Must(New(op, in(1, 2, 3), in(2, 3, 9), nil, &operator.Env{}))[0])
		want := []vectest.Row{{int64(1), int64(2)}, {int64(1), int64(3)}, {int64(1), int64(9)}, {int64(2), int64(3)}, {int64(2), int64(9)}, {int64(3), int64(9)}}
		vectest.EqualTexts(t, vectest.SortedTexts(got), vectest.SortedTexts(want))
	}
}

func TestJoinStopsAtEmptyBuildSide(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	probe := &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(1)}, Endless: true}
	op := &planner.HashJoin{Kind: planner.InnerJoin, On: []planner.JoinKey{{}}, Build: planner.BuildRight, Schema: exectest.JoinSchema(schema, schema)}
	if got := exectest.Drain(t, vectest.Must(New(op, []operator.Operator{probe}, []operator.Operator{&exectest.Source{Output: schema}}, nil, &operator.Env{}))[0]); len(got) != 0 {
		t.Errorf("rows %v", got)
	}
	if probe.Pos != 0 {
		t.Error("the probe side was read")
	}
}

func TestJoinChecksItsPlan(t *testing.T) {
	ints, texts := vectest.Schema(catalog.BigInt), vectest.Schema(catalog.Text)
	for name, c := range map[string]struct {
		op   planner.HashJoin
		code sqlstate.Code
	}{
		"key types":   {planner.HashJoin{Kind: planner.InnerJoin, On: []planner.JoinKey{{}}, Build: planner.BuildLeft, Schema: exectest.JoinSchema(ints, texts)}, sqlstate.InternalError},
		"key ordinal": {planner.HashJoin{Kind: planner.InnerJoin, On: []planner.JoinKey{{Left: 1}}, Build: planner.BuildLeft, Schema: exectest.JoinSchema(ints, texts)}, sqlstate.InternalError},
		"build side":  {planner.HashJoin{Kind: planner.CrossJoin, Schema: exectest.JoinSchema(ints, texts)}, sqlstate.InternalError},
		"schema":      {planner.HashJoin{Kind: planner.CrossJoin, Build: planner.BuildLeft, Schema: ints}, sqlstate.InternalError},
		"kind":        {planner.HashJoin{Kind: "theta", Build: planner.BuildLeft, Schema: exectest.JoinSchema(ints, texts)}, sqlstate.FeatureNotSupported},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := New(&c.op, []operator.Operator{&exectest.Source{Output: ints}}, []operator.Operator{&exectest.Source{Output: texts}}, nil, &operator.Env{})
			if sqlstate.CodeOf(err) != c.code {
				t.Errorf("error %v", err)
			}
		})
	}
}

// progressingSource claims that each batch is the same share of the stream.
type progressingSource struct {
	exectest.Source
	share float64
}

func (s *progressingSource) Progress() float64 { return min(1, float64(s.Pos)*s.share) }

// TestStoreIsSizedByProgress has right, low and high estimates, with and without memory for them.
func TestStoreIsSizedByProgress(t *testing.T) {
	defer threshold.Shrink()()
	types := []arrow.DataType{catalog.BigInt, catalog.Text}
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt, catalog.Text)
	on := []planner.JoinKey{{Left: 1, Right: 1}}
	op := &planner.HashJoin{Kind: planner.InnerJoin, On: on, Build: planner.BuildRight, Schema: exectest.JoinSchema(schema, schema)}
	for _, limit := range []int64{0, 256 << 10} {
		for _, share := range []float64{0, 1e-9, 0.04, 0.6} {
			rows := keyedRows(vectest.NewGenerator(1), types, 500, true, func(row, _ int) int64 { return int64(row) })
			budget := mem.NewBudget("query", limit, nil)
			build := &progressingSource{exectest.Source{Output: schema, Batches: rows}, share}
			parts := vectest.Must(New(op, []operator.Operator{&exectest.Source{Output: schema, Batches: rows[:2]}}, []operator.Operator{build}, nil, &operator.Env{Budget: budget}))
			want := exectest.NaiveJoin(vectest.RowsOf(rows[:2]...), vectest.RowsOf(rows...), on)
			vectest.EqualTexts(t, vectest.SortedTexts(exectest.Drain(t, parts[0])), vectest.SortedTexts(want))
			vectest.MustBeEmpty(t, budget)
		}
	}
}
