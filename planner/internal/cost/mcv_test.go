package cost

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// skewedWorld has a table of 1,000 rows. In column v 300 of them have 7 and 100 have
// 50, 100 have NULL, and 100 values share the others.
func skewedWorld(t testing.TB) *plantest.Catalog {
	return plantest.NewCatalog(t, plantest.Table{
		Name: "t", Columns: []string{"id bigint", "v bigint?", "s text?"}, Key: []string{"id"}, Tablets: plantest.IDs(1), Rows: 1000, Bytes: 50_000,
		ColumnStats: []logical.ColumnStats{
			{Distinct: 1000},
			{Distinct: 102, Nulls: 100, Min: int64(0), Max: int64(100), Frequent: []logical.FrequentValue{{Value: int64(7), Rows: 300}, {Value: int64(50), Rows: 100}}},
			{Distinct: 20, Frequent: []logical.FrequentValue{{Value: "often", Rows: 900}}},
		},
	})
}

func TestFrequentSelectivity(t *testing.T) {
	w := skewedWorld(t)
	s := w.Scan("t")
	columns := Scan(s.Table, s.Projection, w.Stats[1]).Columns
	v, text := plantest.Col(s, "v"), plantest.Col(s, "s")
	for _, c := range []struct {
		e    logical.Expr
		want float64
	}{
		{plantest.Call("=", v, plantest.Lit(7)), 0.3}, {plantest.Call("=", plantest.Lit(50), v), 0.1}, {plantest.Call("=", v, plantest.Lit(8)), 0.005},
		{plantest.Call("is not distinct from", v, plantest.Lit(7)), 0.3}, {plantest.Call("<>", v, plantest.Lit(7)), 0.7}, {plantest.Call("is distinct from", v, plantest.Lit(8)), 0.995},
		{plantest.In(v, 7, 50), 0.4}, {plantest.In(v, 7, 8, 9), 0.31}, {&logical.InList{Arg: v, List: []*logical.Literal{plantest.Lit(7)}, Negate: true}, 0.7},
		{plantest.Call("=", text, plantest.Lit("often")), 0.9}, {plantest.Call("=", text, plantest.Lit("seldom")), 0.1 / 19},
		{plantest.Call("=", v, &logical.Param{Ordinal: 1, DataType: catalog.BigInt}), 1.0 / 102}, {plantest.Call("=", v, plantest.Col(s, "id")), 0.001},
		// A tenth of the values that are not frequent lie below 10.
		{plantest.Call("<", v, plantest.Lit(10)), 0.3 + 0.06}, {plantest.Call("<", v, plantest.Lit(7)), 0.042}, {plantest.Call("<=", v, plantest.Lit(7)), 0.342},
		{plantest.Call(">", v, plantest.Lit(7)), 0.658}, {plantest.Call(">=", v, plantest.Lit(7)), 0.958}, {plantest.Call(">", plantest.Lit(7), v), 0.042},
		{logical.And(plantest.Call(">=", v, plantest.Lit(7)), plantest.Call("<", v, plantest.Lit(57))), 0.4 + 0.3},
	} {
		if got := selectivity(c.e, columns); math.Abs(got-c.want) > 1e-9 {
			t.Errorf("%s keeps %v, want %v", c.e, got, c.want)
		}
	}
}

// shares spells the frequent values of a column and their percentages.
func shares(e Estimate, column int) string {
	var out []string
	for _, f := range e.Columns[column].frequent {
		out = append(out, fmt.Sprintf("%v: %.0f", f.value, 100*f.share))
	}
	return strings.Join(out, ", ")
}

// Conditions on a column change which of its values are frequent.
func TestFrequentAfterConditions(t *testing.T) {
	w := skewedWorld(t)
	s := w.Scan("t")
	id, v := plantest.Col(s, "id"), plantest.Col(s, "v")
	for _, c := range []struct {
		e    logical.Expr
		want string
	}{
		{plantest.Call("=", v, plantest.Lit(7)), "7: 100"}, {plantest.Call("=", v, plantest.Lit(8)), "8: 100"}, {plantest.Call("=", v, plantest.Lit(nil)), ""},
		{plantest.Call("<>", v, plantest.Lit(7)), "50: 14"}, {plantest.Call("<>", v, plantest.Lit(50)), "7: 33"},
		{plantest.In(v, 7, 50), "7: 75, 50: 25"}, {plantest.In(v, 50, 8), "50: 95"}, {plantest.In(v, 8, 9), ""},
		{plantest.Call(">", v, plantest.Lit(20)), "50: 17"}, {plantest.Call("<", v, plantest.Lit(20)), "7: 71"},
		{logical.Or(plantest.Call("=", v, plantest.Lit(50)), plantest.Call("=", v, plantest.Lit(7))), "7: 75, 50: 25"},
		{plantest.Call("is not null", v), "7: 33, 50: 11"}, {plantest.Call("is null", v), ""},
		{plantest.Call("=", id, plantest.Lit(3)), "7: 30, 50: 10"}, {plantest.Call("=", id, v), "7: 30, 50: 10"},
		{logical.And(plantest.Call("<>", v, plantest.Lit(7)), plantest.Call("<>", v, plantest.Lit(50))), ""},
	} {
		e, err := NewEstimator(w).Estimate(plantest.WithFilter(s, c.e))
		if err != nil {
			t.Fatal(err)
		}
		if got := shares(e, v.Index); got != c.want {
			t.Errorf("%s leaves %q, want %q", c.e, got, c.want)
		}
	}
	if got := shares(Scan(s.Table, s.Projection, w.Stats[1]), v.Index); got != "7: 30, 50: 10" {
		t.Errorf("without a condition: %q", got)
	}
}

// The frequent values of a column go where the column goes.
func TestFrequentIsCarriedOn(t *testing.T) {
	w := skewedWorld(t)
	a, b := w.Scan("t", "v", "id"), w.Scan("t", "id", "s")
	both := "7: 30, 50: 10"
	onLeft := func(kind logical.JoinKind) *logical.Join {
		n := plantest.Join(a, b, "id", "id")
		n.Kind, n.Residual = kind, plantest.Call("=", logical.ColumnAt(logical.OutputFields(n), 0), plantest.Lit(7))
		return n
	}
	for name, c := range map[string]struct {
		node   logical.Node
		column int
		want   string
	}{
		"scan":                  {w.Scan("t", "s", "v"), 1, both},
		"projection":            {logical.NewProject(a, []logical.Expr{plantest.Col(a, "id"), plantest.Col(a, "v")}, []string{"x", "y"}), 1, both},
		"computed":              {logical.NewProject(a, []logical.Expr{plantest.Call("+", plantest.Col(a, "v"), plantest.Lit(1))}, []string{"x"}), 0, ""},
		"join, left side":       {plantest.Join(a, b, "id", "id"), 0, both},
		"join, right side":      {plantest.Join(a, b, "id", "id"), 3, "often: 90"},
		"condition of the join": {onLeft(logical.InnerJoin), 0, "7: 100"},
		"rows are kept":         {onLeft(logical.LeftJoin), 0, both},
		"semi join":             {onLeft(logical.SemiJoin), 0, both},
		"sort":                  {&logical.Sort{Input: a, Keys: []logical.SortKey{{}}, Limit: -1}, 0, both},
		"groups are all unlike": {&logical.Aggregate{Input: a, GroupBy: []int{0}}, 0, ""},
		"union":                 {&logical.Union{Branches: []logical.Node{a, a}}, 0, both},
		"union of unlike columns": {&logical.Union{Branches: []logical.Node{
			logical.NewProject(a, []logical.Expr{plantest.Col(a, "v")}, []string{"x"}), logical.NewProject(a, []logical.Expr{plantest.Col(a, "id")}, []string{"x"})}}, 0, "7: 15, 50: 5"},
		"wider": {logical.NewProject(a, []logical.Expr{&logical.Cast{Arg: plantest.Col(a, "v"), DataType: catalog.BigInt}}, []string{"x"}), 0, both},
	} {
		e, err := NewEstimator(w).Estimate(c.node)
		if err != nil {
			t.Fatal(err)
		}
		if got := shares(e, c.column); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
