package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/opbind"
	"skein/sql/internal/typecheck"
)

// operatorBinder binds operators. It reads a column of typecheck.DigitsText as a number where an
// operator does not take it as text.
type operatorBinder struct {
	*opbind.Binder
	exprs   *ExprBinder
	context *ExprContext
}

func (o operatorBinder) Operator(e *pgquery.A_Expr) (planner.Expr, error) {
	bound, err := o.Binder.Operator(e)
	if err == nil {
		return bound, nil
	}
	numeric := &pgquery.A_Expr{Kind: e.Kind, Name: e.Name, Location: e.Location, Lexpr: o.asNumber(e.Lexpr), Rexpr: o.asNumber(e.Rexpr)}
	if numeric.Lexpr != e.Lexpr || numeric.Rexpr != e.Rexpr {
		if bound, again := o.Binder.Operator(numeric); again == nil {
			return bound, nil
		}
	}
	return nil, err
}

// asNumber casts a column of DigitsText to BIGINT, and returns another operand as it is.
func (o operatorBinder) asNumber(n *pgquery.Node) *pgquery.Node {
	ref := n.GetColumnRef()
	if ref == nil {
		return n
	}
	if column, err := o.exprs.Expr(n, o.context); err != nil || column.Type() != typecheck.DigitsText {
		return n
	}
	bigint := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode("int8")}, Typemod: -1, Location: ref.Location}
	return &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: n, TypeName: bigint, Location: ref.Location}}}
}
