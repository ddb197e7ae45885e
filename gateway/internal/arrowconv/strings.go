package arrowconv

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
)

// exponentScale is the scale for a number that is written with an exponent.
const exponentScale = 19

// WiderType returns a type that keeps all digits of a string argument, if the implied decimal or timestamp type would
// round them or overflow. Otherwise it returns nil.
func (c *Caster) WiderType(a *Argument, implied arrow.DataType, zone string) arrow.DataType {
	leaf, dims := coltype.Leaf(implied)
	if _, sent := coltype.Leaf(a.Type); sent != dims {
		return nil
	}
	switch t := leaf.(type) {
	case *arrow.Decimal128Type:
		var whole, scale int
		for _, v := range a.chunks {
			w, s := digitsOf(v)
			whole, scale = max(whole, w), max(scale, s)
		}
		if whole >= catalog.MaxDecimalPrecision || scale <= int(t.Scale) && whole <= int(t.Precision-t.Scale) {
			return nil
		}
		scale = min(max(scale, int(t.Scale)), catalog.MaxDecimalPrecision-whole)
		return coltype.ArrayOf(catalog.Decimal(max(whole+scale, 1), scale), dims)
	case *arrow.TimestampType:
		micros := coltype.ArrayOf(&arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: t.TimeZone}, dims)
		if t.Unit != arrow.Microsecond && c.losesAs(a, micros, implied, zone) {
			return micros
		}
	}
	return nil
}

// losesAs reports whether an argument is valid as the type own, but cannot be converted from there to the type to
// without loss.
func (c *Caster) losesAs(a *Argument, own, to arrow.DataType, zone string) bool {
	cast, err := c.cast(a, own, zone)
	if err != nil {
		return false
	}
	for _, v := range a.chunks {
		parsed, err := cast.eval.Eval(batchOf(v))
		if err != nil {
			return false
		}
		if c.CheckExact(&Argument{Type: own, chunks: []*columnar.Vector{parsed}}, to, zone) != nil {
			return true
		}
	}
	return false
}

// digitsOf returns the most significant digits before and after the point in texts or
// arrays of texts.
func digitsOf(v *columnar.Vector) (whole, scale int) {
	if v.Type.ID() == arrow.LIST {
		return digitsOf(v.Children[0])
	}
	for row := range v.Len {
		if v.IsNull(row) {
			continue
		}
		text := bytes.TrimSpace(v.BytesAt(row))
		if bytes.ContainsAny(text, "eE") {
			whole, scale = max(whole, catalog.MaxDecimalPrecision-exponentScale), max(scale, exponentScale)
			continue
		}
		before, after, _ := bytes.Cut(text, []byte("."))
		whole, scale = max(whole, len(bytes.TrimLeft(before, "+-0"))), max(scale, len(bytes.TrimRight(after, "0")))
	}
	return whole, scale
}
