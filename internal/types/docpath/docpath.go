// Package docpath describes a path of a jsonb column that a scan reads as a column of its own.
//
// Such a column has one type in all segments, and no document makes its read fail. A cast that can fail thus reads two
// columns: a typed one for the kinds of values that convert, and text for all others.
package docpath

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// Path is a column with the values at one place of the documents. It is NULL where the document is NULL, a key is
// missing, a value on the way is no object, or the value's kind is not among Selected.
type Path struct {
	Column int      // ordinal of a jsonb column
	Keys   []string // of nested objects, without escapes; none for the document itself
	Kinds  Kinds
	As     Form
}

// Kinds is a set of kinds of JSON values. Segments store these numbers.
type Kinds uint8

// Each value has exactly one kind.
const (
	Null Kinds = 1 << iota
	Boolean
	Integer    // a number that is written as a bigint is
	Decimal    // a number with a point, no exponent and at most DecimalDigits digits, other than a negative zero
	LongNumber // any other number
	String
	Array
	Object

	Number = Integer | Decimal | LongNumber
	Any    = Null | Boolean | Number | String | Array | Object
)

// DecimalDigits is how many digits a double keeps exactly.
const DecimalDigits = 15

// Form is how a column shows JSON values.
type Form uint8

// The forms.
const (
	AsJSON     Form = iota // as the operator -> does
	AsText                 // as the operator ->> does
	AsBigInt               // only an Integer
	AsDouble               // only an Integer or a Decimal
	AsBool                 // only a Boolean
	AsPresence             // true for any value
	AsNumeric              // only an Integer or a Decimal, with its scale
)

var forms = [...]struct {
	dt    arrow.DataType
	kinds Kinds
}{
	AsJSON:     {coltype.JSONB, Any},
	AsText:     {arrow.BinaryTypes.String, Any &^ Null},
	AsBigInt:   {arrow.PrimitiveTypes.Int64, Integer},
	AsDouble:   {arrow.PrimitiveTypes.Float64, Integer | Decimal},
	AsBool:     {arrow.FixedWidthTypes.Boolean, Boolean},
	AsPresence: {arrow.FixedWidthTypes.Boolean, Any},
	AsNumeric:  {coltype.Numeric, Integer | Decimal},
}

// Valid reports whether f is one of the forms.
func (f Form) Valid() bool { return int(f) < len(forms) }

// Type returns the type of the column.
func (p Path) Type() arrow.DataType { return forms[p.As].dt }

// Selected returns the Kinds that the form can show.
func (p Path) Selected() Kinds { return p.Kinds & forms[p.As].kinds }
