package pgcodec

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// PostgreSQL counts from the year 2000.
const (
	epochDays   = 10957
	epochMicros = epochDays * calendar.MicrosPerDay
)

const jsonbVersion = 1

var order = binary.BigEndian

// binaryEncoder returns the binary format of a type, or nil for the null type.
func binaryEncoder(dt arrow.DataType, oid uint32, style Style) encoder {
	switch t := catalog.PublicType(dt).(type) {
	case *arrow.NullType:
		return nil
	case *arrow.BooleanType:
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			return append(dst, kernel.At[byte](v, i)), nil
		}
	case *arrow.Int16Type:
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			return order.AppendUint16(dst, kernel.At[uint16](v, i)), nil
		}
	case *arrow.Int32Type, *arrow.Float32Type:
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			return order.AppendUint32(dst, kernel.At[uint32](v, i)), nil
		}
	case *arrow.Int64Type, *arrow.Float64Type, *arrow.Time64Type:
		if isUnsigned(oid, t) {
			return unsignedBinary
		}
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			return order.AppendUint64(dst, kernel.At[uint64](v, i)), nil
		}
	case *arrow.Decimal128Type:
		scale, trim := int(t.Scale), style.trims(t)
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			return appendNumeric(dst, kernel.WideAt(v, i), scale, trim), nil
		}
	case *coltype.NumericType:
		return numericBinary
	case *arrow.Date32Type:
		return dateBinary
	case *arrow.TimestampType:
		return timestampBinary(t)
	case *arrow.MonthDayNanoIntervalType:
		return intervalBinary
	case *arrow.FixedSizeBinaryType:
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			u := kernel.At[[16]byte](v, i)
			return append(dst, u[:]...), nil
		}
	case *coltype.EnumType:
		return textEncoder(t, oid, style)
	case *arrow.ListType:
		return arrayBinary(t, oid, style)
	case *arrow.StructType:
		return recordBinary(t, style)
	}
	return bytesBinary(dt, oid)
}

// bytesBinary is binaryEncoder for text, bytea and JSON.
func bytesBinary(dt arrow.DataType, oid uint32) encoder {
	switch {
	case oid == jsonbOID:
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			return append(append(dst, jsonbVersion), v.BytesAt(i)...), nil
		}
	case oid == inetOID, oid == cidrOID:
		return networkBinary(oid)
	case oid == timeTZOID:
		return timeTZBinary()
	case oid == charOID:
		return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
			if text := v.BytesAt(i); len(text) > 0 {
				return append(dst, text[0]), nil
			}
			return append(dst, 0), nil
		}
	case dt.ID() == arrow.STRING && oid != jsonOID && !isCharacters(oid):
		return func([]byte, *columnar.Vector, int) ([]byte, error) {
			return nil, sqlstate.New(sqlstate.UndefinedFunction, "no binary output function available for the type with OID %d", oid).
				WithHint("Ask for the text format, or cast the value to text or to oid.")
		}
	}
	return rawBytes
}

func unsignedBinary(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
	x := kernel.At[int64](v, i)
	if x < 0 || x > math.MaxUint32 {
		return nil, sqlstate.New(sqlstate.NumericOutOfRange, "%d is out of range for type oid", x)
	}
	return order.AppendUint32(dst, uint32(x)), nil
}

// noBinaryTime is the error for a date, a timestamp or an interval that has no binary format.
func noBinaryTime(v *columnar.Vector, i int, why, hint string) error {
	text, _ := casts.FormatValue(nil, v, i)
	return sqlstate.New(sqlstate.DatetimeOverflow, "%s %s PostgreSQL's binary format", text, why).WithHint("%s", hint)
}

func dateBinary(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
	days := kernel.At[int32](v, i)
	switch {
	case days == coltype.InfiniteDate:
	case days == -coltype.InfiniteDate:
		days = math.MinInt32
	case days <= math.MinInt32+epochDays:
		return nil, noBinaryTime(v, i, "is out of range for", "Cast the value to text.")
	default:
		days -= epochDays
	}
	return order.AppendUint32(dst, uint32(days)), nil
}

func timestampBinary(t *arrow.TimestampType) encoder {
	per := calendar.UnitsPerSecond(t)
	return func(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
		x := kernel.At[int64](v, i)
		switch {
		case calendar.IsInfinite(x, per):
			if x < 0 {
				x = math.MinInt64
			}
		case per == 1e9 && x%1000 != 0:
			return nil, noBinaryTime(v, i, "has more fractional digits than", "Cast the value to text, or round it by a cast to timestamp(6) or timestamptz(6).")
		case per == 1e9:
			x = x/1000 - epochMicros
		default:
			var ok bool
			x, ok = i128.Mul64(x, 1e6/per).Sub(i128.From64(epochMicros)).Int64()
			if !ok || x == math.MinInt64 || x == math.MaxInt64 {
				return nil, noBinaryTime(v, i, "is out of range for", "Cast the value to text.")
			}
		}
		return order.AppendUint64(dst, uint64(x)), nil
	}
}

func intervalBinary(dst []byte, v *columnar.Vector, i int) ([]byte, error) {
	iv := kernel.At[arrow.MonthDayNanoInterval](v, i)
	micros := iv.Nanoseconds / 1000
	if calendar.IntervalSign(iv) != 0 {
		micros = iv.Nanoseconds
	} else if iv.Nanoseconds%1000 != 0 {
		return nil, noBinaryTime(v, i, "has more fractional digits than", "Cast the value to text, or round it by a cast to interval(6).")
	}
	dst = order.AppendUint64(dst, uint64(micros))
	return order.AppendUint32(order.AppendUint32(dst, uint32(iv.Days)), uint32(iv.Months)), nil
}

var errRagged = sqlstate.New(sqlstate.ArraySubscript, "PostgreSQL's binary format has no array whose inner arrays are NULL, are empty or differ in length").
	WithHint("Select the value as to_json(value), or ask for the text format.")

func arrayBinary(t *arrow.ListType, oid uint32, style Style) encoder {
	leaf, dims := coltype.Leaf(t)
	element, lowerBound := elementOID(oid, t), uint32(1)
	encode := binaryEncoder(leaf, element, style)
	if oid == int2vectorOID || oid == oidvectorOID {
		lowerBound = 0
	}
	return func(dst []byte, v *columnar.Vector, i int) (_ []byte, err error) {
		start := len(dst)
		dst = order.AppendUint32(order.AppendUint64(dst, 0), element) // The dimensions and the flag for NULLs follow later.
		if from, to := v.Elements(i); from == to && lowerBound == 1 {
			return dst, nil
		}
		if dims > arrayfn.MaxDimensions {
			return nil, tooManyDimensions(dims)
		}
		// The lists of a level that are not NULL are adjacent, and so are their elements.
		from, to := i, i+1
		for range dims {
			first, end := v.Elements(from)
			length := end - first
			for at := from; at < to; at++ {
				begin, next := v.Elements(at)
				if next-begin != length || length == 0 && dims > 1 {
					return nil, errRagged
				}
				end = next
			}
			dst = order.AppendUint32(order.AppendUint32(dst, uint32(length)), lowerBound)
			v, from, to = v.Children[0], first, end
		}
		order.PutUint32(dst[start:], uint32(dims))
		for at := from; at < to; at++ {
			if isNull(encode, v, at) {
				dst[start+7] = 1
			}
			if dst, err = appendSized(dst, encode, v, at); err != nil {
				return nil, err
			}
		}
		return dst, nil
	}
}

func tooManyDimensions(dims int) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "number of array dimensions (%d) exceeds the maximum allowed (%d)", dims, arrayfn.MaxDimensions)
}

func recordBinary(t *arrow.StructType, style Style) encoder {
	var oids []uint32
	var fields []encoder
	for _, f := range t.Fields() {
		oids, fields = append(oids, TypeOf(f).OID), append(fields, binaryEncoder(f.Type, TypeOf(f).OID, style))
	}
	return func(dst []byte, v *columnar.Vector, i int) (_ []byte, err error) {
		dst, i = order.AppendUint32(dst, uint32(len(fields))), i&kernel.RowMask(v)
		for k, encode := range fields {
			if dst, err = appendSized(order.AppendUint32(dst, oids[k]), encode, v.Children[k], i); err != nil {
				return nil, err
			}
		}
		return dst, nil
	}
}
