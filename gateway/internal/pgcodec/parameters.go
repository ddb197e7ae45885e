package pgcodec

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/arrowconv"
	"skein/internal/exec/calendar"
	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sqlstate"
)

// Parameters are the values of a Bind message. They implement engine.Values. What the methods return
// shares no memory with Values.
type Parameters struct {
	// OIDs are the types that the client has declared, or has received in ParameterDescription. A parameter whose entry
	// is 0 or missing has the type that the statement implies.
	OIDs []uint32
	// Formats is empty for text, or has one code for all values, or one for each.
	Formats []int16
	// Values has nil for NULL.
	Values [][]byte
	Style  Style
	// Parsers, unless nil, are shared with the Parameters of other executions.
	Parsers Parsers
}

// Parsers keeps the compiled cast of each parameter from one execution to the next, by index. It is for one goroutine.
type Parsers map[int]*parser

// of returns a parser of the parameter with index i. A nil Parsers returns a new one.
func (kept Parsers) of(i int, to arrow.DataType, style Style) *parser {
	if p := kept[i]; p != nil && p.style.Zone == style.Zone && arrow.TypeEqual(p.to, to) {
		p.style, p.dates = style, dateorder.Stream{}
		return p
	}
	p := newParser(to, style)
	if kept != nil && len(p.parts) == 0 {
		kept[i] = p
	}
	return p
}

// sent is one parameter.
type sent struct {
	oid     uint32
	binary  bool
	value   []byte
	implied arrow.DataType // by the statement; text if it is not known
	index   int
	parsers Parsers // may be nil; the result of decode is otherwise valid until the next execution
}

// each calls f for the parameters, and names the one that fails. Types may be nil.
func (p *Parameters) each(types []arrow.DataType, f func(i int, s sent) error) error {
	if len(p.Formats) > 1 && len(p.Formats) != len(p.Values) {
		return sqlstate.New(sqlstate.ProtocolViolation, "bind message has %d parameter formats but %d parameters", len(p.Formats), len(p.Values))
	}
	if types != nil && len(types) != len(p.Values) {
		return sqlstate.New(sqlstate.ProtocolViolation, "bind message supplies %d parameters, but the statement requires %d", len(p.Values), len(types))
	}
	for i, value := range p.Values {
		s := sent{value: value, implied: catalog.Text, index: i}
		if types != nil && types[i].ID() != arrow.NULL {
			s.implied = types[i]
		}
		if i < len(p.OIDs) && p.OIDs[i] != 0 {
			s.oid = p.OIDs[i]
		} else {
			s.oid = oidOf(s.implied)
		}
		var err error
		s.binary, err = isBinaryAt(p.Formats, i)
		if err == nil {
			err = f(i, s)
		}
		if err != nil {
			return inParameter(i, err)
		}
	}
	return nil
}

func inParameter(i int, err error) error { return prefixed(fmt.Sprintf("parameter $%d", i+1), err) }

// Literals returns the values for parameters of the given types, with nil for each that needs a cast.
func (p *Parameters) Literals(types []arrow.DataType) ([]*planner.Literal, error) {
	if types == nil {
		types = []arrow.DataType{}
	}
	literals := make([]*planner.Literal, len(types))
	return literals, p.each(types, func(i int, s sent) (err error) {
		if value, ok := s.simple(); ok {
			literals[i] = &planner.Literal{Value: value, DataType: types[i]}
			return nil
		}
		s.parsers = p.Parsers
		v, _, err := s.decode(p.Style)
		if err == nil && arrow.TypeEqual(catalog.PublicType(v.Type), types[i]) {
			literals[i], err = arrowconv.LiteralAt(v, 0, types[i])
		}
		return err
	})
}

// Arguments returns the values in the types in which they were sent. The types of the parameters are
// nil if they are not known.
func (p *Parameters) Arguments(types []arrow.DataType) (*arrowconv.Arguments, error) {
	args := &arrowconv.Arguments{Sets: 1}
	return args, p.each(types, func(i int, s sent) error {
		v, inexact, err := s.decode(p.Style)
		if err != nil {
			return err
		}
		a := arrowconv.NewArgument(i+1, v)
		if inexact != nil {
			a.Inexact = inParameter(i, inexact)
			if short := s.shortened(v, p.Style); short != nil {
				replacement := arrowconv.NewArgument(i+1, short)
				a.Shortened = &replacement
			}
		}
		args.Columns = append(args.Columns, a)
		return nil
	})
}

// simple is the fast path of Literals, for NULL and for valid values of the most common types that need no cast.
func (s sent) simple() (value any, ok bool) {
	own := ownTypes[s.oid]
	switch id := s.implied.ID(); {
	case s.value == nil:
		return nil, true
	case id == arrow.STRING && isCharacters(s.oid):
		return string(s.value), checkText(s.value) == nil
	case own != nil && s.binary && len(s.value) == 8 && !arrow.IsInteger(id) && arrow.TypeEqual(own, s.implied):
		return eightBytes(s.value, own)
	case own == nil || !arrow.IsInteger(id) || !arrow.IsInteger(own.ID()) || columnar.Width(own) > columnar.Width(s.implied):
		return nil, false
	case !s.binary:
		x, err := casts.ParseInteger[int64](s.value)
		unused := 64 - 8*columnar.Width(own)
		return x, err == nil && x<<unused>>unused == x
	case len(s.value) != columnar.Width(own):
		return nil, false
	}
	x := int64(int8(s.value[0]))
	for _, c := range s.value[1:] {
		x = x<<8 | int64(c)
	}
	return x, true
}

// eightBytes is simple for a binary double or timestamp.
func eightBytes(p []byte, dt arrow.DataType) (value any, ok bool) {
	if t, ok := dt.(*arrow.TimestampType); ok && t.Unit == arrow.Microsecond {
		micros, err := readTimestamp(p, calendar.UnitsPerSecond(t))
		return micros, err == nil
	}
	return math.Float64frombits(order.Uint64(p)), dt.ID() == arrow.FLOAT64
}

// layout returns the type whose format the value has.
func (s sent) layout() (arrow.DataType, error) {
	leaf, dims := coltype.Leaf(s.implied)
	dt, ok := ArrowType(s.oid)
	switch known, isArray, _ := pgtypes.Find(s.oid); {
	case s.oid >= pgtypes.Derived:
		return arrow.ListOf(catalog.Text), nil
	case isCharacters(s.oid) && dims > 0:
		return s.implied, nil
	case isCharacters(s.oid):
		return catalog.Text, nil
	case known.OID == recordOID && leaf.ID() == arrow.STRUCT && isArray == (dims > 0):
		return s.implied, nil
	case !ok && s.value == nil:
		return catalog.Text, nil
	case !ok:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the type with OID %d is not supported", s.oid).WithHint("Send the value as text.")
	case !s.binary && isUnsigned(s.oid, dt) && s.implied.ID() == arrow.STRING: // It may be the name of a regclass.
		return catalog.Text, nil
	}
	return dt, nil
}

// decode returns the value in its own type. Without OwnScales, a numeric that no decimal holds stays text, or becomes a
// double if it is not finite. Inexact then says why it cannot be compared or computed with.
func (s sent) decode(style Style) (v *columnar.Vector, inexact, err error) {
	s.binary = s.binary && !isCharacters(s.oid) // The two formats are the same.
	layout, err := s.layout()
	if err != nil {
		return nil, nil, err
	}
	leaf, dims := coltype.Leaf(layout)
	if dims > 0 {
		if dims, err = s.dimensions(); err != nil {
			return nil, nil, err
		}
	}
	if v, err = s.split(s.exact(leaf, style), dims, style); err != nil {
		return nil, nil, err
	}
	implied, impliedDims := coltype.Leaf(s.implied)
	if leaf.ID() == arrow.STRING && (dims > 0) == (impliedDims > 0) { // As a string constant does, it takes any type.
		leaf = implied
	}
	leaf = s.exact(leaf, style)
	switch t := leaf.(type) {
	case *arrow.Decimal128Type:
		var digits digitCounts
		texts := v
		for range dims {
			texts = texts.Children[0]
		}
		for row := range texts.Len {
			if !texts.IsNull(row) {
				digits.add(texts.BytesAt(row))
			}
		}
		switch inexact = digits.refusal(); {
		case digits.special != nil:
			v, err = newParser(coltype.ArrayOf(catalog.Double, dims), style).parse(v)
			return v, inexact, err
		case inexact != nil:
			return v, inexact, nil
		}
		scale := min(digits.written, catalog.MaxDecimalPrecision-digits.whole)
		leaf = catalog.Decimal(max(digits.whole+scale, 1), scale)
	case *arrow.TimestampType:
		own := &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: t.TimeZone}
		if wanted, ok := implied.(*arrow.TimestampType); ok && wanted.Unit == arrow.Nanosecond && !s.binary {
			own.Unit = arrow.Nanosecond
		}
		leaf = own
	}
	v, err = s.parsers.of(s.index, coltype.ArrayOf(leaf, dims), style).parse(v)
	return v, nil, err
}

// exact returns plain numeric in place of a decimal or numeric type, if the statement can take that.
func (s sent) exact(leaf arrow.DataType, style Style) arrow.DataType {
	if oidOf(leaf) == numericOID && (style.OwnScales || coltype.HasNumeric(s.implied)) {
		return coltype.Numeric
	}
	return leaf
}

// shortened returns a decimal that compares with values of the implied type, and rounds to that type,
// as the inexact numeric in v does. It returns nil if there is none.
func (s sent) shortened(v *columnar.Vector, style Style) *columnar.Vector {
	implied, ok := s.implied.(*arrow.Decimal128Type)
	if !ok || v.Type.ID() != arrow.STRING {
		return nil
	}
	text := shortenNumeric(v.BytesAt(0), int(implied.Scale))
	if text == nil {
		return nil
	}
	s.binary, s.value = false, text
	short, inexact, err := s.decode(style)
	if inexact != nil || err != nil {
		return nil
	}
	return short
}

// dimensions returns the number of dimensions of an array. An empty array has as many as the statement implies.
func (s sent) dimensions() (dims int, err error) {
	if s.binary {
		dims = binaryDimensions(s.value)
	} else {
		dims = arrayfn.TextDimensions(string(s.value))
	}
	if dims > arrayfn.MaxDimensions {
		return 0, tooManyDimensions(dims)
	}
	if dims == 0 {
		_, dims = coltype.Leaf(s.implied)
	}
	return max(dims, 1), nil
}

// split returns a vector of the value for a parser. The elements of an array are separate.
func (s sent) split(leaf arrow.DataType, dims int, style Style) (*columnar.Vector, error) {
	dt, decode := catalog.Text, decoder(decodeText)
	switch {
	case s.binary:
		dt = coltype.ArrayOf(leaf, dims)
		dt, decode = decodedType(dt), binaryDecoder(dt, s.oid)
	case s.value != nil && (s.oid == int2vectorOID || s.oid == oidvectorOID):
		s.value = slices.Concat([]byte("{"), bytes.Join(bytes.Fields(s.value), []byte(",")), []byte("}"))
	}
	b, err := columnar.NewBuilder(dt)
	if err != nil {
		return nil, err
	}
	if s.value == nil {
		b.AppendNull()
	} else if err := decode(b, s.value); err != nil {
		return nil, err
	}
	if s.binary || dims == 0 {
		return b.Finish(), nil
	}
	return (&parser{style: style}).castText(b.Finish(), coltype.ArrayOf(catalog.Text, dims))
}
