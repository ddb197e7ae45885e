package planner

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func param(n int) *Param { return &Param{Ordinal: n, DataType: catalog.BigInt} }

// valued replaces parameters by literals.
func valued(values ...any) Binder {
	return func(e Expr) (Expr, error) {
		return ReplaceParams(e, func(p *Param) (Expr, error) {
			if p.Ordinal > len(values) {
				return nil, logical.Invalidf("no $%d", p.Ordinal)
			}
			return &Literal{Value: values[p.Ordinal-1], DataType: p.DataType}, nil
		})
	}
}

func cacheWorld(t *testing.T) *plantest.Catalog {
	return plantest.NewCatalog(t,
		plantest.Table{Name: "t", Columns: []string{"v bigint", "id bigint"}, Hash: []string{"id"}, Tablets: plantest.IDs(1, 2, 3, 4, 5), Rows: 100, Bytes: 100},
		plantest.Table{Name: "u", Columns: []string{"v bigint", "id bigint"}, Tablets: plantest.IDs(9), Rows: 100, Bytes: 100})
}

// A plan with open parameters reads the tablets that a plan with their values
// would, and has the same operators once they are given.
func TestOpenPlansArePrunedByValues(t *testing.T) {
	w := cacheWorld(t)
	s := w.Scan("t")
	for _, filter := range []Expr{
		plantest.Call("=", plantest.Col(s, "id"), param(1)),
		And(plantest.Call("=", param(1), plantest.Col(s, "id")), plantest.Call("<", plantest.Col(s, "v"), param(2))),
		plantest.Call("<", plantest.Col(s, "id"), param(1)),
	} {
		for v := range int64(30) {
			bind := valued(v, v)
			open := &Sort{Input: plantest.WithFilter(s, filter), Keys: []SortKey{{}}, Limit: -1}
			closed, err := bind(filter)
			if err != nil {
				t.Fatal(err)
			}
			got := distributeOpen(t, w, open, bind)
			want := distributeOpen(t, w, &Sort{Input: plantest.WithFilter(s, closed), Keys: []SortKey{{}}, Limit: -1}, nil)
			if !slices.Equal(scanned(got), scanned(want)) {
				t.Fatalf("%s with %d: tablets %v, want %v", filter, v, scanned(got), scanned(want))
			}
			for i, f := range got.Fragments {
				ops, err := BindOperators(f.Operators, bind)
				if err != nil {
					t.Fatal(err)
				}
				if OpenOperators(ops) || shape(&Fragment{Operators: ops}) != shape(want.Fragments[i]) {
					t.Errorf("fragment %d of %s: %s", i, filter, shape(f))
				}
			}
			tablets, err := PrunedTablets(open, bind, w)
			if err != nil || !slices.Equal(tablets, append(scanned(want), 0)) {
				t.Errorf("pruned to %v, %v; want %v", tablets, err, scanned(want))
			}
		}
	}
	if tablets, err := PrunedTablets(w.Scan("t"), valued(), w); err != nil || len(tablets) != 0 {
		t.Errorf("a scan without parameters is pruned to %v, %v", tablets, err)
	}
	if _, err := Distribute(Description{Root: plantest.WithFilter(s, plantest.Call("=", plantest.Col(s, "id"), param(1)))}, w, w); err == nil {
		t.Error("parameters without values were distributed")
	}
}

func distributeOpen(t *testing.T, w *plantest.Catalog, root Node, bind Binder) *Plan {
	t.Helper()
	p, err := Distribute(Description{Root: root, Bind: bind}, w, w)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestReplaceParams(t *testing.T) {
	c := &Column{Index: 0, Name: "a", DataType: catalog.BigInt}
	for _, tc := range []struct {
		e    Expr
		want string
	}{
		{plantest.Call("+", c, param(1)), plantest.Call("+", c, plantest.Lit(5)).String()},
		{&Cast{Arg: param(1), DataType: catalog.Double}, (&Cast{Arg: plantest.Lit(5), DataType: catalog.Double}).String()},
		{&InList{Arg: param(1), List: []*Literal{plantest.Lit(1)}, Negate: true}, (&InList{Arg: plantest.Lit(5), List: []*Literal{plantest.Lit(1)}, Negate: true}).String()},
		{&Case{Whens: []When{{Cond: plantest.Call("=", c, param(1)), Then: param(1)}}, Else: param(1), DataType: catalog.BigInt},
			(&Case{Whens: []When{{Cond: plantest.Call("=", c, plantest.Lit(5)), Then: plantest.Lit(5)}}, Else: plantest.Lit(5), DataType: catalog.BigInt}).String()},
	} {
		got, err := valued(int64(5))(tc.e)
		if err != nil || got.String() != tc.want || HasParams(got) || !HasParams(tc.e) {
			t.Errorf("%s became %v, %v; want %s", tc.e, got, err, tc.want)
		}
	}
	if same, err := valued()(c); err != nil || same != Expr(c) {
		t.Errorf("an expression without parameters became %v, %v", same, err)
	}
	if _, err := valued()(plantest.Call("+", c, &Case{Whens: []When{{Cond: plantest.Lit(true), Then: param(3)}}, Else: c, DataType: catalog.BigInt})); err == nil {
		t.Error("a parameter without a value was replaced")
	}
}

func TestParamsSteer(t *testing.T) {
	w := cacheWorld(t)
	s, u := w.Scan("t"), w.Scan("u")
	join := func(left Node, residual Expr) Node {
		return &Join{Kind: InnerJoin, Left: left, Right: u, On: []JoinKey{{Left: 1, Right: 1}}, Residual: residual}
	}
	for _, tc := range []struct {
		name string
		n    Node
		want bool
	}{
		{"no parameter", join(s, nil), false},
		{"equality", plantest.WithFilter(s, plantest.Call("=", plantest.Col(s, "id"), param(1))), false},
		{"range of one table", plantest.WithFilter(s, plantest.Call("<", plantest.Col(s, "id"), param(1))), false},
		{"a switch", plantest.WithFilter(s, plantest.Call("=", param(1), param(2))), true},
		{"a switch beside", plantest.WithFilter(s, And(plantest.Call("=", plantest.Col(s, "id"), plantest.Lit(1)), plantest.Call("is null", param(1)))), true},
		{"a switch above", &Filter{Input: &Limit{Input: s, Limit: 3}, Predicate: plantest.Call("is null", param(1))}, true},
		{"an alternative", plantest.WithFilter(s, Or(plantest.Call("is null", param(1)), plantest.Call("=", plantest.Col(s, "id"), param(1)))), false},
		{"equality below a join", join(plantest.WithFilter(s, plantest.Call("=", param(1), plantest.Col(s, "id"))), nil), false},
		{"range below a join", join(plantest.WithFilter(s, plantest.Call("<", plantest.Col(s, "id"), param(1))), nil), true},
		{"range in a residual", join(s, plantest.Call("<", plantest.Col(s, "v"), param(1))), true},
		{"a value that waits at a barrier", &Filter{Input: &Barrier{Input: s}, Predicate: plantest.Call("=", plantest.Col(s, "id"), plantest.TypedCall(catalog.BigInt, "-", param(1)))}, true},
		{"a column that waits at a barrier", &Filter{Input: &Barrier{Input: s}, Predicate: plantest.Call("=", param(1), plantest.TypedCall(catalog.BigInt, "-", plantest.Col(s, "id")))}, false},
		{"output", &Project{Input: join(s, nil), Exprs: []Expr{param(1)}, Names: []string{"p"}}, false},
	} {
		if got := ParamsSteer(tc.n); got != tc.want {
			t.Errorf("%s: %t", tc.name, got)
		}
	}
}
