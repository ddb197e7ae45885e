package sql_test

import (
	"testing"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/tabledef"
)

func TestCheckOfAnEarlierReleaseOverNumerics(t *testing.T) {
	table := &catalog.Table{Name: "t", Columns: []catalog.Column{{Name: "part", Type: coltype.Numeric}, {Name: "whole", Type: coltype.Numeric}}}
	violates, err := tabledef.Violates(t.Context(), table, catalog.Check{Expr: "part = whole / 3", NumericRules: catalog.PostgreSQLNumerics})
	if err != nil {
		t.Fatal(err)
	}
	for row, want := range map[[2]string]bool{
		{"0.3333333333333333333", "1"}:  false, // as release 0.5 has stored it
		{"0.33333333333333333333", "1"}: false,
		{"1e25", "3e25"}:                false,
		{"0.3", "1"}:                    true,
	} {
		got, err := ir.Evaluate(ir.Replace(violates, func(e planner.Expr) planner.Expr {
			if c, ok := e.(*planner.Column); ok {
				return &planner.Cast{Arg: &planner.Literal{Value: row[c.Index], DataType: catalog.Text}, DataType: c.DataType}
			}
			return nil
		}))
		if err != nil || got.Value != want {
			t.Errorf("%v violates the check: %v, %v", row, got, err)
		}
	}
}
