package bind

import (
	"context"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/tabledef"
	"skein/sql/parse"
)

// WriterDefault is DefaultIn for any default of a column of t, including one that needs the writer's settings and catalog.
func WriterDefault(ctx context.Context, session Session, tables Catalog, t *catalog.Table, c *catalog.Column) (planner.Expr, error) {
	if !querybind.DefaultSource(c).Calls.IsLive() {
		return DefaultIn(ctx, session, c)
	}
	statements, err := parse.Parse("SELECT")
	if err != nil {
		return nil, err
	}
	return tabledef.CurrentDefault(newBinder(ctx, statements[0], session, tables, nil).Binder, t, c)
}
