package sqltype

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/planner"
)

// numericRank orders the numeric types by PostgreSQL's preference; 0 is not
// numeric.
func numericRank(dt arrow.DataType) int {
	switch dt.ID() {
	case arrow.INT16:
		return 1
	case arrow.INT32:
		return 2
	case arrow.INT64:
		return 3
	case arrow.DECIMAL128:
		return 4
	case arrow.EXTENSION:
		if coltype.IsNumeric(dt) {
			return 4
		}
	case arrow.FLOAT32:
		return 5
	case arrow.FLOAT64:
		return 6
	}
	return 0
}

// IsNumber reports whether dt is an integer, decimal, numeric or floating-point type.
func IsNumber(dt arrow.DataType) bool { return numericRank(dt) > 0 }

// IsInteger reports whether dt is SMALLINT, INTEGER or BIGINT.
func IsInteger(dt arrow.DataType) bool { r := numericRank(dt); return r >= 1 && r <= 3 }

// IsDecimal reports whether dt is a DECIMAL type.
func IsDecimal(dt arrow.DataType) bool { return dt.ID() == arrow.DECIMAL128 }

// IsFloat reports whether dt is REAL or DOUBLE PRECISION.
func IsFloat(dt arrow.DataType) bool { return numericRank(dt) >= 5 }

// IsText reports whether dt is TEXT.
func IsText(dt arrow.DataType) bool { return dt.ID() == arrow.STRING }

// IsKey reports whether a key column may have type dt. Arrays, structs and JSON may not.
func IsKey(dt arrow.DataType) bool {
	return catalog.KeyableType(dt) && !arrow.IsNested(dt.ID()) && !coltype.IsJSON(dt)
}

// IntegerDecimal returns the DECIMAL type that holds every value of an integer type.
func IntegerDecimal(dt arrow.DataType) *arrow.Decimal128Type {
	switch dt.ID() {
	case arrow.INT16:
		return &arrow.Decimal128Type{Precision: 5}
	case arrow.INT32:
		return &arrow.Decimal128Type{Precision: 10}
	}
	return &arrow.Decimal128Type{Precision: 19}
}

// Common returns the type to which CASE, UNION and comparisons convert a and b. It
// reports false if there is none.
func Common(a, b arrow.DataType) (arrow.DataType, bool) {
	switch {
	case arrow.TypeEqual(a, b):
		return commonAlias(a, b), true
	case IsNumber(a) && IsNumber(b):
		return CommonNumeric(a, b), true
	case coltype.IsNetwork(a) && coltype.IsNetwork(b):
		return coltype.Inet, true
	case coltype.IsTimeOfDay(a) && coltype.IsTimeOfDay(b):
		return coltype.TimeTZ, true
	case coltype.IsNested(a):
		return coltype.CommonParts(a, b, Common)
	}
	return commonTemporal(a, b)
}

// CommonNumeric returns the common type of two numeric types.
func CommonNumeric(a, b arrow.DataType) arrow.DataType {
	switch {
	case IsFloat(a) || IsFloat(b):
		return catalog.Double
	case coltype.IsNumeric(a) || coltype.IsNumeric(b):
		return plainNumeric(CommonNumeric(coltype.FixedType(a), coltype.FixedType(b)))
	case IsDecimal(a) || IsDecimal(b):
		x, y := AsDecimal(a), AsDecimal(b)
		scale := max(x.Scale, y.Scale)
		whole := max(x.Precision-x.Scale, y.Precision-y.Scale)
		return &arrow.Decimal128Type{Precision: min(whole+scale, catalog.MaxDecimalPrecision), Scale: scale}
	case numericRank(a) > numericRank(b):
		return a
	}
	return b
}

// AsDecimal returns a DECIMAL type unchanged, and IntegerDecimal of an integer type.
func AsDecimal(dt arrow.DataType) *arrow.Decimal128Type {
	if d, ok := dt.(*arrow.Decimal128Type); ok {
		return d
	}
	return IntegerDecimal(dt)
}

// commonTemporal returns the common type of two temporal types. DATE widens to TIMESTAMP, and TIMESTAMP to TIMESTAMPTZ.
// The result has the finer of the two units.
func commonTemporal(a, b arrow.DataType) (arrow.DataType, bool) {
	x, xStamp := a.(*arrow.TimestampType)
	y, yStamp := b.(*arrow.TimestampType)
	switch {
	case xStamp && yStamp:
		out := &arrow.TimestampType{Unit: max(x.Unit, y.Unit), TimeZone: x.TimeZone}
		if out.TimeZone == "" {
			out.TimeZone = y.TimeZone
		}
		return out, true
	case xStamp && b.ID() == arrow.DATE32:
		return a, true
	case yStamp && a.ID() == arrow.DATE32:
		return b, true
	}
	return nil, false
}

// Implicit reports whether there is an implicit cast between two types.
func Implicit(from, to arrow.DataType) bool {
	if arrow.TypeEqual(from, to) || from.ID() == arrow.NULL || from == coltype.CIDR && to == coltype.Inet {
		return true
	}
	if to == coltype.TimeTZ {
		return from.ID() == arrow.TIME64
	}
	if IsNumber(from) && IsNumber(to) {
		return numericRank(from) <= numericRank(to)
	}
	if coltype.IsNested(from) {
		return coltype.PartsMatch(from, to, Implicit)
	}
	joined, ok := commonTemporal(from, to)
	return ok && arrow.TypeEqual(joined, to)
}

// Assignable reports whether a column of type to accepts values of type from.
func Assignable(from, to arrow.DataType) bool {
	switch {
	case Implicit(from, to), IsNumber(from) && IsNumber(to):
		return true
	case coltype.IsJSON(to): // drivers send JSON as text
		return coltype.IsUTF8(from)
	case coltype.IsEnum(to):
		return IsText(from)
	case coltype.IsNetwork(to):
		return IsText(from) || coltype.IsNetwork(from)
	case to == coltype.TimeTZ:
		return IsText(from) || scalar.KindOf(from) == scalar.TimestampTZ
	case from == coltype.TimeTZ && to.ID() == arrow.TIME64:
		return true
	case coltype.IsNested(to):
		return coltype.PartsMatch(from, to, Assignable)
	case IsText(to):
		return exec.CanCast(from, to, false) || exec.CanCast(from, to, true)
	}
	_, temporal := commonTemporal(from, to)
	return temporal
}

// UnboundedNumeric returns the result type of CAST(e AS NUMERIC). Integers and decimals
// keep their digits.
func UnboundedNumeric(e planner.Expr) arrow.DataType {
	switch dt := e.Type(); {
	case IsDecimal(dt):
		return dt
	case IsInteger(dt):
		if l, ok := e.(*planner.Literal); ok {
			return MinimalDecimal(l).DataType
		}
		return IntegerDecimal(dt)
	}
	return catalog.Decimal(defaultPrecision, DefaultScale)
}
