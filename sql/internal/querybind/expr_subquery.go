package querybind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// sublinkBinder binds the subqueries in expressions. Each becomes a placeholder, which decorrelation
// turns into a join.
type sublinkBinder struct {
	*syntax.Reporter
	types    *typecheck.Checker
	build    *ir.Builder
	columns  *ColumnResolver
	operands interface {
		operandBinder
		rowExpr(*pgquery.RowExpr, *ExprContext) (planner.Expr, error)
		operators(*ExprContext) operatorBinder
	}
	bindSubquery subqueryBinder // may be nil if no ExprContext allows subqueries
}

// subselect binds the query of a subquery in an expression.
func (b *sublinkBinder) subselect(e *pgquery.SubLink, c *ExprContext) (*Output, *decorrelate.OuterRefs, error) {
	if !c.Subqueries {
		return nil, nil, b.Unsupported(e.Location, "a subquery in %s", c.Clause)
	}
	sel := e.Subselect.GetSelectStmt()
	if sel == nil {
		return nil, nil, b.UnsupportedNode(e.Subselect, "")
	}
	return b.columns.nested(c, func() (*Output, error) { return b.bindSubquery(sel, e.Location) })
}

// assignedRow binds the subquery of SET (a, b) = (SELECT ...) as one value, which is a row.
func (b *sublinkBinder) assignedRow(m *pgquery.MultiAssignRef, c *ExprContext) (planner.Expr, error) {
	e := m.Source.GetSubLink()
	if values := b.bareValues(e); !c.Subqueries && len(values) == int(m.Ncolumns) {
		return b.operands.rowExpr(&pgquery.RowExpr{Args: values, Location: e.Location}, c)
	}
	query, outer, err := b.subselect(e, c)
	if err != nil {
		return nil, err
	}
	if len(query.Fields) != int(m.Ncolumns) {
		return nil, b.ErrorAt(sqlstate.SyntaxError, e.Location, "%d columns are assigned %d values", m.Ncolumns, len(query.Fields))
	}
	row, err := b.types.Row(ir.Identity(query.Node).Exprs[:m.Ncolumns], nil, e.Location)
	if err != nil {
		return nil, err
	}
	p := &planner.Project{Input: query.Node, Exprs: []planner.Expr{row}, Names: []string{"row"}}
	return b.types.Traits.Set(b.At(decorrelate.Scalar(p, outer, row.Type()), e.Location), typecheck.Traits{Fields: &query.traits}), nil
}

// bareValues returns the select list of a subquery that has no other clause and no star, or else nil.
func (b *sublinkBinder) bareValues(e *pgquery.SubLink) (values []*pgquery.Node) {
	sel := e.Subselect.GetSelectStmt()
	if sel == nil || b.OnlyFields(sel, "target_list") != nil {
		return nil
	}
	for _, target := range sel.TargetList {
		value := target.GetResTarget().Val
		if syntax.EndsInStar(value) {
			return nil
		}
		values = append(values, value)
	}
	return values
}

// sublink binds a subquery in an expression.
func (b *sublinkBinder) sublink(e *pgquery.SubLink, c *ExprContext) (planner.Expr, error) {
	out, outer, err := b.subselect(e, c)
	if err != nil {
		return nil, err
	}
	switch e.SubLinkType {
	case pgquery.SubLinkType_EXISTS_SUBLINK:
		return b.At(decorrelate.Exists(out.Node, outer), e.Location), nil
	case pgquery.SubLinkType_EXPR_SUBLINK:
		if len(out.Fields) != 1 {
			return nil, b.ErrorAt(sqlstate.SyntaxError, e.Location, "a subquery used as a value must return one column, not %d", len(out.Fields))
		}
		return b.types.Traits.Set(b.At(decorrelate.Scalar(out.Node, outer, out.Fields[0].Type), e.Location), out.Traits(0)), nil
	case pgquery.SubLinkType_ANY_SUBLINK, pgquery.SubLinkType_ALL_SUBLINK:
		return b.quantified(e, out, outer, c)
	case pgquery.SubLinkType_ARRAY_SUBLINK:
		return b.arraySubquery(out, outer, e.Location)
	case pgquery.SubLinkType_ROWCOMPARE_SUBLINK:
		return b.rowComparison(e, out, outer, c)
	}
	return nil, b.Unsupported(e.Location, "this form of a subquery")
}

// quantified binds IN, ANY and ALL over a subquery. "x op ALL" is bound as NOT of ANY with the negated comparison.
func (b *sublinkBinder) quantified(e *pgquery.SubLink, query *Output, outer *decorrelate.OuterRefs, c *ExprContext) (planner.Expr, error) {
	op := "="
	if len(e.OperName) > 0 {
		names := syntax.Strings(e.OperName)
		op = names[len(names)-1]
	}
	all := e.SubLinkType == pgquery.SubLinkType_ALL_SUBLINK
	operands := []*pgquery.Node{e.Testexpr}
	if row := e.Testexpr.GetRowExpr(); row != nil {
		operands = row.Args
	}
	if len(operands) != len(query.Fields) {
		return nil, b.ErrorAt(sqlstate.SyntaxError, e.Location, "the subquery returns %d columns to compare with %d", len(query.Fields), len(operands))
	}
	rowOp := op
	if all {
		rowOp = cmp.Or(cmpop.Negate(op), op)
	}
	if len(operands) > 1 && op != "=" && op != "<>" {
		return nil, b.Unsupported(e.Location, "row comparison %s with a subquery", op)
	}
	var conds []planner.Expr
	for i, n := range operands {
		left, err := b.operands.Expr(n, c)
		if err != nil {
			return nil, err
		}
		own := query.Traits(i)
		right := b.types.Traits.Set(decorrelate.OutputColumn(i, query.Fields[i]), typecheck.Traits{ArrowType: own.ArrowType, Float: own.Float})
		b.types.Orders.Set(right, own.Order)
		cond, err := b.operands.operators(c).QuantifiedTest(rowOp, left, b.At(right, e.Location), e.Location)
		if err == nil && all && !cmpop.Is(op) {
			cond, err = b.build.Predicate("not", e.Location, cond.Nullable(), cond)
		}
		if err != nil {
			return nil, err
		}
		conds = append(conds, cond)
	}
	connective := "and"
	if rowOp == "<>" {
		connective = "or"
	}
	value := b.At(decorrelate.Any(query.Node, outer, b.build.Combine(connective, conds, e.Location)), e.Location)
	if all {
		return b.build.Predicate("not", e.Location, value.Nullable(), value)
	}
	return value, nil
}

// rowComparison binds (a, b) = (SELECT x, y ...) as a scalar subquery that returns the result of the comparison.
func (b *sublinkBinder) rowComparison(e *pgquery.SubLink, query *Output, outer *decorrelate.OuterRefs, c *ExprContext) (planner.Expr, error) {
	names := syntax.Strings(e.OperName)
	op := names[len(names)-1]
	operands := e.Testexpr.GetRowExpr().GetArgs()
	if op != "=" && op != "<>" {
		return nil, b.Unsupported(e.Location, "row comparison %s with a subquery", op)
	}
	if len(operands) != len(query.Fields) {
		return nil, b.ErrorAt(sqlstate.SyntaxError, e.Location, "the subquery returns %d columns to compare with %d", len(query.Fields), len(operands))
	}
	conds := make([]planner.Expr, len(operands))
	for i, n := range operands {
		left, err := b.operands.Expr(n, c)
		if err != nil {
			return nil, err
		}
		if left, err = b.settledAs(left, query.Fields[i].Type); err != nil {
			return nil, err
		}
		value := outer.NewRef(left, "value")
		conds[i], err = b.types.Operators.Compare(op, b.At(value, e.Location), b.At(ir.Column(i, query.Fields[i]), e.Location), e.Location)
		if err != nil {
			return nil, err
		}
	}
	connective := "and"
	if op == "<>" {
		connective = "or"
	}
	p := &planner.Project{Input: query.Node, Exprs: []planner.Expr{b.build.Combine(connective, conds, e.Location)}, Names: []string{"?column?"}}
	return b.At(decorrelate.Scalar(p, outer, catalog.Boolean), e.Location), nil
}

// settledAs gives an untyped expression the type that it is compared with.
func (b *sublinkBinder) settledAs(e planner.Expr, dt arrow.DataType) (planner.Expr, error) {
	if typecheck.IsUntyped(e) {
		return b.types.Convert(e, dt)
	}
	return e, nil
}

// arraySubquery binds ARRAY(SELECT ...) as array_agg in the order of the subquery.
func (b *sublinkBinder) arraySubquery(query *Output, outer *decorrelate.OuterRefs, location int32) (planner.Expr, error) {
	if len(query.Fields) != 1 {
		return nil, b.ErrorAt(sqlstate.SyntaxError, location, "the subquery of ARRAY must return one column, not %d", len(query.Fields))
	}
	dt := arrow.ListOf(query.Fields[0].Type)
	rows, order, err := b.build.OrderOf(query.Node, true).Keyed(query.Node)
	if err != nil {
		return nil, err
	}
	node := &planner.Aggregate{Input: rows, Calls: []planner.AggCall{{Func: planner.ArrayAgg, OrderBy: order, DataType: dt, Name: "array"}}}
	e, err := b.types.Call("coalesce", []planner.Expr{b.At(decorrelate.Scalar(node, outer, dt), location), typecheck.EmptyArray(dt)}, location)
	if err != nil {
		return nil, err
	}
	return b.types.Traits.Set(e, query.Traits(0)), nil
}

// subqueryBinder binds the SELECT of a subquery in an expression.
type subqueryBinder func(stmt *pgquery.SelectStmt, location int32) (*Output, error)
