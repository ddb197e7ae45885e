package exec

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/hashing"
	"skein/internal/exec/vectest"
	"skein/planner"
	"skein/sqlstate"
)

// TestBuildRunsFragments builds whole programs over random parallelism.
func TestBuildRunsFragments(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := exectest.NewWorld(seed)
			public := vectest.PublicSchema(w.Schema)
			zero := &planner.Literal{Value: int64(0), DataType: catalog.BigInt}
			positive := &planner.Call{Func: ">", Args: []planner.Expr{exectest.Column(w.Schema, 0), zero}, DataType: catalog.Boolean, Null: true}
			scan := func(id catalog.TabletID) *planner.TabletScan {
				return &planner.TabletScan{Table: w.Table(), Tablet: id, Projection: []int{0, 1, 2}, Filter: positive}
			}
			calls := []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt, Name: "n"}}
			partial := planner.PartialSchema(public, []int{1}, calls)
			final := arrow.NewSchema([]arrow.Field{public.Field(1), {Name: "n", Type: catalog.BigInt}}, nil)
			keys := []planner.SortKey{{Column: 1, Descending: true}, {Column: 0}}
			var left, right []vectest.Row
			for _, r := range vectest.RowsOf(w.Tablets[7]...) {
				if r[0] != nil && r[0].(int64) > 0 {
					left = append(left, r)
				}
			}
			for _, r := range vectest.RowsOf(w.Tablets[8]...) {
				if r[0] != nil && r[0].(int64) > 0 {
					right = append(right, r)
				}
			}
			sorted := slices.Clone(left)
			slices.SortStableFunc(sorted, exectest.CompareRows(keys))
			for name, c := range map[string]struct {
				ops  []planner.Operator
				want []string
				got  func([]vectest.Row) []string
			}{
				"filter": {[]planner.Operator{scan(7), &planner.ExchangeSink{}, &planner.ExchangeSink{}}, vectest.SortedTexts(left), vectest.SortedTexts},
				"project": {[]planner.Operator{scan(7), &planner.ProjectOp{Exprs: []planner.Expr{exectest.Column(w.Schema, 1)}, Schema: arrow.NewSchema(public.Fields()[1:2], nil)}},
					vectest.SortedTexts(pick(left, 1)), vectest.SortedTexts},
				"group": {[]planner.Operator{scan(7), &planner.PartialAggregate{GroupBy: []int{1}, Calls: calls, Schema: partial},
					&planner.FinalAggregate{GroupBy: []int{0}, Calls: calls, Schema: final}},
					vectest.SortedTexts(aggtest.NaiveGroups(pick(left, 1), vectest.Schema(catalog.Text), []int{0}, calls)), vectest.SortedTexts},
				"sort": {[]planner.Operator{scan(7), &planner.MergeSort{Keys: keys, Limit: -1}}, vectest.ExactTexts(pick(sorted, 1, 0)),
					func(r []vectest.Row) []string { return vectest.ExactTexts(pick(r, 1, 0)) }},
				"limit": {[]planner.Operator{scan(7), &planner.MergeSort{Keys: keys, Limit: 20}, &planner.LimitOp{Limit: 10, Offset: 5}},
					vectest.ExactTexts(pick(clip(sorted, 5, 15), 1, 0)), func(r []vectest.Row) []string { return vectest.ExactTexts(pick(r, 1, 0)) }},
				"join": {[]planner.Operator{scan(7), scan(8), &planner.HashJoin{Kind: planner.InnerJoin, Build: planner.BuildRight,
					On: []planner.JoinKey{{Left: 0, Right: 0}, {Left: 1, Right: 1}}, Schema: exectest.JoinSchema(w.Schema, w.Schema)}},
					vectest.SortedTexts(exectest.NaiveJoin(left, right, []planner.JoinKey{{}, {Left: 1, Right: 1}})), vectest.SortedTexts},
			} {
				t.Run(name, func(t *testing.T) {
					budget := NewBudget("query", 0, nil)
					w.Opened, w.Closed = 0, 0
					root, err := Build(context.Background(), c.ops, &Env{Tables: w, Parallelism: 4, Budget: budget})
					if err != nil {
						t.Fatal(err)
					}
					vectest.EqualTexts(t, c.got(exectest.Drain(t, root)), c.want)
					vectest.MustBeEmpty(t, budget)
					if w.Closed < w.Opened {
						t.Errorf("%d of %d scans were closed", w.Closed, w.Opened)
					}
				})
			}
		})
	}
}

func pick(rows []vectest.Row, cols ...int) []vectest.Row {
	var out []vectest.Row
	for _, r := range rows {
		var p vectest.Row
		for _, c := range cols {
			p = append(p, r[c])
		}
		out = append(out, p)
	}
	return out
}

func clip(rows []vectest.Row, lo, hi int) []vectest.Row {
	return rows[min(lo, len(rows)):min(hi, len(rows))]
}

// TestBuildMergesSortedExchanges checks that a MergeSort over a group of
// exchanges relies on their order, and that other inputs are told apart.
func TestBuildMergesSortedExchanges(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	source := func(id planner.ExchangeID, input int) planner.Operator {
		return &planner.ExchangeSource{Exchange: id, Input: input, Schema: schema}
	}
	w := &exectest.World{Sources: map[planner.ExchangeID]Operator{
		0: &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(1, 4), vectest.IntBatch(6)}},
		1: &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(2, 3, 9)}},
		2: &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(3, 6)}},
	}}
	ops := []planner.Operator{
		source(0, 0), source(1, 0), &planner.MergeSort{Keys: []planner.SortKey{{}}, Limit: 5, Sorted: true}, source(2, 1),
		&planner.HashJoin{Kind: planner.InnerJoin, On: []planner.JoinKey{{}}, Build: planner.BuildRight, Schema: exectest.JoinSchema(schema, schema)},
	}
	root, err := Build(context.Background(), ops, &Env{Exchanges: w})
	if err != nil {
		t.Fatal(err)
	}
	vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, root)), vectest.ExactTexts([]vectest.Row{{int64(3), int64(3)}, {int64(6), int64(6)}}))
}

// TestBuildSortsWhatExchangesBring checks that a sort over exchanges does not assume sorted input unless the plan says
// so.
func TestBuildSortsWhatExchangesBring(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	w := &exectest.World{Sources: map[planner.ExchangeID]Operator{}}
	for _, sort := range []planner.Operator{
		&planner.MergeSort{Keys: []planner.SortKey{{}}, Limit: -1}, &planner.TopK{K: 3, Keys: []planner.SortKey{{}}, First: 3},
	} {
		w.Sources[0] = &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(6, 1), vectest.IntBatch(4)}}
		root, err := Build(context.Background(), []planner.Operator{&planner.ExchangeSource{Schema: schema}, sort}, &Env{Exchanges: w})
		if err != nil {
			t.Fatal(err)
		}
		vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, root)), vectest.ExactTexts([]vectest.Row{{int64(1)}, {int64(4)}, {int64(6)}}))
	}
}

func TestBuildTopKOverExchanges(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	w := &exectest.World{Sources: map[planner.ExchangeID]Operator{
		0: &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(5, 1, 9)}},
		1: &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(7, 9, 2)}},
	}}
	ops := []planner.Operator{&planner.ExchangeSource{Exchange: 0, Schema: schema}, &planner.ExchangeSource{Exchange: 1, Schema: schema},
		&planner.TopK{K: 3, Keys: []planner.SortKey{{Descending: true}}}}
	root, err := Build(context.Background(), ops, &Env{Exchanges: w})
	if err != nil {
		t.Fatal(err)
	}
	vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, root)), vectest.ExactTexts([]vectest.Row{{int64(9)}, {int64(9)}, {int64(7)}}))
}

func TestBuildValues(t *testing.T) {
	lit := func(v any) planner.Expr { return &planner.Literal{Value: v, DataType: catalog.BigInt} }
	op := &planner.ValuesSource{Schema: vectest.Schema(catalog.BigInt), Rows: [][]planner.Expr{{lit(int64(3))}, {lit(nil)}, {lit(int64(-1))}}}
	budget := NewBudget("query", 0, nil)
	root, err := Build(context.Background(), []planner.Operator{op}, &Env{Budget: budget})
	if err != nil {
		t.Fatal(err)
	}
	vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, root)), vectest.ExactTexts([]vectest.Row{{int64(3)}, {nil}, {int64(-1)}}))
	vectest.MustBeEmpty(t, budget)
	one := []planner.Operator{&planner.ValuesSource{Schema: arrow.NewSchema(nil, nil), Rows: [][]planner.Expr{{}}},
		&planner.ProjectOp{Exprs: []planner.Expr{lit(int64(1))}, Schema: vectest.Schema(catalog.BigInt)}}
	if root, err = Build(context.Background(), one, &Env{}); err != nil {
		t.Fatal(err)
	}
	vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, root)), vectest.ExactTexts([]vectest.Row{{int64(1)}}))
}

func TestBuildRefusesBadPrograms(t *testing.T) {
	w := exectest.NewWorld(1)
	scan := &planner.TabletScan{Table: w.Table(), Tablet: 7, Projection: []int{0, 1, 2}}
	for name, ops := range map[string][]planner.Operator{
		"empty":           {},
		"two streams":     {scan, scan},
		"no input":        {&planner.LimitOp{}},
		"join of one":     {scan, &planner.HashJoin{}},
		"after the sink":  {scan, &planner.ExchangeSink{}, &planner.LimitOp{}},
		"no sort key":     {scan, &planner.MergeSort{}},
		"merge of a scan": {scan, &planner.MergeSort{Keys: []planner.SortKey{{}}, Sorted: true}},
		"bad sort key":    {scan, &planner.MergeSort{Keys: []planner.SortKey{{Column: 5}}}},
		"bad projection":  {scan, &planner.ProjectOp{Exprs: []planner.Expr{exectest.Column(w.Schema, 0)}, Schema: vectest.Schema()}},
		"narrow scan":     {&planner.TabletScan{Table: w.Table(), Tablet: 7, Projection: []int{0}}},
		"missing tablet":  {&planner.TabletScan{Table: w.Table(), Tablet: 9, Projection: []int{0, 1, 2}}, scan},
		"unknown":         {scan, nil},
		"no such reader":  {&planner.ExchangeSource{}},
		"grouped by hole": {scan, &planner.PartialAggregate{GroupBy: []int{9}, Schema: vectest.Schema()}},
	} {
		t.Run(name, func(t *testing.T) {
			w.Opened, w.Closed = 0, 0
			if _, err := Build(context.Background(), ops, &Env{Tables: w, Parallelism: 3}); err == nil {
				t.Error("the program was accepted")
			}
			if w.Opened != w.Closed {
				t.Errorf("%d of %d scans were closed", w.Closed, w.Opened)
			}
		})
	}
}

func TestRootRecoversPanics(t *testing.T) {
	w := &exectest.World{Sources: map[planner.ExchangeID]Operator{0: exectest.Panicking(vectest.Schema(catalog.BigInt))}}
	root, err := Build(context.Background(), []planner.Operator{&planner.ExchangeSource{Schema: vectest.Schema(catalog.BigInt)}}, &Env{Exchanges: w})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := exectest.DrainCtx(context.Background(), root); sqlstate.CodeOf(err) != sqlstate.InternalError ||
		!strings.Contains(err.Error(), "in the operator panic: broken kernel") {
		t.Errorf("error %v", err)
	}
}

// TestBuildNullConstants sends NULL constants of every type through keys,
// aggregates and sorts.
func TestBuildNullConstants(t *testing.T) {
	for _, dt := range vectest.KeyTypes {
		t.Run(catalog.TypeName(dt), func(t *testing.T) {
			public := catalog.PublicType(dt)
			schema := vectest.Schema(catalog.BigInt)
			both := arrow.NewSchema([]arrow.Field{{Name: "k", Type: public, Nullable: true}, {Name: "v", Type: public, Nullable: true}}, nil)
			null := &planner.Literal{DataType: public}
			calls := []planner.AggCall{{Func: planner.Max, Arg: 1, DataType: public}, {Func: planner.Count, Arg: 1, DataType: catalog.BigInt}}
			final := arrow.NewSchema([]arrow.Field{both.Field(0), {Name: "m", Type: public, Nullable: true}, {Name: "n", Type: catalog.BigInt}}, nil)
			w := &exectest.World{Sources: map[planner.ExchangeID]Operator{0: &exectest.Source{Output: schema, Batches: []*columnar.Batch{vectest.IntBatch(1, 2, 3)}}}}
			ops := []planner.Operator{
				&planner.ExchangeSource{Schema: schema},
				&planner.ProjectOp{Exprs: []planner.Expr{null, null}, Schema: both},
				&planner.MergeSort{Keys: []planner.SortKey{{Column: 0}, {Column: 1, Descending: true}}, Limit: -1},
				&planner.PartialAggregate{GroupBy: []int{0}, Calls: calls, Schema: planner.PartialSchema(both, []int{0}, calls)},
				&planner.FinalAggregate{GroupBy: []int{0}, Calls: calls, Schema: final},
			}
			root, err := Build(context.Background(), ops, &Env{Exchanges: w})
			if err != nil {
				t.Fatal(err)
			}
			vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, root)), vectest.ExactTexts([]vectest.Row{{nil, nil, int64(0)}}))
		})
	}
}

// TestBuildGroupsNullConstants is the same without a sort that would copy the
// constants first.
func TestBuildGroupsNullConstants(t *testing.T) {
	for _, dt := range vectest.KeyTypes {
		v := &columnar.Vector{Type: dt, Len: 3, Const: true, Valid: []byte{0}}
		p := hashing.PartitionHasher{Keys: []int{0}}
		batch := &columnar.Batch{Len: 3, Cols: []*columnar.Vector{v}}
		if dt.ID() == arrow.STRING || dt.ID() == arrow.BINARY {
			v.Offsets = []int32{0, 0}
		} else {
			v.Data = make([]byte, columnar.Width(dt))
		}
		if h := p.Hash(batch); h[0] != h[2] {
			t.Errorf("%s: hashes %x", dt, h)
		}
		calls := []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt}}
		in := &exectest.Source{Output: vectest.Schema(dt), Batches: []*columnar.Batch{batch}}
		vectest.EqualTexts(t, vectest.ExactTexts(exectest.Drain(t, vectest.Must(aggtest.TwoPhase([]Operator{in}, []int{0}, calls, nil)))), vectest.ExactTexts([]vectest.Row{{nil, int64(3)}}))
	}
}
