package planner

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestJoinsWithIntervalsBetweenNeighbours(t *testing.T) {
	w := plantest.NewCatalog(t,
		plantest.Table{Name: "orders", Columns: []string{"id bigint", "placed bigint"}, Hash: []string{"id"}, Tablets: plantest.IDs(1, 2), Rows: 100, Bytes: 1600},
		plantest.Table{Name: "prices", Columns: []string{"item bigint", "since bigint"}, Hash: []string{"since"}, Tablets: plantest.IDs(3, 4), Rows: 1e7, Bytes: 16e7})
	window := &Window{Input: w.Scan("prices"), PartitionBy: []int{0}, OrderBy: []SortKey{{Column: 1}},
		Calls: []WindowCall{{Func: Lead, Args: []int{1}, Frame: DefaultFrame(), DataType: catalog.BigInt, Name: "until"}}}
	join := plantest.Join(w.Scan("orders"), window, "id", "item")
	placed, until := plantest.Col(join, "placed"), plantest.Col(join, "until")
	join.Residual = And(plantest.Call("<=", plantest.Col(join, "since"), placed), Or(plantest.Call("<", placed, until), plantest.Call("is null", until)))
	c, root := evenCluster(w, 2), logical.SelectColumns(join, []int{0, 3})

	// The small left input is not broadcast, because each copy would find a nearest row.
	plan := Explain(planOn(t, w, c, root))
	if !strings.Contains(plan, "NearestJoin") || !strings.Contains(plan, "inner build left on id = item and since <= placed, first by since desc") ||
		strings.Contains(plan, "Window") || strings.Contains(plan, "broadcast") {
		t.Error(plan)
	}
	for name, other := range map[string]*Plan{
		"the neighbour is read": planOn(t, w, c, join),
		"the rule is off":       planOn(t, w, c, root, rules.NearestJoin),
		"the gate is closed":    planOn(t, w, c, root, rules.WorkerFragments),
	} {
		if plan := Explain(other); strings.Contains(plan, "NearestJoin") {
			t.Errorf("%s:\n%s", name, plan)
		}
	}
}
