package ir

import (
	"context"

	"skein/internal/exec/eval"
	"skein/planner"
	"skein/sqlstate"
)

// RebuildList returns a copy of list with each expression replaced.
func RebuildList(list []planner.Expr, replace func(planner.Expr) (planner.Expr, error)) ([]planner.Expr, error) {
	out := make([]planner.Expr, len(list))
	for i, e := range list {
		var err error
		out[i], err = replace(e)
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// ShiftColumnsFrom adds by to the column ordinals of e from first on.
func ShiftColumnsFrom(e planner.Expr, first, by int) planner.Expr {
	return planner.MapColumns(e, func(c *planner.Column) planner.Expr {
		if c.Index < first {
			return c
		}
		return planner.ShiftColumns(c, by)
	})
}

// Replace returns a copy of e with subexpressions replaced, top down. replace returns
// nil to descend.
func Replace(e planner.Expr, replace func(planner.Expr) planner.Expr) planner.Expr {
	if r := replace(e); r != nil {
		return r
	}
	out, _ := planner.RebuildExpr(e, func(a planner.Expr) (planner.Expr, error) { return Replace(a, replace), nil })
	return out
}

// HasColumn reports whether e reads a column.
func HasColumn(e planner.Expr) bool { return !planner.ColumnsWithin(e, 0, 0) }

// Evaluate computes a constant expression. It refuses a volatile one.
func Evaluate(e planner.Expr) (*planner.Literal, error) {
	return EvaluateUntil(context.Background(), e)
}

// EvaluateUntil is Evaluate for an expression that the user has written, and that may take long. It fails when ctx ends.
func EvaluateUntil(ctx context.Context, e planner.Expr) (*planner.Literal, error) {
	if planner.IsVolatile(e) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a random value where a constant is needed is not supported")
	}
	return eval.ConstUntil(ctx, e)
}

// Substitute replaces the parameters of e by their values, and folds what has become constant.
func Substitute(e planner.Expr, value func(*planner.Param) (planner.Expr, error)) (planner.Expr, error) {
	return SubstituteWith(new(eval.Folder), e, value)
}

// SubstituteWith is Substitute for one of many expressions, whose constants the folder bounds together.
func SubstituteWith(folder *eval.Folder, e planner.Expr, value func(*planner.Param) (planner.Expr, error)) (planner.Expr, error) {
	if !planner.HasParams(e) {
		return e, nil
	}
	replaced, err := planner.ReplaceParams(e, value)
	if err != nil {
		return nil, err
	}
	return folder.Fold(replaced)
}
