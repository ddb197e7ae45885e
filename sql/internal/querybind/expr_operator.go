package querybind

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// operator binds an operator expression of any kind.
func (b *ExprBinder) operator(e *pgquery.A_Expr, c *ExprContext) (planner.Expr, error) {
	switch e.Kind {
	case pgquery.A_Expr_Kind_AEXPR_OP:
		return b.plainOperator(e, c)
	case pgquery.A_Expr_Kind_AEXPR_DISTINCT, pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT:
		return b.distinctFrom(e, c)
	case pgquery.A_Expr_Kind_AEXPR_NULLIF:
		return b.nullIf(e, c)
	case pgquery.A_Expr_Kind_AEXPR_IN:
		return b.in(e, c)
	case pgquery.A_Expr_Kind_AEXPR_LIKE, pgquery.A_Expr_Kind_AEXPR_ILIKE:
		return b.like(e, c)
	case pgquery.A_Expr_Kind_AEXPR_BETWEEN, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN,
		pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		return b.between(e, c)
	case pgquery.A_Expr_Kind_AEXPR_OP_ANY, pgquery.A_Expr_Kind_AEXPR_OP_ALL:
		return b.anyArray(e, c)
	case pgquery.A_Expr_Kind_AEXPR_SIMILAR:
		return b.similarTo(e, c)
	}
	return nil, b.Unsupported(e.Location, "this operator")
}

func (b *ExprBinder) operatorName(e *pgquery.A_Expr) (string, error) {
	parts := syntax.Strings(e.Name)
	if len(parts) == 2 && parts[0] == "pg_catalog" {
		parts = parts[1:]
	}
	if len(parts) != 1 {
		return "", b.ErrorAt(sqlstate.UndefinedFunction, e.Location, "operator %s does not exist", strings.Join(parts, "."))
	}
	return parts[0], nil
}

func (b *ExprBinder) pair(e *pgquery.A_Expr, c *ExprContext) (left, right planner.Expr, err error) {
	if left, err = b.Expr(e.Lexpr, c); err != nil {
		return nil, nil, err
	}
	right, err = b.Expr(e.Rexpr, c)
	return left, right, err
}

func (b *ExprBinder) plainOperator(e *pgquery.A_Expr, c *ExprContext) (planner.Expr, error) {
	name, err := b.operatorName(e)
	if err != nil {
		return nil, err
	}
	if e.Lexpr == nil {
		return b.unaryOperator(name, e, c)
	}
	if comparesFields(name, e) {
		return b.compareRows(name, e, c)
	}
	left, right, err := b.pair(e, c)
	if err != nil {
		return nil, err
	}
	return b.binaryOperator(name, left, right, e.Location)
}

// binaryOperator applies an operator to bound operands.
func (b *ExprBinder) binaryOperator(name string, left, right planner.Expr, location int32) (planner.Expr, error) {
	if result, err := b.jsonOperator(name, left, right, location); result != nil || err != nil {
		return result, err
	}
	switch name {
	case "=", "<>", "<", "<=", ">", ">=":
		return b.types.Compare(name, left, right, location)
	case "||":
		return b.types.Concatenate(left, right, location)
	case "~", "!~", "~*", "!~*", "<<", ">>":
		return b.types.Call(name, []planner.Expr{left, right}, location)
	}
	return b.types.Arithmetic(name, left, right, location)
}

func (b *ExprBinder) unaryOperator(name string, e *pgquery.A_Expr, c *ExprContext) (planner.Expr, error) {
	arg, err := b.Expr(e.Rexpr, c)
	if err != nil {
		return nil, err
	}
	if typecheck.IsUntyped(arg) {
		if arg, err = b.types.Convert(arg, catalog.Double); err != nil {
			return nil, err
		}
	}
	if name == "+" && sqltype.IsNumeric(arg.Type()) {
		return arg, nil
	}
	return b.types.Call(name, []planner.Expr{arg}, e.Location)
}

func (b *ExprBinder) distinctFrom(e *pgquery.A_Expr, c *ExprContext) (planner.Expr, error) {
	left, right, err := b.pair(e, c)
	if err != nil {
		return nil, err
	}
	name := "is distinct from"
	if e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_DISTINCT {
		name = "is not distinct from"
	}
	if left, right, err = b.types.Comparable("=", left, right, e.Location); err != nil {
		return nil, err
	}
	return b.types.Call(name, []planner.Expr{left, right}, e.Location)
}

// nullIf has the type of its first argument.
func (b *ExprBinder) nullIf(e *pgquery.A_Expr, c *ExprContext) (planner.Expr, error) {
	left, right, err := b.pair(e, c)
	if err != nil {
		return nil, err
	}
	if left, right, err = b.types.InferOperands(left, right); err != nil {
		return nil, err
	}
	if arrow.TypeEqual(left.Type(), right.Type()) {
		return b.types.Call("nullif", []planner.Expr{left, right}, e.Location)
	}
	shared := let{b: b}
	left = shared.share(left, 2)
	equals, err := b.types.Compare("=", left, right, e.Location)
	if err != nil {
		return nil, err
	}
	null := &planner.Literal{DataType: left.Type()}
	return shared.around(b.At(&planner.Case{
		Whens: []planner.When{{Cond: equals, Then: null}}, Else: left, DataType: left.Type(),
	}, e.Location)), nil
}

// like binds LIKE and ILIKE with an optional ESCAPE.
func (b *ExprBinder) like(e *pgquery.A_Expr, c *ExprContext) (planner.Expr, error) {
	symbol, err := b.operatorName(e)
	if err != nil {
		return nil, err
	}
	name := "like"
	if e.Kind == pgquery.A_Expr_Kind_AEXPR_ILIKE {
		name = "ilike"
	}
	if strings.HasPrefix(symbol, "!") {
		name = "not " + name
	}
	nodes := []*pgquery.Node{e.Lexpr, e.Rexpr}
	if f := e.Rexpr.GetFuncCall(); f != nil && isLikeEscape(f) {
		nodes = append(nodes[:1], f.Args...)
	}
	args, err := b.exprs(nodes, c)
	if err != nil {
		return nil, err
	}
	if args[0].Type().ID() == arrow.BINARY || args[1].Type().ID() == arrow.BINARY {
		return b.types.Call(name, args, e.Location)
	}
	for i, a := range args {
		if !typecheck.IsUntyped(a) && !sqltype.IsText(a.Type()) {
			return nil, b.types.UndefinedOperator(strings.ToUpper(name), args[0].Type(), args[1].Type(), e.Location)
		}
		if args[i], err = b.types.Convert(a, catalog.Text); err != nil {
			return nil, err
		}
	}
	return b.types.Call(name, args, e.Location)
}

// isLikeEscape recognises what the grammar makes of LIKE ... ESCAPE.
func isLikeEscape(f *pgquery.FuncCall) bool {
	parts := syntax.Strings(f.Funcname)
	return len(parts) == 2 && parts[0] == "pg_catalog" && parts[1] == "like_escape" && len(f.Args) == 2
}

// between binds [NOT] BETWEEN [SYMMETRIC] as comparisons.
func (b *ExprBinder) between(e *pgquery.A_Expr, c *ExprContext) (planner.Expr, error) {
	subject, err := b.Expr(e.Lexpr, c)
	if err != nil {
		return nil, err
	}
	bounds, err := b.exprs(e.Rexpr.GetList().GetItems(), c)
	if err != nil {
		return nil, err
	}
	if typecheck.IsUntyped(subject) {
		for _, bound := range bounds {
			if typecheck.IsUntyped(subject) && !typecheck.IsUntyped(bound) {
				if subject, err = b.types.Convert(subject, bound.Type()); err != nil {
					return nil, err
				}
			}
		}
	}
	negate := e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN || e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM
	symmetric := e.Kind == pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM || e.Kind == pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM
	shared, uses := let{b: b}, 1
	if symmetric {
		uses = 2
	}
	subject = shared.share(subject, 2*uses)
	bounds[0], bounds[1] = shared.share(bounds[0], uses), shared.share(bounds[1], uses)
	within, err := b.within(subject, bounds[0], bounds[1], negate, e.Location)
	if err != nil {
		return nil, err
	}
	if !symmetric {
		return shared.around(within), nil
	}
	reverse, err := b.within(subject, bounds[1], bounds[0], negate, e.Location)
	if err != nil {
		return nil, err
	}
	op := "or"
	if negate {
		op = "and"
	}
	return shared.around(b.build.Combine(op, []planner.Expr{within, reverse}, e.Location)), nil
}

// within is low <= e AND e <= high, or its negation.
func (b *ExprBinder) within(e, low, high planner.Expr, negate bool, location int32) (planner.Expr, error) {
	above, below, op := ">=", "<=", "and"
	if negate {
		above, below, op = "<", ">", "or"
	}
	x, err := b.types.Compare(above, e, low, location)
	if err != nil {
		return nil, err
	}
	y, err := b.types.Compare(below, e, high, location)
	if err != nil {
		return nil, err
	}
	return b.build.Combine(op, []planner.Expr{x, y}, location), nil
}

// Several constructs are lowered to forms that use an operand more than once.
// Small ones are copied, because rewrites and scans recognize the plain forms.
// Large ones are shared, because nested copies grow exponentially.
const (
	// trivialTerms is the size of an operand that may be copied any number of times.
	trivialTerms = 3
	// maxCopiedTerms bounds the terms that the copies of another operand may add.
	maxCopiedTerms = 64
)

// let collects the shared operands of one construct.
type let struct {
	b      *ExprBinder
	values []planner.Expr
}

// share returns the expression to write for each use of an operand. The result is
// valid only in the body given to around, and not within another let in that body.
func (l *let) share(e planner.Expr, uses int) planner.Expr {
	if uses < 2 || typecheck.IsUntyped(e) {
		return e
	}
	size := planner.ExprSize(e)
	if (size <= trivialTerms || size*(uses-1) <= maxCopiedTerms) && !decorrelate.HasSubquery(e) {
		return e
	}
	l.values = append(l.values, e)
	return l.b.At(planner.LetValue(len(l.values)-1, e), l.b.LocationOf(e))
}

// around binds the shared operands for a body.
func (l *let) around(body planner.Expr) planner.Expr {
	if len(l.values) == 0 {
		return body
	}
	return l.b.At(planner.Let(l.values, body), l.b.LocationOf(body))
}
