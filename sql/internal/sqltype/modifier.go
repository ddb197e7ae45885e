package sqltype

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
)

// modifierOffset is what PostgreSQL adds to the modifiers of text and numbers.
const modifierOffset = 4

// OfColumn returns the declaration that a column of the type stores. A length already implies VARCHAR, so the kind of
// text is then omitted.
func (t Type) OfColumn() catalog.Declared {
	if t.Declared.Text == catalog.Varchar && t.MaxLength > 0 {
		t.Declared.Text = ""
	}
	return t.Declared
}

// DeclaredModifier returns PostgreSQL's type modifier of a column. It reports false if that follows from the Arrow type.
func DeclaredModifier(c *catalog.Column) (int32, bool) {
	leaf, _ := coltype.Leaf(c.Type)
	if t, ok := leaf.(*coltype.NumericType); ok {
		if t.Precision == 0 {
			return -1, true
		}
		return int32(t.Precision<<16|t.Scale&0x7ff) + modifierOffset, true
	}
	switch decimal, _ := leaf.(*arrow.Decimal128Type); {
	case c.MaxLength > 0:
		return int32(c.MaxLength) + modifierOffset, true
	case c.Declared.Plain:
		return -1, true
	case leaf.ID() == catalog.Interval.ID() && c.Declared.Precise:
		return pgtypes.IntervalModifier(c.Declared.Fields, c.Declared.Digits), true
	case c.Declared.Fields != "":
		return pgtypes.IntervalModifier(c.Declared.Fields, -1), true
	case c.Declared.Precise && decimal != nil:
		return decimal.Precision<<16 | decimal.Scale + modifierOffset, true
	}
	return int32(c.Declared.Digits), c.Declared.Precise
}
