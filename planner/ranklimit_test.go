package planner

import (
	"strings"
	"testing"

	"skein/catalog"
	"skein/planner/internal/plantest"
)

func TestFragmentsKeepTheirFirstRanks(t *testing.T) {
	w := plantest.NewCatalog(t, plantest.Table{
		Name: "t", Columns: []string{"id bigint", "few bigint", "many bigint"}, Hash: []string{"id"}, Tablets: plantest.IDs(1, 2), Rows: 1e6, Bytes: 24e6,
		ColumnStats: []ColumnStats{{Distinct: 1e6}, {Distinct: 100}, {Distinct: 5e5}},
	})
	for _, c := range []struct {
		key, comparison string
		early           bool
	}{{"few", "<=", true}, {"few", ">=", false}, {"many", "<=", false}} {
		in := w.Scan("t")
		ranked := &Window{Input: in, PartitionBy: plantest.Ordinals(in, c.key), OrderBy: []SortKey{{}},
			Calls: []WindowCall{{Func: RowNumber, Frame: DefaultFrame(), DataType: catalog.BigInt, Name: "n"}}}
		plan := mustDistribute(t, w, plantest.Where(ranked, plantest.Call(c.comparison, plantest.Col(ranked, "n"), plantest.Lit(3))))
		if got := shape(plan.Fragments[0]); strings.HasPrefix(got, "scan t, windowop, filterop, projectop, sink") != c.early {
			t.Errorf("by %s, n %s 3: the first fragment is %s", c.key, c.comparison, got)
		}
	}
}
