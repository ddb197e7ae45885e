package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/sqltype"
)

// duckDBCopyHints say what replaces the options of DuckDB's COPY TO.
var duckDBCopyHints = map[string]string{
	"row_group_size":      "Omit it. A row group ends at about 131,072 rows or 32 MiB.",
	"overwrite_or_ignore": "Write OVERWRITE to replace all files of a folder, or APPEND to keep them. A single file needs neither.",
}

// spellFloats converts the floats of a CSV file to text, in DuckDB's dialect. The query does that, so the workers of
// any release can write the files.
func spellFloats(b *binder, c *CopyTo) (err error) {
	fields := c.Target.Schema.Fields()
	var floats []int
	for i, f := range fields {
		if sqltype.IsFloat(f.Type) && !slices.Contains(c.Target.PartitionBy, i) {
			floats, fields[i].Type = append(floats, i), catalog.Text
		}
	}
	if floats == nil {
		return nil
	}
	c.Source, err = projectColumns(c.Source, c.Target.Schema, func(columns []planner.Expr) (_ []planner.Expr, err error) {
		for _, i := range floats {
			if columns[i], err = duckbind.At(b.Reporter, b.Types, -1).CSVFloat(columns[i]); err != nil {
				return nil, err
			}
		}
		return columns, nil
	})
	c.Target.Schema = arrow.NewSchema(fields, nil)
	return err
}
