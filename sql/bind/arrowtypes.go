package bind

import (
	"skein/catalog"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/sql/internal/querybind"
)

// ArrowType returns what a result column keeps of the Arrow type of its source, in the form of catalog.Column.ArrowType.
// unsigned says that its decimals stand for DuckDB's UBIGINT, although a write or a computation may have left that range.
func (q *Query) ArrowType(column int) (kept string, unsigned bool) {
	if q.output == nil {
		return "", false
	}
	return q.output.ArrowType(column), q.output.IsUnsigned(column)
}

// keepArrowType gives a column of CREATE TABLE AS what it needs of the Arrow type of its source. Outside DuckDB's dialect,
// that is only the format of a time, an order by value and an inferred shape, because programs rely on getting the SQL types.
func keepArrowType(c *catalog.Column, query *querybind.Output, column int, s semantics.Set) {
	kept := query.ArrowType(column)
	shape := arrowtype.ShapeOf(kept)
	sortsByValue := shape.Variant || shape.Numbers
	isInferred := shape.Has(func(part arrowtype.Shape) bool { return part.IsRetyped() || part.WasList })
	if s.Has(semantics.DuckDBDialect) || arrowtype.TextOf(kept).TimeFormat != "" || sortsByValue || isInferred {
		c.ArrowType = kept
	}
}
