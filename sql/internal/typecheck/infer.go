package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// Infer gives an untyped expression the type dt of its neighbour. The precision of a
// decimal or timestamp limits what a column stores, and not what it is compared or
// computed with. So a string that dt would round, or cannot hold, keeps its own digits.
func (c *Checker) Infer(e planner.Expr, dt arrow.DataType) (planner.Expr, error) {
	converted, err := c.Convert(e, dt)
	u, ok := e.(*untyped)
	if !ok || u.Nullable() {
		return converted, err
	}
	var own *planner.Literal
	switch t := dt.(type) {
	case *arrow.Decimal128Type:
		if own, _ = sqltype.ExactDecimal(u.text); own != nil && err == nil {
			if _, exact := sqltype.ConvertExact(own, dt); exact {
				own = nil
			}
		}
	case *arrow.TimestampType:
		if t.Unit < arrow.Microsecond || t.Unit == arrow.Nanosecond && err != nil {
			settled, _ := c.settle(u, withUnit(t, arrow.Microsecond))
			if own, _ = settled.(*planner.Literal); own != nil && err == nil && !finerThan(own, t.Unit) {
				own = nil
			}
		}
	}
	if own == nil {
		return converted, err
	}
	return c.report.At(own, c.report.LocationOf(e)), nil
}

// commonWithStrings widens the common type of the typed expressions until it holds the
// string constants among exprs.
func (c *Checker) commonWithStrings(common arrow.DataType, exprs []planner.Expr) arrow.DataType {
	if common == nil {
		return catalog.Text
	}
	if !sqltype.IsDecimal(common) && common.ID() != arrow.TIMESTAMP {
		return common
	}
	for _, e := range exprs {
		if u, ok := e.(*untyped); !ok || u.Nullable() {
			continue
		}
		own, err := c.Infer(e, common)
		if err != nil {
			continue // The conversion reports it.
		}
		if isNanoseconds(common) {
			common = own.Type()
		} else {
			common, _ = sqltype.Common(common, own.Type())
		}
	}
	return common
}
