package jsonfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
)

func init() {
	convert := builds(func(c *call, dst []byte, i int) ([]byte, error) {
		if c.flag(1, i) {
			return c.encode(dst, c.Args[0], i, ",\n ")
		}
		return c.encode(dst, c.Args[0], i, ",")
	})
	for _, dt := range bothTypes {
		declare("to_"+dt.String(), "Any value as JSON. An array becomes an array, and a row becomes an object.", form(dt, convert, nil))
	}
	declare("array_to_json", "An array as JSON. With true, each element is on its own line.",
		firstIs(scalar.List, form(json, convert, nil)), firstIs(scalar.List, form(json, convert, nil, boolean)))
	declare("row_to_json", "A row as a JSON object. With true, each member is on its own line.",
		firstIs(scalar.Struct, form(json, convert, nil)), firstIs(scalar.Struct, form(json, convert, nil, boolean)))
}

// encode appends a SQL value as JSON. separator goes between its direct children.
func (c *call) encode(dst []byte, v *columnar.Vector, i int, separator string) ([]byte, error) {
	dst, err := c.Grow(dst, 0)
	kind := scalar.KindOf(v.Type)
	switch {
	case err != nil:
		return dst, err
	case kind == scalar.Unknown || v.IsNull(i):
		return append(dst, jsonNull...), nil
	case c.asDuckDB && (coltype.IsJSON(v.Type) || kind.IsNumber() || v.Type.ID() == arrow.TIMESTAMP):
		return c.encodeAsDuckDB(dst, v, i)
	case coltype.IsJSON(v.Type):
		return append(dst, v.BytesAt(i)...), nil
	case kind == scalar.List:
		dst = append(dst, '[')
		for child, row, end := elements(v, i); row < end && err == nil; row++ {
			dst, err = c.encode(jsondoc.Separate(dst, separator), child, row, ",")
		}
		return append(dst, ']'), err
	case kind == scalar.Struct:
		dst = append(dst, '{')
		for k := 0; k < len(v.Children) && err == nil; k++ {
			c.value = append(c.value[:0], v.Type.(*arrow.StructType).Field(k).Name...)
			dst = append(jsondoc.AppendString(jsondoc.Separate(dst, separator), c.value), ':')
			dst, err = c.encode(dst, v.Children[k], i&kernel.RowMask(v), ",")
		}
		return append(dst, '}'), err
	}
	s := c.scalarText(v, i)
	if kind == scalar.Bool || kind.IsNumber() && s[len(s)-1] <= '9' { // NaN and Infinity become strings
		return append(dst, s...), nil
	}
	return c.appendString(dst, s)
}

// scalarText returns the text of a value that is not nested, valid until the next call.
func (c *call) scalarText(v *columnar.Vector, i int) []byte {
	switch v.Type.ID() {
	case arrow.STRING:
		return v.BytesAt(i)
	case arrow.TIMESTAMP:
		c.value = appendTimestamp(c.value[:0], kernel.At[int64](v, i), v.Type, 0)
	default:
		c.value, _ = casts.FormatValue(c.value[:0], v, i)
	}
	return c.value
}

// appendTimestamp appends a local time in ISO 8601. offset is in seconds ahead of UTC.
func appendTimestamp(dst []byte, local int64, dt arrow.DataType, offset int64) []byte {
	per := calendar.UnitsPerSecond(dt)
	if calendar.IsInfinite(local, per) {
		return append(dst, coltype.InfinityText(local)...)
	}
	days, rest := calendar.SplitDay(local, per*calendar.SecondsPerDay)
	dst, bc := casts.AppendDate(dst, days)
	dst = casts.AppendClock(append(dst, 'T'), rest, per)
	if scalar.KindOf(dt) == scalar.TimestampTZ {
		if dst = casts.AppendOffset(dst, offset); offset%3600 == 0 {
			dst = append(dst, ":00"...)
		}
	}
	return casts.AppendEra(dst, bc)
}
