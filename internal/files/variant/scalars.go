package variant

import (
	"bytes"
	"encoding/json/jsontext"
	"math"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// printer appends the JSON of a row that is not NULL.
type printer func(dst []byte, v *columnar.Vector, row int) []byte

// printerOf returns the printer of a type other than text, or nil if no variant has that type. A value that JSON lacks
// becomes a string with its SQL text.
func printerOf(dt arrow.DataType) printer {
	text := casts.Appender(dt)
	switch id := dt.ID(); {
	case text == nil, coltype.IsJSON(dt), coltype.IsNumeric(dt):
		return nil
	case id == arrow.BOOL, arrow.IsInteger(id), arrow.IsDecimal(id):
		return text
	case id == arrow.FLOAT32:
		return func(dst []byte, v *columnar.Vector, row int) []byte {
			return appendFloat(dst, float64(kernel.At[float32](v, row)))
		}
	case id == arrow.FLOAT64:
		return func(dst []byte, v *columnar.Vector, row int) []byte {
			return appendFloat(dst, kernel.At[float64](v, row))
		}
	case id == arrow.BINARY: // The first backslash escapes the one that starts the text.
		return func(dst []byte, v *columnar.Vector, row int) []byte {
			return append(text(append(dst, `"\`...), v, row), '"')
		}
	}
	return func(dst []byte, v *columnar.Vector, row int) []byte {
		return append(text(append(dst, '"'), v, row), '"')
	}
}

// appendFloat writes the shortest digits of a number. As in DuckDB, a whole number gets a fraction.
func appendFloat(dst []byte, x float64) []byte {
	switch {
	case math.IsNaN(x):
		return append(dst, `"NaN"`...)
	case math.IsInf(x, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(x, -1):
		return append(dst, `"-Infinity"`...)
	}
	start := len(dst)
	if dst = jsontext.AppendFloat(dst, x, 64); !bytes.ContainsAny(dst[start:], ".e") {
		dst = append(dst, ".0"...)
	}
	return dst
}

// The primitive types of the binary encoding.
const (
	typeNull = iota
	typeTrue
	typeFalse
	typeInt8
	typeInt16
	typeInt32
	typeInt64
	typeDouble
	typeDecimal4
	typeDecimal8
	typeDecimal16
	typeDate
	typeTimestampTZ
	typeTimestamp
	typeFloat
	typeBinary
	typeString
	typeTime
	typeTimestampTZNanos
	typeTimestampNanos
	typeUUID
)

// primitive describes the bytes after the first one of a primitive value.
type primitive struct {
	// width is their number. For a string or a binary, it covers only the length.
	width int
	typ   arrow.DataType // nil unless a vector of this type has the same bytes
	print printer
}

func primitiveOf(dt arrow.DataType) primitive {
	return primitive{columnar.Width(dt), dt, printerOf(dt)}
}

var primitives = [...]primitive{
	typeInt8: {width: 1}, typeInt16: primitiveOf(catalog.SmallInt), typeInt32: primitiveOf(catalog.Integer), typeInt64: primitiveOf(catalog.BigInt),
	typeFloat: primitiveOf(catalog.Real), typeDouble: primitiveOf(catalog.Double),
	typeDecimal4: {width: 1 + 4}, typeDecimal8: {width: 1 + 8}, typeDecimal16: {width: 1 + 16},
	typeDate: primitiveOf(catalog.Date), typeTime: primitiveOf(catalog.Time),
	typeTimestamp: primitiveOf(catalog.Timestamp), typeTimestampNanos: primitiveOf(&arrow.TimestampType{Unit: arrow.Nanosecond}),
	typeTimestampTZ:      primitiveOf(catalog.TimestampTZ),
	typeTimestampTZNanos: primitiveOf(&arrow.TimestampType{Unit: arrow.Nanosecond, TimeZone: "UTC"}),
	typeBinary:           {width: 4, print: printerOf(catalog.Bytea)}, typeString: {width: 4}, typeUUID: primitiveOf(catalog.UUID),
}

// decimals has the widest decimal of each scale.
var decimals = func() (all [catalog.MaxDecimalPrecision + 1]primitive) {
	for scale := range all {
		all[scale] = primitiveOf(&arrow.Decimal128Type{Precision: catalog.MaxDecimalPrecision, Scale: int32(scale)})
	}
	return all
}()

// scalar is a vector of one row, through which a binary value gets the text that it has in a typed column.
type scalar struct {
	vector  columnar.Vector
	aligned []byte
	offsets [2]int32
}

// fixed returns a value of a fixed width. A shorter one is a signed integer, and is extended.
func (s *scalar) fixed(p *primitive, value []byte) *columnar.Vector {
	const widest = 16
	if s.aligned == nil {
		s.aligned = make([]byte, widest)
	}
	sign := byte(int8(value[len(value)-1]) >> 7)
	for i := copy(s.aligned, value); i < p.width; i++ {
		s.aligned[i] = sign
	}
	s.vector = columnar.Vector{Type: p.typ, Len: 1, Data: s.aligned[:p.width]}
	return &s.vector
}

func (s *scalar) binary(value []byte) *columnar.Vector {
	s.offsets[1] = int32(len(value))
	s.vector = columnar.Vector{Type: catalog.Bytea, Len: 1, Data: value, Offsets: s.offsets[:]}
	return &s.vector
}

// writePrimitive writes a value of a primitive type. data follows its first byte.
func (d *Decoder) writePrimitive(id int, data []byte) error {
	if id >= len(primitives) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "a variant has a value of the unknown type %d", id)
	}
	p := &primitives[id]
	if len(data) < p.width {
		return errTruncated
	}
	if err := d.use(1 + p.width); err != nil {
		return err
	}
	switch id {
	case typeNull:
		d.text = append(d.text, "null"...)
	case typeTrue, typeFalse:
		d.text = strconv.AppendBool(d.text, id == typeTrue)
	case typeInt8:
		d.text = strconv.AppendInt(d.text, int64(int8(data[0])), 10)
	case typeDecimal4, typeDecimal8, typeDecimal16:
		scale := int(data[0])
		if scale >= len(decimals) {
			return damaged("a decimal has the scale %d", scale)
		}
		d.text = decimals[scale].print(d.text, d.scalar.fixed(&decimals[scale], data[1:p.width]), 0)
	case typeString, typeBinary:
		return d.writeBytes(id, data)
	default:
		v := d.scalar.fixed(p, data[:p.width])
		if id == typeTime && columnar.CheckTime(v) != nil {
			return damaged("a time lies outside the day")
		}
		d.text = p.print(d.text, v, 0)
	}
	return nil
}

// writeBytes writes a string or a binary. data starts with its length.
func (d *Decoder) writeBytes(id int, data []byte) error {
	length, rest, err := cutNumber(data, primitives[id].width)
	if err != nil || length > len(rest) {
		return errTruncated
	}
	if err := d.use(length); err != nil {
		return err
	}
	if id == typeString {
		return d.writeString(rest[:length])
	}
	d.text = primitives[id].print(d.text, d.scalar.binary(rest[:length]), 0)
	return nil
}
