package arrowtype

import (
	"errors"
	"fmt"
	"math"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/decimal256"
	"github.com/apache/arrow-go/v18/arrow/float16"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// ErrManyValues says that an array has more distinct values than a dictionary's index type can address. Converting each
// half may succeed.
var ErrManyValues = errors.New("there are too many distinct values for the dictionary's index type")

// Convert returns values of a SQL type in a type that Ingested has returned. It fails if a value
// would change. The result may share memory with the input, and needs no Release.
func Convert(in arrow.Array, to arrow.DataType) (arrow.Array, error) {
	if arrow.TypeEqual(in.DataType(), to, arrow.CheckMetadata()) {
		return in, nil
	}
	switch to := to.(type) {
	case *arrow.DictionaryType:
		return toDictionary(in, to)
	case *arrow.StructType:
		return toStruct(in.(*array.Struct), to)
	case arrow.ListLikeType:
		return toList(in.(*array.List), to)
	}
	switch in := in.(type) {
	case *array.Int16:
		return toInteger(in, in.Int16Values(), to)
	case *array.Int32:
		return toInteger(in, in.Int32Values(), to)
	case *array.Int64:
		return toInteger(in, in.Int64Values(), to)
	case *array.Decimal128:
		return fromDecimal(in, to)
	case *array.MonthDayNanoInterval:
		return fromInterval(in, to)
	case *array.Timestamp:
		return build(in, to, nil, arrow.GetBytes(in.TimestampValues())), nil
	case *array.Float32:
		return mapped(in, in.Float32Values(), to, toHalf)
	case *array.Date32:
		return mapped(in, in.Date32Values(), to, func(v arrow.Date32) (int64, bool) { return int64(v) * 86_400_000, true })
	case *array.Time64:
		if to.ID() == arrow.TIME64 {
			return mapped(in, in.Time64Values(), to, func(v arrow.Time64) (int64, bool) { return int64(v) * 1000, true })
		}
		per := arrow.Time64(to.(*arrow.Time32Type).Unit.Multiplier().Microseconds())
		return mapped(in, in.Time64Values(), to, func(v arrow.Time64) (int32, bool) { return int32(v / per), v%per == 0 })
	case *array.String:
		return build(in, to, nil, arrow.GetBytes(rebased[int64](in.ValueOffsets())), in.ValueBytes()), nil
	case *array.Binary:
		if fixed, ok := to.(*arrow.FixedSizeBinaryType); ok {
			return toFixedBinary(in, fixed)
		}
		return build(in, to, nil, arrow.GetBytes(rebased[int64](in.ValueOffsets())), in.ValueBytes()), nil
	}
	return nil, fmt.Errorf("%s cannot be converted to %s", in.DataType(), to)
}

// build returns an array that has the length and the NULLs of in, and no offset.
func build(in arrow.Array, dt arrow.DataType, children []arrow.ArrayData, values ...[]byte) arrow.Array {
	return array.MakeFromData(data(in, dt, children, values...))
}

func data(in arrow.Array, dt arrow.DataType, children []arrow.ArrayData, values ...[]byte) *array.Data {
	buffers := make([]*memory.Buffer, 1, 3)
	if in.NullN() > 0 {
		valid := make([]byte, bitutil.BytesForBits(int64(in.Len())))
		bitutil.CopyBitmap(in.NullBitmapBytes(), in.Data().Offset(), in.Len(), valid, 0)
		buffers[0] = memory.NewBufferBytes(valid)
	}
	for _, b := range values {
		buffers = append(buffers, memory.NewBufferBytes(b))
	}
	return array.NewData(dt, in.Len(), buffers, children, in.NullN(), 0)
}

func unfitValue(in arrow.Array, row int, to arrow.DataType) error {
	return fmt.Errorf("the value %.100s is not one of the Arrow type %s", in.ValueStr(row), to)
}

// mapped converts values of a fixed width. The function reports whether it has kept the value.
func mapped[From any, To arrow.FixedWidthType](in arrow.Array, values []From, to arrow.DataType, f func(From) (To, bool)) (arrow.Array, error) {
	out := make([]To, len(values))
	for i, v := range values {
		var kept bool
		out[i], kept = f(v)
		if !kept && in.IsValid(i) {
			return nil, unfitValue(in, i, to)
		}
	}
	return build(in, to, nil, arrow.GetBytes(out)), nil
}

// toHalf converts subnormal numbers by itself, because arrow-go gets them wrong. Release 0.5 has stored them with that
// fault, as far smaller numbers, which arrow-go turns back into the ingested ones.
func toHalf(v float32) (uint16, bool) {
	const smallest, subnormals = 0x1p-24, 1 << 10
	if steps := math.Abs(float64(v)) / smallest; steps < subnormals && steps == math.Trunc(steps) {
		return uint16(math.Float32bits(v)>>16)&0x8000 | uint16(steps), true
	}
	h := float16.New(v)
	return h.Uint16(), h.Float32() == v || v != v
}

type signed interface{ int16 | int32 | int64 }

func narrowed[To arrow.IntType | arrow.UintType, From signed](v From) (To, bool) {
	return To(v), From(To(v)) == v && (To(v) < 0) == (v < 0)
}

func toInteger[From signed](in arrow.Array, values []From, to arrow.DataType) (arrow.Array, error) {
	switch to.ID() {
	case arrow.INT8:
		return mapped(in, values, to, narrowed[int8, From])
	case arrow.UINT8:
		return mapped(in, values, to, narrowed[uint8, From])
	case arrow.INT16:
		return mapped(in, values, to, narrowed[int16, From])
	case arrow.UINT16:
		return mapped(in, values, to, narrowed[uint16, From])
	case arrow.UINT32:
		return mapped(in, values, to, narrowed[uint32, From])
	case arrow.INT64, arrow.UINT64: // only as indexes of a dictionary
		return mapped(in, values, to, narrowed[int64, From])
	}
	return mapped(in, values, to, narrowed[int32, From])
}

// fromDecimal needs no check for the narrow decimals, because they keep the precision.
func fromDecimal(in *array.Decimal128, to arrow.DataType) (arrow.Array, error) {
	switch to.ID() {
	case arrow.UINT64:
		return mapped(in, in.Values(), to, func(v decimal128.Num) (uint64, bool) { return v.LowBits(), v.HighBits() == 0 })
	case arrow.DECIMAL32:
		return mapped(in, in.Values(), to, func(v decimal128.Num) (int32, bool) { return int32(v.LowBits()), true })
	case arrow.DECIMAL64:
		return mapped(in, in.Values(), to, func(v decimal128.Num) (int64, bool) { return int64(v.LowBits()), true })
	}
	return mapped(in, in.Values(), to, func(v decimal128.Num) (decimal256.Num, bool) { return decimal256.FromDecimal128(v), true })
}

// fromInterval counts a day as 24 hours in a duration.
func fromInterval(in *array.MonthDayNanoInterval, to arrow.DataType) (arrow.Array, error) {
	const nanosPerDay, nanosPerMilli = 86_400_000_000_000, 1_000_000
	values := in.MonthDayNanoIntervalValues()
	switch to.ID() {
	case arrow.INTERVAL_MONTHS:
		return mapped(in, values, to, func(v arrow.MonthDayNanoInterval) (int32, bool) { return v.Months, v.Days == 0 && v.Nanoseconds == 0 })
	case arrow.INTERVAL_DAY_TIME:
		return mapped(in, values, to, func(v arrow.MonthDayNanoInterval) (arrow.DayTimeInterval, bool) {
			millis := int32(v.Nanoseconds / nanosPerMilli)
			return arrow.DayTimeInterval{Days: v.Days, Milliseconds: millis}, v.Months == 0 && int64(millis)*nanosPerMilli == v.Nanoseconds
		})
	}
	per := int64(to.(*arrow.DurationType).Unit.Multiplier())
	perDay := nanosPerDay / per
	return mapped(in, values, to, func(v arrow.MonthDayNanoInterval) (int64, bool) {
		days, rest := int64(v.Days), v.Nanoseconds/per
		sum := days*perDay + rest
		overflows := max(days, -days) > math.MaxInt64/perDay || (sum < days*perDay) != (rest < 0)
		return sum, v.Months == 0 && v.Nanoseconds%per == 0 && !overflows
	})
}

// rebased returns offsets that begin at 0.
func rebased[T int32 | int64](offsets []int32) []T {
	out := make([]T, len(offsets))
	for i, o := range offsets {
		out[i] = T(o - offsets[0])
	}
	return out
}

func toFixedBinary(in *array.Binary, to *arrow.FixedSizeBinaryType) (arrow.Array, error) {
	out := make([]byte, in.Len()*to.ByteWidth)
	for i := range in.Len() {
		if in.IsValid(i) && in.ValueLen(i) != to.ByteWidth {
			return nil, unfitValue(in, i, to)
		}
		copy(out[i*to.ByteWidth:][:to.ByteWidth], in.Value(i))
	}
	return build(in, to, nil, out), nil
}
