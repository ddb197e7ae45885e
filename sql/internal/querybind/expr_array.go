package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// arrayExpr binds ARRAY[...]. If it is cast to an array type, each element is cast on its own.
func (b *ExprBinder) arrayExpr(a *pgquery.A_ArrayExpr, as *sqltype.Type, c *ExprContext) (planner.Expr, error) {
	if len(a.Elements) == 0 && as != nil {
		return b.At(typecheck.EmptyArray(as.DataType), a.Location), nil
	}
	elements := make([]planner.Expr, len(a.Elements))
	for i, n := range a.Elements {
		var err error
		if inner := n.GetAArrayExpr(); inner != nil {
			elements[i], err = b.arrayExpr(inner, as, c)
		} else if elements[i], err = b.Expr(n, c); err == nil && as != nil {
			elements[i], err = b.castElement(elements[i], *as, syntax.Location(n))
		}
		if err != nil {
			return nil, err
		}
	}
	array, err := b.types.Array(elements, a.Location)
	if err != nil || as == nil || !as.Unbounded {
		return array, err
	}
	return b.types.ExplicitCast(array, *as, a.Location)
}

func (b *ExprBinder) castElement(e planner.Expr, array sqltype.Type, location int32) (planner.Expr, error) {
	if array.Unbounded && ir.Equal(e, typecheck.UntypedNull()) {
		return e, nil // the other elements determine the scale
	}
	if e.Type().ID() != arrow.LIST {
		array.DataType, _ = coltype.Leaf(array.DataType)
	}
	return b.types.ExplicitCast(e, array, location)
}

// arraySubquery binds ARRAY(SELECT ...) as array_agg in the order of the subquery.
func (b *ExprBinder) arraySubquery(query *Output, outer *decorrelate.OuterRefs, location int32) (planner.Expr, error) {
	if len(query.Fields) != 1 {
		return nil, b.ErrorAt(sqlstate.SyntaxError, location, "the subquery of ARRAY must return one column, not %d", len(query.Fields))
	}
	dt := arrow.ListOf(query.Fields[0].Type)
	rows, order := ir.Ordering(query.Node)
	node := &planner.Aggregate{Input: rows, Calls: []planner.AggCall{{Func: planner.ArrayAgg, OrderBy: order, DataType: dt, Name: "array"}}}
	return b.types.Call("coalesce", []planner.Expr{b.At(decorrelate.Scalar(node, outer, dt), location), typecheck.EmptyArray(dt)}, location)
}

// anyArray binds x op ANY (array) and x op ALL (array).
func (b *ExprBinder) anyArray(e *pgquery.A_Expr, c *ExprContext) (planner.Expr, error) {
	op, err := b.operatorName(e)
	if err != nil {
		return nil, err
	}
	all := e.Kind == pgquery.A_Expr_Kind_AEXPR_OP_ALL
	if link := e.Rexpr.GetSubLink(); link.GetSubLinkType() == pgquery.SubLinkType_ARRAY_SUBLINK && e.Lexpr.GetRowExpr() == nil {
		// A join with the subquery's rows avoids a search of the array for each row.
		rows := &pgquery.SubLink{SubLinkType: pgquery.SubLinkType_ANY_SUBLINK, Testexpr: e.Lexpr, OperName: e.Name, Subselect: link.Subselect, Location: e.Location}
		if all {
			rows.SubLinkType = pgquery.SubLinkType_ALL_SUBLINK
		}
		return b.sublink(rows, c)
	}
	subject, err := b.Expr(e.Lexpr, c)
	if err != nil {
		return nil, err
	}
	var array planner.Expr
	if written := e.Rexpr.GetAArrayExpr(); written != nil {
		var elements []planner.Expr
		if elements, err = b.exprs(written.Elements, c); err != nil {
			return nil, err
		}
		if !ir.Volatile(subject) && !slices.ContainsFunc(elements, func(x planner.Expr) bool { return x.Type().ID() == arrow.LIST }) {
			return b.anyOf(op, all, subject, elements, e.Location) // untyped elements take the subject's type
		}
		array, err = b.types.Array(elements, written.Location)
	} else {
		array, err = b.Expr(e.Rexpr, c)
	}
	if err != nil {
		return nil, err
	}
	if subject, array, err = b.types.QuantifiedOperands(subject, array, e.Location); err != nil {
		return nil, err
	}
	if elements, ok := typecheck.Elements(array); ok && !ir.Volatile(subject) {
		return b.anyOf(op, all, subject, elements, e.Location)
	}
	return b.types.Quantified(all, subject, array, e.Location, func(left, right planner.Expr) (planner.Expr, error) {
		return b.quantifiedTest(op, left, right, e.Location)
	})
}

// anyOf binds ANY or ALL over known elements as a chain of tests, which scans can use.
func (b *ExprBinder) anyOf(op string, all bool, subject planner.Expr, elements []planner.Expr, location int32) (planner.Expr, error) {
	if len(elements) == 0 {
		return b.At(planner.BoolLiteral(all), location), nil
	}
	subject, err := b.inSubject(subject, elements)
	if err != nil {
		return nil, err
	}
	if op == "=" && !all || op == "<>" && all {
		return b.membership(subject, elements, all, location)
	}
	shared := let{b: b}
	subject = shared.share(subject, len(elements))
	conds := make([]planner.Expr, len(elements))
	for i, element := range elements {
		if conds[i], err = b.quantifiedTest(op, subject, element, location); err != nil {
			return nil, err
		}
	}
	if all {
		return shared.around(b.build.Combine("and", conds, location)), nil
	}
	return shared.around(b.build.Combine("or", conds, location)), nil
}

// quantifiedTest applies the operator that precedes ANY or ALL to one pair of values.
func (b *ExprBinder) quantifiedTest(op string, left, right planner.Expr, location int32) (planner.Expr, error) {
	test, err := b.binaryOperator(op, left, right, location)
	if err == nil && test.Type().ID() != arrow.BOOL {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, location, "operator %s before ANY or ALL must return boolean, not %s", op, catalog.TypeName(test.Type()))
	}
	return test, err
}
