package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/arrayfn"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
)

// InsertedConstant converts a string constant of INSERT that has the text of a ragged array, such as {{1,2},{3}}, to the
// type of its column. The cast refuses that text, as PostgreSQL's does, but a column can hold such an array and pg_dump --inserts
// writes it. Any other value is returned as it is.
func (c *Checker) InsertedConstant(e planner.Expr, column *catalog.Column) planner.Expr {
	text := WrittenString(e)
	if text == "" || !hasDimensions(column.Type) || !arrow.TypeEqual(c.Shapes.WantedType(column, text, false), column.Type) {
		return e
	}
	if regular, err := c.Convert(e, column.Type); err == nil {
		return regular
	}
	parsed, err := c.parseRagged(&planner.Literal{Value: text, DataType: catalog.Text}, column.Type)
	if err == nil {
		parsed, err = ir.Evaluate(parsed)
	}
	if err != nil { // The assignment reports it.
		return e
	}
	return c.report.At(parsed, c.report.LocationOf(e))
}

// hasDimensions reports whether a type has a list of lists at any depth.
func hasDimensions(dt arrow.DataType) bool {
	_, dims := coltype.Leaf(dt)
	return dims > 1 || slices.ContainsFunc(coltype.Parts(dt), hasDimensions)
}

// parseRagged converts text, or lists of text, to a type.
func (c *Checker) parseRagged(e planner.Expr, to arrow.DataType) (planner.Expr, error) {
	switch _, dims := coltype.Leaf(to); {
	case !coltype.IsNested(to):
		return c.Convert(e, to)
	case coltype.IsNested(e.Type()):
	case dims > 0:
		e = &planner.Call{Func: arrayfn.RaggedText, Args: []planner.Expr{e}, DataType: coltype.ArrayOf(catalog.Text, dims), Null: true}
	default:
		e = &planner.Cast{Arg: e, DataType: coltype.MapParts(to, func(int, arrow.DataType) arrow.DataType { return catalog.Text })}
	}
	return c.Shapes.withParts(e, func(i int, part planner.Expr) (planner.Expr, error) { return c.parseRagged(part, coltype.Parts(to)[i]) })
}
