package records

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/records/connect"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
)

func sameType(x, y arrow.DataType) bool { return catalog.TypeName(x) == catalog.TypeName(y) }

// holdsAll reports whether a type is one of those for a mixture of values.
func holdsAll(dt arrow.DataType) bool { return dt.ID() == arrow.STRING || coltype.IsJSON(dt) }

func isDecimal(dt arrow.DataType) bool { return arrow.IsDecimal(dt.ID()) || coltype.IsNumeric(dt) }

func leafOf(dt arrow.DataType) arrow.DataType {
	leaf, _ := coltype.Leaf(dt)
	return leaf
}

// withNumerics returns plain numeric in place of a type, or of its elements.
func withNumerics(dt arrow.DataType) arrow.DataType {
	if dt.ID() == arrow.LIST {
		return arrow.ListOf(coltype.Numeric)
	}
	return coltype.Numeric
}

// wider returns the type that a column needs for the values of another type too.
func wider(column, other arrow.DataType) arrow.DataType {
	x, xIsList := column.(*arrow.ListType)
	y, yIsList := other.(*arrow.ListType)
	switch {
	case holdsAll(column), sameType(column, other):
		return column
	case xIsList && yIsList:
		if element := wider(x.Elem(), y.Elem()); !holdsAll(element) || holdsAll(x.Elem()) {
			return arrow.ListOf(element)
		}
		return catalog.JSONB
	case xIsList, yIsList, coltype.IsJSON(other):
		return catalog.JSONB
	}
	common, err := scalar.CommonType(column, other)
	switch {
	case err != nil:
		return catalog.Text
	case losesDigits(column, common), losesDigits(other, common):
		return coltype.Numeric
	}
	return common
}

// losesDigits reports whether the common type of two numbers is a float for a decimal, or a decimal that has run out of digits.
func losesDigits(from, common arrow.DataType) bool {
	to, ok := common.(arrow.DecimalType)
	if !ok {
		return isDecimal(from) && arrow.IsFloating(common.ID())
	}
	const bigintDigits = 19
	whole := int32(bigintDigits)
	if decimal, ok := from.(arrow.DecimalType); ok {
		whole = decimal.GetPrecision() - decimal.GetScale()
	}
	return to.GetPrecision() == catalog.MaxDecimalPrecision && to.GetPrecision()-to.GetScale() < whole
}

// needs returns the type that an inferred column needs for a value without a schema, or nil if it is the present one.
func (c *column) needs(value document, s *survey) arrow.DataType {
	raw := value.Raw()
	switch {
	case raw[0] == 'n', c.note.Empty && coltype.IsJSON(c.Type) && isEmptyArray(raw):
		return nil
	case !c.note.Empty && plainlyFits(c.Type, raw), connect.Unavailable(raw), c.schemaless.Decodes(value.Value):
		return nil
	case c.note.Empty && (value.is(jsondoc.Array) || !coltype.IsJSON(c.Type)):
		return s.typeOfValue(value)
	case c.note.Empty:
		return c.Type
	}
	if text := bytes.Trim(raw, `"`); len(text) < len(raw) { // A number in quotes converts as one without.
		if v, err := s.parser.ParseTop(text); err == nil && (v.Kind() == jsondoc.Number || v.Kind() == jsondoc.Boolean) {
			value.Value, raw = v, text
		}
	}
	needed := wider(c.Type, s.typeOfValue(value))
	if leafOf(needed).ID() == arrow.FLOAT64 && lossCheckOf(needed)(raw) != "" {
		needed = withNumerics(needed)
	}
	if sameType(needed, c.Type) {
		return nil
	}
	return needed
}

func isEmptyArray(raw []byte) bool {
	return raw[0] == '[' && len(bytes.TrimSpace(raw[1:])) == 1
}

// plainlyFits recognizes the usual JSON values of a type, without inferring their types.
func plainlyFits(dt arrow.DataType, raw []byte) bool {
	isNumber := raw[0] == '-' || casts.IsDigit(raw[0])
	switch t := dt.(type) {
	case *arrow.Int64Type:
		return isNumber && len(raw) <= 18 && !slices.ContainsFunc(raw[1:], func(c byte) bool { return !casts.IsDigit(c) })
	case *arrow.Float64Type:
		inRange := len(bytes.TrimLeft(raw[exponentAt(raw):], "eE+-")) <= 2
		return isNumber && inRange && (len(raw) <= 15 || !roundsAsFloat(raw, 64, 17))
	case arrow.DecimalType:
		whole, _, _ := bytes.Cut(raw, []byte("."))
		return isNumber && exponentAt(raw) == len(raw) && places(raw) <= int(t.GetScale()) && len(whole) <= int(t.GetPrecision()-t.GetScale())
	case *coltype.NumericType:
		return isNumber
	case *arrow.BooleanType:
		return raw[0] == 't' || raw[0] == 'f'
	case *arrow.Date32Type:
		return len(raw) == quotedDateBytes && startsWithDate(raw)
	case *arrow.TimestampType:
		return len(raw) >= len(`"2006-01-02T15:04"`) && startsWithDate(raw) && timeFits(t, raw[quotedDateBytes-1:len(raw)-1])
	case *arrow.BinaryType, *arrow.FixedSizeBinaryType, *arrow.Time64Type, *arrow.MonthDayNanoIntervalType: // Only a schema gives these.
		return raw[0] == '"'
	case *arrow.ListType:
		return raw[0] == '[' && elementsFit(t.Elem(), raw[1:len(raw)-1])
	}
	return holdsAll(dt)
}

const quotedDateBytes = len(`"2006-01-02"`)

func startsWithDate(raw []byte) bool {
	_, ok := casts.ISODate(raw[1 : quotedDateBytes-1])
	return ok && raw[0] == '"'
}

// timeFits looks at what follows the date of a timestamp.
func timeFits(t *arrow.TimestampType, rest []byte) bool {
	zoned := false
	for _, c := range rest[1:] {
		switch {
		case c == 'Z', c == '+', c == '-':
			zoned = true
		case c != ':' && c != '.' && !casts.IsDigit(c):
			return false
		}
	}
	return rest[3] == ':' && places(rest) <= 3*int(t.Unit) && (!zoned || t.TimeZone != "")
}

func elementsFit(dt arrow.DataType, elements []byte) bool {
	if holdsAll(dt) {
		return !bytes.ContainsAny(elements, "[{")
	}
	for element := range bytes.SplitSeq(elements, []byte(",")) {
		if element = bytes.TrimSpace(element); len(element) > 0 && string(element) != "null" && !plainlyFits(dt, element) {
			return false
		}
	}
	return true
}
