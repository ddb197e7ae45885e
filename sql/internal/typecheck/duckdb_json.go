package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/scalar/jsonfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// encodesAsJSON reports whether DuckDB assigns a type to JSON, or to a list of JSON, by encoding its values. It parses a text instead.
func encodesAsJSON(from, to arrow.DataType) bool {
	if from.ID() == arrow.LIST && to.ID() == arrow.LIST {
		return encodesAsJSON(coltype.Parts(from)[0], coltype.Parts(to)[0])
	}
	isTime := from.ID() == arrow.DATE32 || from.ID() == arrow.TIME64 || from.ID() == arrow.TIMESTAMP
	return coltype.IsJSON(to) && (coltype.IsNested(from) || sqltype.IsNumber(from) || from.ID() == arrow.BOOL || isTime)
}

// assignedJSON converts a value for a column of JSON or of lists of JSON. It returns nil for other types.
func (d *DuckDB) assignedJSON(e planner.Expr, to arrow.DataType, location int32) (planner.Expr, error) {
	if !d.mayApply() || IsUntyped(e) || !encodesAsJSON(e.Type(), to) || !d.types.report.RunsAsDuckDB() {
		return nil, nil
	}
	if to.ID() == arrow.LIST {
		element, err := d.assignedJSON(elementOf(e), coltype.Parts(to)[0], location)
		if err != nil {
			return nil, err
		}
		return mapElements(e, element), nil
	}
	document, err := d.types.CallInternal(jsonfn.DuckDBPrefix+"to_json", []planner.Expr{e}, location)
	if err != nil {
		return nil, err
	}
	return d.types.ExplicitCast(document, sqltype.Type{DataType: to}, location)
}
