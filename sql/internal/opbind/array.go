package opbind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/base/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
)

// Array binds ARRAY[...]. If it is cast to an array type, each element is cast on its own.
func (b *Binder) Array(a *pgquery.A_ArrayExpr, as *sqltype.Type) (planner.Expr, error) {
	if len(a.Elements) == 0 && as != nil {
		return b.At(typecheck.EmptyArray(as.DataType), a.Location), nil
	}
	elements := make([]planner.Expr, len(a.Elements))
	for i, n := range a.Elements {
		var err error
		if inner := n.GetAArrayExpr(); inner != nil {
			elements[i], err = b.Array(inner, as)
		} else if elements[i], err = b.operands.Expr(n); err == nil && as != nil {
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

func (b *Binder) castElement(e planner.Expr, array sqltype.Type, location int32) (planner.Expr, error) {
	if array.Unbounded && planner.EqualExpr(e, typecheck.UntypedNull()) {
		return e, nil // the other elements determine the scale
	}
	if e.Type().ID() != arrow.LIST {
		array.DataType, _ = coltype.Leaf(array.DataType)
	}
	return b.types.ExplicitCast(e, array, location)
}
