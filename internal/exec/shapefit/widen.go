// Package shapefit widens a column whose type was inferred from the nested values of a JSON file.
//
// Release 0.6 stores such values as JSON or text, so its programs may add any other value later. The inferred type would
// refuse that value, or round it. A Checker therefore looks at each value before it is converted, and fails with an error that
// says which parts of the type are too narrow. The gateway passes that error to Widen, rewrites the column and repeats the write.
package shapefit

import (
	"errors"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// Path is the place of a part within a column's type, such as "/0/1". The path of the whole type is empty.
type Path string

// Part returns the path of a struct's field. Part 0 of a list is its element.
func (p Path) Part(i int) Path { return p + "/" + Path(strconv.Itoa(i)) }

// need is the type that a part needs. Each one holds the values of those before it.
type need uint8

const (
	noChange need = iota
	needsDouble
	needsText
	needsJSON
)

// demand is how an error spells a need, as in "/0/0=double". Errors cross the network, so they have only text.
func demand(p Path, n need) string {
	return string(p) + "=" + [...]string{needsDouble: "double", needsText: "text", needsJSON: "json"}[n]
}

// IsInferred reports whether a column has parts that Widen may change.
func IsInferred(c *catalog.Column) bool {
	return c.ArrowType != "" && coltype.IsNested(c.Type) && arrowtype.ShapeOf(c.ArrowType).Has(arrowtype.Shape.IsRetyped)
}

// HasInferred reports whether IsInferred holds for some column of a table.
func HasInferred(t *catalog.Table) bool {
	for i := range t.Columns {
		if IsInferred(&t.Columns[i]) {
			return true
		}
	}
	return false
}

// ReleasedType returns the type that release 0.6 has in place of an inferred one. It holds every value, and Widen does not change it.
func ReleasedType(dt arrow.DataType, shape arrowtype.Shape) arrow.DataType {
	switch {
	case shape.IsDocument():
		return catalog.JSON
	case coltype.IsNested(dt):
		return coltype.MapParts(dt, func(i int, part arrow.DataType) arrow.DataType { return ReleasedType(part, shape.Part(i)) })
	case shape.IsRetyped():
		return catalog.Text
	}
	return dt
}

// IsMisfit reports whether an error, which may be nil, is that of a Checker.
func IsMisfit(err error) bool {
	e, ok := errors.AsType[*sqlstate.Error](err)
	return ok && e.Reason == sqlstate.NarrowType
}

// Widen returns a column with the type that the error of a Checker asks for. It reports false if the error is not about that column.
func Widen(c catalog.Column, misfit error) (_ catalog.Column, changed bool) {
	e, ok := errors.AsType[*sqlstate.Error](misfit)
	if !ok || e.Reason != sqlstate.NarrowType || e.Column != c.Name || !IsInferred(&c) {
		return c, false
	}
	demands := map[string]bool{}
	for _, d := range strings.Fields(e.Constraint) {
		demands[d] = true
	}
	dt, shape := widen(c.Type, arrowtype.ShapeOf(c.ArrowType), "", demands)
	changed = !arrow.TypeEqual(dt, c.Type)
	c.Type, c.ArrowType = dt, shape.Remembered()
	return c, changed
}

func widen(dt arrow.DataType, shape arrowtype.Shape, at Path, demands map[string]bool) (arrow.DataType, arrowtype.Shape) {
	switch {
	case demands[demand(at, needsJSON)]:
		return catalog.JSON, formerLists(dt, shape)
	case demands[demand(at, needsText)]:
		return catalog.Text, arrowtype.Shape{}
	case demands[demand(at, needsDouble)]:
		return catalog.Double, arrowtype.Shape{WasInteger: true}
	case !coltype.IsNested(dt):
		return dt, shape
	}
	parts := make([]arrowtype.Shape, len(coltype.Parts(dt)))
	wide := coltype.MapParts(dt, func(i int, part arrow.DataType) arrow.DataType {
		part, parts[i] = widen(part, shape.Part(i), at.Part(i), demands)
		return part
	})
	out := arrowtype.Nested(parts...)
	if dt.ID() == arrow.LIST {
		out = arrowtype.ListOf(parts[0])
	}
	out.Type, out.Document, out.WasStruct = shape.Type, shape.Document, shape.WasStruct
	return wide, out
}

// formerLists returns the shape of JSON that replaces a type. It marks the levels that were lists, whose subscripts must keep their meaning.
func formerLists(dt arrow.DataType, shape arrowtype.Shape) arrowtype.Shape {
	if shape.WasList {
		return shape
	}
	if dt.ID() != arrow.LIST || shape.IsMap() {
		return arrowtype.Shape{}
	}
	out := arrowtype.Nested(formerLists(coltype.Parts(dt)[0], shape.Part(0)))
	out.WasList = true
	return out
}
