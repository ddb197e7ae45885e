package sql_test

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/planner"
	sqlbind "skein/sql/bind"
	"skein/sqlstate"
)

// Files answers with a file set whose Source shows the request. The files have the columns
// id and Name, or the first two columns of a COPY.
func (m memoryCatalog) Files(_ context.Context, r sqlbind.FileRequest) (*planner.FileSet, *arrow.Schema, error) {
	fields := []arrow.Field{{Name: "id", Type: catalog.BigInt}, {Name: "Name", Type: catalog.Text}}
	if r.Columns != nil {
		fields = (&catalog.Table{Columns: r.Columns[:2]}).ArrowSchema().Fields()
	}
	switch r.Paths[0] {
	case "missing":
		return nil, nil, sqlstate.New(sqlstate.UndefinedFile, "missing does not exist")
	case "iceberg://db/s/t", "iceberg://other/public/t":
		return nil, nil, sqlstate.New(sqlstate.InvalidCatalogName, "no catalog")
	case "empty":
		fields = nil
	}
	type option struct {
		name   string
		values []string
	}
	var options []option
	for _, o := range r.Options {
		options = append(options, option{o.Name, append(o.Keys, o.Values...)})
	}
	set := &planner.FileSet{Source: fmt.Sprintf("%s format=%s %q %q", r.Function, r.Format, r.Paths, options)}
	set.MayMatch = func([]int, planner.Expr) []bool { return nil }
	return set, arrow.NewSchema(fields, nil), nil
}
