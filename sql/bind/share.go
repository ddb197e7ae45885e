package bind

import (
	"slices"

	"skein/planner"
)

// Several constructs are lowered to forms that use an operand or a subplan more than
// once. Small ones are copied, because rewrites and scans recognize the plain forms.
// Large ones are shared, because nested copies grow exponentially.
const (
	// trivialTerms is the size of an operand that may be copied any number of times.
	trivialTerms = 3
	// maxCopiedTerms bounds the terms that the copies of another operand may add.
	maxCopiedTerms = 64
	// maxCopiedNodes is the size of the largest subplan that is copied.
	maxCopiedNodes = 24
)

// let collects the shared operands of one construct.
type let struct {
	b      *binder
	values []planner.Expr
}

// share returns the expression to write for each use of an operand. The result is
// valid only in the body given to around, and not within another let in that body.
func (l *let) share(e planner.Expr, uses int) planner.Expr {
	if uses < 2 || isUntyped(e) {
		return e
	}
	size := planner.ExprSize(e)
	if (size <= trivialTerms || size*(uses-1) <= maxCopiedTerms) && !hasSubquery(e) {
		return e
	}
	l.values = append(l.values, e)
	return l.b.at(planner.LetValue(len(l.values)-1, e), l.b.where(e))
}

// around binds the shared operands for a body.
func (l *let) around(body planner.Expr) planner.Expr {
	if len(l.values) == 0 {
		return body
	}
	return l.b.at(planner.Let(l.values, body), l.b.where(body))
}

// sharePlan returns the node to write for each use of a subplan: the subplan itself,
// or the scan of a common table if it is large and can be computed on its own.
func (b *binder) sharePlan(n planner.Node) planner.Node {
	if countNodes(n, maxCopiedNodes) <= maxCopiedNodes || correlated(n) || readsWorkingTable(n) {
		return n
	}
	return b.newCommon("", n).Scan()
}

func readsWorkingTable(n planner.Node) bool {
	_, ok := n.(*planner.WorkingScan)
	return ok || slices.ContainsFunc(n.Inputs(), readsWorkingTable)
}
