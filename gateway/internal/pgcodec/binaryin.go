package pgcodec

import (
	"bytes"
	"math"
	"unicode/utf8"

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

// decoder appends a value that is not NULL. After an error the builder is unusable.
type decoder func(b *columnar.Builder, p []byte) error

// decodedType returns the type that binaryDecoder builds. Decimals, numerics, JSON, packed types and enums are text, which a
// parser converts.
func decodedType(dt arrow.DataType) arrow.DataType {
	switch {
	case coltype.IsNested(dt):
		return coltype.MapParts(dt, func(_ int, part arrow.DataType) arrow.DataType { return decodedType(part) })
	case arrow.IsDecimal(dt.ID()), dt.ID() == arrow.EXTENSION, dt.ID() == arrow.NULL:
		return catalog.Text
	}
	return dt
}

func invalidBinary(typeName string) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidBinary, "incorrect binary data format for type %s", typeName)
}

// checkText refuses what PostgreSQL refuses in any text: invalid UTF-8 and NUL.
func checkText(p []byte) error {
	if utf8.Valid(p) && bytes.IndexByte(p, 0) < 0 {
		return nil
	}
	for {
		r, size := utf8.DecodeRune(p)
		if r == 0 || r == utf8.RuneError && size == 1 {
			return sqlstate.New(sqlstate.InvalidByteSequence, `invalid byte sequence for encoding "UTF8": 0x%02x`, p[0])
		}
		p = p[size:]
	}
}

func decodeText(b *columnar.Builder, p []byte) error {
	if err := checkText(p); err != nil {
		return err
	}
	return b.AppendBytes(p)
}

// fixed returns the decoder of a format that has a fixed size.
func fixed[T any](dt arrow.DataType, size int, read func(p []byte) (T, error)) decoder {
	return func(b *columnar.Builder, p []byte) error {
		if len(p) != size {
			return invalidBinary(catalog.TypeName(dt)).WithDetail("The value has %d bytes instead of %d.", len(p), size)
		}
		x, err := read(p)
		columnar.AppendFixed(b, x)
		return err
	}
}

// binaryDecoder returns the decoder of a public type that is sent as oid. It builds decodedType(dt).
func binaryDecoder(dt arrow.DataType, oid uint32) decoder {
	switch t := dt.(type) {
	case *arrow.BooleanType:
		return fixed(t, 1, func(p []byte) (byte, error) { return kernel.BoolToByte(p[0] != 0), nil })
	case *arrow.Int16Type:
		return fixed(t, 2, func(p []byte) (uint16, error) { return order.Uint16(p), nil })
	case *arrow.Int32Type, *arrow.Float32Type:
		return fixed(t, 4, func(p []byte) (uint32, error) { return order.Uint32(p), nil })
	case *arrow.Int64Type, *arrow.Float64Type:
		if isUnsigned(oid, t) {
			return fixed(t, 4, func(p []byte) (int64, error) { return int64(order.Uint32(p)), nil })
		}
		return fixed(t, 8, func(p []byte) (uint64, error) { return order.Uint64(p), nil })
	case *arrow.Decimal128Type:
		return numericDecoder(decimalPadding)
	case *coltype.NumericType: // The scale needs all zeros.
		return numericDecoder(math.MaxInt)
	case *arrow.Date32Type:
		return fixed(t, 4, readDate)
	case *arrow.Time64Type:
		return fixed(t, 8, readTime)
	case *arrow.TimestampType:
		per := calendar.UnitsPerSecond(t)
		return fixed(t, 8, func(p []byte) (int64, error) { return readTimestamp(p, per) })
	case *arrow.MonthDayNanoIntervalType:
		return fixed(t, 16, readInterval)
	case *arrow.FixedSizeBinaryType:
		return fixed(t, 16, func(p []byte) ([16]byte, error) { return [16]byte(p), nil })
	case *coltype.PackedType:
		if dt == coltype.TimeTZ {
			return timeTZDecoder()
		}
		return networkDecoder(t)
	case *arrow.BinaryType:
		return (*columnar.Builder).AppendBytes
	case *arrow.ListType:
		return arrayDecoder(t, oid)
	case *arrow.StructType:
		return recordDecoder(t)
	}
	switch {
	case dt == catalog.JSONB:
		return func(b *columnar.Builder, p []byte) error {
			if len(p) == 0 || p[0] != jsonbVersion {
				return invalidBinary("jsonb").WithDetail("The first byte must be the version %d.", jsonbVersion)
			}
			return decodeText(b, p[1:])
		}
	case oid == charOID:
		return func(b *columnar.Builder, p []byte) error {
			if len(p) != 1 {
				return invalidBinary(`"char"`)
			}
			return decodeText(b, bytes.TrimSuffix(p, []byte{0}))
		}
	}
	return decodeText
}

func readDate(p []byte) (int32, error) {
	days := int32(order.Uint32(p))
	if days == math.MaxInt32 || days == math.MinInt32 {
		return calendar.InfiniteDate(int64(days)), nil
	}
	return calendar.ToDate(int64(days) + epochDays)
}

func readTime(p []byte) (int64, error) {
	micros := order.Uint64(p)
	if micros > calendar.MicrosPerDay {
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "time out of range")
	}
	return int64(micros), nil
}

func readTimestamp(p []byte, per int64) (int64, error) {
	x := int64(order.Uint64(p))
	if x == math.MaxInt64 || x == math.MinInt64 {
		return calendar.InfiniteTimestamp(x, per)
	}
	micros, err := calendar.ToTimestamp(i128.From64(x).Add(i128.From64(epochMicros)), 1e6)
	if err != nil || per <= 1e6 {
		return casts.RescaleUnits(micros, 1e6, per), err
	}
	return calendar.ToTimestamp(i128.Mul64(micros, per/1e6), per)
}

func readInterval(p []byte) (arrow.MonthDayNanoInterval, error) {
	micros := int64(order.Uint64(p))
	iv := arrow.MonthDayNanoInterval{Nanoseconds: micros, Days: int32(order.Uint32(p[8:])), Months: int32(order.Uint32(p[12:]))}
	if sign := calendar.IntervalSign(iv); sign != 0 {
		return calendar.InfiniteInterval(sign), nil
	}
	var ok bool
	iv.Nanoseconds, ok = i128.Mul64(micros, 1000).Int64()
	if !ok {
		return arrow.MonthDayNanoInterval{}, calendar.IntervalRangeError()
	}
	return iv, nil
}

// decodeSized decodes the value at the start of p, which follows its length, and returns the rest.
func decodeSized(b *columnar.Builder, decode decoder, p []byte, within string) ([]byte, error) {
	if len(p) < 4 {
		return nil, invalidBinary(within)
	}
	switch size := int(int32(order.Uint32(p))); {
	case size == -1:
		b.AppendNull()
		return p[4:], nil
	case size < 0 || size > len(p)-4:
		return nil, invalidBinary(within)
	default:
		return p[4+size:], decode(b, p[4:4+size])
	}
}

// checkPartType refuses an element or a field of another type than expected.
func checkPartType(sent, expected uint32) error {
	if sent == expected || isCharacters(sent) && isCharacters(expected) {
		return nil
	}
	return sqlstate.New(sqlstate.DatatypeMismatch, "binary data has the type with OID %d instead of the expected %d", sent, expected)
}

// binaryDimensions returns the number of dimensions that an array claims, or 0.
func binaryDimensions(p []byte) int {
	if len(p) < 4 {
		return 0
	}
	return max(int(int32(order.Uint32(p))), 0)
}

func arrayDecoder(t *arrow.ListType, oid uint32) decoder {
	leaf, dims := coltype.Leaf(t)
	element := elementOID(oid, t)
	decode := binaryDecoder(leaf, element)
	var list func(b *columnar.Builder, bounds, p []byte) ([]byte, error)
	list = func(b *columnar.Builder, bounds, p []byte) (_ []byte, err error) {
		for n := order.Uint32(bounds); n > 0 && err == nil; n-- {
			if len(bounds) > 8 {
				p, err = list(b.Child(0), bounds[8:], p)
			} else {
				p, err = decodeSized(b.Child(0), decode, p, "array")
			}
		}
		b.EndValue()
		return p, err
	}
	return func(b *columnar.Builder, p []byte) (err error) {
		sent := binaryDimensions(p)
		switch {
		case sent > arrayfn.MaxDimensions:
			return tooManyDimensions(sent)
		case len(p) < 12+8*sent || int32(order.Uint32(p)) < 0 || order.Uint32(p[4:]) > 1:
			return invalidBinary("array")
		}
		if err := checkPartType(order.Uint32(p[8:]), element); err != nil {
			return err
		}
		bounds, rest, empty := p[12:12+8*sent], p[12+8*sent:], sent == 0
		for at := 0; at < len(bounds); at += 8 {
			if order.Uint32(bounds[at:]) == 0 {
				empty = true
			} else if order.Uint32(bounds[at+4:]) != 1 && oid != int2vectorOID && oid != oidvectorOID {
				return sqlstate.New(sqlstate.FeatureNotSupported, "an array whose lower bound is not 1 is not supported")
			}
		}
		switch {
		case empty:
			b.EndValue()
		case sent != dims:
			return sqlstate.New(sqlstate.FeatureNotSupported, "an array of %d dimensions is not supported as a value of type %s", sent, catalog.TypeName(t)).
				WithHint("Write one [] in the type for each dimension, as in integer[][].")
		default:
			rest, err = list(b, bounds, rest)
		}
		if err == nil && len(rest) > 0 {
			return invalidBinary("array")
		}
		return err
	}
}

func recordDecoder(t *arrow.StructType) decoder {
	var oids []uint32
	var fields []decoder
	for _, f := range t.Fields() {
		oids, fields = append(oids, TypeOf(f).OID), append(fields, binaryDecoder(f.Type, TypeOf(f).OID))
	}
	return func(b *columnar.Builder, p []byte) (err error) {
		if len(p) < 4 {
			return invalidBinary("record")
		}
		if n := order.Uint32(p); int(n) != len(fields) {
			return sqlstate.New(sqlstate.DatatypeMismatch, "wrong number of columns: %d, expected %d", n, len(fields))
		}
		p = p[4:]
		for k, decode := range fields {
			if len(p) < 8 {
				return invalidBinary("record")
			}
			if err := checkPartType(order.Uint32(p), oids[k]); err != nil && int32(order.Uint32(p[4:])) != -1 {
				return err
			}
			if p, err = decodeSized(b.Child(k), decode, p[4:], "record"); err != nil {
				return err
			}
		}
		if len(p) > 0 {
			return invalidBinary("record")
		}
		b.EndValue()
		return nil
	}
}
