package querybind

import (
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/arrowtype"
	"skein/internal/base/coltype"
	"skein/planner"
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
	if !slices.ContainsFunc(r.operands, func(o operand) bool { return r.known[o.expr].ArrowType != "" }) {
		return ""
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
