package opbind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// Operator binds an operator expression of any kind.
func (b *Binder) Operator(e *pgquery.A_Expr) (planner.Expr, error) {
	defer func(outer semantics.Set) { b.Semantics = outer }(b.Semantics)
	if err := b.applyCollation(e); err != nil {
		return nil, err
	}
	switch e.Kind {
	case pgquery.A_Expr_Kind_AEXPR_OP:
		return b.plainOperator(e)
	case pgquery.A_Expr_Kind_AEXPR_DISTINCT, pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		return b.distinctFrom(e)
	case pgquery.A_Expr_Kind_AEXPR_NULLIF:
		return b.nullIf(e)
	case pgquery.A_Expr_Kind_AEXPR_IN:
		return b.in(e)
	case pgquery.A_Expr_Kind_AEXPR_LIKE, pgquery.A_Expr_Kind_AEXPR_ILIKE:
		return b.like(e)
	case pgquery.A_Expr_Kind_AEXPR_BETWEEN, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN,
		pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		return b.between(e)
	case pgquery.A_Expr_Kind_AEXPR_OP_ANY, pgquery.A_Expr_Kind_AEXPR_OP_ALL:
		return b.anyArray(e)
	case pgquery.A_Expr_Kind_AEXPR_SIMILAR:
		return b.similarTo(e)
	}
	return nil, b.Unsupported(e.Location, "this operator")
}

// applyCollation adapts the semantics of an operator to the COLLATE clause of an operand.
func (b *Binder) applyCollation(e *pgquery.A_Expr) error {
	switch e.Name[len(e.Name)-1].GetString_().GetSval() {
	case "~", "!~", "~*", "!~*":
		if e.Kind != pgquery.A_Expr_Kind_AEXPR_SIMILAR {
			return sqltype.UseASCIIClasses(b.Reporter, e.Location, e.Lexpr, e.Rexpr)
		}
		return sqltype.UseASCIIClasses(b.Reporter, e.Location, append([]*pgquery.Node{e.Lexpr}, e.Rexpr.GetFuncCall().GetArgs()...)...)
	case "~~*", "!~~*":
		if e.Kind != pgquery.A_Expr_Kind_AEXPR_ILIKE {
			return sqltype.CheckASCIICase(b.Reporter, "this form of ILIKE", e.Location, e.Lexpr, e.Rexpr)
		}
	}
	return nil
}

func (b *Binder) operatorName(e *pgquery.A_Expr) (string, error) {
	parts := syntax.Strings(e.Name)
	if len(parts) == 2 && parts[0] == "pg_catalog" {
		parts = parts[1:]
	}
	if len(parts) != 1 {
		return "", b.ErrorAt(sqlstate.UndefinedFunction, e.Location, "operator %s does not exist", strings.Join(parts, "."))
	}
	return parts[0], nil
}

func (b *Binder) pair(e *pgquery.A_Expr) (left, right planner.Expr, err error) {
	if left, err = b.operands.Expr(e.Lexpr); err != nil {
		return nil, nil, err
	}
	right, err = b.operands.Expr(e.Rexpr)
	return left, right, err
}

func (b *Binder) plainOperator(e *pgquery.A_Expr) (planner.Expr, error) {
	name, err := b.operatorName(e)
	if err != nil {
		return nil, err
	}
	if e.Lexpr == nil {
		return b.unaryOperator(name, e)
	}
	if comparesFields(name, e) {
		return b.compareRows(name, e)
	}
	left, right, err := b.pair(e)
	if err != nil {
		return nil, err
	}
	return b.binaryOperator(name, left, right, e.Location)
}

// binaryOperator applies an operator to bound operands.
func (b *Binder) binaryOperator(name string, left, right planner.Expr, location int32) (planner.Expr, error) {
	if e, err := duckbind.At(b.Reporter, b.types, location).Operator(name, left, right); e != nil || err != nil {
		return e, err
	}
	if result, err := b.jsonOperator(name, left, right, location); result != nil || err != nil {
		return result, err
	}
	if typecheck.IsContainment(name, left, right) {
		return b.types.Operators.Containment(name, left, right, location)
	}
	switch name {
	case "=", "<>", "<", "<=", ">", ">=":
		if test := b.missingTest(name, left, right, location); test != nil {
			return test, nil
		}
		return b.types.Operators.Compare(name, left, right, location)
	case "/":
		return b.types.Operators.Divide(left, right, location)
	case "//":
		return b.types.Operators.Quotient(left, right, location)
	case "~~~", "!~~~":
		return duckbind.At(b.Reporter, b.types, location).Glob(left, right, name == "!~~~")
	case "**":
		return b.types.Operators.Power(left, right, location)
	case "||":
		return b.types.Operators.Concatenate(left, right, location)
	case "~", "!~", "~*", "!~*", "<<", ">>":
		return b.types.Call(name, []planner.Expr{left, right}, location)
	}
	return b.types.Operators.Arithmetic(name, left, right, location)
}

func (b *Binder) unaryOperator(name string, e *pgquery.A_Expr) (planner.Expr, error) {
	arg, err := b.operands.Expr(e.Rexpr)
	if err != nil {
		return nil, err
	}
	if typecheck.IsUntyped(arg) {
		if arg, err = b.types.Convert(arg, catalog.Double); err != nil {
			return nil, err
		}
	}
	if name == "+" && sqltype.IsNumber(arg.Type()) {
		return arg, nil
	}
	return b.types.Call(name, []planner.Expr{arg}, e.Location)
}

func (b *Binder) distinctFrom(e *pgquery.A_Expr) (planner.Expr, error) {
	left, right, err := b.pair(e)
	if err != nil {
		return nil, err
	}
	name := "is distinct from"
	if e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT {
		name = "is not distinct from"
	}
	if left, right, err = b.types.Operators.Comparable("=", left, right, e.Location); err != nil {
		return nil, err
	}
	return b.types.Call(name, []planner.Expr{left, right}, e.Location)
}

// nullIf has the type of its first argument.
func (b *Binder) nullIf(e *pgquery.A_Expr) (planner.Expr, error) {
	left, right, err := b.pair(e)
	if err != nil {
		return nil, err
	}
	if b.isMissingMark(right, left) {
		return left, nil
	}
	byValue := b.types.Shapes.IsVariant(left)
	if !byValue {
		if left, right, err = b.types.Operators.InferOperands(left, right); err != nil {
			return nil, err
		}
	}
	if !byValue && arrow.TypeEqual(left.Type(), right.Type()) {
		return b.types.Call("nullif", []planner.Expr{left, right}, e.Location)
	}
	shared := b.types.Let()
	left = shared.Share(left, 2)
	equals, err := b.types.Operators.Compare("=", left, right, e.Location)
	if err != nil {
		return nil, err
	}
	null := &planner.Literal{DataType: left.Type()}
	return shared.Around(b.At(&planner.Case{
		Whens: []planner.When{{Cond: equals, Then: null}}, Else: left, DataType: left.Type(),
	}, e.Location)), nil
}

// between binds [NOT] BETWEEN [SYMMETRIC] as comparisons.
func (b *Binder) between(e *pgquery.A_Expr) (planner.Expr, error) {
	if ends := e.Rexpr.GetList().GetItems(); slices.ContainsFunc(ends, func(end *pgquery.Node) bool { return comparesFields("<", &pgquery.A_Expr{Lexpr: e.Lexpr, Rexpr: end}) }) {
		return b.rowBetween(e, ends[0], ends[1])
	}
	subject, err := b.operands.Expr(e.Lexpr)
	if err != nil {
		return nil, err
	}
	bounds, err := b.operands.Exprs(e.Rexpr.GetList().GetItems())
	if err != nil {
		return nil, err
	}
	if typecheck.IsUntyped(subject) && !b.readsTwice(subject, bounds[0], bounds[1]) {
		for _, bound := range bounds {
			if typecheck.IsUntyped(subject) && !typecheck.IsUntyped(bound) {
				if subject, err = b.types.Infer(subject, bound.Type()); err != nil {
					return nil, err
				}
			}
		}
	}
	negate := e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN || e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM
	symmetric := e.Kind == pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM || e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM
	shared, uses := b.types.Let(), 1
	if symmetric {
		uses = 2
	}
	subject = shared.Share(subject, 2*uses)
	bounds[0], bounds[1] = shared.Share(bounds[0], uses), shared.Share(bounds[1], uses)
	within, err := b.within(subject, bounds[0], bounds[1], negate, e.Location)
	if err != nil {
		return nil, err
	}
	if !symmetric {
		return shared.Around(within), nil
	}
	reverse, err := b.within(subject, bounds[1], bounds[0], negate, e.Location)
	if err != nil {
		return nil, err
	}
	op := "or"
	if negate {
		op = "and"
	}
	return shared.Around(b.build.Combine(op, []planner.Expr{within, reverse}, e.Location)), nil
}

// readsTwice reports whether an untyped subject of BETWEEN takes the type of each bound in turn.
func (b *Binder) readsTwice(subject, low, high planner.Expr) bool {
	return !subject.Nullable() && !typecheck.IsUntyped(low) && !typecheck.IsUntyped(high) && !arrow.TypeEqual(low.Type(), high.Type()) && b.Follows(semantics.StringsTypedByOperands)
}

// within is low <= e AND e <= high, or its negation.
func (b *Binder) within(e, low, high planner.Expr, negate bool, location int32) (planner.Expr, error) {
	above, below, op := ">=", "<=", "and"
	if negate {
		above, below, op = "<", ">", "or"
	}
	x, err := b.types.Operators.Compare(above, e, low, location)
	if err != nil {
		return nil, err
	}
	y, err := b.types.Operators.Compare(below, e, high, location)
	if err != nil {
		return nil, err
	}
	return b.build.Combine(op, []planner.Expr{x, y}, location), nil
}

// jsonOperator binds the operators whose rules for JSON operands are special. It returns
// nil for all others.
func (b *Binder) jsonOperator(name string, left, right planner.Expr, location int32) (planner.Expr, error) {
	switch {
	case name == "@?" || name == "@@":
		return b.types.Call(name, []planner.Expr{left, right}, location)
	case left.Type() != catalog.JSONB && right.Type() != catalog.JSONB:
	case name == "||" && (typecheck.IsUntyped(left) || typecheck.IsUntyped(right)):
		left, right, err := b.types.Operators.InferOperands(left, right)
		if err != nil {
			return nil, err
		}
		return b.types.Call(name, []planner.Expr{left, right}, location)
	}
	return nil, nil
}
