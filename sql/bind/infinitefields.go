package bind

import (
	"slices"

	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner"
)

// Arrow's decimals have no infinity. A Flight client therefore gets NULL for an infinite result of extract, under any numeric rules.

// mayHoldFields reports for each column of a query whether it may be computed from a numeric result of extract. It
// returns nil if the query has no such call.
func mayHoldFields(n planner.Node) (fields []bool) {
	if !extractsNumeric(n) {
		return nil
	}
	for _, origin := range planner.Origins(n) {
		fields = append(fields, origin.Table == nil)
	}
	return fields
}

func extractsNumeric(n planner.Node) bool {
	is := func(e planner.Expr) bool {
		c, ok := e.(*planner.Call)
		return ok && (c.Func == "extract" || c.Func == "extract_fraction") && coltype.IsNumeric(c.DataType)
	}
	return slices.ContainsFunc(planner.NodeExprs(n), func(e planner.Expr) bool { return planner.ContainsExpr(e, is) }) ||
		slices.ContainsFunc(n.Inputs(), extractsNumeric)
}

// withoutInfinity replaces both infinities of a nullable numeric by NULL, and the NaN that is their sum.
func withoutInfinity(e planner.Expr) planner.Expr {
	if !coltype.IsNumeric(e.Type()) || !e.Nullable() {
		return e
	}
	special := &planner.InList{Arg: e}
	for _, v := range []numeric.Value{numeric.Infinity(-1), numeric.Infinity(1), numeric.NaN()} {
		special.List = append(special.List, &planner.Literal{Value: v.Append(nil), DataType: coltype.Numeric})
	}
	return &planner.Case{Whens: []planner.When{{Cond: special, Then: &planner.Literal{DataType: e.Type()}}}, Else: e, DataType: e.Type()}
}
