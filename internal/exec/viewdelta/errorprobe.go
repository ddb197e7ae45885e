package viewdelta

import (
	"slices"

	"skein/planner"
)

// inputsOf returns the inputs of n without a limit that the user did not write. To raise the errors of a subquery, the binder joins its
// first failing row under a condition that fails or is false. All failing rows give the same outcome.
func inputsOf(n planner.Node) []planner.Node {
	if join, ok := n.(*planner.Join); ok && join.Kind == planner.LeftJoin && probesError(join.Residual) {
		return []planner.Node{join.Left, unlimited(join.Right)}
	}
	return n.Inputs()
}

func probesError(condition planner.Expr) bool {
	call, ok := condition.(*planner.Call)
	if !ok {
		return false
	}
	if call.Func == planner.UnlessErrorFunc {
		value, ok := call.Args[0].(*planner.Literal)
		return ok && value.Value == false
	}
	return slices.Contains([]string{"and", "recheck", "true_or_error"}, call.Func) && slices.ContainsFunc(call.Args, probesError)
}

func unlimited(n planner.Node) planner.Node {
	switch n := n.(type) {
	case *planner.Project:
		return planner.Rebuild(n, []planner.Node{unlimited(n.Input)}, n.Exprs)
	case *planner.Filter: // the join's condition, pushed down
		if probesError(n.Predicate) {
			return &planner.Filter{Input: unlimited(n.Input), Predicate: n.Predicate}
		}
	case *planner.Limit:
		if n.Limit == 1 && n.Offset == 0 {
			return n.Input
		}
	}
	return n
}
