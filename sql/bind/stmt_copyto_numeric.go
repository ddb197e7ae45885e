package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/writer"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/typecheck"
)

// exportNumbers decides how the numerics of an export are written, once they have their Fixed types.
//
// A typed format gets those types. Text is exact, and has at least the places of the Fixed type in the target's schema.
// A PostgreSQL client's text has no added zeros, except in the names of folders, where equal values must look alike.
// A Flight client's computed values are rounded, as they are in its results.
func exportNumbers(c *CopyTo, postgres bool) (err error) {
	types := outputTypes(c)
	if !slices.ContainsFunc(types, coltype.HasNumeric) {
		return nil
	}
	format, origins := writer.Format(c.Target.Format.Name), planner.Origins(c.Source)
	unpadded := func(t *coltype.NumericType) arrow.DataType {
		return t.WithFixed(catalog.Decimal(catalog.MaxDecimalPrecision, 0))
	}
	c.Source, err = projectColumns(c.Source, c.Target.Schema, func(columns []planner.Expr) ([]planner.Expr, error) {
		for i, dt := range types {
			switch {
			case !coltype.HasNumeric(dt):
			case format.Binary(), format == writer.Iceberg, !postgres && origins[i].Table == nil:
				types[i] = coltype.FixedType(dt)
				columns[i] = typecheck.CastIfNeeded(columns[i], types[i])
			case postgres && !slices.Contains(c.Target.PartitionBy, i):
				types[i] = coltype.MapNumerics(dt, unpadded)
			}
		}
		return columns, nil
	})
	c.Target.Schema = retyped(c.Target.Schema, types)
	return err
}
