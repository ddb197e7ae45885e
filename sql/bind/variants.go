package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
)

// unquoteVariants makes an export to a text format write each variant as its cast to text does. A string would otherwise
// get the quotes of JSON within those of the file.
func unquoteVariants(b *binder, c *CopyTo, rows *Query) (err error) {
	fields := c.Target.Schema.Fields()
	var variants []int
	for i := range fields {
		if rows.shape(i).Variant && !slices.Contains(c.Target.PartitionBy, i) {
			variants = append(variants, i)
			fields[i].Type, fields[i].Nullable = catalog.Text, true
		}
	}
	if variants == nil {
		return nil
	}
	c.Source, err = projectColumns(c.Source, c.Target.Schema, func(columns []planner.Expr) (_ []planner.Expr, err error) {
		for _, i := range variants {
			columns[i], err = b.Types.Convert(b.Types.Shapes.Set(columns[i], rows.shape(i)), catalog.Text)
			if err != nil {
				return nil, err
			}
		}
		return columns, nil
	})
	c.Target.Schema = arrow.NewSchema(fields, nil)
	return err
}
