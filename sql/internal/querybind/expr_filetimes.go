package querybind

import (
	"github.com/apache/arrow-go/v18/arrow"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/arrowtype"
	"skein/planner"
)

// textOperands selects the operands of an expression that become text if they are times from a file. See typecheck.FileTimes.
type textOperands struct {
	all  bool
	only []*pgquery.Node
	// documents is what the lists and maps become that release 0.6 reads as JSON. See typecheck.Shapes.
	documents documentForm
}

type documentForm uint8

const (
	asJSON documentForm = iota
	asJSONB
	asTextList // for a search in a list of JSON, such as one that is empty in the whole file
	asItIs
	asFormerList // for JSON that has replaced a list. Other operands stay as they are.
)

func (t textOperands) has(n *pgquery.Node) bool { return t.all || slices.Contains(t.only, n) }

// printingFunctions take a time, but use only its text.
var printingFunctions = []string{"concat", "concat_ws", "format", "printf", "array_to_string"}

// takesList reports whether the first argument of a function may be a list, and JSON would mean something else there.
func takesList(function string) bool {
	return strings.HasPrefix(function, "list_") && function != "list_value" || slices.Contains(takersOfLists, function)
}

var takersOfLists = strings.Fields("len length unnest array_length array_extract cardinality flatten")

// exprWithFileTimes is expr, except that the times from files among the operands become text if the expression needs that.
// Other uses of such a column, as in ORDER BY, still see a time.
func (b *ExprBinder) exprWithFileTimes(n *pgquery.Node, c *ExprContext) (planner.Expr, error) {
	outer, first, call := b.asText, len(b.pending), n.GetFuncCall()
	b.asText = textOperands{all: call != nil && slices.Contains(printingFunctions, lastName(call.Funcname))}
	if b.asText.all {
		b.asText.documents = documentFormOf(n)
	}
	if call != nil && len(call.Args) > 0 && takesList(lastName(call.Funcname)) {
		b.asText = textOperands{only: call.Args[:1], documents: asFormerList}
	}
	e, err := b.expr(n, c)
	if err == nil && b.asText.all && lastName(call.Funcname) == "concat" {
		e = b.concatenatedLists(n, c, e, first)
	}
	isTime := func(o operand) bool { return b.types.FileTimes.Has(o.expr) }
	mayHelp := func(o operand) bool {
		return isTime(o) || b.types.Shapes.IsRetyped(o.expr) || b.types.Shapes.IsVariant(o.expr)
	}
	if err != nil && n.GetSubLink() == nil && slices.ContainsFunc(b.pending[first:], mayHelp) {
		hasTime := slices.ContainsFunc(b.pending[first:], isTime)
		b.pending, b.asText = b.pending[:first], textOperands{all: true, documents: documentFormOf(n)}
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

// concatenatedLists binds a call of concat again if all its operands may be lists, of which some have become JSON. It returns
// text, the first result, unless the second is a list. The operands start at b.pending[first].
func (b *ExprBinder) concatenatedLists(n *pgquery.Node, c *ExprContext, text planner.Expr, first int) planner.Expr {
	isJSON := func(o operand) bool { return o.expr.Type() == catalog.JSON }
	isScalar := func(o operand) bool {
		return !isJSON(o) && o.expr.Type().ID() != arrow.LIST && o.expr.Type().ID() != arrow.NULL
	}
	if !slices.ContainsFunc(b.pending[first:], isJSON) || slices.ContainsFunc(b.pending[first:], isScalar) {
		return text
	}
	operands, asText := slices.Clone(b.pending[first:]), b.asText
	b.pending, b.asText = b.pending[:first], textOperands{}
	if list, err := b.expr(n, c); err == nil && list.Type().ID() == arrow.LIST {
		return list
	}
	b.pending, b.asText = append(b.pending[:first], operands...), asText
	return text
}

// releasedOperand converts an operand that asText has.
func (b *ExprBinder) releasedOperand(e planner.Expr, c *ExprContext) (planner.Expr, error) {
	shape, form := b.types.Shapes.Of(e), b.asText.documents
	if form == asFormerList {
		if b.isFormerList(e, c) {
			return b.types.Shapes.AsFormerList(e)
		}
		return e, nil
	}
	if form != asItIs && b.types.Shapes.IsVariant(e) {
		return b.types.Shapes.Unquoted(e)
	}
	if form == asTextList && shape.IsDocument() && arrow.TypeEqual(e.Type(), arrow.ListOf(catalog.JSON)) {
		return b.types.Shapes.Parse(e, arrow.ListOf(catalog.Text))
	}
	if (form == asTextList || form == asItIs) && shape.Has(arrowtype.Shape.IsDocument) {
		return e, nil
	}
	released, err := b.types.Shapes.Released(e)
	switch {
	case err != nil:
		return nil, err
	case form == asJSONB && shape.IsDocument():
		return b.types.Convert(released, catalog.JSONB)
	}
	return b.types.FileTimes.Text(released), nil
}

// The operators that JSON lacks, and the functions that search a list or add an element.
var (
	jsonbOperators  = strings.Fields("@> <@ ? ?| ?& @? @@ #-")
	memberFunctions = strings.Fields("list_contains list_has array_contains array_has list_position list_has_any list_has_all list_append list_prepend array_append array_prepend")
)

// documentFormOf returns the form that an expression needs. A subscript of a list counts from 1 and one of JSON from 0, so
// neither replaces the other.
func documentFormOf(n *pgquery.Node) documentForm {
	var function, operator string
	if call := n.GetFuncCall(); call != nil {
		function = lastName(call.Funcname)
	} else if n.GetAExpr() != nil {
		operator = lastName(n.GetAExpr().Name)
	}
	switch kind := n.GetAExpr().GetKind(); {
	case n.GetAIndirection() != nil, function == "list_extract", function == "array_to_string":
		return asItIs
	case kind == pgquery.A_Expr_Kind_AEXPR_OP_ANY, kind == pgquery.A_Expr_Kind_AEXPR_OP_ALL, slices.Contains(memberFunctions, function):
		return asTextList
	case strings.HasPrefix(function, "jsonb_"), slices.Contains(jsonbOperators, operator):
		return asJSONB
	}
	return asJSON
}

// comparesOrder reports whether the result of an expression depends on the order of its operands' values.
func comparesOrder(n *pgquery.Node) bool {
	operators := []string{"<", "<=", ">", ">=", "BETWEEN", "NOT BETWEEN", "BETWEEN SYMMETRIC", "NOT BETWEEN SYMMETRIC"}
	return n.GetMinMaxExpr() != nil || n.GetAExpr() != nil && slices.Contains(operators, lastName(n.GetAExpr().Name))
}
