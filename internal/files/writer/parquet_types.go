package writer

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

// encoder writes levels and their values, which are an expanded vector without NULLs.
type encoder func(chunk file.ColumnChunkWriter, values *columnar.Vector, def, rep []int16) error

// parquetType tells how a scalar SQL type is stored.
type parquetType struct {
	physical parquet.Type
	length   int // of FIXED_LEN_BYTE_ARRAY
	logical  schema.LogicalType
	encode   encoder // for one column: it has a buffer
}

func parquetTypeOf(dt arrow.DataType) (parquetType, bool) {
	types, plain := parquet.Types, schema.NoLogicalType{}
	switch scalar.KindOf(dt) {
	case scalar.Unknown:
		return parquetType{types.Int32, -1, schema.NullLogicalType{}, writeAsIs[int32]}, true
	case scalar.Bool:
		return parquetType{types.Boolean, -1, plain, writeAsIs[bool]}, true
	case scalar.Int2:
		return parquetType{types.Int32, -1, schema.NewIntLogicalType(16, true), converting(func(v *columnar.Vector, i int) int32 {
			return int32(kernel.At[int16](v, i))
		})}, true
	case scalar.Int4:
		return parquetType{types.Int32, -1, plain, writeAsIs[int32]}, true
	case scalar.Int8:
		return parquetType{types.Int64, -1, plain, writeAsIs[int64]}, true
	case scalar.Real:
		return parquetType{types.Float, -1, plain, writeAsIs[float32]}, true
	case scalar.Double:
		return parquetType{types.Double, -1, plain, writeAsIs[float64]}, true
	case scalar.Decimal:
		return decimalType(dt.(arrow.DecimalType)), true
	case scalar.Text:
		return parquetType{types.ByteArray, -1, schema.StringLogicalType{}, converting(byteArray)}, true
	case scalar.JSON, scalar.JSONB:
		return parquetType{types.ByteArray, -1, schema.JSONLogicalType{}, converting(byteArray)}, true
	case scalar.Bytea:
		return parquetType{types.ByteArray, -1, plain, converting(byteArray)}, true
	case scalar.UUID:
		return parquetType{types.FixedLenByteArray, 16, schema.UUIDLogicalType{}, converting(sixteenBytes)}, true
	case scalar.Date:
		return parquetType{types.Int32, -1, schema.DateLogicalType{}, writeAsIs[int32]}, true
	case scalar.Time:
		return parquetType{types.Int64, -1, schema.NewTimeLogicalType(false, schema.TimeUnitMicros), writeAsIs[int64]}, true
	case scalar.Timestamp, scalar.TimestampTZ:
		return timestampType(dt.(*arrow.TimestampType)), true
	case scalar.Interval:
		// Parquet's INTERVAL is unsigned and ends at milliseconds, and pyarrow reads it as bytes.
		write := converting(byteArray)
		return parquetType{types.ByteArray, -1, schema.StringLogicalType{}, func(c file.ColumnChunkWriter, v *columnar.Vector, def, rep []int16) error {
			v, err := toText(v)
			if err != nil {
				return err
			}
			return write(c, v, def, rep)
		}}, true
	}
	return parquetType{}, false
}

// decimalType stores a decimal in the narrowest type for its precision. A short decimal
// inside a list or struct may come in either of its widths.
func decimalType(dt arrow.DecimalType) parquetType {
	logical := schema.NewDecimalLogicalType(dt.GetPrecision(), dt.GetScale())
	if dt.GetPrecision() <= 9 {
		return parquetType{parquet.Types.Int32, -1, logical, converting(func(v *columnar.Vector, i int) int32 { return int32(kernel.WideAt(v, i).Lo) })}
	}
	if dt.GetPrecision() <= catalog.ShortDecimalPrecision {
		narrow := converting(func(v *columnar.Vector, i int) int64 { return int64(kernel.WideAt(v, i).Lo) })
		return parquetType{parquet.Types.Int64, -1, logical, func(c file.ColumnChunkWriter, v *columnar.Vector, def, rep []int16) error {
			if v.Type.ID() == arrow.DECIMAL64 {
				return writeAsIs[int64](c, v, def, rep)
			}
			return narrow(c, v, def, rep)
		}}
	}
	write, bigEndian := converting(sixteenBytes), new(columnar.Vector)
	return parquetType{parquet.Types.FixedLenByteArray, 16, logical, func(c file.ColumnChunkWriter, v *columnar.Vector, def, rep []int16) error {
		bigEndian.Len, bigEndian.Data = v.Len, bigEndian.Data[:0]
		for i := range v.Len {
			x := kernel.WideAt(v, i)
			bigEndian.Data = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(bigEndian.Data, uint64(x.Hi)), x.Lo)
		}
		return write(c, bigEndian, def, rep)
	}}
}

// timestampType keeps the unit, except that seconds become milliseconds.
func timestampType(dt *arrow.TimestampType) parquetType {
	unit, encode := schema.TimeUnitMillis, encoder(writeAsIs[int64])
	switch dt.Unit {
	case arrow.Microsecond:
		unit = schema.TimeUnitMicros
	case arrow.Nanosecond:
		unit = schema.TimeUnitNanos
	case arrow.Second:
		write := converting(func(v *columnar.Vector, i int) int64 { return kernel.At[int64](v, i) * 1000 })
		encode = func(c file.ColumnChunkWriter, v *columnar.Vector, def, rep []int16) error {
			for i := range v.Len {
				if x := kernel.At[int64](v, i); x > math.MaxInt64/1000 || x < math.MinInt64/1000 {
					return sqlstate.New(sqlstate.DatetimeOverflow, "timestamp %s is out of range for Parquet", casts.Appender(dt)(nil, v, i)).
						WithHint("Cast the column to TEXT, or write Arrow.")
				}
			}
			return write(c, v, def, rep)
		}
	}
	return parquetType{parquet.Types.Int64, -1, schema.NewTimestampLogicalType(dt.TimeZone != "", unit), encode}
}

func byteArray(v *columnar.Vector, i int) parquet.ByteArray {
	if value := v.Data[v.Offsets[i]:v.Offsets[i+1]]; value != nil {
		return value
	}
	return parquet.ByteArray{} // the library's statistics skip nil
}

func sixteenBytes(v *columnar.Vector, i int) parquet.FixedLenByteArray { return v.Data[16*i:][:16] }

// writeAsIs writes values whose layout in a vector is that of T.
func writeAsIs[T any](chunk file.ColumnChunkWriter, v *columnar.Vector, def, rep []int16) error {
	if v.Len == 0 {
		return writeBatch(chunk, []T{}, def, rep)
	}
	return writeBatch(chunk, columnar.Values[T](v)[:v.Len], def, rep)
}

// converting returns an encoder that converts each value.
func converting[T any](convert func(v *columnar.Vector, row int) T) encoder {
	values := []T{}
	return func(chunk file.ColumnChunkWriter, v *columnar.Vector, def, rep []int16) error {
		values = values[:0]
		for i := range v.Len {
			values = append(values, convert(v, i))
		}
		return writeBatch(chunk, values, def, rep)
	}
}

func writeBatch[T any](chunk file.ColumnChunkWriter, values []T, def, rep []int16) error {
	_, err := chunk.(interface {
		WriteBatch(values []T, def, rep []int16) (int64, error)
	}).WriteBatch(values, def, rep)
	return err
}
