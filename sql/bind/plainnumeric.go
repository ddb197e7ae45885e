package bind

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/exec/scalar/casts"
	"skein/sql/internal/typecheck"
)

// ColumnPlaces returns the check of the values that a writer with some rules stores into a column. It is
// nil unless the column is a plain NUMERIC.
func ColumnPlaces(c *catalog.Column, rules catalog.NumericRules) *casts.PlacesCheck {
	if scale, plain := typecheck.PlainScale(c, rules); plain {
		return &casts.PlacesCheck{Scale: scale}
	}
	return nil
}

// ParamPlaces returns the check of the arguments that are converted to the type of the parameter with index i.
// It is nil unless the parameter is stored into a plain NUMERIC.
func (b *Bound) ParamPlaces(i int) *casts.PlacesCheck {
	if i >= len(b.uses) || b.uses[i]&typecheck.ParamPlain == 0 {
		return nil
	}
	leaf, _ := coltype.Leaf(b.Params[i])
	if d, ok := leaf.(*arrow.Decimal128Type); ok {
		return &casts.PlacesCheck{Scale: int(d.Scale)}
	}
	return nil
}
