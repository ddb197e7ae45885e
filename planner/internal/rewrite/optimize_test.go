package rewrite

import (
	"fmt"
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner/internal/explain"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// checkOptimized compares the rewritten tree with lines of text, indented with
// two spaces a level.
func checkOptimized(t *testing.T, w *plantest.Catalog, root logical.Node, want ...string) {
	t.Helper()
	n, err := Optimize(root, w)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.TrimSpace(explain.ExplainLite(n)); got != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", got, strings.Join(want, "\n"))
	}
}

func TestPushdownThroughAggregate(t *testing.T) {
	w := plantest.ABC(t)
	s := w.Scan("a")
	grouped := &logical.Aggregate{Input: s, GroupBy: []int{1}, Calls: []logical.AggCall{plantest.CountStar()}}
	having := plantest.Where(grouped, plantest.Call("=", plantest.Col(grouped, "a2"), plantest.Lit(3)), plantest.Call(">", plantest.Col(grouped, "count"), plantest.Lit(1)))
	checkOptimized(t, w, having,
		"Filter count > 1", "  Aggregate [count(*)] by a2", "    Scan a [a2] where a2 = 3")

	total := &logical.Aggregate{Input: s, Calls: []logical.AggCall{plantest.CountStar()}}
	checkOptimized(t, w, plantest.Where(total, plantest.Lit(false)), "Values [count] 0 rows")
	constant := plantest.Where(total, plantest.Call("=", &logical.Param{Ordinal: 1, DataType: catalog.BigInt}, plantest.Lit(1)))
	checkOptimized(t, w, constant, "Filter $1 = 1", "  Aggregate [count(*)]", "    Scan a [a1]")
}

func TestVolatileConditionsStay(t *testing.T) {
	w := plantest.ABC(t)
	random := func() logical.Expr { return &logical.Call{Func: "random", DataType: catalog.Double} }
	half := &logical.Literal{Value: 0.5, DataType: catalog.Double}
	s := w.Scan("a", "a1", "a2")
	sample := plantest.Call("<", random(), half)
	checkOptimized(t, w, plantest.Where(s, sample, sample, plantest.Call("=", plantest.Col(s, "a2"), plantest.Lit(1))),
		"Filter random() < 0.5 and random() < 0.5", "  Scan a [a1, a2] where a2 = 1")
	p := plantest.Compute(s, "r", random(), "a1")
	checkOptimized(t, w, plantest.Where(p, plantest.Call("<", plantest.Col(p, "r"), half), plantest.Call("=", plantest.Col(p, "a1"), plantest.Lit(1))),
		"Filter r < 0.5", "  Project [a1, random() as r]", "    Scan a [a1] where a1 = 1")
	crossed := plantest.CrossJoin(s, w.Scan("b", "b1"))
	checkOptimized(t, w, plantest.Where(crossed, sample, plantest.Eq(crossed, "a1", "b1")),
		"Filter random() < 0.5", "  Join inner on a1 = b1", "    Scan a [a1, a2]", "    Scan b [b1]")
}

func TestExpressionsBecomeJoinKeys(t *testing.T) {
	w := plantest.ABC(t)
	from := plantest.CrossJoin(w.Scan("a", "a1"), w.Scan("c", "c2"))
	widened := &logical.Cast{Arg: plantest.Col(from, "c2"), DataType: catalog.BigInt}
	next := plantest.TypedCall(catalog.BigInt, "+", plantest.Col(from, "a1"), plantest.Lit(1))
	checkOptimized(t, w, plantest.Where(from, plantest.Call("=", widened, next)),
		"Project [a1, c2]",
		`  Join inner on "a1 + 1" = "cast(c2 as bigint)"`,
		`    Project [a1, a1 + 1 as "a1 + 1"]`,
		"      Scan a [a1]",
		`    Project [c2, cast(c2 as bigint) as "cast(c2 as bigint)"]`,
		"      Scan c [c2]")
	checkOptimized(t, w, plantest.Where(from, plantest.Call("=", plantest.Col(from, "c2"), plantest.Lit(1)), plantest.Call("<", plantest.Col(from, "a1"), widened)),
		"Join inner on a1 < cast(c2 as bigint)", "  Scan a [a1]", "  Scan c [c2] where c2 = 1")
}

func TestEqualitiesAreTransitive(t *testing.T) {
	w := plantest.ABC(t)
	from := plantest.CrossJoin(w.Scan("a", "a1", "a2"), w.Scan("b", "b1"), w.Scan("c", "c1"))
	// c is compared with b only through a; the constant reaches all three, and
	// a's two columns must agree.
	checkOptimized(t, w, plantest.Where(from, plantest.Eq(from, "b1", "a1"), plantest.Eq(from, "a2", "c1"), plantest.Eq(from, "b1", "c1"), plantest.Call("<", plantest.Col(from, "b1"), plantest.Lit(5))),
		"Project [a1, a2, b1, c1]",
		"  Join inner on a1 = b1",
		"    Join inner on a1 = c1",
		"      Scan a [a1, a2] where a1 < 5 and a2 < 5 and a1 = a2",
		"      Scan c [c1] where c1 < 5",
		"    Scan b [b1] where b1 < 5")
}

func TestNoCrossJoinWhereAConnectedOrderExists(t *testing.T) {
	w := plantest.ABC(t)
	// b and c are tiny and not connected; a connects them.
	from := plantest.CrossJoin(w.Scan("b", "b1"), w.Scan("c", "c1"), w.Scan("a", "a1", "a2"))
	n, err := Optimize(plantest.Where(from, plantest.Eq(from, "b1", "a1"), plantest.Eq(from, "a2", "c1")), w)
	if err != nil {
		t.Fatal(err)
	}
	if text := explain.ExplainLite(n); strings.Contains(text, "cross") || strings.Count(text, "Join inner") != 2 {
		t.Error(text)
	}
	unconnected := plantest.Where(from, plantest.Eq(from, "b1", "a1"))
	n, err = Optimize(unconnected, w)
	if err != nil {
		t.Fatal(err)
	}
	if text := explain.ExplainLite(n); strings.Count(text, "Join cross") != 1 || strings.Count(text, "Join inner") != 1 {
		t.Error(text)
	}
}

func TestLimitsFuse(t *testing.T) {
	w := plantest.ABC(t)
	s := w.Scan("a", "a1", "a2")
	sorted := func(limit int64) logical.Node {
		return &logical.Sort{Input: s, Keys: []logical.SortKey{{Column: 0}}, Limit: limit}
	}
	limit := func(in logical.Node, limit, offset int64) logical.Node {
		return &logical.Limit{Input: in, Limit: limit, Offset: offset}
	}
	for _, c := range []struct {
		root logical.Node
		want []string
	}{
		{limit(sorted(-1), 5, 0), []string{"Sort a1 limit 5", "  Scan a [a1, a2]"}},
		{limit(sorted(3), 5, 0), []string{"Sort a1 limit 3", "  Scan a [a1, a2]"}},
		{limit(sorted(-1), 5, 2), []string{"Limit 5 offset 2", "  Sort a1 limit 7", "    Scan a [a1, a2]"}},
		{limit(sorted(-1), -1, 2), []string{"Limit all offset 2", "  Sort a1", "    Scan a [a1, a2]"}},
		{limit(sorted(4), -1, 2), []string{"Limit all offset 2", "  Sort a1 limit 4", "    Scan a [a1, a2]"}},
		{limit(limit(s, 10, 3), 4, 2), []string{"Limit 4 offset 5", "  Scan a [a1, a2]"}},
		{limit(limit(s, 5, 3), 4, 2), []string{"Limit 3 offset 5", "  Scan a [a1, a2]"}},
		{limit(limit(s, 5, 3), -1, 6), []string{"Values [a1, a2] 0 rows"}},
		{limit(limit(s, -1, 3), -1, 6), []string{"Limit all offset 9", "  Scan a [a1, a2]"}},
		{limit(s, -1, 0), []string{"Scan a [a1, a2]"}},
		{limit(s, 0, 0), []string{"Values [a1, a2] 0 rows"}},
		{limit(logical.SelectColumns(sorted(-1), []int{1}), 2, 0), []string{"Project [a2]", "  Sort a1 limit 2", "    Scan a [a1, a2]"}},
		{plantest.Where(limit(s, 2, 0), plantest.Call("=", plantest.Col(s, "a1"), plantest.Lit(1))), []string{"Filter a1 = 1", "  Limit 2", "    Scan a [a1, a2]"}},
		{plantest.Where(sorted(-1), plantest.Call("=", plantest.Col(s, "a1"), plantest.Lit(1))), []string{"Sort a1", "  Scan a [a1, a2] where a1 = 1"}},
		{plantest.Where(sorted(2), plantest.Call("=", plantest.Col(s, "a1"), plantest.Lit(1))), []string{"Filter a1 = 1", "  Sort a1 limit 2", "    Scan a [a1, a2]"}},
	} {
		checkOptimized(t, w, c.root, c.want...)
	}
}

func TestSimplifyConditions(t *testing.T) {
	w := plantest.ABC(t)
	s := w.Scan("a", "a1", "a2")
	x, y, z := plantest.Call("=", plantest.Col(s, "a1"), plantest.Lit(1)), plantest.Call("=", plantest.Col(s, "a2"), plantest.Lit(2)), plantest.Call("<", plantest.Col(s, "a2"), plantest.Lit(9))
	null := &logical.Literal{DataType: catalog.Boolean}
	for _, c := range []struct {
		e    logical.Expr
		want string
	}{
		{plantest.Call("and", x, plantest.Lit(true)), "a1 = 1"},
		{plantest.Call("and", x, x), "a1 = 1"},
		{plantest.Call("and", x, null), ""},
		{plantest.Call("or", x, plantest.Lit(false), null), "a1 = 1"},
		{plantest.Call("or", x, x), "a1 = 1"},
		{plantest.Call("or", x, plantest.Call("and", x, y)), "a1 = 1"},
		{plantest.Call("or", plantest.Call("and", x, y), plantest.Call("and", z, x)), "a1 = 1 and (a2 = 2 or a2 < 9)"},
		{plantest.Call("or", plantest.Lit(false), null), ""},
		{plantest.Call("not", plantest.Lit(false)), "all"},
		{plantest.Call("not", null), ""},
		{plantest.Call("or", x, plantest.Lit(true)), "all"},
		{plantest.Call("not", plantest.Call("or", x, plantest.Lit(false))), "not (a1 = 1 or false)"},
	} {
		n, err := Optimize(plantest.Where(s, c.e), w)
		if err != nil {
			t.Fatal(err)
		}
		got := "all"
		switch n := n.(type) {
		case *logical.Scan:
			if n.Filter != nil {
				got = n.Filter.String()
			}
		case *logical.Values:
			got = ""
		}
		if got != c.want {
			t.Errorf("%s became %q, want %q", c.e, got, c.want)
		}
	}
}

func TestEmptyInputsCollapse(t *testing.T) {
	w := plantest.ABC(t)
	s := w.Scan("a", "a1")
	never := plantest.Where(s, plantest.Lit(false))
	checkOptimized(t, w, plantest.CrossJoin(w.Scan("b", "b1"), never), "Values [b1, a1] 0 rows")
	checkOptimized(t, w, &logical.Aggregate{Input: never, GroupBy: []int{0}}, "Values [a1] 0 rows")
	checkOptimized(t, w, &logical.Aggregate{Input: never, Calls: []logical.AggCall{plantest.CountStar()}}, "Aggregate [count(*)]", "  Values [a1] 0 rows")
	checkOptimized(t, w, &logical.Sort{Input: logical.SelectColumns(never, []int{0, 0}), Keys: []logical.SortKey{{}}, Limit: -1}, "Values [a1, a1] 0 rows")
}

func TestColumnsArePruned(t *testing.T) {
	w := plantest.ABC(t)
	s := w.Scan("a")
	agg := &logical.Aggregate{Input: s, Calls: []logical.AggCall{plantest.CountStar(), plantest.Sum(s, "a2"), plantest.Sum(s, "a3")}}
	checkOptimized(t, w, logical.SelectColumns(agg, []int{1}), "Aggregate [sum(a2)]", "  Scan a [a2]")
	over := &logical.Aggregate{Input: agg, Calls: []logical.AggCall{plantest.CountStar()}}
	checkOptimized(t, w, over, "Aggregate [count(*)]", "  Aggregate [count(*)]", "    Scan a [a1]")
	crossed := &logical.Aggregate{Input: plantest.CrossJoin(w.Scan("b"), w.Scan("c")), Calls: []logical.AggCall{plantest.CountStar()}}
	checkOptimized(t, w, crossed, "Aggregate [count(*)]", "  Join cross", "    Scan b [b1]", "    Scan c [c2]")
	ordered := logical.SelectColumns(&logical.Sort{Input: plantest.Where(s, plantest.Call("=", plantest.Col(s, "a3"), plantest.Lit(1))), Keys: []logical.SortKey{{Column: 1}}, Limit: -1}, []int{0})
	checkOptimized(t, w, ordered, "Project [a1]", "  Sort a2", "    Project [a1, a2]", "      Scan a [a1, a2, a3] where a3 = 1")
}

func TestProjectionsFold(t *testing.T) {
	w := plantest.ABC(t)
	s := w.Scan("a", "a1", "a2")
	inner := plantest.Compute(s, "x", plantest.TypedCall(catalog.BigInt, "+", plantest.Col(s, "a1"), plantest.Lit(1)), "a2")
	once := plantest.Compute(inner, "y", plantest.TypedCall(catalog.BigInt, "-", plantest.Col(inner, "x"), plantest.Lit(2)), "a2")
	checkOptimized(t, w, once, "Project [a2, a1 + 1 - 2 as y]", "  Scan a [a1, a2]")
	twice := plantest.Compute(inner, "y", plantest.TypedCall(catalog.BigInt, "-", plantest.Col(inner, "x"), plantest.Col(inner, "x")))
	checkOptimized(t, w, twice, "Project [x - x as y]", "  Project [a1 + 1 as x]", "    Scan a [a1]")
	checkOptimized(t, w, logical.SelectColumns(s, []int{0, 1}), "Scan a [a1, a2]")
}

func TestWithoutMetadataTreesAreStillRewritten(t *testing.T) {
	w := plantest.ABC(t)
	from := plantest.CrossJoin(w.Scan("a", "a1"), w.Scan("b", "b1"))
	n, err := Optimize(plantest.Where(from, plantest.Eq(from, "a1", "b1")), nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := explain.ExplainLite(n); got != "Join inner on a1 = b1\n  Scan a [a1]\n  Scan b [b1]\n" {
		t.Error(got)
	}
}

func TestJoinOrderFollowsStatistics(t *testing.T) {
	w := plantest.ABC(t)
	from := plantest.CrossJoin(w.Scan("a", "a1", "a2"), w.Scan("b", "b1"), w.Scan("c", "c1"))
	query := plantest.Where(from, plantest.Eq(from, "a1", "b1"), plantest.Eq(from, "a2", "c1"))
	order := func() string {
		n, err := Optimize(query, w)
		if err != nil {
			t.Fatal(err)
		}
		var tables []string
		var visit func(logical.Node)
		visit = func(n logical.Node) {
			for _, in := range n.Inputs() {
				visit(in)
			}
			if s, ok := n.(*logical.Scan); ok {
				tables = append(tables, s.Table.Name)
			}
		}
		visit(n)
		return fmt.Sprint(tables)
	}
	if got := order(); got != "[a b c]" {
		t.Errorf("b keeps fewer rows of a, but the order is %s", got)
	}
	w.Stats[w.Tables["b"].ID] = logical.TableStats{Rows: 100_000, Bytes: 1_600_000}
	if got := order(); got != "[a c b]" {
		t.Errorf("c keeps fewer rows of a, but the order is %s", got)
	}
}
