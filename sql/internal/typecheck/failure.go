package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner"
)

// Failure returns an expression that only raises an error, whose text is that of planner.UnlessError. As a branch of CASE or
// a similar construct, it takes the type of the other branches.
func Failure(text planner.Expr, dt arrow.DataType) planner.Expr {
	return planner.UnlessError(&planner.Literal{DataType: dt}, text)
}

func isFailure(e planner.Expr) bool {
	call, ok := e.(*planner.Call)
	if !ok || call.Func != planner.UnlessErrorFunc {
		return false
	}
	value, constant := call.Args[0].(*planner.Literal)
	return constant && value.Value == nil
}

// unifyWithFailures is UnifyBranches for expressions among which is a Failure.
func (c *Checker) unifyWithFailures(what string, exprs []planner.Expr, places []int) ([]planner.Expr, arrow.DataType, error) {
	values := slices.Clone(exprs)
	for i, e := range exprs {
		if isFailure(e) {
			values[i] = UntypedNull()
		}
	}
	values, common, err := c.UnifyBranches(what, values, places...)
	if err != nil {
		return nil, nil, err
	}
	for i, e := range exprs {
		if isFailure(e) {
			values[i] = Failure(e.(*planner.Call).Args[1], common)
		}
	}
	return values, common, nil
}
