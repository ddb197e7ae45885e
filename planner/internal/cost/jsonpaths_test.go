package cost

import (
	"math"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/pathstats"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestEstimatesOfPaths(t *testing.T) {
	const rows = 1e6
	w := plantest.NewCatalog(t, plantest.Table{
		Name: "t", Columns: []string{"doc jsonb?"}, Tablets: plantest.IDs(1), Rows: rows, Bytes: 1e8,
		ColumnStats: []logical.ColumnStats{{Paths: []pathstats.Path{
			{Keys: []string{"kind"}, Share: 1, Nulls: 0.1, Distinct: 2, Min: 1, Common: []pathstats.Value{{JSON: `"add"`, Share: 0.8}, {JSON: `"drop"`, Share: 0.1}}},
			{Keys: []string{"body"}, Share: 0.5, Distinct: 1000, Min: 1},
			{Keys: []string{"body", "n"}, Share: 0.5, Distinct: 100, Min: 0, Max: 100},
			{Keys: []string{"body", "v"}, Share: 0.5, Distinct: 2, Min: 1, Max: 2, Common: []pathstats.Value{{JSON: "1", Share: 0.4}, {JSON: "2", Share: 0.1}}},
		}}},
	})
	scan := w.Scan("t")
	all, doc := Scan(scan.Table, scan.Projection, w.Stats[1]), plantest.Col(scan, "doc")
	read := func(dt arrow.DataType, op string, from logical.Expr, key string) logical.Expr {
		return plantest.TypedCall(dt, op, from, plantest.Lit(key))
	}
	document := func(text string) logical.Expr { return &logical.Literal{Value: text, DataType: catalog.JSONB} }
	kind, body := read(catalog.Text, "->>", doc, "kind"), read(catalog.JSONB, "->", doc, "body")
	v, n := read(catalog.Text, "->>", body, "v"), &logical.Cast{Arg: read(catalog.Text, "->>", body, "n"), DataType: catalog.BigInt}
	for _, c := range []struct {
		cond logical.Expr
		want float64
	}{
		{plantest.Call("=", kind, plantest.Lit("add")), 0.8},
		{plantest.Call("<>", kind, plantest.Lit("add")), 0.1},
		{plantest.Call("=", kind, plantest.Lit("unseen")), 0.005},
		{plantest.Call("is null", kind), 0.1},
		{plantest.Call("is not null", body), 0.5},
		{plantest.In(v, "1", "2"), 0.5},
		{plantest.Call("=", &logical.Cast{Arg: v, DataType: catalog.BigInt}, plantest.Lit(2)), 0.1},
		{plantest.Call("=", read(catalog.Text, "json_extract_string", doc, "$.body.v"), plantest.Lit("1")), 0.4},
		{plantest.Call("=", n, plantest.Lit(7)), 0.005},
		{logical.And(plantest.Call(">=", n, plantest.Lit(20)), plantest.Call("<", n, plantest.Lit(60))), 0.2},
		{plantest.Call("=", plantest.TypedCall(catalog.JSONB, "jsonb_path_query_first", doc, plantest.Lit(`$."body".v`), document("{}")), document("2")), 0.1},
		{plantest.Call("?", doc, plantest.Lit("body")), 0.5},
		{plantest.Call("@>", doc, document(`{"kind": "add", "body": {"v": 1}}`)), 0.32},
		{plantest.Call("@>", doc, document(`{"body": [1]}`)), defaultOther},
		{plantest.Call("=", read(catalog.Text, "->>", doc, "unknown"), plantest.Lit("x")), defaultEqual},
	} {
		if got := float64(all.Filter(c.cond).Rows) / rows; math.Abs(got-c.want) > c.want/8 {
			t.Errorf("%s keeps %v, want %v", c.cond, got, c.want)
		}
	}
	// A path keeps its statistics through a projection of its parent.
	below := read(catalog.Text, "->>", &logical.Column{DataType: catalog.JSONB, Null: true}, "n")
	if groups := all.Project([]logical.Expr{body}).Project([]logical.Expr{below}).Aggregate([]int{0}, nil).Rows; groups != 100 {
		t.Errorf("%d groups", groups)
	}
}
