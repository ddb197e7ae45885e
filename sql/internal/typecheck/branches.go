package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// UnifyBranches is Unify for the results of CASE, COALESCE, UNION and the like. A computed
// decimal gives up its surplus places if another branch needs the room before the point.
// places is empty, or has the NeededPlaces of what each expression stands for.
func (c *Checker) UnifyBranches(what string, exprs []planner.Expr, places ...int) ([]planner.Expr, arrow.DataType, error) {
	return c.unify(what, exprs, func(common arrow.DataType) arrow.DataType {
		d, ok := common.(*arrow.Decimal128Type)
		if !ok || d.Precision < catalog.MaxDecimalPrecision || d.Scale <= scalar.UnboundedScale {
			return common
		}
		room := int(d.Scale)
		for _, e := range exprs {
			if !IsUntyped(e) && isExact(e.Type()) {
				room = min(room, c.digitsOf(e).Room())
			}
		}
		if room == int(d.Scale) {
			return common
		}
		scale := max(room, scalar.UnboundedScale)
		for i, e := range exprs {
			if len(places) > 0 {
				scale = max(scale, places[i])
			} else {
				scale = max(scale, c.NeededPlaces(e))
			}
		}
		return catalog.Decimal(catalog.MaxDecimalPrecision, scale)
	})
}

// NeededPlaces returns the places that e may not give up.
func (c *Checker) NeededPlaces(e planner.Expr) int {
	if e == nil || IsUntyped(e) || !sqltype.IsDecimal(e.Type()) {
		return 0
	}
	scale, places := int(sqltype.AsDecimal(e.Type()).Scale), 0
	if scale <= scalar.UnboundedScale { // no branch goes below that
		return scale
	}
	switch x := e.(type) {
	case *planner.Literal:
		if n, ok := x.Value.(decimal128.Num); !ok || n.Sign() == 0 { // NULL or zero
			return 0
		}
	case *planner.Cast:
		if isExact(x.Arg.Type()) {
			return min(scale, c.NeededPlaces(x.Arg))
		}
	case *planner.Case:
		for _, w := range x.Whens {
			places = max(places, c.NeededPlaces(w.Then))
		}
		return max(places, c.NeededPlaces(x.Else))
	case *planner.Call:
		switch x.Func {
		case "coalesce", "greatest", "least":
			for _, arg := range x.Args {
				places = max(places, c.NeededPlaces(arg))
			}
			return places
		}
	}
	return min(scale, c.digitsOf(e).NeededPlaces(c.Rules))
}
