package sqltype

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/base/netaddr"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner"
)

// ParseNumber parses a numeric constant. The result is an integer if it fits BIGINT, and
// otherwise the narrowest DECIMAL. A constant with an exponent becomes DOUBLE if no
// DECIMAL holds it.
func ParseNumber(text string) (*planner.Literal, bool) {
	plain := strings.ReplaceAll(text, "_", "")
	if i, err := strconv.ParseInt(text, 0, 64); err == nil && !leadingZero(plain) {
		return integerLiteral(i), true
	}
	if i, err := strconv.ParseInt(plain, 10, 64); err == nil {
		return integerLiteral(i), true
	}
	mantissa, exponent, scientific := strings.Cut(strings.ToLower(plain), "e")
	shift := 0
	if scientific {
		var err error
		if shift, err = strconv.Atoi(exponent); err != nil {
			shift = math.MaxInt32
		}
	}
	if l, ok := decimalLiteral(mantissa, shift); ok {
		return l, true
	}
	if scientific {
		f, err := strconv.ParseFloat(plain, 64)
		return &planner.Literal{Value: f, DataType: catalog.Double}, err == nil
	}
	return nil, false
}

// leadingZero reports a decimal constant such as 017, which Go would read as
// octal.
func leadingZero(text string) bool {
	text = strings.TrimPrefix(text, "-")
	return len(text) > 1 && text[0] == '0' && text[1] >= '0' && text[1] <= '9'
}

func integerLiteral(i int64) *planner.Literal {
	dt := catalog.BigInt
	if i == int64(int32(i)) {
		dt = catalog.Integer
	}
	return &planner.Literal{Value: i, DataType: dt}
}

// decimalLiteral is the DECIMAL of the digits written, times 10^shift.
func decimalLiteral(mantissa string, shift int) (*planner.Literal, bool) {
	negative := strings.HasPrefix(mantissa, "-")
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(mantissa, "-"), ".")
	digits := strings.TrimLeft(whole+fraction, "0")
	scale := len(fraction) - shift
	if scale < 0 && digits != "" {
		if -scale > catalog.MaxDecimalPrecision {
			return nil, false
		}
		digits += strings.Repeat("0", -scale)
	}
	scale = max(scale, 0)
	precision := max(len(digits), scale, 1)
	if precision > catalog.MaxDecimalPrecision {
		return nil, false
	}
	if digits == "" {
		digits = "0"
	}
	if negative {
		digits = "-" + digits
	}
	num, err := decimal128.FromString(digits, catalog.MaxDecimalPrecision, 0)
	if err != nil {
		return nil, false
	}
	return &planner.Literal{Value: num, DataType: catalog.Decimal(precision, scale)}, true
}

// MinimalDecimal converts an integer literal to the narrowest DECIMAL that holds it.
func MinimalDecimal(l *planner.Literal) *planner.Literal {
	i, ok := l.Value.(int64)
	if !ok {
		return &planner.Literal{DataType: catalog.Decimal(1, 0)}
	}
	digits := len(strings.TrimPrefix(strconv.FormatInt(i, 10), "-"))
	return &planner.Literal{Value: decimal128.FromI64(i), DataType: catalog.Decimal(digits, 0)}
}

// ConvertExact converts a literal to another type. It reports false if the value could
// change.
func ConvertExact(l *planner.Literal, dt arrow.DataType) (*planner.Literal, bool) {
	if arrow.TypeEqual(l.DataType, dt) {
		return l, true
	}
	if l.Value == nil {
		return &planner.Literal{DataType: dt}, true
	}
	switch v := l.Value.(type) {
	case int64:
		if IsInteger(l.DataType) {
			return exactlyInteger(v, dt)
		}
		if from, ok := l.DataType.(*arrow.TimestampType); ok && from.TimeZone == "" && dt.ID() == arrow.DATE32 {
			day := int64(86400) * unitsPerSecond(from.Unit)
			return &planner.Literal{Value: v / day, DataType: dt}, v%day == 0
		}
	case []byte:
		if coltype.IsNetwork(l.DataType) && coltype.IsNetwork(dt) {
			address := netaddr.Decode(v)
			return &planner.Literal{Value: v, DataType: dt}, address == address.Network()
		}
		if coltype.IsNumeric(l.DataType) {
			return exactlyFromNumeric(numeric.Decode(v), dt)
		}
	case decimal128.Num:
		return exactlyDecimal(v, l.DataType.(*arrow.Decimal128Type), dt)
	}
	return nil, false
}

func exactlyInteger(v int64, dt arrow.DataType) (*planner.Literal, bool) {
	switch t := dt.(type) {
	case *arrow.Int16Type:
		return &planner.Literal{Value: v, DataType: dt}, v == int64(int16(v))
	case *arrow.Int32Type:
		return &planner.Literal{Value: v, DataType: dt}, v == int64(int32(v))
	case *arrow.Int64Type:
		return &planner.Literal{Value: v, DataType: dt}, true
	case *arrow.Float64Type:
		f := float64(v)
		return &planner.Literal{Value: f, DataType: dt}, math.Abs(f) <= 1<<53
	case *arrow.Decimal128Type, *coltype.NumericType:
		return exactlyDecimal(decimal128.FromI64(v), &arrow.Decimal128Type{Precision: 19}, t)
	}
	return nil, false
}

func exactlyDecimal(v decimal128.Num, from *arrow.Decimal128Type, dt arrow.DataType) (*planner.Literal, bool) {
	switch t := dt.(type) {
	case *arrow.Decimal128Type:
		if !v.FitsInPrecision(min(t.Precision-t.Scale+from.Scale, catalog.MaxDecimalPrecision)) {
			return nil, false // Rescale panics beyond 128 bits
		}
		moved, err := v.Rescale(from.Scale, t.Scale)
		return &planner.Literal{Value: moved, DataType: dt}, err == nil
	case *coltype.NumericType:
		return exactlyNumeric(numeric.FromInt128(i128.FromNum(v), int(from.Scale)), t)
	case *arrow.Int16Type, *arrow.Int32Type, *arrow.Int64Type:
		whole, err := v.Rescale(from.Scale, 0)
		if err != nil || !whole.FitsInPrecision(18) {
			return nil, false
		}
		return exactlyInteger(int64(whole.LowBits()), dt)
	}
	return nil, false
}

func unitsPerSecond(unit arrow.TimeUnit) int64 {
	switch unit {
	case arrow.Second:
		return 1
	case arrow.Millisecond:
		return 1e3
	case arrow.Microsecond:
		return 1e6
	}
	return 1e9
}

// ParseDecimal parses a string that is cast to NUMERIC as the narrowest DECIMAL that holds it. It reports false for a
// number with a plus sign or an exponent, if the default type of NUMERIC can hold that number.
func ParseDecimal(text string) (*planner.Literal, bool) {
	l, ok := ExactDecimal(text)
	if ok && strings.ContainsAny(text, "+eE") {
		dt := AsDecimal(l.DataType)
		ok = dt.Scale > DefaultScale || dt.Precision-dt.Scale > defaultPrecision-DefaultScale
	}
	return l, ok
}

// ExactDecimal parses a string as the narrowest DECIMAL that holds it.
func ExactDecimal(text string) (*planner.Literal, bool) {
	m := decimalText.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return nil, false
	}
	shift, _ := strconv.Atoi(m[2])
	return decimalLiteral(strings.TrimPrefix(m[1], "+"), shift)
}

var decimalText = regexp.MustCompile(`^([-+]?(?:\d+\.?\d*|\.\d+))(?:[eE]([-+]?\d{1,4}))?$`)

// FormatLiteral returns SQL text that has the value of l when cast to the type of l.
func FormatLiteral(l *planner.Literal) string {
	if f, ok := l.Value.(float64); ok && (math.IsNaN(f) || math.IsInf(f, 0) || f == 0 && math.Signbit(f)) {
		return sqllex.QuoteString(fmt.Sprint(f)) // no numeric constant has these values
	}
	leaf, dims := coltype.Leaf(l.DataType)
	if coltype.IsNumeric(leaf) && l.Value != nil {
		return formatNumeric(l)
	}
	labels := dims > 0 && coltype.IsEnum(leaf)
	if l.Value == nil || leaf.ID() != arrow.STRUCT && !labels {
		return l.String()
	}
	// String would write the type of an array of structs in a form that the grammar lacks.
	var items []string
	for _, part := range l.Parts() {
		items = append(items, FormatLiteral(part))
	}
	if labels { // Cast to text, because the enum type may be renamed after this SQL is stored.
		return "array[" + strings.Join(items, ", ") + "]::text" + strings.Repeat("[]", dims)
	}
	if l.DataType.ID() == arrow.STRUCT {
		return "row(" + strings.Join(items, ", ") + ")"
	}
	return "array[" + strings.Join(items, ", ") + "]::" + FormatStruct(l.DataType)
}

// FormatStruct spells a struct type, or an array of one, as a statement must.
func FormatStruct(dt arrow.DataType) string {
	leaf, dims := coltype.Leaf(dt)
	fields := strings.TrimSuffix(strings.TrimPrefix(catalog.TypeName(leaf), "struct<"), ">")
	return "struct(" + sqllex.QuoteString(fields) + ")" + strings.Repeat("[]", dims)
}
