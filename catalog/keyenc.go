package catalog

import (
	"bytes"
	"encoding/binary"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// The key encoding turns a tuple of values into bytes whose memcmp order is
// the SQL order of the tuples: ascending, nulls last, strings by byte. Every
// value starts with a tag, so a null compares above all others, and is self-delimiting,
// so a prefix of the columns encodes to a prefix of the bytes.
//
// Values that compare equal across the sizes of a type family encode equally
// (smallint, integer and bigint; real and double precision), so equal keys of
// different widths hash to the same bucket.
//
//	integers, date, time, timestamps, decimal(p<=18)  8 bytes, sign flipped, big endian
//	real, double precision                             8 bytes, IEEE total order, -0 = 0, NaN highest
//	boolean                                            1 byte
//	decimal(p>18), interval                            16 bytes, sign flipped, big endian
//	numeric                                            as decimal(38,19), and a tail if that is inexact: see numeric.KeyTail
//	uuid                                               as is
//	text, bytea                                        00 escaped as 00 FF, then 00 01
//	lists                                              tagged elements, then 00
//	structs                                            tagged fields
const (
	keyListEnd byte = 0x00
	keyValue   byte = 0x01
	keyNull    byte = 0x02

	keyEscape     byte = 0xff // after 00: a literal zero byte
	keyTerminator byte = 0x01 // after 00: the end of a string
)

const signBit = 1 << 63

// AppendKey appends the key of one row over the given columns, in order. The
// vectors hold physical types; constant and dictionary layouts are fine.
func AppendKey(dst []byte, cols []*columnar.Vector, row int) []byte {
	for _, v := range cols {
		dst = appendKeyColumn(dst, v, row)
	}
	return dst
}

func appendKeyColumn(dst []byte, v *columnar.Vector, row int) []byte {
	if v.Type.ID() == arrow.NULL || v.IsNull(row) {
		return append(dst, keyNull)
	}
	dst = append(dst, keyValue)
	i := row
	if v.Const {
		i = 0
	}
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bool:
		return append(dst, v.Data[i])
	case coltype.Int16:
		return appendKeyInt(dst, int64(columnar.Values[int16](v)[i]))
	case coltype.Int32:
		return appendKeyInt(dst, int64(columnar.Values[int32](v)[i]))
	case coltype.Int64:
		return appendKeyInt(dst, columnar.Values[int64](v)[i])
	case coltype.Float32:
		return appendKeyFloat(dst, float64(columnar.Values[float32](v)[i]))
	case coltype.Float64:
		return appendKeyFloat(dst, columnar.Values[float64](v)[i])
	case coltype.Int128:
		d := columnar.Values[decimal128.Num](v)[i]
		return appendKeyInt128(dst, d.HighBits(), d.LowBits())
	case coltype.Interval:
		return appendKeyInterval(dst, columnar.Values[arrow.MonthDayNanoInterval](v)[i])
	case coltype.FixedBytes:
		w := columnar.Width(v.Type)
		return append(dst, v.Data[i*w:(i+1)*w]...)
	case coltype.List:
		for at := v.Offsets[i]; at < v.Offsets[i+1]; at++ {
			dst = appendKeyColumn(dst, v.Children[0], int(at))
		}
		return append(dst, keyListEnd)
	case coltype.Struct:
		for _, c := range v.Children {
			dst = appendKeyColumn(dst, c, i)
		}
		return dst
	default:
		if coltype.IsNumeric(v.Type) {
			return numeric.Decode(v.BytesAt(row)).AppendKey(dst)
		}
		if v.Type == JSONB {
			return jsondoc.AppendKey(dst, v.BytesAt(row))
		}
		return appendKeyBytes(dst, v.BytesAt(row))
	}
}

func appendKeyInt(dst []byte, x int64) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(x)^signBit)
}

func appendKeyFloat(dst []byte, f float64) []byte {
	return binary.BigEndian.AppendUint64(dst, floatKey(f))
}

// floatKey maps floats to integers of the same order.
func floatKey(f float64) uint64 { return uint64(coltype.FloatKey(f)) ^ signBit }

func appendKeyInt128(dst []byte, hi int64, lo uint64) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(hi)^signBit)
	return binary.BigEndian.AppendUint64(dst, lo)
}

// appendKeyInterval orders intervals by their length with months of 30 days
// and days of 24 hours, as comparison does.
func appendKeyInterval(dst []byte, iv arrow.MonthDayNanoInterval) []byte {
	hi, lo := coltype.IntervalKey(iv)
	return appendKeyInt128(dst, hi, lo)
}

func appendKeyBytes(dst, b []byte) []byte {
	for {
		i := bytes.IndexByte(b, 0)
		if i < 0 {
			break
		}
		dst = append(dst, b[:i]...)
		dst = append(dst, 0, keyEscape)
		b = b[i+1:]
	}
	dst = append(dst, b...)
	return append(dst, 0, keyTerminator)
}

// AppendKeyValue appends the key of one value of a type; it equals what
// AppendKey gives for that value in a column. Values are spelled as in plan
// literals: nil for NULL; bool; int64 for integers, dates, times, timestamps
// and unscaled short decimals; float64; decimal128.Num for unscaled decimals;
// string or []byte for text, bytea, uuid and an encoded numeric; arrow.MonthDayNanoInterval.
func AppendKeyValue(dst []byte, dt arrow.DataType, value any) ([]byte, error) {
	if value == nil {
		return append(dst, keyNull), nil
	}
	dst = append(dst, keyValue)
	dt = PhysicalType(dt)
	switch x := value.(type) {
	case bool:
		if dt.ID() == arrow.BOOL {
			if x {
				return append(dst, 1), nil
			}
			return append(dst, 0), nil
		}
	case int64:
		switch coltype.LayoutOf(dt) {
		case coltype.Int16, coltype.Int32, coltype.Int64:
			return appendKeyInt(dst, x), nil
		case coltype.Int128:
			return appendKeyInt128(dst, x>>63, uint64(x)), nil
		}
	case float64:
		if dt.ID() == arrow.FLOAT32 || dt.ID() == arrow.FLOAT64 {
			return appendKeyFloat(dst, x), nil
		}
	case decimal128.Num:
		switch dt.ID() {
		case arrow.DECIMAL128:
			return appendKeyInt128(dst, x.HighBits(), x.LowBits()), nil
		case arrow.DECIMAL64:
			if x.HighBits() == int64(x.LowBits())>>63 {
				return appendKeyInt(dst, int64(x.LowBits())), nil
			}
			return nil, sqlstate.New(sqlstate.NumericOutOfRange, "value out of range for type %s", TypeName(dt))
		}
	case arrow.MonthDayNanoInterval:
		if dt.ID() == arrow.INTERVAL_MONTH_DAY_NANO {
			return appendKeyInterval(dst, x), nil
		}
	case string:
		return appendKeyRaw(dst, dt, []byte(x))
	case []byte:
		return appendKeyRaw(dst, dt, x)
	}
	return nil, sqlstate.New(sqlstate.DatatypeMismatch, "a %T cannot be a key value of type %s", value, TypeName(dt))
}

func appendKeyRaw(dst []byte, dt arrow.DataType, b []byte) ([]byte, error) {
	switch coltype.LayoutOf(dt) {
	case coltype.Bytes:
		if coltype.IsNumeric(dt) {
			return numeric.Decode(b).AppendKey(dst), nil
		}
		if dt == JSONB {
			return jsondoc.AppendKey(dst, b), nil
		}
		return appendKeyBytes(dst, b), nil
	case coltype.FixedBytes:
		if len(b) == columnar.Width(dt) {
			return append(dst, b...), nil
		}
	}
	return nil, sqlstate.New(sqlstate.DatatypeMismatch, "%d bytes cannot be a key value of type %s", len(b), TypeName(dt))
}

// KeyableType reports whether the key encoding covers a type.
func KeyableType(dt arrow.DataType) bool {
	switch t := dt.(type) {
	case *arrow.ListType:
		return KeyableType(t.Elem())
	case *arrow.StructType:
		for _, f := range t.Fields() {
			if !KeyableType(f.Type) {
				return false
			}
		}
		return true
	}
	switch dt.ID() {
	case arrow.STRING, arrow.BINARY, arrow.NULL:
		return true
	}
	return columnar.Width(dt) > 0 || coltype.IsJSON(dt) || coltype.IsEnum(dt) || coltype.IsNumeric(dt) || coltype.IsPacked(dt)
}
