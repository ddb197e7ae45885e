package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/planner"
)

// UnifyBranches is like Unify for the results of CASE, COALESCE, UNION and similar constructs. A computed decimal loses
// its surplus decimal places if another branch needs those digits before the point. places is empty, or has the
// NeededPlaces of what each expression stands for.
func (c *Checker) UnifyBranches(what string, exprs []planner.Expr, places ...int) ([]planner.Expr, arrow.DataType, error) {
	if slices.ContainsFunc(exprs, isFailure) {
		return c.unifyWithFailures(what, exprs, places)
	}
	return c.unify(what, exprs, func(common arrow.DataType) arrow.DataType {
		d, ok := common.(*arrow.Decimal128Type)
		if !ok || d.Precision < catalog.MaxDecimalPrecision || d.Scale <= scalar.UnboundedScale {
			return common
		}
		room := int(d.Scale)
		for _, e := range exprs {
			if !IsUntyped(e) && isExact(e.Type()) {
				room = min(room, c.Decimals.digitsOf(e).Room())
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
				scale = max(scale, c.Decimals.NeededPlaces(e))
			}
		}
		return catalog.Decimal(catalog.MaxDecimalPrecision, scale)
	})
}
