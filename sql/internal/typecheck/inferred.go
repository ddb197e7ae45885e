package typecheck

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/exec/shapefit"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// The methods in this file convert values for a column whose type was inferred from a JSON file. A cast could round such a
// value or refuse it, so it goes through JSON and is checked there. Package shapefit says what happens if it does not fit.

// inferredPart is such a column, or a part of its type.
type inferredPart struct {
	column string
	path   shapefit.Path
	dt     arrow.DataType
	shape  arrowtype.Shape
}

func (p inferredPart) part(i int) inferredPart {
	return inferredPart{p.column, p.path.Part(i), coltype.Parts(p.dt)[i], p.shape.Part(i)}
}

// WantedType returns the type that a parameter, or a string constant with some text, gets in a column.
func (s *Shapes) WantedType(column *catalog.Column, text string, isParam bool) arrow.DataType {
	if s.IsJSONFor(text, column) {
		return catalog.JSON
	}
	if !shapefit.IsInferred(column) {
		return column.Type
	}
	shape := arrowtype.ShapeOf(column.ArrowType)
	isJSON := json.Valid([]byte(text)) && strings.TrimSpace(text) != "{}" // That is also the text of an empty array.
	if shape.IsDocument() && !isParam && !isJSON {
		return column.Type
	}
	return shapefit.ReleasedType(column.Type, shape)
}

// toInferred converts the parts of a value that go to the inferred parts of a column. It leaves the others to the assignment cast.
func (s *Shapes) toInferred(e planner.Expr, column *catalog.Column) (_ planner.Expr, err error) {
	if IsUntyped(e) {
		text, isParam := WrittenString(e), IsUntypedParam(e)
		if text == "" && !isParam {
			return e, nil
		}
		if e, err = s.types.Convert(e, s.WantedType(column, text, isParam)); err != nil {
			return nil, err
		}
	}
	return s.toInferredPart(e, inferredPart{column: column.Name, dt: column.Type, shape: arrowtype.ShapeOf(column.ArrowType)})
}

func (s *Shapes) toInferredPart(e planner.Expr, to inferredPart) (planner.Expr, error) {
	from := e.Type()
	partners, paired := coltype.PairParts(from, to.dt)
	switch {
	case arrow.TypeEqual(from, to.dt), from.ID() == arrow.NULL:
		return e, nil
	case !to.shape.Has(arrowtype.Shape.IsRetyped):
		if fitted, err := s.fit(e, to.dt); fitted != nil || err != nil {
			return fitted, err
		}
		return e, nil
	case to.shape.IsDocument():
		return s.checked(e, to)
	case !coltype.IsNested(to.dt):
		return s.toInferredTime(e, to)
	case paired:
		return s.withParts(e, func(i int, part planner.Expr) (planner.Expr, error) {
			return s.toInferredPart(part, to.part(partners[i]))
		})
	case hasUnknownField(from, to.dt): // The assignment refuses it.
		return e, nil
	case coltype.HasJSON(from), coltype.IsNested(from) && coltype.HasJSON(to.dt):
		return s.checked(e, to)
	case sqltype.IsText(from) && !to.shape.Has(arrowtype.Shape.IsDocument):
		texts, err := s.types.Convert(e, shapefit.ReleasedType(to.dt, to.shape))
		if err != nil {
			return nil, err
		}
		return s.toInferredPart(texts, to)
	}
	return e, nil
}

// hasUnknownField reports whether two types are structs, and the second lacks a field of the first.
func hasUnknownField(from, to arrow.DataType) bool {
	source, isStruct := from.(*arrow.StructType)
	target, takesStruct := to.(*arrow.StructType)
	isUnknown := func(f arrow.Field) bool {
		_, known := target.FieldIdx(f.Name)
		return !known
	}
	return isStruct && takesStruct && slices.ContainsFunc(source.Fields(), isUnknown)
}

// toInferredTime converts a value for a date, a time or a timestamp outside any document.
func (s *Shapes) toInferredTime(e planner.Expr, to inferredPart) (planner.Expr, error) {
	id := e.Type().ID()
	isTemporal := id == arrow.DATE32 || id == arrow.TIME64 || id == arrow.TIMESTAMP
	if isTemporal && !s.IsRetyped(e) && sqltype.Assignable(e.Type(), to.dt) { // It is not from a file, as now() is not.
		return e, nil
	}
	document, err := s.call(jsonfn.DuckDBPrefix+"to_json", e)
	if err != nil {
		return nil, err
	}
	return s.checked(document, to)
}

// checked is Parse, but fails with the error of a shapefit.Checker if that would change the value.
func (s *Shapes) checked(e planner.Expr, to inferredPart) (planner.Expr, error) {
	document, err := s.documentFor(e, to.dt)
	if err != nil {
		return nil, err
	}
	args := []planner.Expr{document, &planner.Literal{DataType: to.dt}}
	for _, constant := range []string{to.column, string(to.path), to.shape.Remembered()} {
		args = append(args, &planner.Literal{Value: constant, DataType: catalog.Text})
	}
	if document, err = s.call(jsonfn.Fitting, args...); err != nil {
		return nil, err
	}
	return s.Parse(s.types.report.At(document, s.types.report.LocationOf(e)), to.dt)
}

// formerInteger returns a double as JSON, and writes 1 in place of 1.0.
func (s *Shapes) formerInteger(e planner.Expr) (planner.Expr, error) {
	withoutShape := &planner.Cast{Arg: e, DataType: catalog.Double}
	number, err := s.document(withoutShape)
	if err != nil {
		return nil, err
	}
	text, err := s.call("regexp_replace", &planner.Cast{Arg: number, DataType: catalog.Text}, UntypedString(`\.0$`), UntypedString(""))
	if err != nil {
		return nil, err
	}
	return s.document(text)
}

// AsFormerList returns JSON that has replaced a list as a list of JSON, which is NULL where it is no array. It returns any
// other value as it is.
func (s *Shapes) AsFormerList(e planner.Expr) (planner.Expr, error) {
	shape := s.Of(e)
	if !shape.WasList || e.Type() != catalog.JSON {
		return e, nil
	}
	list, err := s.read(jsonfn.DuckDBPrefix+"json_populate_record", e, arrow.ListOf(catalog.JSON))
	if err != nil {
		return nil, err
	}
	return s.Set(list, arrowtype.Shape{Document: arrowtype.Compact, Of: shape.Of}), nil
}
