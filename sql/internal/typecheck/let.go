package typecheck

import (
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/syntax"
)

// Several constructs are lowered to forms that use an operand more than once.
// Small ones are copied, because rewrites and scans recognize the plain forms.
// Large ones are shared, because nested copies grow exponentially. Volatile ones are shared,
// because SQL evaluates them once.
const (
	// trivialTerms is the size of an operand that may be copied any number of times.
	trivialTerms = 3
	// maxCopiedTerms bounds the terms that the copies of another operand may add.
	maxCopiedTerms = 64
)

// Let collects the shared operands of one construct.
type Let struct {
	report *syntax.Reporter
	orders *Orders
	values []planner.Expr
}

// Let returns a Let without operands.
func (c *Checker) Let() Let { return Let{report: c.report, orders: &c.Orders} }

// Share returns the expression to write for each use of an operand. The result is
// valid only in the body given to Around, and not within another Let in that body.
func (l *Let) Share(e planner.Expr, uses int) planner.Expr {
	if uses < 2 || IsUntyped(e) || !needsSharing(e, uses) {
		return e
	}
	l.values = append(l.values, e)
	return l.report.At(l.orders.Set(planner.LetValue(len(l.values)-1, e), l.orders.Of(e)), l.report.LocationOf(e))
}

func needsSharing(e planner.Expr, uses int) bool {
	size := planner.ExprSize(e)
	return size > trivialTerms && size*(uses-1) > maxCopiedTerms || decorrelate.HasSubquery(e) || planner.IsVolatile(e)
}

// Around wraps a body in a let expression that defines the shared operands.
func (l *Let) Around(body planner.Expr) planner.Expr {
	if len(l.values) == 0 {
		return body
	}
	return l.report.At(planner.Let(l.values, body), l.report.LocationOf(body))
}

// Repeatable refuses an expression that will be evaluated several times where SQL evaluates it once, if the results
// could differ.
func (c *Checker) Repeatable(e planner.Expr, location int32, what string) error {
	if !planner.IsVolatile(e) {
		return nil
	}
	return c.report.Unsupported(location, "a random value as %s", what).WithHint("Compute it in a subquery in FROM.")
}
