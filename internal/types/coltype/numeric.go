package coltype

import (
	"fmt"
	"reflect"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/internal/types/numeric"
)

// NumericType is PostgreSQL's numeric, whose values have their own scales. It has the layout Bytes, with the encoding of
// package numeric, and is compared by value. Arrow streams between nodes carry it as binary. Clients never get those bytes.
type NumericType struct {
	arrow.ExtensionBase
	// Precision and Scale are those of a declaration that no 128-bit decimal can hold. A cast to the type applies them.
	// Precision is 0 for plain NUMERIC.
	Precision, Scale int
	// Fixed is the decimal or float type that the values have for Flight clients, in files, and as operands under Skein's
	// rules. It does not affect the values, nor the equality of types.
	Fixed arrow.DataType
}

// Numeric is plain NUMERIC. Test for it with IsNumeric, and not with ==.
var Numeric arrow.DataType = NumericOf(0, 0)

// NumericOf returns NUMERIC(precision, scale), or plain NUMERIC for the precision 0.
func NumericOf(precision, scale int) *NumericType {
	const digits = 38
	places := numeric.KeyScale
	if precision > 0 {
		places = min(max(scale, 0), max(places, digits-max(precision-scale, 0)))
	}
	fixed := &arrow.Decimal128Type{Precision: digits, Scale: int32(places)}
	return &NumericType{arrow.ExtensionBase{Storage: arrow.BinaryTypes.Binary}, precision, scale, fixed}
}

// WithFixed returns t with another Fixed type.
func (t *NumericType) WithFixed(fixed arrow.DataType) *NumericType {
	out := *t
	out.Fixed = fixed
	return &out
}

// String returns the SQL name.
func (t *NumericType) String() string {
	if t.Precision == 0 {
		return "numeric"
	}
	return fmt.Sprintf("numeric(%d,%d)", t.Precision, t.Scale)
}

// Fingerprint implements arrow.DataType.
func (t *NumericType) Fingerprint() string { return "skein." + t.String() }

// ExtensionName implements arrow.ExtensionType.
func (t *NumericType) ExtensionName() string { return "skein.numeric" }

// ExtensionEquals implements arrow.ExtensionType.
func (t *NumericType) ExtensionEquals(other arrow.ExtensionType) bool {
	o, ok := other.(*NumericType)
	return ok && o.Precision == t.Precision && o.Scale == t.Scale
}

// ArrayType implements arrow.ExtensionType.
func (t *NumericType) ArrayType() reflect.Type {
	return reflect.TypeFor[struct{ array.ExtensionArrayBase }]()
}

// Serialize implements arrow.ExtensionType. No Arrow stream has the type.
func (t *NumericType) Serialize() string { return "" }

// Deserialize implements arrow.ExtensionType.
func (t *NumericType) Deserialize(arrow.DataType, string) (arrow.ExtensionType, error) { return t, nil }

// IsNumeric reports whether dt is a NumericType.
func IsNumeric(dt arrow.DataType) bool {
	_, ok := dt.(*NumericType)
	return ok
}

// HasNumeric reports whether dt is a NumericType or contains one.
func HasNumeric(dt arrow.DataType) bool { return contains(dt, IsNumeric) }

// MapNumerics returns dt with each NumericType in it replaced.
func MapNumerics(dt arrow.DataType, replace func(*NumericType) arrow.DataType) arrow.DataType {
	if t, ok := dt.(*NumericType); ok {
		return replace(t)
	}
	if !HasNumeric(dt) {
		return dt
	}
	return MapParts(dt, func(_ int, part arrow.DataType) arrow.DataType { return MapNumerics(part, replace) })
}

// FixedType returns dt with its Fixed type in place of each NumericType.
func FixedType(dt arrow.DataType) arrow.DataType {
	return MapNumerics(dt, func(t *NumericType) arrow.DataType { return t.Fixed })
}
