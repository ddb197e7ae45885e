package rewrite

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/cost"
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

func TestValuesOfComputedKeys(t *testing.T) {
	in := &cost.Estimate{Rows: 1e6, Columns: []cost.Column{{Distinct: 1e6}}}
	id := &logical.Column{DataType: catalog.BigInt}
	call := func(name string, args ...logical.Expr) logical.Expr {
		return &logical.Call{Func: name, Args: args, DataType: catalog.BigInt}
	}
	by := func(op string, n int64) logical.Expr {
		return call(op, id, &logical.Literal{Value: n, DataType: catalog.BigInt})
	}
	for key, want := range map[logical.Expr]uint64{
		by("%", 5000):                          5000,
		by("/", 200):                           5000,
		by("/", 0):                             1,
		call("sign", id):                       1,
		call("+", by("%", 7), by("%", 100)):    700,
		call("+", by("%", 999), by("%", 1000)): 1000,
	} {
		if got := keyValues(key, in); got != want {
			t.Errorf("%s has %d values, want %d", key, got, want)
		}
	}
}
