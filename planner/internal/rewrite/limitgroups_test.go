package rewrite

import (
	"testing"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

// salesWorld has a large table and a small one.
func salesWorld(t *testing.T) *plantest.Catalog {
	return plantest.NewCatalog(t,
		plantest.Table{
			Name: "sales", Columns: []string{"id bigint", "code bigint?", "buyer bigint"}, Tablets: plantest.IDs(1), Rows: 1e6, Bytes: 24e6,
			ColumnStats: []logical.ColumnStats{{Distinct: 1e6}, {Distinct: 5e5}, {Distinct: 1000}},
		},
		plantest.Table{
			Name: "buyers", Columns: []string{"key bigint", "name text", "age bigint"}, Tablets: plantest.IDs(2), Rows: 1000, Bytes: 24e3,
			ColumnStats: []logical.ColumnStats{{Distinct: 1000}, {Distinct: 1000}, {Distinct: 80}},
		})
}

func validPlan(t *testing.T, root logical.Node, w *plantest.Catalog) logical.Node {
	t.Helper()
	plan, err := Optimize(root, w)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := logical.Validate(plan, true); err != nil {
		t.Fatal(err)
	}
	return plan
}

func TestALimitChoosesItsGroupsFirst(t *testing.T) {
	w := salesWorld(t)
	sales := w.Scan("sales")
	counted := func(in logical.Node, key string) logical.Node {
		return &logical.Aggregate{Input: in, GroupBy: plantest.Ordinals(in, key), Calls: []logical.AggCall{plantest.CountStar()}}
	}
	having := plantest.Call(">", plantest.Col(counted(sales, "code"), "count"), plantest.Lit(1))
	isDrawn := plantest.Call("<", plantest.TypedCall(catalog.Double, "random"), &logical.Literal{Value: 0.5, DataType: catalog.Double})
	sum := plantest.TypedCall(catalog.BigInt, "+", plantest.Col(sales, "id"), plantest.Col(sales, "buyer"))
	for name, c := range map[string]struct {
		groups logical.Node
		limit  int64
		want   int64 // chosen keys
	}{
		"many groups":      {counted(sales, "code"), 10, 15},
		"a computed key":   {counted(plantest.Compute(sales, "sum", sum), "sum"), 10, 15},
		"a small join":     {counted(plantest.Join(sales, w.Scan("buyers"), "buyer", "key"), "id"), 10, 15},
		"a large join":     {counted(plantest.Join(sales, w.Scan("sales"), "id", "id"), "code"), 10, 0},
		"few groups":       {counted(sales, "buyer"), 10, 0},
		"a large limit":    {counted(sales, "code"), 1e5, 0},
		"having":           {plantest.Where(counted(sales, "code"), having), 10, 0},
		"a volatile input": {counted(plantest.Where(sales, isDrawn), "code"), 10, 0},
		"a limited input":  {counted(&logical.Limit{Input: sales, Limit: 9e5}, "code"), 10, 0},
	} {
		var chosen int64
		hasNode(validPlan(t, &logical.Limit{Input: c.groups, Limit: c.limit, Offset: 5}, w), func(n logical.Node) bool {
			join, ok := n.(*logical.Join)
			if !ok || join.Kind != logical.SemiJoin {
				return false
			}
			chosen = join.Right.(*logical.Limit).Limit
			if key := join.On[0]; key.NullSafe != logical.OutputFields(join.Left)[key.Left].Nullable {
				t.Errorf("%s: the key is %+v", name, key)
			}
			return true
		})
		if chosen != c.want {
			t.Errorf("%s: %d keys are chosen, want %d", name, chosen, c.want)
		}
	}
}
