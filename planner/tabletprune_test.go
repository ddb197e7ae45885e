package planner

import (
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func scanned(p *Plan) []catalog.TabletID {
	var out []catalog.TabletID
	for _, f := range p.Fragments {
		out = append(out, f.Tablets()...)
	}
	return out
}

// owner is where the router puts a row with the given partition key.
func owner(t *testing.T, table *catalog.Table, values ...any) catalog.TabletID {
	t.Helper()
	r, err := catalog.NewRouter(table)
	if err != nil {
		t.Fatal(err)
	}
	var key []byte
	for i, v := range values {
		if key, err = catalog.AppendKeyValue(key, table.Columns[table.Partitioning.Columns[i]].Type, v); err != nil {
			t.Fatal(err)
		}
	}
	return table.Tablets[r.RouteKey(key)].ID
}

func TestHashPruningMatchesTheRouter(t *testing.T) {
	w := plantest.NewCatalog(t,
		plantest.Table{Name: "t", Columns: []string{"v bigint", "id bigint"}, Hash: []string{"id"}, Tablets: plantest.IDs(1, 2, 3, 4, 5), Rows: 100, Bytes: 100},
		plantest.Table{Name: "p", Columns: []string{"a bigint", "b text"}, Hash: []string{"a", "b"}, Tablets: plantest.IDs(11, 12, 13), Rows: 100, Bytes: 100})
	s := w.Scan("t")
	for v := range 40 {
		want := plantest.IDs(owner(t, w.Tables["t"], int64(v)))
		for _, filter := range []Expr{
			plantest.Call("=", plantest.Col(s, "id"), plantest.Lit(v)),
			plantest.Call("=", plantest.Lit(v), plantest.Col(s, "id")),
			And(plantest.Call("<", plantest.Col(s, "v"), plantest.Lit(3)), plantest.Call("=", plantest.Col(s, "id"), plantest.Lit(v))),
			plantest.In(plantest.Col(s, "id"), v, nil),
		} {
			if got := scanned(mustDistribute(t, w, plantest.WithFilter(s, filter))); !slices.Equal(got, want) {
				t.Errorf("%s scans tablets %v, want %v", filter, got, want)
			}
		}
	}
	p := w.Scan("p")
	both := And(plantest.Call("=", plantest.Col(p, "b"), plantest.Lit("x")), plantest.Call("=", plantest.Col(p, "a"), plantest.Lit(3)))
	if got := scanned(mustDistribute(t, w, plantest.WithFilter(p, both))); !slices.Equal(got, plantest.IDs(owner(t, w.Tables["p"], int64(3), "x"))) {
		t.Errorf("two columns: %v", got)
	}
	for _, filter := range []Expr{
		plantest.Call("=", plantest.Col(p, "a"), plantest.Lit(3)),
		plantest.Call("<", plantest.Col(s, "id"), plantest.Lit(3)),
		plantest.Call("or", plantest.Call("=", plantest.Col(s, "id"), plantest.Lit(1)), plantest.Call("=", plantest.Col(s, "v"), plantest.Lit(1))),
		&InList{Arg: plantest.Col(s, "id"), List: []*Literal{plantest.Lit(1)}, Negate: true},
	} {
		target, all := s, 5
		if logical.ColumnsWithin(filter, 0, 1) {
			target, all = p, 3
		}
		if got := scanned(mustDistribute(t, w, plantest.WithFilter(target, filter))); len(got) != all {
			t.Errorf("%s scans tablets %v", filter, got)
		}
	}
}

func TestPruningKeepsAtLeastOneFragment(t *testing.T) {
	w := plantest.NewCatalog(t, plantest.ThreeTablets(100, 100))
	s := w.Scan("t")
	plan := mustDistribute(t, w, plantest.WithFilter(s, plantest.In(plantest.Col(s, "id"), nil)))
	if len(scanned(plan)) == 0 {
		t.Error(Explain(plan))
	}
}

func TestPrunedJoinIsColocated(t *testing.T) {
	w := plantest.NewCatalog(t, pair(plantest.IDs(1, 2, 3), plantest.IDs(4, 5, 6), 640*plantest.MiB, 640*plantest.MiB)...)
	l, r := w.Scan("l"), w.Scan("r")
	root := &Filter{Input: plantest.Join(l, r, "a", "b"), Predicate: plantest.Call("=", plantest.Col(l, "a"), plantest.Lit(3))}
	optimized, err := Optimize(root, w)
	if err != nil {
		t.Fatal(err)
	}
	plan := mustDistribute(t, w, optimized)
	if got := strategies(plan); len(plan.Fragments) != 2 || got[0] != Colocated {
		t.Error(Explain(plan))
	}
}

func TestRangePruning(t *testing.T) {
	key := func(vs ...int64) []byte {
		var b []byte
		for _, v := range vs {
			b, _ = catalog.AppendKeyValue(b, catalog.BigInt, v)
		}
		return b
	}
	table := &catalog.Table{ID: 1, Schema: "public", Name: "r",
		Columns:      []catalog.Column{{Name: "a", Type: catalog.BigInt}, {Name: "b", Type: catalog.BigInt}, {Name: "c", Type: catalog.BigInt}},
		Partitioning: catalog.Partitioning{Kind: catalog.Range, Columns: []int{0, 1}},
		Tablets: []catalog.Tablet{
			{ID: 1, KeyHigh: key(10)}, {ID: 2, KeyLow: key(10), KeyHigh: key(20, 5)},
			{ID: 3, KeyLow: key(20, 5), KeyHigh: key(30)}, {ID: 4, KeyLow: key(30)},
		}}
	w := &plantest.Catalog{CatalogLocator: NewCatalogLocator(table), Tables: map[string]*catalog.Table{"r": table}, Stats: map[catalog.TableID]TableStats{1: {}}}
	s := w.Scan("r")
	a, b, c := plantest.Col(s, "a"), plantest.Col(s, "b"), plantest.Col(s, "c")
	for _, test := range []struct {
		filter Expr
		want   []catalog.TabletID
	}{
		{plantest.Call("=", a, plantest.Lit(9)), plantest.IDs(1)},
		{plantest.Call("=", a, plantest.Lit(10)), plantest.IDs(2)},
		{plantest.Call("=", a, plantest.Lit(20)), plantest.IDs(2, 3)},
		{And(plantest.Call("=", a, plantest.Lit(20)), plantest.Call("=", b, plantest.Lit(4))), plantest.IDs(2)},
		{And(plantest.Call("=", a, plantest.Lit(20)), plantest.Call("=", b, plantest.Lit(5))), plantest.IDs(3)},
		{And(plantest.Call("=", a, plantest.Lit(20)), plantest.Call(">=", b, plantest.Lit(6))), plantest.IDs(3)},
		{plantest.Call("<", a, plantest.Lit(10)), plantest.IDs(1)},
		{plantest.Call("<=", a, plantest.Lit(10)), plantest.IDs(1, 2)},
		{plantest.Call(">", a, plantest.Lit(30)), plantest.IDs(4)},
		{And(plantest.Call(">=", a, plantest.Lit(12)), plantest.Call("<", a, plantest.Lit(20))), plantest.IDs(2)},
		{And(plantest.Call(">=", plantest.Lit(12), a), plantest.Call(">", a, plantest.Lit(3))), plantest.IDs(1, 2)},
		{plantest.Call("=", b, plantest.Lit(1)), plantest.IDs(1, 2, 3, 4)},
		{plantest.Call("=", c, plantest.Lit(1)), plantest.IDs(1, 2, 3, 4)},
		{And(plantest.Call(">", a, plantest.Lit(12)), plantest.Call("<", a, plantest.Lit(1))), plantest.IDs(1)},
	} {
		if got := scanned(mustDistribute(t, w, plantest.WithFilter(s, test.filter))); !slices.Equal(got, test.want) {
			t.Errorf("%s scans tablets %v, want %v", test.filter, got, test.want)
		}
	}
}

func TestConstantsOfAnotherTypeDoNotPrune(t *testing.T) {
	w := plantest.NewCatalog(t, plantest.ThreeTablets(100, 100))
	s := w.Scan("t")
	double := &Literal{Value: 1.0, DataType: arrow.PrimitiveTypes.Float64}
	if got := scanned(mustDistribute(t, w, plantest.WithFilter(s, plantest.Call("=", plantest.Col(s, "id"), double)))); len(got) != 3 {
		t.Errorf("scans tablets %v", got)
	}
}
