package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
)

// textOperands selects the operands of an expression that become text if they are times from a file. See typecheck.FileTimes.
type textOperands struct {
	all  bool
	only []*pgquery.Node
}

func (t textOperands) has(n *pgquery.Node) bool { return t.all || slices.Contains(t.only, n) }

// printingFunctions take a time, but use only its text.
var printingFunctions = []string{"concat", "concat_ws", "format", "printf", "array_to_string"}

// exprWithFileTimes is expr, except that the times from files among the operands become text if the expression needs that.
// Other uses of such a column, as in ORDER BY, still see a time.
func (b *ExprBinder) exprWithFileTimes(n *pgquery.Node, c *ExprContext) (planner.Expr, error) {
	outer, first, call := b.asText, len(b.pending), n.GetFuncCall()
	b.asText = textOperands{all: call != nil && slices.Contains(printingFunctions, lastName(call.Funcname))}
	e, err := b.expr(n, c)
	isTime := func(o operand) bool { return b.types.FileTimes.Has(o.expr) }
	if err != nil && n.GetSubLink() == nil && slices.ContainsFunc(b.pending[first:], isTime) {
		b.pending, b.asText = b.pending[:first], textOperands{all: true}
		if call.GetOver() != nil || len(call.GetAggOrder()) > 0 { // The sort keys are operands too.
			b.asText = textOperands{only: call.Args}
		}
		if withTexts, again := b.expr(n, c); again == nil {
			if e, err = withTexts, nil; comparesOrder(n) {
				Notice(b.names, "a time of day is compared as text, in which 9:30 follows 10:30, because another operand is no time")
			}
		}
	}
	b.asText = outer
	return e, err
}

// comparesOrder reports whether the result of an expression depends on the order of its operands' values.
func comparesOrder(n *pgquery.Node) bool {
	operators := []string{"<", "<=", ">", ">=", "BETWEEN", "NOT BETWEEN", "BETWEEN SYMMETRIC", "NOT BETWEEN SYMMETRIC"}
	return n.GetMinMaxExpr() != nil || n.GetAExpr() != nil && slices.Contains(operators, lastName(n.GetAExpr().Name))
}
