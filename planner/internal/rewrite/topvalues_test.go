package rewrite

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestManyTopValuesAreSorted(t *testing.T) {
	w := plantest.NewCatalog(t, plantest.Table{Name: "t", Columns: []string{"x bigint"}, Tablets: plantest.IDs(1), Rows: 3e5, Bytes: 24e5})
	for n, want := range map[int64]logical.AggFunc{3: "max.n", 5000: "max.n", 60000: logical.ArrayAgg} {
		input, args := extended(w.Scan("t"), "n", []logical.Expr{&logical.Literal{Value: n, DataType: catalog.BigInt}})
		plan, err := Optimize(&logical.Aggregate{Input: input, Calls: []logical.AggCall{{Func: "max.n", Args: args, DataType: arrow.ListOf(catalog.BigInt)}}}, w)
		if err != nil {
			t.Fatal(err)
		}
		if a, _ := underProjection(plan); a.(*logical.Aggregate).Calls[0].Func != want {
			t.Errorf("n = %d: the aggregate is not %s", n, want)
		}
	}
}
