package agg_test

import (
	"context"
	"fmt"
	"math"
	"math/big"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/agg"
	"skein/internal/exec/aggtest"
	"skein/internal/exec/exectest"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/internal/exec/vectest"
	"skein/internal/testing/testtier"
	"skein/planner"
	"skein/sqlstate"
)

func TestAggregateMatchesOracle(t *testing.T) {
	testtier.Sequential(t)
	for seed := range uint64(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := vectest.NewGenerator(seed)
			var types []arrow.DataType
			var groupBy []int
			for i := range g.IntN(4) {
				types = append(types, vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))])
				groupBy = append(groupBy, i)
			}
			calls := []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt, Name: "n"}}
			for range 1 + g.IntN(5) {
				arg := vectest.KeyTypes[g.IntN(len(vectest.KeyTypes))]
				funcs := []planner.AggFunc{planner.Count, planner.Min, planner.Max}
				if aggtest.Summable(arg) {
					funcs = append(funcs, planner.Sum, planner.Avg)
				}
				f := funcs[g.IntN(len(funcs))]
				calls = append(calls, planner.AggCall{Func: f, Arg: len(types), DataType: aggtest.ResultType(f, arg), Name: string(f)})
				types = append(types, arg)
			}
			schema := vectest.Schema(types...)
			batches := g.Batches(schema, g.IntN(9000))
			budget := mem.NewBudget("query", 0, nil)
			closed := 0
			parts := 1 + g.IntN(4)
			got := exectest.Drain(t, vectest.Must(aggtest.TwoPhase(exectest.Distribute(g, schema, batches, parts, &closed), groupBy, calls, budget)))
			vectest.EqualTexts(t, vectest.SortedTexts(aggtest.RoundFloats(got)), vectest.SortedTexts(aggtest.RoundFloats(aggtest.NaiveGroups(vectest.RowsOf(batches...), schema, groupBy, calls))))
			vectest.MustBeEmpty(t, budget)
			if closed != parts {
				t.Errorf("%d of %d inputs were closed", closed, parts)
			}
		})
	}
}

func TestAggregateGlobalOverNoRows(t *testing.T) {
	in := &exectest.Source{Output: vectest.Schema(catalog.BigInt)}
	calls := []planner.AggCall{
		{Func: planner.Count, Arg: -1, DataType: catalog.BigInt},
		{Func: planner.Sum, Arg: 0, DataType: catalog.BigInt},
		{Func: planner.Avg, Arg: 0, DataType: catalog.Double},
		{Func: planner.Max, Arg: 0, DataType: catalog.BigInt},
	}
	got := exectest.Drain(t, vectest.Must(aggtest.TwoPhase([]operator.Operator{in}, nil, calls, nil)))
	want := vectest.Row{int64(0), nil, nil, nil}
	if len(got) != 1 || got[0].Text() != want.Text() {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAggregateOverflow(t *testing.T) {
	big38 := vec.Word128{0x098A223FFFFFFFFF, 0x4B3B4CA85A86C47A} // 10^38 - 1
	one := vec.Word128{1, 0}
	wide := func(vals ...vec.Word128) *columnar.Batch {
		return &columnar.Batch{Len: len(vals), Cols: []*columnar.Vector{{Type: catalog.Decimal(38, 0), Len: len(vals), Data: columnar.Bytes(vals)}}}
	}
	for name, c := range map[string]struct {
		batch *columnar.Batch
		fails bool
	}{
		"bigint maximum":            {vectest.IntBatch(math.MaxInt64, 1, -1), false},
		"bigint overflow":           {vectest.IntBatch(math.MaxInt64, 1), true},
		"bigint negative overflow":  {vectest.IntBatch(math.MinInt64, -1), true},
		"decimal maximum":           {wide(big38), false},
		"decimal overflow":          {wide(big38, one), true},
		"decimal 128-bit overflow":  {wide(big38, big38, big38), true},
		"decimal back within range": {wide(big38, one, vec.Word128{math.MaxUint64, math.MaxUint64}), false},
	} {
		t.Run(name, func(t *testing.T) {
			dt := c.batch.Cols[0].Type
			in := &exectest.Source{Output: vectest.Schema(dt), Batches: []*columnar.Batch{c.batch}}
			calls := []planner.AggCall{{Func: planner.Sum, Arg: 0, DataType: aggtest.ResultType(planner.Sum, dt), Name: "s"}}
			_, err := exectest.DrainCtx(context.Background(), vectest.Must(aggtest.TwoPhase([]operator.Operator{in}, nil, calls, nil)))
			if want := map[bool]sqlstate.Code{true: sqlstate.NumericOutOfRange}[c.fails]; sqlstate.CodeOf(err) != want {
				t.Errorf("error %v, want code %q", err, want)
			}
		})
	}
}

func TestAvgIsExact(t *testing.T) {
	in := &exectest.Source{Output: vectest.Schema(catalog.BigInt), Batches: []*columnar.Batch{vectest.IntBatch(math.MaxInt64, math.MaxInt64, math.MaxInt64-2)}}
	calls := []planner.AggCall{{Func: planner.Avg, Arg: 0, DataType: catalog.Double}}
	got := exectest.Drain(t, vectest.Must(aggtest.TwoPhase([]operator.Operator{in}, nil, calls, nil)))
	if got[0][0] != float64(math.MaxInt64) {
		t.Errorf("avg is %v", got[0][0])
	}
}

// TestPartialAggregateFlushes checks that a partial aggregate that runs out of
// memory emits what it has, and that the final result is not affected.
func TestPartialAggregateFlushes(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.BigInt)
	var batches []*columnar.Batch
	for i := range 40 {
		keys, vals := make([]int64, 1000), make([]int64, 1000)
		for j := range keys {
			keys[j], vals[j] = int64(i*500+j), 1
		}
		batches = append(batches, &columnar.Batch{Len: 1000, Cols: []*columnar.Vector{
			{Type: catalog.BigInt, Len: 1000, Data: columnar.Bytes(keys)}, {Type: catalog.BigInt, Len: 1000, Data: columnar.Bytes(vals)}}})
	}
	in := vectest.PublicSchema(schema)
	calls := []planner.AggCall{{Func: planner.Sum, Arg: 1, DataType: catalog.BigInt}}
	budget := mem.NewBudget("query", 300<<10, nil)
	partial := vectest.Must(agg.NewPartial(&exectest.Source{Output: schema, Batches: batches},
		&planner.PartialAggregate{GroupBy: []int{0}, Calls: calls, Schema: planner.PartialSchema(in, []int{0}, calls)}, budget))
	rows := exectest.Drain(t, partial)
	total, distinct := new(big.Int), map[any]bool{}
	for _, r := range rows {
		total.Add(total, r[1].(*big.Int))
		distinct[r[0]] = true
	}
	if total.Int64() != 40000 || len(distinct) != 20500 {
		t.Errorf("total %d of %d groups", total, len(distinct))
	}
	if len(rows) <= len(distinct) {
		t.Errorf("%d rows: nothing was flushed early", len(rows))
	}
	vectest.MustBeEmpty(t, budget)
}

func TestAggregateRefusesUnsupported(t *testing.T) {
	for _, c := range []struct {
		types   []arrow.DataType
		groupBy []int
		call    planner.AggCall
	}{
		{[]arrow.DataType{catalog.Text}, nil, planner.AggCall{Func: planner.Sum, Arg: 0, DataType: catalog.Text}},
		{[]arrow.DataType{catalog.BigInt}, nil, planner.AggCall{Func: "median", Arg: 0, DataType: catalog.BigInt}},
	} {
		_, err := aggtest.TwoPhase([]operator.Operator{&exectest.Source{Output: vectest.Schema(c.types...)}}, c.groupBy, []planner.AggCall{c.call}, nil)
		if sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported {
			t.Errorf("%s of %v: %v", c.call.Func, c.types, err)
		}
	}
}

// TestClusteredPartialAggregate checks that groups which come one after
// another leave before the input ends.
func TestClusteredPartialAggregate(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt)
	m := &exectest.Source{Output: schema}
	const groups, perGroup = 100000, 4
	for lo := 0; lo < groups*perGroup; lo += 4000 {
		vals := make([]int64, 4000)
		for i := range vals {
			vals[i] = int64((lo + i) / perGroup)
		}
		m.Batches = append(m.Batches, vectest.IntBatch(vals...))
	}
	calls := []planner.AggCall{{Func: planner.Count, Arg: -1, DataType: catalog.BigInt, Name: "n"}}
	budget := mem.NewBudget("query", 4<<20, nil)
	partial := vectest.Must(agg.NewPartial(m, &planner.PartialAggregate{GroupBy: []int{0}, Calls: calls, Schema: planner.PartialSchema(schema, []int{0}, calls)}, budget))
	counts := map[any]int64{}
	for _, r := range exectest.Drain(t, partial) {
		counts[r[0]] += r[1].(int64)
	}
	if len(counts) != groups {
		t.Fatalf("%d groups", len(counts))
	}
	for k, n := range counts {
		if n != perGroup {
			t.Fatal(fmt.Sprint("group ", k, " has ", n, " rows"))
		}
	}
	if budget.Peak() > 2<<20 {
		t.Errorf("peak memory %d", budget.Peak())
	}
	vectest.MustBeEmpty(t, budget)
}
