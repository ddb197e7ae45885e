package typecheck

import (
	"cmp"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// Traits are the properties that an expression or a column has in PostgreSQL or DuckDB, and that its Skein type does
// not show. The traits of an array describe its elements. The zero value adds nothing to the type.
type Traits struct {
	Number NumberKind
	Float  FloatKind
	// Exponent says that the value may be a constant that was written with an exponent, which is a DOUBLE in DuckDB.
	Exponent bool
	// Constant says that the value is one of some constants.
	Constant bool
	// Plain says that PostgreSQL's type has no modifier, such as the precision of a numeric.
	Plain bool
	// Exact says that no operation has added decimal places to the value, so all its places are significant.
	Exact bool
	// Trimmed marks a decimal that stands for a plain NUMERIC, so its trailing zeros mean nothing.
	Trimmed bool
	// Text is the character type, unless that is TEXT, and Length its modifier.
	Text   catalog.TextKind
	Length int
	// MayBePadded marks the value of a column for which the function of this name holds.
	MayBePadded bool
	// Fields has the traits of a struct's fields, or is nil.
	Fields *[]Traits
	// Domain is the domain of a column or a cast, or nil.
	Domain *catalog.Object
	// Seconds is the declared precision of a time, a timestamp or an interval.
	Seconds Seconds
	// Order has the categories of an ordered categorical. See Orders.
	Order catalog.Categories
	// ArrowType is what a copy must keep of the source's Arrow type. See arrowtype.Kept.
	ArrowType string
	// Null marks the constant NULL, which fits any Order.
	Null bool
}

// NumberKind says whether a value is an integer in DuckDB.
type NumberKind uint8

const (
	AsTyped    NumberKind = iota // an integer in DuckDB exactly if it is one in Skein
	Integer                      // an integer in DuckDB
	NonInteger                   // not an integer in DuckDB
	AnyNumber                    // the value takes its type from others, as NULL does
)

// Resolved replaces AsTyped by what a type says.
func (t Traits) Resolved(dt arrow.DataType) Traits {
	if t.Number == AsTyped {
		t.Number = NonInteger
		if leaf, _ := coltype.Leaf(dt); sqltype.IsInteger(leaf) {
			t.Number = Integer
		}
	}
	return t
}

// Field returns the traits of a struct's field.
func (t Traits) Field(i int) Traits {
	if t.Fields == nil || i >= len(*t.Fields) {
		return Traits{}
	}
	return (*t.Fields)[i]
}

// Either returns the traits of a value that is one of two, as in CASE and UNION. x and y are their types.
func Either(a Traits, x arrow.DataType, b Traits, y arrow.DataType) Traits {
	a, b = a.Resolved(x), b.Resolved(y)
	out := Traits{Number: NonInteger, Plain: a.Plain || b.Plain || !arrow.TypeEqual(x, y), Exact: a.Exact && b.Exact}
	switch {
	case a.Number == AnyNumber:
		out.Number, out.Fields = b.Number, b.Fields
	case b.Number == AnyNumber, a.Number == b.Number:
		out.Number, out.Fields = a.Number, a.Fields
	}
	switch out.Null = a.Null && b.Null; {
	case a.Null:
		out.Order = b.Order
	case b.Null, a.Order == b.Order:
		out.Order = a.Order
	}
	out.ArrowType = eitherArrowType(a, x, b, y)
	out.Float, out.Exponent = max(a.floatKind(x), b.floatKind(y)), a.Exponent || b.Exponent
	out.Constant = a.Constant && b.Constant
	out.Trimmed = a.Trimmed && b.Trimmed && arrow.TypeEqual(x, y)
	if a.Text == b.Text && a.Length == b.Length {
		out.Text, out.Length = a.Text, a.Length
	}
	if a.Seconds == b.Seconds && a.Seconds.Precise && arrow.TypeEqual(x, y) {
		out.Seconds = a.Seconds
	}
	x, _ = coltype.Leaf(x)
	y, _ = coltype.Leaf(y)
	if x.ID() == arrow.STRUCT && y.ID() == arrow.STRUCT {
		partners, _ := coltype.PairParts(x, y)
		fields := make([]Traits, len(partners))
		for i, at := range partners {
			fields[i] = Either(a.Field(i), coltype.Parts(x)[i], b.Field(at), coltype.Parts(y)[at])
		}
		out.Fields = &fields
	}
	return out
}

func eitherArrowType(a Traits, x arrow.DataType, b Traits, y arrow.DataType) string {
	areTimes := x.ID() == arrow.TIME64 && y.ID() == arrow.TIME64
	if a.Null || b.Null || areTimes || a.ArrowType == b.ArrowType && arrow.TypeEqual(x, y) {
		return cmp.Or(a.ArrowType, b.ArrowType)
	}
	if arrow.TypeEqual(x, y) {
		return arrowtype.Either(arrowtype.ShapeOf(a.ArrowType), arrowtype.ShapeOf(b.ArrowType)).Remembered()
	}
	return ""
}

// StandsForUint64 reports whether a type, or that of its elements, is the SQL type of Arrow's uint64.
func StandsForUint64(dt arrow.DataType) bool {
	leaf, _ := coltype.Leaf(dt)
	d, ok := leaf.(*arrow.Decimal128Type)
	return ok && d.Precision == uint64Digits && d.Scale == 0
}

const uint64Digits = 20

// ArrowTraits returns the traits that a column has from its catalog.Column.ArrowType alone, except for its categories.
func ArrowTraits(dt arrow.DataType, remembered string) Traits {
	t := Traits{ArrowType: arrowtype.Kept(remembered)}
	if StandsForUint64(dt) && strings.Contains(remembered, `"type":"uint64"`) {
		t.Number = Integer
	}
	return t
}

// ColumnTraits returns the traits of a table's column.
func ColumnTraits(c *catalog.Column) Traits {
	t := Traits{Plain: c.Declared.Plain, Exact: true, Text: c.TextKind(), Length: c.MaxLength, Domain: c.Domain, Seconds: SecondsOf(c.Type, c.Declared), Order: c.Categories()}
	t.MayBePadded = MayBePadded(c)
	leaf, _ := coltype.Leaf(c.Type)
	if d, ok := leaf.(*arrow.Decimal128Type); ok && d.Precision == catalog.MaxDecimalPrecision && !c.Declared.Precise {
		t.Plain = t.Plain || d.Scale == scalar.UnboundedScale
		t.Exact = d.Scale <= scalar.UnboundedScale // CREATE TABLE AS gives quotients a greater scale.
		t.Trimmed = fixednumeric.Trims(d)
	}
	ingested := ArrowTraits(c.Type, c.ArrowType)
	t.ArrowType = ingested.ArrowType
	if c.Declared.Integer || ingested.Number == Integer {
		t.Number = Integer
	}
	return t
}

// TraitTable has the traits of a statement's expressions.
type TraitTable map[planner.Expr]Traits

// Of returns the traits of an expression.
func (m TraitTable) Of(e planner.Expr) Traits {
	if u, ok := e.(*untyped); ok {
		return Traits{Number: AnyNumber, Plain: true, Exact: true, Constant: true, Null: u.null}
	}
	t := m[e]
	if _, isLiteral := e.(*planner.Literal); isLiteral {
		t.Constant = true
	}
	if sqltype.IsInteger(e.Type()) && t.Number != NonInteger {
		t.Exact = true
	}
	return t
}

// Set records the traits of an expression, if they say something about its type, and returns the expression.
func (m TraitTable) Set(e planner.Expr, t Traits) planner.Expr {
	switch leaf, _ := coltype.Leaf(e.Type()); {
	case sqltype.IsDecimalOrNumeric(leaf), sqltype.IsFloat(leaf), t.Fields != nil, t.Text != "", t.Domain != nil, t.Seconds.Precise, t.Order != "",
		t.ArrowType != "", sqltype.IsInteger(leaf) && t.Number == NonInteger, t.Number == AnyNumber && !IsUntyped(e):
		m[e] = t
	default:
		delete(m, e)
	}
	return e
}

// SetArrowType replaces that trait of an expression, and returns the expression.
func (m TraitTable) SetArrowType(e planner.Expr, kept string) planner.Expr {
	if t := m[e]; t.ArrowType != kept {
		t.ArrowType = kept
		m.Set(e, t)
	}
	return e
}

// OneOf returns the traits of a value that is one of some expressions.
func (m TraitTable) OneOf(exprs ...planner.Expr) Traits {
	if len(exprs) == 0 {
		return Traits{}
	}
	t, dt := m.Of(exprs[0]), exprs[0].Type()
	for _, e := range exprs[1:] {
		if t = Either(t, dt, m.Of(e), e.Type()); dt.ID() == arrow.NULL {
			dt = e.Type()
		}
	}
	return t.Resolved(dt)
}

// Keyword returns the value of a string constant in lower case, else "".
func Keyword(e planner.Expr) string {
	text, _ := constantText(e)
	return strings.ToLower(text)
}
