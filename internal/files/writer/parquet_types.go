package writer

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/schema"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// parquetType tells how a scalar SQL type is stored.
type parquetType struct {
	physical parquet.Type
	width    int // of a value in bytes; 0 for BYTE_ARRAY
	logical  schema.LogicalType
	// appendPlain appends an expanded vector without NULLs in the PLAIN encoding, except
	// that a boolean takes a byte.
	appendPlain func(dst []byte, v *columnar.Vector) ([]byte, error)
}

func parquetTypeOf(dt arrow.DataType) (parquetType, bool) {
	types, plain := parquet.Types, schema.NoLogicalType{}
	switch scalar.KindOf(dt) {
	case scalar.Unknown:
		return parquetType{types.Int32, 4, schema.NullLogicalType{}, appendAsIs}, true
	case scalar.Bool:
		return parquetType{types.Boolean, 1, plain, appendAsIs}, true
	case scalar.Int2:
		return parquetType{types.Int32, 4, schema.NewIntLogicalType(16, true), appendSmallInts}, true
	case scalar.Int4:
		return parquetType{types.Int32, 4, plain, appendAsIs}, true
	case scalar.Int8:
		return parquetType{types.Int64, 8, plain, appendAsIs}, true
	case scalar.Real:
		return parquetType{types.Float, 4, plain, appendAsIs}, true
	case scalar.Double:
		return parquetType{types.Double, 8, plain, appendAsIs}, true
	case scalar.Decimal:
		return decimalType(dt.(arrow.DecimalType)), true
	case scalar.Text:
		return parquetType{types.ByteArray, 0, schema.StringLogicalType{}, appendByteArrays}, true
	case scalar.JSON, scalar.JSONB:
		return parquetType{types.ByteArray, 0, schema.JSONLogicalType{}, appendByteArrays}, true
	case scalar.Bytea:
		return parquetType{types.ByteArray, 0, plain, appendByteArrays}, true
	case scalar.UUID:
		return parquetType{types.FixedLenByteArray, 16, schema.UUIDLogicalType{}, appendAsIs}, true
	case scalar.Date:
		return parquetType{types.Int32, 4, schema.DateLogicalType{}, appendAsIs}, true
	case scalar.Time:
		return parquetType{types.Int64, 8, schema.NewTimeLogicalType(false, schema.TimeUnitMicros), appendAsIs}, true
	case scalar.Timestamp, scalar.TimestampTZ:
		return timestampType(dt.(*arrow.TimestampType)), true
	case scalar.Interval:
		// Parquet's INTERVAL is unsigned and ends at milliseconds, and pyarrow reads it as bytes.
		return parquetType{types.ByteArray, 0, schema.StringLogicalType{}, appendTexts}, true
	}
	return parquetType{}, false
}

// decimalType stores a decimal in the narrowest type for its precision. A short decimal
// inside a list or struct may come in either of its widths.
func decimalType(dt arrow.DecimalType) parquetType {
	t := parquetType{parquet.Types.FixedLenByteArray, 16, schema.NewDecimalLogicalType(dt.GetPrecision(), dt.GetScale()), nil}
	if dt.GetPrecision() <= 9 {
		t.physical, t.width = parquet.Types.Int32, 4
	} else if dt.GetPrecision() <= catalog.ShortDecimalPrecision {
		t.physical, t.width = parquet.Types.Int64, 8
	}
	t.appendPlain = func(dst []byte, v *columnar.Vector) ([]byte, error) {
		if t.width == 8 && v.Type.ID() == arrow.DECIMAL64 {
			return appendAsIs(dst, v)
		}
		for i := range v.Len {
			switch x := kernel.WideAt(v, i); t.width {
			case 4:
				dst = binary.LittleEndian.AppendUint32(dst, uint32(x.Lo))
			case 8:
				dst = binary.LittleEndian.AppendUint64(dst, x.Lo)
			default:
				dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(x.Hi)), x.Lo)
			}
		}
		return dst, nil
	}
	return t
}

// timestampType keeps the unit, except that seconds become milliseconds.
func timestampType(dt *arrow.TimestampType) parquetType {
	unit, appendPlain := schema.TimeUnitMillis, appendAsIs
	switch dt.Unit {
	case arrow.Second:
		appendPlain = appendSeconds
	case arrow.Microsecond:
		unit = schema.TimeUnitMicros
	case arrow.Nanosecond:
		unit = schema.TimeUnitNanos
	}
	return parquetType{parquet.Types.Int64, 8, schema.NewTimestampLogicalType(dt.TimeZone != "", unit), appendPlain}
}

func appendAsIs(dst []byte, v *columnar.Vector) ([]byte, error) {
	return append(dst, v.Data[:v.Len*columnar.Width(v.Type)]...), nil
}

func appendSmallInts(dst []byte, v *columnar.Vector) ([]byte, error) {
	for _, x := range columnar.Values[int16](v)[:v.Len] {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(x))
	}
	return dst, nil
}

func appendSeconds(dst []byte, v *columnar.Vector) ([]byte, error) {
	for i, x := range columnar.Values[int64](v)[:v.Len] {
		if coltype.InfinitySign(v.Type, x) != 0 {
			dst = binary.LittleEndian.AppendUint64(dst, uint64(x))
			continue
		}
		if x > math.MaxInt64/1000 || x < math.MinInt64/1000 {
			return nil, sqlstate.New(sqlstate.DatetimeOverflow, "timestamp %s is out of range for Parquet", casts.Appender(v.Type)(nil, v, i)).
				WithHint("Cast the column to TEXT, or write Arrow.")
		}
		dst = binary.LittleEndian.AppendUint64(dst, uint64(x*1000))
	}
	return dst, nil
}

func appendByteArrays(dst []byte, v *columnar.Vector) ([]byte, error) {
	for i := range v.Len {
		value := v.Data[v.Offsets[i]:v.Offsets[i+1]]
		dst = append(binary.LittleEndian.AppendUint32(dst, uint32(len(value))), value...)
	}
	return dst, nil
}

func appendTexts(dst []byte, v *columnar.Vector) ([]byte, error) {
	v, err := toText(v)
	if err != nil {
		return nil, err
	}
	return appendByteArrays(dst, v)
}

// cut splits the first value from PLAIN data. The value has no length prefix.
func (t *parquetType) cut(plain []byte) (value, rest []byte) {
	if t.width > 0 {
		return plain[:t.width], plain[t.width:]
	}
	end := 4 + int(binary.LittleEndian.Uint32(plain))
	return plain[4:end], plain[end:]
}

// maxBoundBytes is the longest value in statistics. The footer stays in memory.
const maxBoundBytes = 256

// bounds returns copies of the least and the greatest value of PLAIN data, or nil.
func (t *parquetType) bounds(plain []byte) (low, high []byte) {
	if len(plain) == 0 {
		return nil, nil
	}
	switch t.physical {
	case parquet.Types.Int32:
		return numberBounds[int32](plain)
	case parquet.Types.Int64:
		return numberBounds[int64](plain)
	case parquet.Types.Float:
		return numberBounds[float32](plain)
	case parquet.Types.Double:
		return numberBounds[float64](plain)
	}
	compare := bytes.Compare
	if _, signed := t.logical.(schema.DecimalLogicalType); signed {
		compare = func(a, b []byte) int { return cmp.Or(cmp.Compare(int8(a[0]), int8(b[0])), bytes.Compare(a, b)) }
	}
	low, plain = t.cut(plain)
	for high = low; len(plain) > 0; {
		var value []byte
		if value, plain = t.cut(plain); compare(value, low) < 0 {
			low = value
		} else if compare(value, high) > 0 {
			high = value
		}
	}
	if max(len(low), len(high)) > maxBoundBytes {
		return nil, nil
	}
	return bytes.Clone(low), bytes.Clone(high)
}

// numberBounds gives no bounds if there is a NaN, because readers disagree on its order.
func numberBounds[T int32 | int64 | float32 | float64](plain []byte) (low, high []byte) {
	least, greatest := slices.Min(vec.BytesAs[T](plain)), slices.Max(vec.BytesAs[T](plain))
	if math.IsNaN(float64(least)) {
		return nil, nil
	}
	// The format wants -0 as the lower bound and +0 as the upper one.
	if least == 0 {
		least = T(math.Copysign(0, -1))
	}
	if greatest == 0 {
		greatest = 0
	}
	return columnar.Bytes([]T{least}), columnar.Bytes([]T{greatest})
}
