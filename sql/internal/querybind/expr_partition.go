package querybind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/opbind"
)

// DigitsText is the type of a partition column that is text but has only digits, as in month=09. It is text in every
// respect, and only its address distinguishes it. The address follows the column through subqueries, joins and views.
var DigitsText arrow.DataType = &new(struct {
	text arrow.StringType
	_    byte // Values without a size may share an address.
}).text

// operatorBinder binds operators. It reads a column of DigitsText as a number where an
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
	if column, err := o.exprs.Expr(n, o.context); err != nil || column.Type() != DigitsText {
		return n
	}
	bigint := &pgquery.TypeName{Names: []*pgquery.Node{pgquery.MakeStrNode("int8")}, Typemod: -1, Location: ref.Location}
	return &pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: &pgquery.TypeCast{Arg: n, TypeName: bigint, Location: ref.Location}}}
}
