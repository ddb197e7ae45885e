package rewrite

import (
	"testing"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestWholePartitionsBecomeAnAggregate(t *testing.T) {
	w := plantest.NewCatalog(t,
		plantest.Table{Name: "large", Columns: []string{"k bigint", "x bigint"}, Tablets: plantest.IDs(1), Rows: 1e6, Bytes: 16e6},
		plantest.Table{Name: "small", Columns: []string{"k bigint", "x bigint"}, Tablets: plantest.IDs(2), Rows: 1000, Bytes: 16000})
	maximum := func(in logical.Node, order ...logical.SortKey) logical.Node {
		call := logical.WindowCall{Func: "max", Args: []int{1}, Frame: logical.DefaultFrame(), DataType: catalog.BigInt, Name: "max"}
		return &logical.Window{Input: in, PartitionBy: []int{0}, OrderBy: order, Calls: []logical.WindowCall{call}}
	}
	checkOptimized(t, w, maximum(w.Scan("large")),
		"Project [k, x, max]",
		"  Join inner on k = k",
		"    Scan large [k, x]",
		"    Aggregate [max(x)] by k",
		"      Scan large [k, x]")
	checkOptimized(t, w, maximum(w.Scan("large"), logical.SortKey{Column: 1}), "Window [max(x)] partition by k order by x", "  Scan large [k, x]")
	checkOptimized(t, w, maximum(w.Scan("small")), "Window [max(x)] partition by k", "  Scan small [k, x]")

	for url, twice := range map[string]bool{"/d/a.parquet": true, "s3://d/a.parquet": false, "/d/a.csv": false} {
		scan := w.Scan("large")
		scan.Files = &logical.FileSet{Files: []logical.File{{URL: url}}, RowGroups: url != "/d/a.csv", Stats: logical.TableStats{Rows: 1e6}}
		plan, err := Optimize(maximum(scan), w)
		if _, kept := plan.(*logical.Window); err != nil || kept == twice {
			t.Errorf("%s: the plan is a %T, error %v", url, plan, err)
		}
	}

	// A second scan would sample other rows.
	sample := plantest.Call("<", plantest.TypedCall(catalog.Double, "random"), &logical.Literal{Value: 0.5, DataType: catalog.Double})
	checkOptimized(t, w, maximum(plantest.Where(w.Scan("large"), sample)),
		"Window [max(x)] partition by k", "  Filter random() < 0.5", "    Scan large [k, x]")
}
