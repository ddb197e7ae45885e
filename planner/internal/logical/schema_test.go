package logical_test

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner/internal/logical"
	"skein/planner/internal/plantest"
)

func TestPartialSchema(t *testing.T) {
	in := arrow.NewSchema([]arrow.Field{
		{Name: "g", Type: catalog.Text, Nullable: true}, {Name: "i", Type: catalog.Integer}, {Name: "d", Type: catalog.Decimal(15, 2)}, {Name: "r", Type: catalog.Real},
	}, nil)
	calls := []logical.AggCall{{Func: logical.Count, Arg: -1}, {Func: logical.Sum, Arg: 1}, {Func: logical.Sum, Arg: 2}, {Func: logical.Avg, Arg: 3}, {Func: logical.Min, Arg: 0}, {Func: logical.Avg, Arg: 1}}
	want := []arrow.Field{
		{Name: "g", Type: catalog.Text, Nullable: true},
		{Name: "__partial_0", Type: catalog.BigInt},
		{Name: "__partial_1", Type: catalog.Decimal(38, 0), Nullable: true},
		{Name: "__partial_2", Type: catalog.Decimal(38, 2), Nullable: true},
		{Name: "__partial_3_sum", Type: catalog.Double, Nullable: true},
		{Name: "__partial_3_count", Type: catalog.BigInt},
		{Name: "__partial_4", Type: catalog.Text, Nullable: true},
		{Name: "__partial_5_sum", Type: catalog.Decimal(38, 0), Nullable: true},
		{Name: "__partial_5_count", Type: catalog.BigInt},
	}
	if got := logical.PartialSchema(in, []int{0}, calls); !got.Equal(arrow.NewSchema(want, nil)) {
		t.Error(got)
	}
}

func TestNodeSchemas(t *testing.T) {
	w := plantest.NewCatalog(t, plantest.Table{Name: "s", Columns: []string{"n text?", "b boolean"}, Tablets: plantest.IDs(9)})
	s := w.Scan("s")
	agg := &logical.Aggregate{Input: s, GroupBy: []int{0}, Calls: []logical.AggCall{
		{Func: logical.Count, Arg: 0, DataType: catalog.BigInt, Name: "c"}, {Func: logical.Max, Arg: 1, DataType: catalog.Boolean, Name: "m"}}}
	want := []arrow.Field{{Name: "n", Type: catalog.Text, Nullable: true}, {Name: "c", Type: catalog.BigInt}, {Name: "m", Type: catalog.Boolean, Nullable: true}}
	if !agg.Schema().Equal(arrow.NewSchema(want, nil)) {
		t.Error(agg.Schema())
	}
	if got := plantest.Join(s, agg, "n", "n").Schema().NumFields(); got != 5 {
		t.Errorf("join has %d columns", got)
	}
	if len(s.Inputs()) != 0 || len(agg.Inputs()) != 1 || len(plantest.Join(s, agg, "n", "n").Inputs()) != 2 {
		t.Error("inputs")
	}
}
