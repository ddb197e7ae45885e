package bind

import (
	"context"

	"skein/catalog"
	"skein/sql/internal/querybind"
	"skein/sql/parse"
)

// Rebind binds a stored query to the types that its sources have in a catalog, and updates its Objects. The
// query is the body of function, or else that of relation or of one of its policies. Rebind returns the columns of a view.
func Rebind(ctx context.Context, tables Catalog, query *catalog.View, relation *catalog.Table, function *catalog.Object) ([]catalog.Column, error) {
	b := newBinder(ctx, &parse.Statement{}, Session{}, tables, nil)
	b.ReadsNoRows = true
	return querybind.Rebind(b.Binder, query, relation, function)
}
