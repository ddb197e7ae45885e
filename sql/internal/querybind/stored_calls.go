package querybind

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
)

// copiedFunctions is the catalog of a stored expression that calls SQL functions.
type copiedFunctions struct{ *catalog.Calls }

func (copiedFunctions) Table(context.Context, string, string) (*catalog.Table, error) {
	return nil, nil
}
func (copiedFunctions) TableNames(context.Context, string) []string  { return nil }
func (c copiedFunctions) Object(id catalog.ObjectID) *catalog.Object { return c.Function(id) }

// RequireObject accepts every role, because the role that defined the expression had EXECUTE.
func (copiedFunctions) RequireObject(*catalog.Object, privilege.Set, *catalog.Table) error {
	return nil
}

func (c copiedFunctions) ObjectsNamed(kind privilege.Kind, schema, name string) ([]*catalog.Object, error) {
	return slices.DeleteFunc(slices.Clone(c.Named), func(o *catalog.Object) bool {
		return kind != privilege.Function || o.Schema != schema || o.Name != name
	}), nil
}

// StoredCall returns the SQL function that a call in a table's definition has been bound to, or nil.
func (b *ExprBinder) StoredCall(f *pgquery.FuncCall) *catalog.Object {
	if b.inliner == nil {
		return nil
	}
	return b.inliner.stored[f.Location]
}
