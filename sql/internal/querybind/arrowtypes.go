package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// choosingFunctions are those of valueArguments that return a whole argument. The others could make a map invalid.
var choosingFunctions = strings.Fields(`if ifnull nvl lag lead min max any_value first last mode arg_min argmin min_by arg_max argmax max_by
	first_value last_value nth_value`)

// arrowType is like categories for Traits.ArrowType.
func (r traitRules) arrowType(n *pgquery.Node, e planner.Expr) string {
	if r.hasOwnTraits(n) {
		return r.known[e].ArrowType
	}
	if maps := sqltype.MapsOf(n.GetTypeCast().GetTypeName()); !maps.IsZero() {
		return maps.Remembered()
	}
	isOperand := slices.ContainsFunc(r.operands, func(o operand) bool { return o.expr == e })
	if own := r.known[e].ArrowType; own != "" && n.GetFuncCall() != nil && !isOperand { // The function's binder has set it.
		return own
	}
	if !slices.ContainsFunc(r.operands, func(o operand) bool { return r.known[o.expr].ArrowType != "" }) {
		return ""
	}
	if shape := r.nestedShape(n.GetFuncCall(), e); !shape.IsZero() {
		return shape.Remembered()
	}
	sources := r.returnedOperands(n, e)
	if leaf, _ := coltype.Leaf(e.Type()); leaf.ID() == arrow.TIME64 { // Any format suits the other times.
		for _, source := range sources {
			if format := r.known[source].ArrowType; format != "" {
				return format
			}
		}
		return ""
	}
	computes := n.GetFuncCall() != nil && !slices.Contains(choosingFunctions, lastName(n.GetFuncCall().Funcname))
	hasOtherType := func(source planner.Expr) bool {
		return !typecheck.IsUntyped(source) && !arrow.TypeEqual(source.Type(), e.Type())
	}
	if computes || slices.ContainsFunc(sources, hasOtherType) {
		return ""
	}
	return r.known.OneOf(sources...).ArrowType
}

// The functions that return an element of their first argument, some of its elements, or a list of their arguments.
var (
	elementFunctions = strings.Fields("unnest list_extract list_element array_extract list_first list_last list_min list_max list_any_value")
	sublistFunctions = strings.Fields("list_slice array_slice list_reverse array_reverse list_sort array_sort list_filter array_filter")
	listFunctions    = strings.Fields("array_agg list list_value list_pack")
)

// nestedShape returns the shape of a call that takes a nested value apart or builds one. f may be nil.
func (r traitRules) nestedShape(f *pgquery.FuncCall, e planner.Expr) (none arrowtype.Shape) {
	shapeOf := func(e planner.Expr) arrowtype.Shape { return arrowtype.ShapeOf(r.known[e].ArrowType) }
	if f == nil || len(r.operands) == 0 {
		return none
	}
	name, first := lastName(f.Funcname), r.operands[0].expr
	switch from, parts := first.Type(), coltype.Parts(e.Type()); {
	case from.ID() == arrow.STRUCT && (name == "struct_extract" || name == "list_extract") && len(r.operands) == 2:
		isNamed := func(f arrow.Field) bool { return strings.EqualFold(f.Name, typecheck.Keyword(r.operands[1].expr)) }
		if at := slices.IndexFunc(from.(*arrow.StructType).Fields(), isNamed); at >= 0 {
			return shapeOf(first).Part(at)
		}
	case from.ID() == arrow.LIST && slices.Contains(elementFunctions, name) && arrow.TypeEqual(coltype.Parts(from)[0], e.Type()):
		return shapeOf(first).Part(0)
	case slices.Contains(sublistFunctions, name) && arrow.TypeEqual(from, e.Type()):
		return shapeOf(first)
	case slices.Contains(listFunctions, name) && e.Type().ID() == arrow.LIST && arrow.TypeEqual(from, parts[0]):
		if name == "array_agg" || name == "list" {
			return arrowtype.ListOf(shapeOf(first))
		}
		return arrowtype.ListOf(arrowtype.ShapeOf(r.known.OneOf(r.all()...).ArrowType))
	case name == "struct_pack" && len(parts) == len(r.operands):
		fields := make([]arrowtype.Shape, len(parts))
		for i, o := range r.operands {
			if shape := shapeOf(o.expr); shape.Has(arrowtype.Shape.IsMap) || shape.Has(arrowtype.Shape.IsRetyped) {
				fields[i] = shape
			}
		}
		return arrowtype.Nested(fields...)
	}
	return none
}

// castToMaps binds the cast of a JSON document, a struct or a text to a type with a map. It returns nil for other casts.
func castToMaps(b *ExprBinder, e planner.Expr, name *pgquery.TypeName, to sqltype.Type) (planner.Expr, error) {
	maps, from := sqltype.MapsOf(name), e.Type()
	isDocument := coltype.IsJSON(from) || sqltype.IsText(from) || typecheck.WrittenString(e) != ""
	if maps.IsZero() || !isDocument && (!maps.IsMap() || from.ID() != arrow.STRUCT) {
		return nil, nil
	}
	return b.types.Shapes.Parse(e, to.DataType)
}

// shapedFields is fieldsOf, and gives the fields their shapes.
func (b *ExprBinder) shapedFields(e planner.Expr, name string) []Target {
	fields, shape := fieldsOf(e, name), b.types.Shapes.Of(e)
	for i, f := range fields {
		if part := shape.Part(i); e.Type().ID() == arrow.STRUCT && !part.IsZero() {
			b.types.Shapes.Set(f.Expr, part)
		}
	}
	return fields
}

// ArrowType returns the catalog.Column.ArrowType that a copy of an output column needs. See arrowtype.Kept.
func (o *Output) ArrowType(column int) string {
	kept, f := o.Traits(column).ArrowType, o.Fields[column]
	if kept == "" {
		return ""
	}
	if leaf, _ := coltype.Leaf(f.Type); arrowtype.TextOf(kept).TimeFormat != "" && leaf.ID() != arrow.TIME64 {
		return ""
	}
	if _, err := arrowtype.Ingested(f, kept); err != nil { // An element has the traits of its list.
		return ""
	}
	return kept
}

// IsInteger reports whether an output column would be an integer in DuckDB, although it has another type.
func (o *Output) IsInteger(column int) bool { return o.Traits(column).Number == typecheck.Integer }

// IsUnsigned reports whether an output column, or its elements, would be a UBIGINT in DuckDB.
func (o *Output) IsUnsigned(column int) bool {
	return o.IsInteger(column) && typecheck.StandsForUint64(o.Fields[column].Type)
}
