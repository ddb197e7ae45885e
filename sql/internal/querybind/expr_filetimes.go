package querybind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/arrowtype"
	"skein/planner"
)

// textOperands selects the operands of an expression that become text if they are times from a file. See typecheck.FileTimes.
type textOperands struct {
	all  bool
	only []*pgquery.Node
	// keepsLists exempts the lists that would become JSON, and asJSONB makes them JSONB. See typecheck.Shapes.
	keepsLists, asJSONB bool
}

func (t textOperands) has(n *pgquery.Node) bool { return t.all || slices.Contains(t.only, n) }

// printingFunctions take a time, but use only its text.
var printingFunctions = []string{"concat", "concat_ws", "format", "printf", "array_to_string"}

// exprWithFileTimes is expr, except that the times from files among the operands become text if the expression needs that.
// Other uses of such a column, as in ORDER BY, still see a time.
func (b *ExprBinder) exprWithFileTimes(n *pgquery.Node, c *ExprContext) (planner.Expr, error) {
	outer, first, call := b.asText, len(b.pending), n.GetFuncCall()
	b.asText = textOperands{all: call != nil && slices.Contains(printingFunctions, lastName(call.Funcname))}
	b.asText.keepsLists = b.asText.all && lastName(call.Funcname) == "array_to_string"
	e, err := b.expr(n, c)
	isTime := func(o operand) bool { return b.types.FileTimes.Has(o.expr) }
	mayHelp := func(o operand) bool { return isTime(o) || b.types.Shapes.IsRetyped(o.expr) }
	if err != nil && n.GetSubLink() == nil && slices.ContainsFunc(b.pending[first:], mayHelp) {
		hasTime := slices.ContainsFunc(b.pending[first:], isTime)
		b.pending, b.asText = b.pending[:first], textOperands{all: true, keepsLists: isSubscript(n), asJSONB: needsJSONB(n)}
		if call.GetOver() != nil || len(call.GetAggOrder()) > 0 { // The sort keys are operands too.
			b.asText.all, b.asText.only = false, call.Args
		}
		if withTexts, again := b.expr(n, c); again == nil {
			if e, err = withTexts, nil; hasTime && comparesOrder(n) {
				Notice(b.names, "a time of day is compared as text, in which 9:30 follows 10:30, because another operand is no time")
			}
		}
	}
	b.asText = outer
	return e, err
}

// releasedOperand converts an operand that asText has.
func (b *ExprBinder) releasedOperand(e planner.Expr) (planner.Expr, error) {
	if b.asText.keepsLists && b.types.Shapes.Of(e).Has(arrowtype.Shape.IsDocument) {
		return e, nil
	}
	released, err := b.types.Shapes.Released(e)
	switch {
	case err != nil:
		return nil, err
	case b.asText.asJSONB && released != e && released.Type() == catalog.JSON:
		return b.types.Convert(released, catalog.JSONB)
	}
	return b.types.FileTimes.Text(released), nil
}

// isSubscript reports whether n may select an element. A list counts from 1 and JSON from 0, so neither replaces the other there.
func isSubscript(n *pgquery.Node) bool {
	return n.GetAIndirection() != nil || n.GetFuncCall() != nil && lastName(n.GetFuncCall().Funcname) == "list_extract"
}

// needsJSONB reports whether n is an operator or a function that JSON lacks.
func needsJSONB(n *pgquery.Node) bool {
	if call := n.GetFuncCall(); call != nil {
		return strings.HasPrefix(lastName(call.Funcname), "jsonb_")
	}
	return n.GetAExpr() != nil && slices.Contains([]string{"@>", "<@", "?", "?|", "?&", "@?", "@@", "#-"}, lastName(n.GetAExpr().Name))
}

// comparesOrder reports whether the result of an expression depends on the order of its operands' values.
func comparesOrder(n *pgquery.Node) bool {
	operators := []string{"<", "<=", ">", ">=", "BETWEEN", "NOT BETWEEN", "BETWEEN SYMMETRIC", "NOT BETWEEN SYMMETRIC"}
	return n.GetMinMaxExpr() != nil || n.GetAExpr() != nil && slices.Contains(operators, lastName(n.GetAExpr().Name))
}
