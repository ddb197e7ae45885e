package planner

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// commonQueries are trees with common tables, recursions and equal subtrees.
func commonQueries(w *plantest.Catalog) map[string]Node {
	return map[string]Node{
		"with": withTwoReaders(w), "with-sorted": withSortedReader(w), "with-cheap": withCheapTable(w),
		"recursive": orderChain(w), "shared": aboveAverage(w),
	}
}

// customerTotals is the orders' total and count by customer.
func customerTotals(w *plantest.Catalog) Node {
	o := w.Scan("orders")
	return &Aggregate{Input: o, GroupBy: plantest.Ordinals(o, "o_custkey"), Calls: []AggCall{
		{Func: Sum, Arg: plantest.Ordinal(o, "o_totalprice"), DataType: catalog.Decimal(38, 2), Name: "total"}, plantest.CountStar(),
	}}
}

// withTwoReaders reads a common table twice, under conditions and with columns
// of which it can make use: WITH t AS (...) SELECT ... FROM t a JOIN t b.
func withTwoReaders(w *plantest.Catalog) Node {
	c := &Common{ID: 1, Name: "t", Input: customerTotals(w)}
	a, b := c.Scan(), c.Scan()
	low := plantest.Where(a, plantest.Call("<", plantest.Col(a, "o_custkey"), plantest.Lit(100)))
	high := plantest.Where(b, plantest.Call(">", plantest.Col(b, "o_custkey"), plantest.Lit(9000)))
	j := plantest.Join(low, high, "count", "count")
	return &With{Commons: []*Common{c}, Main: logical.SelectColumns(j, []int{0, 3})}
}

// withSortedReader reads a common table in order and whole.
func withSortedReader(w *plantest.Catalog) Node {
	l := w.Scan("lineitem")
	lines := &Aggregate{Input: l, GroupBy: plantest.Ordinals(l, "l_orderkey"), Calls: []AggCall{plantest.CountStar()}}
	c := &Common{ID: 1, Name: "t", Input: lines, Keep: true}
	first := &Sort{Input: c.Scan(), Keys: []SortKey{{Column: 1}, {Column: 0}}, Limit: 10}
	return &With{Commons: []*Common{c}, Main: logical.SelectColumns(plantest.Join(first, c.Scan(), "count", "count"), []int{0, 2})}
}

// withCheapTable reads a table under a name twice, and a semi join is about one
// of the two.
func withCheapTable(w *plantest.Catalog) Node {
	c := &Common{ID: 1, Name: "s", Input: w.Scan("supplier", "s_suppkey", "s_nationkey")}
	n := w.Scan("nation", "n_nationkey", "n_name")
	named := plantest.Where(n, plantest.Call("=", plantest.Col(n, "n_name"), plantest.Lit("PERU")))
	pairs := plantest.Join(c.Scan(), c.Scan(), "s_suppkey", "s_suppkey")
	return &With{Commons: []*Common{c}, Main: &Join{
		Kind: SemiJoin, Left: pairs, Right: named, On: []JoinKey{{Left: 1, Right: 0}},
	}}
}

// orderChain follows orders from one to that with the next key, as long as the
// customer is a small one.
func orderChain(w *plantest.Catalog) Node {
	o := w.Scan("orders")
	seed := logical.SelectColumns(plantest.Where(o, plantest.Call("=", plantest.Col(o, "o_orderkey"), plantest.Lit(1))), plantest.Ordinals(o, "o_orderkey", "o_custkey"))
	r := &Recursive{ID: 1, Name: "chain", Seed: seed, Distinct: true, Fields: arrow.NewSchema([]arrow.Field{
		{Name: "k", Type: catalog.BigInt}, {Name: "c", Type: catalog.BigInt},
	}, nil)}
	working := &WorkingScan{ID: 1, Name: "chain", Fields: r.Fields}
	next := plantest.Compute(working, "next", plantest.TypedCall(catalog.BigInt, "+", plantest.Col(working, "k"), plantest.Lit(1)), "k")
	small := plantest.Where(w.Scan("orders"), plantest.Call("<", plantest.Col(o, "o_custkey"), plantest.Lit(1000)))
	j := plantest.Join(next, small, "next", "o_orderkey")
	r.Step = logical.SelectColumns(j, plantest.Ordinals(j, "o_orderkey", "o_custkey"))
	return &Aggregate{Input: r, Calls: []AggCall{plantest.CountStar()}}
}

// aboveAverage computes the same totals in two places.
func aboveAverage(w *plantest.Catalog) Node {
	totals := customerTotals(w)
	average := &Aggregate{Input: customerTotals(w), Calls: []AggCall{{Func: Avg, Arg: 2, DataType: catalog.Double, Name: "average"}}}
	j := &Join{Kind: CrossJoin, Left: totals, Right: average}
	above := plantest.Where(j, plantest.Call(">", &Cast{Arg: plantest.Col(j, "count"), DataType: catalog.Double}, plantest.Col(j, "average")))
	return logical.SelectColumns(above, plantest.Ordinals(above, "o_custkey", "count"))
}

// TestSortOfCommonTableIsNoMerge: rows of a common table come in no order.
func TestSortOfCommonTableIsNoMerge(t *testing.T) {
	w := plantest.TPCH(t, 2)
	optimized, err := Optimize(withSortedReader(w), w)
	if err != nil {
		t.Fatal(err)
	}
	sorts := 0
	plan := mustDistribute(t, w, optimized)
	for _, f := range plan.Fragments {
		for i, op := range f.Operators {
			ready := false
			switch op := op.(type) {
			case *MergeSort:
				ready = op.Sorted
			case *TopK:
				ready = op.Refill
			default:
				continue
			}
			sorts++
			if s, ok := f.Operators[i-1].(*ExchangeSource); ok && ready && plan.Exchanges[s.Exchange].Kind == SharedExchange {
				t.Errorf("fragment %d merges rows without order", f.ID)
			}
		}
	}
	if sorts == 0 {
		t.Error("nothing is sorted")
	}
}

// TestSemiJoinSinksIntoOneUse: a node that is in two places is restricted in
// the one that a semi join is about.
func TestSemiJoinSinksIntoOneUse(t *testing.T) {
	w := plantest.ABC(t)
	s := w.Scan("a", "a1", "a2")
	pairs := &Join{Kind: CrossJoin, Left: s, Right: s}
	few := plantest.Where(w.Scan("c", "c1"), plantest.Call("=", plantest.Col(w.Scan("c", "c1"), "c1"), plantest.Lit(3)))
	n, err := Optimize(&Join{Kind: SemiJoin, Left: pairs, Right: few, On: []JoinKey{{Left: 0, Right: 0}}}, w)
	if err != nil {
		t.Fatal(err)
	}
	if text := ExplainLite(n); strings.Count(text, "Join semi") != 1 || !strings.HasPrefix(text, "Join cross") {
		t.Error(text)
	}
}
