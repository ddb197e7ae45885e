package cost

import (
	"math"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func statsWorld(t testing.TB) *plantest.Catalog {
	return plantest.NewCatalog(t, plantest.Table{
		Name: "s", Columns: []string{"k bigint", "d date", "n text?", "p decimal(10,2)", "f boolean"}, Key: []string{"k"}, Tablets: plantest.IDs(1), Rows: 1000, Bytes: 50_000,
		ColumnStats: []logical.ColumnStats{
			{Distinct: 1000, Min: int64(0), Max: int64(1000)},
			{Distinct: 100, Min: int64(0), Max: int64(100)},
			{Distinct: 10, Nulls: 200, Width: 12},
			{Min: decimal128.FromI64(0), Max: decimal128.FromI64(10000)},
			{},
		},
	})
}

func TestSelectivity(t *testing.T) {
	w := statsWorld(t)
	s := w.Scan("s")
	columns := Scan(s.Table, s.Projection, w.Stats[1]).Columns
	k, d, n, p, f := plantest.Col(s, "k"), plantest.Col(s, "d"), plantest.Col(s, "n"), plantest.Col(s, "p"), plantest.Col(s, "f")
	day := func(v int64) logical.Expr { return &logical.Literal{Value: v, DataType: catalog.Date} }
	cents := func(v int64) logical.Expr {
		return &logical.Literal{Value: decimal128.FromI64(v), DataType: catalog.Decimal(10, 2)}
	}
	for _, c := range []struct {
		e    logical.Expr
		want float64
	}{
		{plantest.Lit(true), 1}, {plantest.Lit(false), 0}, {plantest.Lit(nil), 0}, {f, 0.5},
		{plantest.Call("=", k, plantest.Lit(3)), 0.001}, {plantest.Call("=", plantest.Lit("x"), n), 0.1}, {plantest.Call("<>", n, plantest.Lit("x")), 0.9},
		{plantest.Call("=", p, cents(1)), defaultEqual}, {plantest.Call("=", k, d), 0.001},
		{plantest.Call("<", d, day(25)), 0.25}, {plantest.Call(">=", d, day(25)), 0.75}, {plantest.Call(">", day(25), d), 0.25},
		{plantest.Call("<", d, day(-5)), 0}, {plantest.Call("<", d, day(500)), 1},
		{plantest.Call("<=", p, cents(2500)), 0.25},
		{plantest.Call("<", k, d), defaultRange}, {plantest.Call("<", n, plantest.Lit("x")), defaultRange},
		{logical.And(plantest.Call(">=", d, day(20)), plantest.Call("<", d, day(30))), 0.1},
		{logical.And(plantest.Call(">=", d, day(30)), plantest.Call("<", d, day(20))), 0.0001},
		{logical.And(plantest.Call(">=", n, plantest.Lit("a")), plantest.Call("<", n, plantest.Lit("b"))), defaultBetween},
		{logical.And(plantest.Call("<", d, day(50)), plantest.Call("=", n, plantest.Lit("x"))), 0.05},
		{logical.Or(plantest.Call("<", d, day(50)), plantest.Call("<", d, day(50))), 0.75},
		{plantest.Call("not", plantest.Call("<", d, day(25))), 0.75},
		{plantest.Call("is null", n), 0.2}, {plantest.Call("is not null", n), 0.8}, {plantest.Call("is null", k), 0},
		{plantest.In(n, "a", "b"), 0.2}, {plantest.In(p, 1), defaultEqual}, {&logical.InList{Arg: n, List: []*logical.Literal{plantest.Lit("a")}, Negate: true}, 0.9},
		{plantest.Call("like", n, plantest.Lit("ab%")), defaultPrefix}, {plantest.Call("like", n, plantest.Lit("%ab")), defaultLike}, {plantest.Call("not like", n, plantest.Lit("%ab")), 1 - defaultLike},
		{plantest.Call("like", n, n), defaultLike}, {plantest.Call("starts_with", n, plantest.Lit("a")), defaultOther}, {plantest.Call("is true", f), defaultOther},
	} {
		if got := selectivity(c.e, columns); math.Abs(got-c.want) > 1e-9 {
			t.Errorf("%s keeps %v, want %v", c.e, got, c.want)
		}
	}
}

func TestScanEstimate(t *testing.T) {
	w := statsWorld(t)
	table := w.Tables["s"]
	stats := w.Stats[1]
	if e := Scan(table, []int{0, 1, 2, 3, 4}, stats); e.Rows != 1000 || e.Bytes != 50_000 {
		t.Errorf("all columns: %d rows, %d bytes", e.Rows, e.Bytes)
	}
	// Widths are 8, 4, 12, 8 and 1 of 33.
	if e := Scan(table, []int{2}, stats); e.Bytes != 50_000*12/33 {
		t.Errorf("one column: %d bytes", e.Bytes)
	}
	stats.Bytes = 0
	if e := Scan(table, []int{0, 1}, stats); e.Bytes != 12_000 {
		t.Errorf("unknown bytes: %d", e.Bytes)
	}
}

func TestJoinEstimates(t *testing.T) {
	w := plantest.ABC(t)
	estimates := NewEstimator(w)
	rows := func(n logical.Node) uint64 {
		e, err := estimates.Estimate(n)
		if err != nil {
			t.Fatal(err)
		}
		return e.Rows
	}
	a, b := w.Scan("a"), w.Scan("b")
	few := plantest.WithFilter(b, plantest.Call("<", plantest.Col(b, "b2"), plantest.Lit(3)))
	for _, c := range []struct {
		name string
		node logical.Node
		want uint64
	}{
		{"foreign key to primary key", plantest.Join(a, b, "a2", "b1"), 1000},
		{"the filtered share of a primary key", plantest.Join(a, few, "a2", "b1"), 340},
		{"two primary keys", plantest.Join(a, b, "a1", "b1"), 100},
		{"nothing known", plantest.Join(a, b, "a2", "b2"), 1000},
		{"nothing known, filtered", plantest.Join(a, few, "a2", "b2"), 334},
		{"cross join", plantest.CrossJoin(a, b), 100_000},
		{"residual", &logical.Join{Kind: logical.InnerJoin, Left: a, Right: b, Residual: plantest.Lit(true)}, 100_000},
		{"groups of a primary key", &logical.Aggregate{Input: a, GroupBy: []int{0}}, 1000},
		{"unknown groups", &logical.Aggregate{Input: a, GroupBy: []int{1}}, 500},
		{"all in one group", &logical.Aggregate{Input: a}, 1},
		{"offset", &logical.Limit{Input: a, Limit: 10, Offset: 995}, 5},
		{"sort", &logical.Sort{Input: a, Keys: []logical.SortKey{{}}, Limit: 7}, 7},
		{"values", &logical.Values{Fields: a.Schema(), Rows: make([][]logical.Expr, 3)}, 3},
		{"at least one row", plantest.Where(a, plantest.Call("=", plantest.Col(a, "a1"), plantest.Lit(1)), plantest.Call("=", plantest.Col(a, "a2"), plantest.Lit(1))), 1},
	} {
		if got := rows(c.node); got != c.want {
			t.Errorf("%s: %d rows, want %d", c.name, got, c.want)
		}
	}
}

func TestSaturation(t *testing.T) {
	if SaturatingMul(math.MaxUint64/2, 3) != math.MaxUint64 || SaturatingAdd(math.MaxUint64, 1) != math.MaxUint64 ||
		ToCount(math.Inf(1)) != math.MaxUint64 || ToCount(math.NaN()) != 0 || CeilDiv(7, 0) != 7 || scaled(0, 0.5) != 0 ||
		logical.AddLimit(math.MaxInt64, 1) != math.MaxInt64 || logical.AddLimit(-1, 5) != -1 || scaledBytes(10, 0, 5) != 0 {
		t.Error("estimates must saturate")
	}
}

func TestHardlyGrouped(t *testing.T) {
	for _, c := range []struct {
		rows, distinct uint64
		fraction       float64
		producers      int
		want           bool
	}{
		{1000, 1000, 1, 3, true},
		{1000, 500, 1, 3, true},   // 5 of 6 rows remain
		{1000, 500, 1, 2, true},   // 3 of 4
		{1000, 250, 1, 3, false},  // 3 of 5
		{1000, 10, 1, 3, false},   // nearly none
		{1000, 0, 1, 3, false},    // not known
		{100, 1000, 0.1, 3, true}, // a filter leaves a tenth of rows that all differ,
		{100, 100, 0.1, 3, false}, // or of groups of ten
	} {
		e := Estimate{Rows: c.rows, fraction: c.fraction, Columns: []Column{{Distinct: 1}, {Distinct: c.distinct}}}
		if got := e.LowReduction([]int{0, 1}, c.producers); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

func TestComputedColumnsBoundGroups(t *testing.T) {
	w := plantest.NewCatalog(t, plantest.ThreeTablets(9000, 90_000))
	in := w.Scan("t", "g", "v", "a")
	e := Scan(in.Table, in.Projection, logical.TableStats{Rows: 9000})
	e.Columns[0].Distinct, e.Columns[1].Distinct = 20, 30
	sum := func(columns ...string) logical.Expr {
		var x logical.Expr = plantest.Lit(1)
		for _, c := range columns {
			x = plantest.TypedCall(catalog.BigInt, "+", x, plantest.Col(in, c))
		}
		return x
	}
	out := e.Project([]logical.Expr{sum("g"), sum("g", "v", "g"), sum("a", "v"), sum(), plantest.TypedCall(catalog.Double, "random")})
	for i, want := range []uint64{20, 600, 0, 1, 0} {
		if got := out.Columns[i]; got.values() != want || got.Distinct != 0 {
			t.Errorf("column %d has %d values, %d distinct", i, got.values(), got.Distinct)
		}
	}
	if got := out.KnownGroups([]int{0, 1, 2}); got != 9000 {
		t.Errorf("%d groups", got)
	}
	if got := out.KnownGroups([]int{0, 2}); got != 20 {
		t.Errorf("%d groups", got)
	}
}

// Neighbouring keys go together where there are so many of them that partitions
// stay even, also when they have no gaps between them.
func TestGrain(t *testing.T) {
	for _, c := range []struct {
		name                       string
		rows, base, distinct, want uint64
	}{
		{"unknown", 1 << 20, 1 << 20, 0, 0},
		{"few keys", 1 << 30, 1 << 30, 1000, 0},
		{"keys of their own", 1 << 23, 1 << 23, 1 << 23, 10},
		{"some rows a key", 6_000_000, 6_000_000, 1_500_000, 10},
		{"many rows a key", 1 << 30, 1 << 30, 1 << 20, 2},
		{"few rows left", 1 << 12, 1 << 23, 1 << 23, 2},
		{"none left", 0, 1 << 23, 1 << 23, 0},
	} {
		e := Estimate{Rows: c.rows, base: c.base, Columns: []Column{{Distinct: c.distinct}}}
		if got := e.Grain(0, 3); uint64(got) != c.want {
			t.Errorf("%s: %d bits, expected %d", c.name, got, c.want)
		}
	}
}
