package opbind

import (
	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/types/coltype"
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
	element := func(n *pgquery.Node) (planner.Expr, error) {
		if inner := n.GetAArrayExpr(); inner != nil {
			return b.Array(inner, as)
		}
		e, err := b.operands.Expr(n)
		if err != nil || as == nil {
			return e, err
		}
		return b.castElement(e, *as, syntax.Location(n))
	}
	array, err := b.operands.PackedArray(a.Elements, element)
	if array == nil && err == nil {
		array, err = b.listedArray(a, element)
	}
	if err != nil || as == nil || !as.Unbounded {
		return array, err
	}
	return b.types.ExplicitCast(array, *as, a.Location)
}

// listedArray binds a constructor to one expression for each element.
func (b *Binder) listedArray(a *pgquery.A_ArrayExpr, bind func(*pgquery.Node) (planner.Expr, error)) (planner.Expr, error) {
	nodes, err := b.operands.Expand(a.Elements)
	if err != nil {
		return nil, err
	}
	elements := make([]planner.Expr, len(nodes))
	for i, n := range nodes {
		elements[i], err = bind(n)
		if err != nil {
			return nil, err
		}
	}
	return b.types.Array(elements, a.Location)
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
