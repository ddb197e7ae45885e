package rewrite

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner/internal/explain"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// expectLines fails unless the optimized plan has each wanted line, and none of those that begin with "no ".
func expectLines(t *testing.T, w *plantest.Catalog, root logical.Node, wanted ...string) {
	t.Helper()
	n, err := Optimize(root, sized{w, 1})
	if err != nil {
		t.Fatal(err)
	}
	plan := explain.ExplainLite(n)
	for _, want := range wanted {
		if text, absent := strings.CutPrefix(want, "no "); strings.Contains(plan, text) == absent {
			t.Errorf("want %q in\n%s", want, plan)
		}
	}
}

func countBy(in logical.Node, keys ...string) *logical.Aggregate {
	return &logical.Aggregate{Input: in, GroupBy: plantest.Ordinals(in, keys...), Calls: []logical.AggCall{plantest.CountStar()}}
}

func TestConstantKeysAreDropped(t *testing.T) {
	w := star(t)
	equals := func(table, column string, value int) logical.Node {
		scan := w.Scan(table)
		return plantest.Where(scan, plantest.Call("=", plantest.Col(scan, column), plantest.Lit(value)))
	}
	expectLines(t, w, countBy(equals("sales", "item", 7), "item", "amount"), "Aggregate [count(*)] by amount\n")
	expectLines(t, w, countBy(equals("sales", "id", 7), "id", "amount"), "Aggregate [count(*)] by id, amount\n") // it is the partition column
	expectLines(t, w, plantest.Join(equals("sales", "item", 7), equals("items", "kind", 7), "id", "code", "item", "kind"), "Join inner on id = code\n")
}

func TestSumsOfOffsetsShareOneSum(t *testing.T) {
	w := star(t)
	sums := func(n int) logical.Node {
		in := &logical.Project{Input: w.Scan("sales")}
		a := &logical.Aggregate{Input: in}
		for i := range n {
			in.Exprs, in.Names = append(in.Exprs, plantest.TypedCall(catalog.BigInt, "+", plantest.Col(in.Input, "item"), plantest.Lit(i))), append(in.Names, "x")
			a.Calls = append(a.Calls, logical.AggCall{Func: logical.Sum, Arg: i, DataType: catalog.BigInt, Name: "sum"})
		}
		return a
	}
	expectLines(t, w, sums(9), "Aggregate [sum(value), count(value), min(value), max(value)]\n")
	expectLines(t, w, sums(2), "Aggregate [sum(x), sum(x)]\n")
}

func TestTextKeysOfASmallTableAreNumbered(t *testing.T) {
	w := plantest.NewCatalog(t,
		plantest.Table{Name: "sales", Columns: []string{"id bigint", "item bigint"}, Hash: []string{"id"}, Tablets: plantest.IDs(1), Rows: 1e6, Bytes: 2e7,
			ColumnStats: []logical.ColumnStats{{Distinct: 1e6}, {Distinct: 1e4}}},
		plantest.Table{Name: "items", Columns: []string{"code bigint", "brand text", "name text"}, Hash: []string{"code"}, Tablets: plantest.IDs(2), Rows: 1e4, Bytes: 4e5,
			ColumnStats: []logical.ColumnStats{{Distinct: 1e4}, {Distinct: 10}, {Distinct: 1e4}}})
	joined := plantest.Join(w.Scan("sales"), w.Scan("items"), "item", "code")
	grouped := countBy(joined, "brand", "name", "id")
	expectLines(t, w, grouped, "Aggregate [count(*)] by surrogate, id\n", "Join inner on surrogate = surrogate\n")
	expectLines(t, w, countBy(grouped, "count"), "Aggregate [count(*)] by surrogate, id\n", "no surrogate = surrogate")
	expectLines(t, w, countBy(grouped, "name", "brand"), "Aggregate [count(*)] by surrogate\n")
	expectLines(t, w, countBy(joined, "brand", "id"), "no surrogate")
}

func TestEagerAggregationBelowLeftJoins(t *testing.T) {
	w := star(t)
	joined := plantest.Join(w.Scan("items"), w.Scan("sales"), "code", "item")
	joined.Kind = logical.LeftJoin
	byKind := countBy(joined, "kind")
	expectLines(t, w, byKind, "no __state") // count(*) counts NULL-extended rows
	byKind.Calls = []logical.AggCall{plantest.Sum(joined, "amount")}
	expectLines(t, w, byKind, "Aggregate [sum.state1(amount)] by item\n")
}

func TestTotalOfAJoinThatMultipliesRows(t *testing.T) {
	w := star(t)
	expectLines(t, w, countBy(plantest.Join(w.Scan("sales"), w.Scan("sales", "item"), "item", "item")), "Aggregate [count.state1(*)] by item\n")
	expectLines(t, w, countBy(plantest.Join(w.Scan("sales"), w.Scan("items"), "item", "code")), "no __state")
}
