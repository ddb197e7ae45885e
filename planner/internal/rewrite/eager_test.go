package rewrite

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner/internal/explain"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// star has a million sales of 1,000 items, and returns for a tenth of the sales.
func star(t *testing.T) *plantest.Catalog {
	return plantest.NewCatalog(t,
		plantest.Table{Name: "sales", Columns: []string{"id bigint", "item bigint", "amount integer"}, Hash: []string{"id"}, Tablets: plantest.IDs(1), Rows: 1e6, Bytes: 2e7,
			ColumnStats: []logical.ColumnStats{{Distinct: 1e6}, {Distinct: 1000}, {Distinct: 100}}},
		plantest.Table{Name: "items", Columns: []string{"code bigint", "kind bigint"}, Hash: []string{"code"}, Tablets: plantest.IDs(2), Rows: 1000, Bytes: 16000,
			ColumnStats: []logical.ColumnStats{{Distinct: 1000}, {Distinct: 10}}},
		plantest.Table{Name: "returns", Columns: []string{"sale bigint"}, Hash: []string{"sale"}, Tablets: plantest.IDs(3), Rows: 1e5, Bytes: 8e5,
			ColumnStats: []logical.ColumnStats{{Distinct: 1e5}}})
}

func TestEagerAggregation(t *testing.T) {
	w := star(t)
	joined := plantest.Join(w.Scan("sales"), w.Scan("items"), "item", "code")
	sum := func(in logical.Node, of string, by ...string) logical.Node {
		return &logical.Aggregate{Input: in, GroupBy: plantest.Ordinals(in, by...), Calls: []logical.AggCall{plantest.Sum(in, of)}}
	}
	checkOptimized(t, w, sum(joined, "amount", "kind"),
		"Aggregate [sum.merge(__state_0)] by kind",
		"  Project [kind, __state_0]",
		"    Join inner on item = code",
		"      Aggregate [sum.state1(amount)] by item",
		"        Scan sales [item, amount]",
		"      Scan items [code, kind]")

	// Grouping by id would not reduce the rows.
	checkOptimized(t, w, sum(joined, "amount", "kind", "id"),
		"Aggregate [sum(amount)] by kind, id",
		"  Join inner on item = code",
		"    Scan sales [id, item, amount]",
		"    Scan items [code, kind]")

	// The division could fail for a sale that the join drops.
	quotient := plantest.TypedCall(catalog.BigInt, "/", plantest.Lit(1), plantest.Col(joined, "id"))
	checkOptimized(t, w, sum(plantest.Compute(joined, "q", quotient, "kind"), "q", "kind"),
		"Aggregate [sum(q)] by kind",
		"  Project [kind, 1 / id as q]",
		"    Join inner on item = code",
		"      Scan sales [id, item]",
		"      Scan items [code, kind]")
}

// The groups of an item and an amount would be far more than those of the result.
func TestEagerAggregationAvoidsALargeTable(t *testing.T) {
	w := plantest.NewCatalog(t,
		plantest.Table{Name: "sales", Columns: []string{"item bigint", "amount bigint"}, Tablets: plantest.IDs(1), Rows: 1e8, Bytes: 2e9,
			ColumnStats: []logical.ColumnStats{{Distinct: 1000}, {Distinct: 2000}}},
		plantest.Table{Name: "items", Columns: []string{"code bigint", "kind bigint"}, Hash: []string{"code"}, Tablets: plantest.IDs(2), Rows: 1000, Bytes: 16000,
			ColumnStats: []logical.ColumnStats{{Distinct: 1000}, {Distinct: 10}}})
	joined := plantest.Join(w.Scan("sales"), w.Scan("items"), "item", "code")
	dear := plantest.Call(">", plantest.Col(joined, "amount"), plantest.Col(joined, "code"))
	in := plantest.Compute(joined, "v", onlyWhen(dear, plantest.Col(joined, "amount")), "kind")
	n, err := Optimize(&logical.Aggregate{Input: in, GroupBy: plantest.Ordinals(in, "kind"), Calls: []logical.AggCall{plantest.Sum(in, "v")}}, w)
	if err != nil {
		t.Fatal(err)
	}
	if plan := explain.ExplainLite(n); strings.Count(plan, "Aggregate") != 1 {
		t.Error(plan)
	}
}

// A thousand sketches take as much memory as a quarter of a million sums.
func TestEagerAggregationAvoidsManySketches(t *testing.T) {
	w := star(t)
	joined := plantest.Join(w.Scan("sales"), w.Scan("items"), "item", "code")
	sketch := plantest.Sum(joined, "id")
	sketch.Func, sketch.DataType = "approx_count_distinct", catalog.BigInt
	n, err := Optimize(&logical.Aggregate{Input: joined, GroupBy: plantest.Ordinals(joined, "kind"), Calls: []logical.AggCall{sketch}}, w)
	if err != nil {
		t.Fatal(err)
	}
	if plan := explain.ExplainLite(n); strings.Count(plan, "Aggregate") != 1 {
		t.Error(plan)
	}
}

func TestEagerAggregationOfAChoice(t *testing.T) {
	w := star(t)
	joined := plantest.Join(w.Scan("sales"), w.Scan("items"), "item", "code")
	cheap := plantest.Call("<", plantest.Col(joined, "code"), plantest.Lit(9))
	in := plantest.Compute(joined, "v", onlyWhen(cheap, plantest.Col(joined, "amount")), "kind")
	checkOptimized(t, w, &logical.Aggregate{Input: in, GroupBy: plantest.Ordinals(in, "kind"), Calls: []logical.AggCall{plantest.Sum(in, "v")}},
		"Aggregate [sum.merge(v)] by kind",
		"  Project [kind, case when code < 9 then __state_0 else null end as v]",
		"    Join inner on item = code",
		"      Aggregate [sum.state1(v)] by item",
		"        Project [item, amount as v]",
		"          Scan sales [item, amount]",
		"      Scan items [code, kind]")
}

func TestTotalsOfTheSameRowsShareAScan(t *testing.T) {
	w := star(t)
	total := func(of string) logical.Node {
		in := w.Scan("sales")
		return &logical.Aggregate{Input: in, Calls: []logical.AggCall{plantest.Sum(in, of)}}
	}
	n, err := Optimize(plantest.CrossJoin(total("item"), total("amount")), w)
	if err != nil {
		t.Fatal(err)
	}
	if plan := explain.ExplainLite(n); strings.Count(plan, "Scan sales") != 1 {
		t.Error(plan)
	}
}

func TestScalarSubqueryMovesToTheTableThatItRestricts(t *testing.T) {
	w := star(t)
	single := &logical.Join{Kind: logical.SingleJoin, Left: plantest.Join(w.Scan("sales"), w.Scan("items"), "item", "code"), Right: w.Scan("returns")}
	checkOptimized(t, w, logical.SelectColumns(plantest.Where(single, plantest.Eq(single, "kind", "sale")), []int{0}),
		"Project [id]",
		"  Join inner on item = code",
		"    Scan sales [id, item]",
		"    Project [code]",
		"      Filter kind = sale",
		"        Join single",
		"          Scan items [code, kind]",
		"          Scan returns [sale]")
}

func TestLeftJoinMovesAboveASelectiveJoin(t *testing.T) {
	w := star(t)
	left := plantest.Join(w.Scan("sales", "id", "item"), w.Scan("returns"), "id", "sale")
	left.Kind = logical.LeftJoin
	joined := plantest.Join(left, w.Scan("items"), "item", "code")
	checkOptimized(t, w, plantest.Where(joined, plantest.Call("=", plantest.Col(joined, "kind"), plantest.Lit(1))),
		"Project [id, item, sale, code, kind]",
		"  Join left on id = sale",
		"    Join inner on item = code",
		"      Scan sales [id, item]",
		"      Scan items [code, kind] where kind = 1",
		"    Scan returns [sale]")
	checkOptimized(t, w, joined,
		"Join inner on item = code",
		"  Join left on id = sale",
		"    Scan sales [id, item]",
		"    Scan returns [sale]",
		"  Scan items [code, kind]")
}

func TestLeftJoinWithoutMatchesIsAnAntiJoin(t *testing.T) {
	w := star(t)
	left := plantest.Join(w.Scan("sales", "id"), w.Scan("returns"), "id", "sale")
	left.Kind = logical.LeftJoin
	checkOptimized(t, w, plantest.Where(left, plantest.Call("is null", plantest.Col(left, "sale"))),
		"Project [id, null as sale]",
		"  Join anti on id = sale",
		"    Scan sales [id]",
		"    Scan returns [sale]")
}
