package arrowconv

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/arrowtype"
	"skein/sqlstate"
)

// Columns derives the columns of a new table from an Arrow schema.
func Columns(schema *arrow.Schema) ([]catalog.Column, error) {
	if schema.NumFields() == 0 {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "the ingested data has no columns")
	}
	columns := make([]catalog.Column, schema.NumFields())
	seen := make(map[string]bool, len(columns))
	for i, f := range schema.Fields() {
		dt, err := arrowtype.SQL(f.Type)
		if err != nil {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "column %q cannot be stored: %w", f.Name, err)
		}
		if seen[f.Name] || f.Name == "" {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column name %q is empty or specified more than once", f.Name)
		}
		seen[f.Name] = true
		columns[i] = catalog.Column{Name: f.Name, Type: dt, Nullable: f.Nullable || f.Type.ID() == arrow.NULL, ArrowType: arrowtype.Remember(f)}
	}
	return columns, nil
}
