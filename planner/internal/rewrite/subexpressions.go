package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/planner/internal/logical"
)

// maxComparedTerms bounds the subexpressions of a projection among which repetitions are
// looked for.
const maxComparedTerms = 256

// shareSubexpressions computes a number that a projection needs several times in a projection
// below it.
func shareSubexpressions(root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		p, ok := n.(*logical.Project)
		if !ok {
			return n
		}
		var seen, repeated []logical.Expr
		var visit func(e logical.Expr) logical.Expr
		visit = func(e logical.Expr) logical.Expr {
			if isComputedNumber(e) && len(seen) < maxComparedTerms {
				if indexOf(seen, e) >= 0 {
					repeated = append(repeated, e)
					return e
				}
				seen = append(seen, e)
			}
			return mapEvaluated(e, visit)
		}
		for _, e := range p.Exprs {
			visit(e)
		}
		if repeated == nil {
			return n
		}
		lower, at := extended(p.Input, "shared", repeated)
		fields := logical.OutputFields(lower)
		var replace func(e logical.Expr) logical.Expr
		replace = func(e logical.Expr) logical.Expr {
			if i := indexOf(repeated, e); i >= 0 {
				return logical.ColumnAt(fields, at[i])
			}
			return mapEvaluated(e, replace)
		}
		out := &logical.Project{Input: lower, Names: p.Names}
		for _, e := range p.Exprs {
			out.Exprs = append(out.Exprs, replace(e))
		}
		if !sameFields(logical.OutputFields(out), logical.OutputFields(p)) {
			return n
		}
		return out
	})
}

func indexOf(exprs []logical.Expr, e logical.Expr) int {
	return slices.IndexFunc(exprs, func(x logical.Expr) bool { return logical.EqualExpr(x, e) })
}

// isComputedNumber reports whether e is a call that computes a number from numbers or times.
func isComputedNumber(e logical.Expr) bool {
	c, ok := e.(*logical.Call)
	if !ok || !evaluatesAll(c) || !logical.HasColumns(c) || logical.IsVolatile(c) {
		return false
	}
	logical.Walk(c, func(x logical.Expr) {
		if _, constant := x.(*logical.Literal); !constant {
			_, fixed := x.Type().(arrow.FixedWidthDataType)
			ok = ok && fixed
		}
	})
	return ok
}

// evaluatesAll reports whether a call evaluates its arguments for all rows and raises their errors.
func evaluatesAll(c *logical.Call) bool {
	switch c.Func {
	case "+", "-", "*", "/", "%", "abs", "floor", "ceil", "round", "sqrt", "ln", "log", "exp", "power", "sin", "cos", "radians", "extract", "date_trunc":
		return true
	}
	return false
}

// mapEvaluated replaces the operands of e that are evaluated whenever e is.
func mapEvaluated(e logical.Expr, replace func(logical.Expr) logical.Expr) logical.Expr {
	switch e := e.(type) {
	case *logical.Cast:
		if mayCastInfiniteField(e) {
			return e
		}
		return &logical.Cast{Arg: replace(e.Arg), DataType: e.DataType}
	case *logical.Call:
		if evaluatesAll(e) {
			out := &logical.Call{Func: e.Func, DataType: e.DataType, Null: e.Null}
			for _, arg := range e.Args {
				out.Args = append(out.Args, replace(arg))
			}
			return out
		}
	}
	return e
}

// mayCastInfiniteField reports whether a cast may give the infinite field of a date, which a column between the two cannot hold.
func mayCastInfiniteField(c *logical.Cast) (found bool) {
	if id := c.DataType.ID(); arrow.IsInteger(id) || arrow.IsDecimal(id) {
		return false
	}
	logical.Walk(c.Arg, func(e logical.Expr) {
		call, ok := e.(*logical.Call)
		found = found || ok && call.Func == "extract"
	})
	return found
}
