package parquetread

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/numericconv"
	"skein/sqlstate"
)

// conversion appends stored values, which have no NULLs, to a vector of the leaf's type.
type conversion func(l *leaf, dst, stored *columnar.Vector) error

var (
	physicalWidths = [...]int{typeBoolean: 1, typeInt32: 4, typeInt64: 8, typeInt96: 12, typeFloat: 4, typeDouble: 8, typeByteArray: 0, typeFixedBytes: 0}
	physicalTypes  = [...]arrow.DataType{
		typeBoolean: catalog.Boolean, typeInt32: catalog.Integer, typeInt64: catalog.BigInt,
		typeFloat: catalog.Real, typeDouble: catalog.Double, typeByteArray: catalog.Bytea,
	}
)

// chooseType sets the SQL type and the conversion of a leaf. The reader ignores an
// annotation that it does not know, or that does not fit the physical type. hint is
// the type in the stored Arrow schema, or nil.
func (l *leaf) chooseType(hint arrow.DataType, spark, numerics bool) (err error) {
	e := &l.element
	if e.physical < 0 || e.physical > typeFixedBytes || e.physical == typeFixedBytes && (e.length <= 0 || e.length > maxPageBytes) {
		return fmt.Errorf("column %q has no valid physical type", l.path)
	}
	l.width = physicalWidths[e.physical]
	if e.physical == typeFixedBytes {
		l.width = e.length
	}
	dt, convert := annotatedType(e, hint)
	if dt == nil && e.kind != 0 && e.kind != logicalInteger && e.kind != logicalUUID {
		e.kind = logicalUnknown // The order of its statistics is unknown too.
		l.ignoresAnnotation = true
	}
	switch isBytes := e.physical == typeByteArray || e.physical == typeFixedBytes; {
	case numerics && isBytes && numericconv.IsWide(dt):
		l.typ, l.convert = coltype.Numeric, convertNumeric
		return nil
	case dt != nil:
	case e.physical == typeInt96:
		dt, convert = &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: "UTC"}, convertInt96
		if stamp, ok := hint.(*arrow.TimestampType); ok {
			dt = stamp
		} else {
			l.unitUnknown = !spark
		}
	case e.physical == typeFixedBytes:
		dt = &arrow.FixedSizeBinaryType{ByteWidth: e.length}
		convert = viaArrow(dt)
	default:
		dt = physicalTypes[e.physical]
	}
	l.convert, l.typ = convert, dt
	if dt != catalog.JSON {
		l.typ, err = arrowtype.SQL(dt)
		if err != nil {
			return sqlstate.New(sqlstate.FeatureNotSupported, "column %q cannot be read: %w", l.path, err)
		}
	}
	return nil
}

// annotatedType returns the Arrow type that an annotation stands for, or nil.
func annotatedType(e *element, hint arrow.DataType) (arrow.DataType, conversion) {
	is32, is64, isBytes := e.physical == typeInt32, e.physical == typeInt64, e.physical == typeByteArray
	isFixed := e.physical == typeFixedBytes
	same := func(dt arrow.DataType) (arrow.DataType, conversion) { return dt, viaArrow(dt) }
	switch kind := e.kind; {
	case kind == logicalNull:
		return arrow.Null, convertNull
	case (kind == logicalString || kind == logicalEnum) && isBytes:
		return catalog.Text, nil
	case kind == logicalJSON && isBytes:
		return catalog.JSON, nil
	case kind == logicalDecimal && (is32 || is64 || isBytes || isFixed) && e.precision > 0:
		return &arrow.Decimal256Type{Precision: int32(e.precision), Scale: int32(e.scale)}, convertDecimal
	case kind == logicalDate && is32:
		return catalog.Date, nil
	case kind == logicalTime && is32 && e.unit == arrow.Millisecond:
		return same(arrow.FixedWidthTypes.Time32ms)
	case kind == logicalTime && is64 && e.unit != arrow.Millisecond:
		return same(&arrow.Time64Type{Unit: e.unit})
	case kind == logicalTimestamp && is64:
		stored := &arrow.TimestampType{Unit: e.unit}
		if e.utc {
			stored.TimeZone = "UTC"
		}
		if stamp, ok := hint.(*arrow.TimestampType); ok && stamp.Unit == arrow.Second && e.unit == arrow.Millisecond {
			return &arrow.TimestampType{Unit: arrow.Second, TimeZone: stored.TimeZone}, viaArrow(stored)
		}
		return stored, nil
	case kind == logicalInterval && isFixed && e.length == 12:
		return catalog.Interval, convertInterval
	case kind == logicalFloat16 && isFixed && e.length == 2:
		return arrow.FixedWidthTypes.Float16, convertFloat16
	case kind == logicalInteger && is32 && (e.bits == 8 || e.bits == 16 && !e.unsigned):
		return catalog.SmallInt, viaArrow(catalog.Integer)
	case kind == logicalInteger && is32 && e.unsigned && e.bits != 16: // 16 bits fit the physical type
		return same(arrow.PrimitiveTypes.Uint32)
	case kind == logicalInteger && is64 && e.unsigned:
		return same(arrow.PrimitiveTypes.Uint64)
	case (kind == 0 || kind == logicalInteger) && is64 && hint != nil && hint.ID() == arrow.DURATION:
		return same(hint)
	}
	return nil, nil
}

// viaArrow converts values that are stored in the layout of an Arrow type.
func viaArrow(dt arrow.DataType) conversion {
	return func(l *leaf, dst, stored *columnar.Vector) error {
		data := array.NewData(dt, stored.Len, []*memory.Buffer{nil, memory.NewBufferBytes(stored.Data)}, nil, 0, 0)
		v, err := columnar.FromArrow(array.MakeFromData(data), l.typ)
		if err != nil {
			return err
		}
		if v.Offsets != nil {
			for _, end := range v.Offsets[1:] {
				dst.Offsets = append(dst.Offsets, int32(len(dst.Data))+end)
			}
		}
		dst.Data = append(dst.Data, v.Data...)
		dst.Len += v.Len
		return nil
	}
}

// extend adds n values to a vector of a fixed width and returns them.
func extend[T any](v *columnar.Vector, n int) []T {
	v.Data = grow(v.Data, n*columnar.Width(v.Type))
	v.Len += n
	return columnar.Values[T](v)[v.Len-n:]
}

func convertNull(_ *leaf, _, stored *columnar.Vector) error {
	if stored.Len > 0 {
		return errors.New("a column of the null type has values")
	}
	return nil
}

// refuseInfinity copies DuckDB's timestamps in nanoseconds. DuckDB stores infinity as the
// largest integer and its negation, which are finite in this type.
func refuseInfinity(l *leaf, dst, stored *columnar.Vector) error {
	if slices.ContainsFunc(columnar.Values[int64](stored), func(x int64) bool { return x == math.MaxInt64 || x == -math.MaxInt64 }) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "infinity is not supported for type %s", catalog.TypeName(l.typ)).
			WithHint("Write the file with timestamps in microseconds.")
	}
	dst.Data = append(dst.Data, stored.Data[:stored.Len*l.width]...)
	dst.Len += stored.Len
	return nil
}

func convertFloat16(_ *leaf, dst, stored *columnar.Vector) error {
	out := extend[float32](dst, stored.Len)
	for i, half := range columnar.Values[uint16](stored) {
		out[i] = columnar.HalfToFloat(half)
	}
	return nil
}

func convertInterval(_ *leaf, dst, stored *columnar.Vector) error {
	out := extend[arrow.MonthDayNanoInterval](dst, stored.Len)
	for i, x := range columnar.Values[[3]uint32](stored) {
		// The parts are unsigned. DuckDB stores negative months and days in two's complement.
		out[i] = arrow.MonthDayNanoInterval{Months: int32(x[0]), Days: int32(x[1]), Nanoseconds: int64(x[2]) * 1e6}
	}
	return nil
}

// convertInt96 reads nanoseconds of the day and a Julian day.
func convertInt96(l *leaf, dst, stored *columnar.Vector) error {
	const unixEpoch = 2440588
	unit := int64(l.typ.(*arrow.TimestampType).Unit.Multiplier())
	perDay := decimal128.FromI64(86400e9 / unit)
	out := extend[int64](dst, stored.Len)
	for i := range out {
		nanos := int64(binary.LittleEndian.Uint64(stored.Data[12*i:]))
		day := int64(int32(binary.LittleEndian.Uint32(stored.Data[12*i+8:])))
		x := decimal128.FromI64(day - unixEpoch).Mul(perDay).Add(decimal128.FromI64(nanos / unit))
		out[i] = int64(x.LowBits())
		if x.HighBits() != out[i]>>63 || nanos%unit != 0 {
			return sqlstate.New(sqlstate.DatetimeOverflow, "the timestamp of Julian day %d and %d ns does not fit %s without loss",
				day, nanos, catalog.TypeName(l.typ))
		}
	}
	return nil
}

func convertDecimal(l *leaf, dst, stored *columnar.Vector) error {
	if dst.Type.ID() == arrow.DECIMAL64 {
		switch l.element.physical {
		case typeInt32:
			out := extend[int64](dst, stored.Len)
			for i, x := range columnar.Values[int32](stored) {
				out[i] = int64(x)
			}
			return nil
		case typeInt64:
			copy(extend[int64](dst, stored.Len), columnar.Values[int64](stored))
			return nil
		}
	}
	var short []int64
	var wide []decimal128.Num
	if dst.Type.ID() == arrow.DECIMAL64 {
		short = extend[int64](dst, stored.Len)
	} else {
		wide = extend[decimal128.Num](dst, stored.Len)
	}
	for i := range stored.Len {
		x, fits := decimal128.Num{}, true
		switch l.element.physical {
		case typeInt32:
			x = decimal128.FromI64(int64(columnar.Values[int32](stored)[i]))
		case typeInt64:
			x = decimal128.FromI64(columnar.Values[int64](stored)[i])
		case typeByteArray:
			x, fits = bigEndian(stored.BytesAt(i))
		default:
			x, fits = bigEndian(stored.Data[i*l.width:][:l.width])
		}
		if short != nil {
			short[i] = int64(x.LowBits())
			fits = fits && x.HighBits() == short[i]>>63
		} else {
			wide[i] = x
		}
		if !fits {
			return sqlstate.New(sqlstate.NumericOutOfRange, "a value does not fit %s", catalog.TypeName(l.typ))
		}
	}
	return nil
}

func convertNumeric(l *leaf, dst, stored *columnar.Vector) error {
	for i := range stored.Len {
		p := stored.Data[i*l.width:][:l.width]
		if l.element.physical == typeByteArray {
			p = stored.BytesAt(i)
		}
		x, err := numericconv.FromBigEndian(p, l.element.scale)
		if err != nil {
			return err
		}
		dst.Data = x.Append(dst.Data)
		dst.Offsets = append(dst.Offsets, int32(len(dst.Data)))
	}
	dst.Len += stored.Len
	return nil
}

// bigEndian reads a number in two's complement and reports whether it fits 128 bits.
func bigEndian(p []byte) (_ decimal128.Num, fits bool) {
	var high int64
	if len(p) > 0 {
		high = int64(int8(p[0])) >> 7
	}
	sign, low := high, uint64(high)
	for ; len(p) > 16; p = p[1:] {
		if p[0] != byte(sign) {
			return decimal128.Num{}, false
		}
	}
	for _, b := range p {
		high, low = high<<8|int64(low>>56), low<<8|uint64(b)
	}
	return decimal128.New(high, low), high>>63 == sign
}

// checkValues refuses what the layout of a vector can hold and its SQL type cannot.
// The vector has no NULLs and no dictionary.
func checkValues(v *columnar.Vector) error {
	switch t := v.Type.(type) {
	case *arrow.Decimal64Type:
		limit := int64(decimal128.GetMaxValue(t.Precision).LowBits())
		for _, x := range columnar.Values[int64](v) {
			if uint64(x+limit) > uint64(2*limit) {
				return tooManyDigits(big.NewInt(x), t)
			}
		}
	case *arrow.Decimal128Type:
		limit := decimal128.GetMaxValue(t.Precision)
		for _, x := range columnar.Values[decimal128.Num](v) {
			if x.Greater(limit) || x.Less(limit.Negate()) {
				return tooManyDigits(x.BigInt(), t)
			}
		}
	case *arrow.Time64Type:
		return checkTimes(v)
	}
	if !coltype.IsJSON(v.Type) {
		return checkTexts(v)
	}
	text := *v
	text.Type = catalog.Text
	if err := checkTexts(&text); err != nil || v.Type == catalog.JSONB { // normalizeJSON has parsed it
		return err
	}
	var parser jsondoc.Parser
	for i := range v.Len {
		if _, err := parser.ParseTop(v.BytesAt(i)); err != nil {
			return err
		}
	}
	return nil
}

func tooManyDigits(unscaled *big.Int, t arrow.DecimalType) error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value %se-%d does not fit %s", unscaled, t.GetScale(), catalog.TypeName(t))
}
