package typecheck

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/exec/shapefit"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// Shapes handles the values whose Traits.ArrowType says more than their SQL type:
//
//   - A map is a list of entries in SQL, but an object in JSON.
//   - Release 0.6 reads a JSON file's lists of lists and maps as JSON, and its nested times as text. Its programs use them
//     as such, also in a table that they have made from the file, so they are converted back where that is needed.
type Shapes struct {
	types *Checker
	// ChangesText says that the statement converts a nested time or timestamp to a text that may differ from the file's.
	ChangesText bool
}

// Of returns the shape of an expression.
func (s *Shapes) Of(e planner.Expr) arrowtype.Shape {
	return arrowtype.ShapeOf(s.types.Traits[e].ArrowType)
}

// Set records the shape of an expression, and returns the expression.
func (s *Shapes) Set(e planner.Expr, shape arrowtype.Shape) planner.Expr {
	return s.types.Traits.SetArrowType(e, shape.Remembered())
}

// IsMap reports whether e is a map. Only DuckDB's dialect tells one from a list, and only since version 7.
func (s *Shapes) IsMap(e planner.Expr) bool {
	return e.Type().ID() == arrow.LIST && s.Of(e).IsMap() && s.knowsMaps()
}

func (s *Shapes) knowsMaps() bool {
	report := s.types.report
	return s.types.DuckDB.mayApply() && report.IsOpen(compat.NestedFileTypes) && report.FollowsVersion(compat.NestedFileTypes) &&
		report.Follows(semantics.DuckDBExpressions)
}

// IsRetyped reports whether release 0.6 gives another type to e or to a part of it.
func (s *Shapes) IsRetyped(e planner.Expr) bool { return s.Of(e).Has(arrowtype.Shape.IsRetyped) }

// Released returns a value with the type and the text that it has in release 0.6.
func (s *Shapes) Released(e planner.Expr) (planner.Expr, error) {
	switch shape := s.Of(e); {
	case !s.IsRetyped(e):
		return e, nil
	case shape.IsDocument():
		document, err := s.document(e)
		if err != nil || shape.Document != arrowtype.Spaced {
			return document, err
		}
		return s.call(jsonfn.Spaced, document)
	case coltype.IsNested(e.Type()):
		return s.withParts(e, func(_ int, part planner.Expr) (planner.Expr, error) { return s.Released(part) })
	}
	return s.dateText(e)
}

// dateText returns a date, a time or a timestamp in its DateFormat.
func (s *Shapes) dateText(e planner.Expr) (planner.Expr, error) {
	s.ChangesText = s.ChangesText || s.Of(e).Irregular
	format := s.Of(e).DateFormat
	if e.Type().ID() == arrow.TIME64 {
		return s.types.FileTimes.Text(e), nil
	}
	text := planner.Expr(&planner.Cast{Arg: e, DataType: catalog.Text}) // in UTC
	if format == arrowtype.DateAsText {
		return text, nil
	}
	text, err := s.call("regexp_replace", text, UntypedString(" "), UntypedString("T"))
	if err != nil || !HasZone(e.Type()) {
		return text, err
	}
	offset := "+00:00"
	if format == arrowtype.DateWithZ {
		offset = "Z"
	}
	return s.call("replace", text, UntypedString("+00"), UntypedString(offset))
}

func (s *Shapes) call(name string, args ...planner.Expr) (planner.Expr, error) {
	return s.types.CallInternal(name, args, s.types.report.LocationOf(args[0]))
}

// document returns any value as JSON.
func (s *Shapes) document(e planner.Expr) (planner.Expr, error) {
	if sqltype.IsText(e.Type()) || coltype.IsJSON(e.Type()) || IsUntyped(e) {
		return s.types.Convert(e, catalog.JSON)
	}
	return s.call(jsonfn.DuckDBPrefix+"to_json", e)
}

// jsonArguments applies encodable to the arguments of a function that builds JSON.
func (s *Shapes) jsonArguments(signature exec.Signature, args []planner.Expr) (err error) {
	for i := 0; i < len(args) && err == nil && buildsJSON(signature); i++ {
		args[i], err = s.encodable(args[i])
	}
	return err
}

// encodable replaces the maps within a value by JSON objects, and its nested times and former integers by their text.
func (s *Shapes) encodable(e planner.Expr) (planner.Expr, error) {
	shape := s.Of(e)
	isObject := func(part arrowtype.Shape) bool { return part.IsMap() && (part.IsDocument() || s.knowsMaps()) }
	if !shape.Has(func(part arrowtype.Shape) bool { return isObject(part) || part.DateFormat != "" || part.WasInteger }) {
		return e, nil
	}
	if shape.WasInteger {
		return s.formerInteger(e)
	}
	if !coltype.IsNested(e.Type()) {
		return s.Released(e)
	}
	e, err := s.withParts(e, func(_ int, part planner.Expr) (planner.Expr, error) { return s.encodable(part) })
	if err != nil || !isObject(shape) || !hasScalarKeys(e.Type()) {
		return e, err
	}
	return s.call(jsonfn.DuckDBPrefix+"json_group_object", e)
}

// hasScalarKeys reports whether the keys of a map can be those of a JSON object.
func hasScalarKeys(entries arrow.DataType) bool {
	key := coltype.Parts(coltype.Parts(entries)[0])[0]
	return !coltype.IsNested(key) && !coltype.IsJSON(key)
}

// withParts converts the elements of a list or the fields of a struct. convert gets each with its shape.
func (s *Shapes) withParts(e planner.Expr, convert func(i int, part planner.Expr) (planner.Expr, error)) (planner.Expr, error) {
	shape, location := s.Of(e), s.types.report.LocationOf(e)
	if e.Type().ID() == arrow.LIST {
		element, err := convert(0, s.Set(elementOf(e), shape.Part(0)))
		if err != nil {
			return nil, err
		}
		return s.types.report.At(mapElements(e, element), location), nil
	}
	value, row := planner.LetValue(0, e), &planner.Call{Func: "row"}
	for i := range coltype.Parts(e.Type()) {
		field, err := convert(i, s.Set(Field(value, i), shape.Part(i)))
		if err != nil {
			return nil, err
		}
		row.Args = append(row.Args, field)
	}
	row.DataType = coltype.MapParts(e.Type(), func(i int, _ arrow.DataType) arrow.DataType { return row.Args[i].Type() })
	return s.types.report.At(planner.Let([]planner.Expr{e}, NullWith(row, value)), location), nil
}

// Parse converts a value to a list, a struct or a map through JSON, which matches fields and keys by name.
func (s *Shapes) Parse(e planner.Expr, to arrow.DataType) (planner.Expr, error) {
	return s.read(jsonfn.ReadRecord, e, to)
}

// documentFor returns a value as JSON that is to become some type.
func (s *Shapes) documentFor(e planner.Expr, to arrow.DataType) (planner.Expr, error) {
	isStruct := e.Type().ID() == arrow.STRUCT
	document, err := s.document(e)
	if err == nil && isStruct && arrowtype.IsEntries(to) { // A file's struct has NULL for a key that an object lacks.
		return s.call("json_strip_nulls", document)
	}
	return document, err
}

// read is Parse with a function like json_populate_record.
func (s *Shapes) read(function string, e planner.Expr, to arrow.DataType) (planner.Expr, error) {
	document, err := s.documentFor(e, to)
	if err == nil { // The function takes only objects.
		document, err = s.call("json_build_object", UntypedString("v"), document)
	}
	if err != nil {
		return nil, err
	}
	row := &planner.Literal{DataType: arrow.StructOf(arrow.Field{Name: "v", Type: to, Nullable: true})}
	zone := zoneName(utc)
	if containsZoned(to) { // Otherwise the result is the same in each session, as an index needs.
		zone = s.types.Zone()
	}
	filled, err := s.call(function, row, document, zone)
	if err != nil {
		return nil, err
	}
	return s.types.report.At(Field(filled, 0), s.types.report.LocationOf(e)), nil
}

// fit converts a value of which IsRetyped or IsVariant holds to another type. It returns nil where a cast gives the same.
func (s *Shapes) fit(e planner.Expr, to arrow.DataType) (planner.Expr, error) {
	from := e.Type()
	if to == catalog.Text && s.IsVariant(e) {
		return s.Unquoted(e)
	}
	if s.hasVariant(e) && !s.IsRetyped(e) && from.ID() == to.ID() && !arrow.TypeEqual(from, to) {
		return s.fitParts(e, to)
	}
	if !s.IsRetyped(e) || arrow.TypeEqual(from, to) {
		return nil, nil
	}
	switch shape := s.Of(e); {
	case sqltype.IsText(to), coltype.IsJSON(to):
		released, err := s.Released(e)
		if err == nil && coltype.IsJSON(to) && !coltype.IsJSON(released.Type()) {
			released, err = s.call(jsonfn.DuckDBPrefix+"to_json", released)
		}
		if err != nil {
			return nil, err
		}
		return s.types.Convert(released, to)
	case !coltype.IsNested(from) || from.ID() != to.ID() || coltype.HasEnum(to):
		return nil, nil
	case shape.IsDocument() && (coltype.HasJSON(from) || coltype.HasJSON(to)):
		return s.Parse(e, to)
	}
	return s.fitParts(e, to)
}

// fitParts is fit for the elements of a list or the fields of a struct.
func (s *Shapes) fitParts(e planner.Expr, to arrow.DataType) (planner.Expr, error) {
	partners, paired := coltype.PairParts(e.Type(), to)
	if !paired {
		return nil, nil
	}
	changed := false
	fitted, err := s.withParts(e, func(i int, part planner.Expr) (planner.Expr, error) {
		fitted, err := s.fit(part, coltype.Parts(to)[partners[i]])
		if fitted == nil {
			return part, err
		}
		changed = true
		return fitted, nil
	})
	if err != nil || !changed || !exec.CanCast(fitted.Type(), to, true) && !arrow.TypeEqual(fitted.Type(), to) {
		return nil, err
	}
	return s.types.Convert(fitted, to)
}

// assigned converts a value for a column, if either has a shape that an assignment cast ignores. Otherwise it returns e.
func (s *Shapes) assigned(e planner.Expr, column *catalog.Column) (planner.Expr, error) {
	if shapefit.IsInferred(column) {
		return s.toInferred(e, column)
	}
	if fitted, err := s.fit(e, column.Type); fitted != nil || err != nil {
		return fitted, err
	}
	shape, from := arrowtype.ShapeOf(column.ArrowType), e.Type()
	if !s.takesJSON(shape) || arrow.TypeEqual(from, column.Type) {
		return e, nil
	}
	hasJSON := coltype.HasJSON(from) && !sqltype.Assignable(from, column.Type)
	if s.IsJSONFor(WrittenString(e), column) || hasJSON || shape.IsMap() && from.ID() == arrow.STRUCT {
		return s.Parse(e, column.Type)
	}
	return e, nil
}

func (s *Shapes) takesJSON(column arrowtype.Shape) bool {
	return column.Has(arrowtype.Shape.IsDocument) || column.Has(arrowtype.Shape.IsMap) && s.knowsMaps()
}

// IsJSONFor reports whether a string constant for a column is JSON, and not the text of an array.
func (s *Shapes) IsJSONFor(text string, column *catalog.Column) bool {
	shape, text := arrowtype.ShapeOf(column.ArrowType), strings.TrimSpace(text)
	isObject := shape.IsMap() && strings.HasPrefix(text, "{") && strings.Contains(text, `":`)
	isObject = isObject || column.Type.ID() == arrow.STRUCT && strings.HasPrefix(text, "{")
	return (isObject || strings.HasPrefix(text, "[")) && s.takesJSON(shape)
}
