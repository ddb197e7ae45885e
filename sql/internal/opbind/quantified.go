package opbind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/types/datum"
	"skein/planner"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// anyArray binds x op ANY (array) and x op ALL (array).
func (b *Binder) anyArray(e *pgquery.A_Expr) (planner.Expr, error) {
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
		return b.operands.SubLink(rows)
	}
	subject, err := b.operands.Expr(e.Lexpr)
	if err != nil {
		return nil, err
	}
	var array planner.Expr
	if written := e.Rexpr.GetAArrayExpr(); written != nil {
		if found, err := b.inLongArray(op, all, subject, written, e.Location); found != nil || err != nil {
			return found, err
		}
		var elements []planner.Expr
		if elements, err = b.operands.Exprs(written.Elements); err != nil {
			return nil, err
		}
		if elements, err = b.types.RealElements(elements); err != nil {
			return nil, err
		}
		if !planner.IsVolatile(subject) && !slices.ContainsFunc(elements, func(x planner.Expr) bool { return x.Type().ID() == arrow.LIST }) {
			if subject, elements, err = b.types.Lists.Array(subject, elements); err != nil {
				return nil, err
			}
			return b.anyOf(op, all, subject, elements, e.Location) // The remaining untyped elements take the subject's type.
		}
		array, err = b.types.Array(elements, written.Location)
	} else {
		array, err = b.operands.Expr(e.Rexpr)
	}
	if err != nil {
		return nil, err
	}
	if subject, array, err = b.types.Operators.QuantifiedOperands(subject, array, e.Location); err != nil {
		return nil, err
	}
	if isMembership(op, all) {
		equals := func(element planner.Expr) (planner.Expr, error) {
			return b.QuantifiedTest("=", subject, element, e.Location)
		}
		if found, err := b.operands.InLongConstant(subject, array, e.Location, equals); found != nil || err != nil {
			return b.negatedIf(all, found, err, e.Location)
		}
	}
	if !hasManyElements(array) {
		if elements, ok := typecheck.Elements(array); ok && !planner.IsVolatile(subject) {
			return b.anyOf(op, all, subject, elements, e.Location)
		}
	}
	if op == "=" || op == "<>" {
		if subject, array, err = b.types.Operators.ArrayKeys(subject, array, e.Location); err != nil {
			return nil, err
		}
	}
	return b.types.Operators.Quantified(all, subject, array, e.Location, func(left, right planner.Expr) (planner.Expr, error) {
		return b.QuantifiedTest(op, left, right, e.Location)
	})
}

// isMembership reports whether a quantified comparison is IN or NOT IN.
func isMembership(op string, all bool) bool { return op == "=" && !all || op == "<>" && all }

// hasManyElements reports whether an array has too many elements for an expression each.
func hasManyElements(array planner.Expr) bool {
	const maxListedElements = 1 << 19
	l, _ := array.(*planner.Literal)
	if l == nil {
		return false
	}
	packed, _ := l.Value.([]byte)
	return datum.Len(packed) > maxListedElements
}

// inLongArray binds = ANY or <> ALL over a long constructor with one dimension. It returns nil for other forms.
func (b *Binder) inLongArray(op string, all bool, subject planner.Expr, array *pgquery.A_ArrayExpr, location int32) (planner.Expr, error) {
	if !isMembership(op, all) || len(array.Elements) == 0 || array.Elements[0].GetAArrayExpr() != nil {
		return nil, nil
	}
	found, err := b.operands.InLongList(subject, array.Elements, location, func(elements []planner.Expr) (planner.Expr, error) {
		elements, err := b.types.RealElements(elements)
		if err != nil {
			return nil, err
		}
		typed, elements, err := b.types.Lists.Array(subject, elements)
		if err != nil {
			return nil, err
		}
		return b.anyOf("=", false, typed, elements, location)
	})
	return b.negatedIf(all, found, err, location)
}

// anyOf binds ANY or ALL over known elements as a chain of tests, which scans can use.
func (b *Binder) anyOf(op string, all bool, subject planner.Expr, elements []planner.Expr, location int32) (planner.Expr, error) {
	if len(elements) == 0 {
		return b.At(planner.BoolLiteral(all), location), nil
	}
	subject, err := b.inSubject(subject, elements)
	if err != nil {
		return nil, err
	}
	if isMembership(op, all) {
		return b.membership(subject, elements, all, location)
	}
	shared := b.types.Let()
	subject = shared.Share(subject, len(elements))
	conds := make([]planner.Expr, len(elements))
	for i, element := range elements {
		conds[i], err = b.QuantifiedTest(op, subject, element, location)
		if err != nil {
			return nil, err
		}
	}
	if all {
		return shared.Around(b.build.Combine("and", conds, location)), nil
	}
	return shared.Around(b.build.Combine("or", conds, location)), nil
}

// QuantifiedTest applies the operator that precedes ANY or ALL to one pair of values.
func (b *Binder) QuantifiedTest(op string, left, right planner.Expr, location int32) (planner.Expr, error) {
	test, err := b.binaryOperator(op, left, right, location)
	if err == nil && test.Type().ID() != arrow.BOOL {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, location, "operator %s before ANY or ALL must return boolean, not %s", op, catalog.TypeName(test.Type()))
	}
	return test, err
}
