package typecheck

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// List builds [elements]. A list without elements, or with only NULLs, takes the type of a list that it is combined
// with. Otherwise an empty list is an integer[], and a list of NULLs a text[].
func (c *Checker) List(elements []planner.Expr, location int32) (planner.Expr, error) {
	if len(elements) == 0 {
		return c.Constructors.markNested(c.report.At(EmptyArray(arrow.ListOf(catalog.Integer)), location)), nil
	}
	onlyNulls := !slices.ContainsFunc(elements, func(e planner.Expr) bool { u, ok := e.(*untyped); return !ok || !u.null })
	list, err := c.arrayOf(elements, true, location)
	if _, constant := list.(*planner.Literal); constant && onlyNulls {
		c.Constructors.markNested(list)
	}
	return list, err
}

// Struct builds {'name': value, ...}. Unlike a row constructor, it is compared by name, and IS NULL
// does not test its fields.
func (c *Checker) Struct(values []planner.Expr, names []string, location int32) (planner.Expr, error) {
	row, err := c.Row(values, names, location)
	if err != nil {
		return nil, err
	}
	return c.Constructors.markNested(row), nil
}
