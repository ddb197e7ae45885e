package sqltype

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
)

// Holds reports whether the type wide has the range and the places of the type narrow. As in arithmetic, DOUBLE PRECISION
// counts as the widest number.
func Holds(wide, narrow arrow.DataType) bool {
	if catalog.TypeName(wide) == catalog.TypeName(narrow) {
		return true
	}
	if coltype.IsNested(wide) {
		return wide.ID() == narrow.ID() && coltype.PartsMatch(wide, narrow, Holds)
	}
	if stamp, ok := wide.(*arrow.TimestampType); ok {
		other, ok := narrow.(*arrow.TimestampType)
		return ok && stamp.TimeZone == other.TimeZone && stamp.Unit >= other.Unit || narrow.ID() == arrow.DATE32 && stamp.TimeZone == ""
	}
	digits, places, exact := exactDigits(narrow)
	if wide.ID() == arrow.FLOAT64 {
		return exact || IsFloat(narrow)
	}
	wideDigits, widePlaces, wideExact := exactDigits(wide)
	fitsKind := arrow.IsSignedInteger(narrow.ID()) || !arrow.IsSignedInteger(wide.ID())
	return exact && wideExact && fitsKind && wideDigits >= digits && widePlaces >= places
}

// exactDigits returns the digits before and after the point of an integer, decimal or numeric type.
func exactDigits(dt arrow.DataType) (digits, places int, ok bool) {
	const unlimited = 1 << 30
	switch n, isNumeric := dt.(*coltype.NumericType); {
	case isNumeric && n.Precision == 0:
		return unlimited, unlimited, true
	case isNumeric:
		return n.Precision - n.Scale, n.Scale, true
	case IsDecimal(dt) || arrow.IsSignedInteger(dt.ID()):
		d := AsDecimal(dt)
		return int(d.Precision - d.Scale), int(d.Scale), true
	}
	return 0, 0, false
}

// Widened returns the type that a column needs for its stored values and for computed ones. That is its own type if it
// holds both, or if none does. A decimal keeps all places, at the cost of its first digits.
func Widened(stored, computed arrow.DataType) arrow.DataType {
	switch {
	case Holds(stored, computed):
		return stored
	case Holds(computed, stored):
		return computed
	case IsDecimal(computed) && (IsDecimal(stored) || arrow.IsSignedInteger(stored.ID())):
		a, b := AsDecimal(stored), AsDecimal(computed)
		digits, places := max(a.Precision-a.Scale, b.Precision-b.Scale), max(a.Scale, b.Scale)
		return catalog.Decimal(min(int(digits+places), catalog.MaxDecimalPrecision), int(places))
	}
	return stored
}
