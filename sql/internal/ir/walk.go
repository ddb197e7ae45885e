package ir

import (
	"slices"

	"skein/exec"
	"skein/planner"
	"skein/sqlstate"
)

// Rebuild returns a copy of e with its direct operands replaced. See [planner.RebuildExpr].
func Rebuild(e planner.Expr, replace func(planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	return planner.RebuildExpr(e, replace)
}

// RebuildList returns a copy of list with each expression replaced.
func RebuildList(list []planner.Expr, replace func(planner.Expr) (planner.Expr, error)) ([]planner.Expr, error) {
	out := make([]planner.Expr, len(list))
	for i, e := range list {
		var err error
		if out[i], err = replace(e); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// ShiftColumn returns a copy of c with by added to its ordinal.
func ShiftColumn(c *planner.Column, by int) *planner.Column {
	return &planner.Column{Index: c.Index + by, Name: c.Name, DataType: c.DataType, Null: c.Null}
}

// ShiftColumns applies ShiftColumn to every column of e.
func ShiftColumns(e planner.Expr, by int) planner.Expr {
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr { return ShiftColumn(c, by) })
}

// ShiftColumnsFrom applies ShiftColumn to the columns of e from an ordinal on.
func ShiftColumnsFrom(e planner.Expr, first, by int) planner.Expr {
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		if c.Index < first {
			return c
		}
		return ShiftColumn(c, by)
	})
}

// Contains reports whether test holds for e or for a subexpression. It searches the
// operands of a subquery, but not its plan.
func Contains(e planner.Expr, test func(planner.Expr) bool) bool {
	if test(e) {
		return true
	}
	if c, ok := e.(*planner.Call); ok { // the common case, without a copy
		return slices.ContainsFunc(c.Args, func(a planner.Expr) bool { return Contains(a, test) })
	}
	found := false
	_, _ = Rebuild(e, func(a planner.Expr) (planner.Expr, error) {
		found = found || Contains(a, test)
		return a, nil
	})
	return found
}

// Replace returns a copy of e with subexpressions replaced, top down. replace returns
// nil to descend.
func Replace(e planner.Expr, replace func(planner.Expr) planner.Expr) planner.Expr {
	if r := replace(e); r != nil {
		return r
	}
	out, _ := Rebuild(e, func(a planner.Expr) (planner.Expr, error) { return Replace(a, replace), nil })
	return out
}

// HasColumn reports whether e reads a column.
func HasColumn(e planner.Expr) bool {
	return Contains(e, func(x planner.Expr) bool { _, ok := x.(*planner.Column); return ok })
}

// HasParam reports whether e contains a parameter.
func HasParam(e planner.Expr) bool {
	if _, ok := e.(*planner.Param); ok {
		return true
	}
	found := false
	_, _ = Rebuild(e, func(a planner.Expr) (planner.Expr, error) {
		found = found || HasParam(a)
		return a, nil
	})
	return found
}

// ReadsOnly reports whether all columns of e are in [low, high).
func ReadsOnly(e planner.Expr, low, high int) bool {
	return !Contains(e, func(x planner.Expr) bool {
		c, ok := x.(*planner.Column)
		return ok && (c.Index < low || c.Index >= high)
	})
}

// Volatile reports whether e calls a volatile function.
func Volatile(e planner.Expr) bool {
	return Contains(e, func(x planner.Expr) bool {
		call, ok := x.(*planner.Call)
		return ok && planner.Volatile(call.Func)
	})
}

// Conjuncts splits a condition at its ANDs.
func Conjuncts(e planner.Expr) []planner.Expr {
	call, ok := e.(*planner.Call)
	if !ok || call.Func != "and" {
		return []planner.Expr{e}
	}
	var out []planner.Expr
	for _, a := range call.Args {
		out = append(out, Conjuncts(a)...)
	}
	return out
}

// Evaluate computes a constant expression. It refuses a volatile one.
func Evaluate(e planner.Expr) (*planner.Literal, error) {
	if Volatile(e) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a random value where a constant is needed is not supported")
	}
	return exec.EvalConst(e)
}

// Substitute replaces the parameters of e by their values, and folds what has become constant.
func Substitute(e planner.Expr, value func(*planner.Param) (planner.Expr, error)) (planner.Expr, error) {
	if !HasParam(e) {
		return e, nil
	}
	var replace func(planner.Expr) (planner.Expr, error)
	replace = func(e planner.Expr) (planner.Expr, error) {
		if p, ok := e.(*planner.Param); ok {
			return value(p)
		}
		return Rebuild(e, replace)
	}
	replaced, err := replace(e)
	if err != nil {
		return nil, err
	}
	return exec.Fold(replaced)
}
