package cost

import "skein/planner/internal/logical"

// This file estimates an expression that is computed before a join as if it had stayed in its place.
//
// After the join, a choice between the early value and the original expression stands for it. The early value has no
// statistics, so that choice would hide the few values of a key such as id % 2.

func isSpeculation(x logical.Expr) bool {
	call, isCall := x.(*logical.Call)
	return isCall && call.Func == logical.SpeculateFunc
}

// originalOf returns the expression that such a choice stands for, or nil if x is none.
func originalOf(x logical.Expr, columns []Column) logical.Expr {
	var early, original logical.Expr
	switch x := x.(type) {
	case *logical.Case:
		if len(x.Whens) == 1 {
			early, original = x.Whens[0].Then, x.Else
		}
	case *logical.Call:
		if x.Func == "coalesce" && len(x.Args) == 2 {
			early, original = x.Args[0], x.Args[1]
		}
	}
	if c, isColumn := early.(*logical.Column); isColumn && c.Index < len(columns) && columns[c.Index].speculated {
		return original
	}
	return nil
}

// withOriginals replaces all such choices in an expression.
func withOriginals(x logical.Expr, columns []Column) logical.Expr {
	if original := originalOf(x, columns); original != nil {
		return original
	}
	out, _ := logical.RebuildExpr(x, func(operand logical.Expr) (logical.Expr, error) { return withOriginals(operand, columns), nil })
	return out
}
