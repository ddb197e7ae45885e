// Package keyimage tells whether equal values of a type are also identical.
//
// A value's image is its stored bytes. The intervals '1 month' and '30 days' are one key, but have different images, and a
// client can tell them apart. A write may substitute one for the other only if its statement assigns the column.
package keyimage

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// Unique reports whether each value of a type has one image. That does not hold for intervals, for floats (0 and -0, and
// the NaNs), for NUMERIC and JSONB (1.0 and 1.00), and for lists and structs that contain such a type.
func Unique(dt arrow.DataType) bool {
	switch dt.ID() {
	case arrow.INTERVAL_MONTH_DAY_NANO, arrow.FLOAT32, arrow.FLOAT64:
		return false
	}
	if coltype.IsNumeric(dt) || dt == coltype.JSONB {
		return false
	}
	return !slices.ContainsFunc(coltype.Parts(dt), func(part arrow.DataType) bool { return !Unique(part) })
}
