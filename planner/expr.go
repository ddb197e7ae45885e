package planner

import "skein/planner/internal/logical"

// EqualExpr reports whether two expressions are the same.
func EqualExpr(a, b Expr) bool { return logical.EqualExpr(a, b) }

// RebuildExpr returns a copy of e with its direct operands replaced. See [logical.RebuildExpr].
func RebuildExpr(e Expr, replace func(Expr) (Expr, error)) (Expr, error) {
	return logical.RebuildExpr(e, replace)
}

// ContainsExpr reports whether test holds for e or for a subexpression. See [logical.Contains].
func ContainsExpr(e Expr, test func(Expr) bool) bool { return logical.Contains(e, test) }

// ColumnsWithin reports whether all columns of e are in [low, high).
func ColumnsWithin(e Expr, low, high int) bool { return logical.ColumnsWithin(e, low, high) }

// ShiftColumns returns e with by added to each column ordinal.
func ShiftColumns(e Expr, by int) Expr { return logical.ShiftColumns(e, by) }

// ColumnsOf returns the ordinals that e reads of an input with so many columns.
func ColumnsOf(e Expr, width int) (columns []int) {
	used := make([]bool, width)
	logical.MarkColumns(e, used)
	for c := range used {
		if used[c] {
			columns = append(columns, c)
		}
	}
	return columns
}

// LazyText is the value of a text literal that is computed on demand. See [logical.LazyText].
type LazyText = logical.LazyText

// LazyArgument returns the LazyText that a call takes, or nil.
func LazyArgument(c *Call) LazyText { return logical.LazyArgument(c) }
