package connect

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// The encodings of decimals in Debezium's JSON.
const (
	Base64Decimals = "base64"
	TextDecimals   = "text"
)

// Assumptions say how values are encoded if no schema does.
type Assumptions struct {
	Debezium  bool
	PerSecond int64  // the unit of a number in a column of times; 0 if it is unknown
	Decimals  string // Base64Decimals, TextDecimals, or "" if it is unknown
}

// For returns the type of the values for a column, or nil if they are not encoded.
func (a Assumptions) For(column arrow.DataType) *Type {
	t := &Type{SQL: column, perSecond: a.PerSecond}
	switch id := column.ID(); {
	case id == arrow.LIST:
		t.encoding, t.element = nested, a.For(column.(*arrow.ListType).Elem())
		if t.element == nil {
			return nil
		}
	case id == arrow.TIMESTAMP:
		t.encoding = timestamp
	case id == arrow.TIME64:
		t.encoding = clock
	case !a.Debezium:
		return nil
	case id == arrow.DATE32:
		t.encoding = days
	case id == arrow.INTERVAL_MONTH_DAY_NANO:
		t.encoding, t.perSecond = duration, 1e6
	case id == arrow.BINARY:
		t.encoding = binary
	case a.Decimals != TextDecimals && (arrow.IsDecimal(id) || coltype.IsNumeric(column)):
		t.encoding, t.scale = unsureDecimal, unknownScale
		if a.Decimals == Base64Decimals {
			t.encoding = decimal
		}
		if scale, ok := ScaleOf(column); ok {
			t.scale = scale
		}
	default:
		return nil
	}
	return t
}

// ScaleOf returns the scale of a type that has one.
func ScaleOf(dt arrow.DataType) (scale int, ok bool) {
	switch t := dt.(type) {
	case *coltype.NumericType:
		return t.Scale, t.Precision > 0
	case arrow.DecimalType:
		return int(t.GetScale()), true
	}
	return 0, false
}
