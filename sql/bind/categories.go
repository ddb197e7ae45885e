package bind

import (
	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/sql/internal/typecheck"
)

// Categories returns the labels of a result column that is an ordered categorical or an enum, and which of the two it is.
func (q *Query) Categories(column int) (_ catalog.Categories, enum bool) {
	if q.output == nil {
		return "", false
	}
	t, ok := q.output.Fields[column].Type.(*coltype.EnumType)
	if !ok {
		return q.output.Categories(column), false
	}
	labels := make([]string, len(t.Values))
	for i, v := range t.Values {
		labels[i] = v.Label
	}
	return catalog.NewCategories(labels), true
}

// DeclareCategories checks the categories that a client has sent for a column, and records them.
func DeclareCategories(c *catalog.Column, categories catalog.Categories) error {
	return typecheck.DeclareCategories(c, categories)
}
