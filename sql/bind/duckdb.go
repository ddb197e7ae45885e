package bind

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/sql/internal/duckbind"
	"skein/sql/internal/querybind"
)

// DuckDBSchema is DuckDB's default schema. In its dialect, that is another name of Skein's, unless there is such a schema.
const DuckDBSchema = "main"

// creationSchema returns the schema of a new object whose name has a qualifier, which may be empty.
func (b *ddlBinder) creationSchema(qualifier string) string {
	if schemas := b.lookup.Env.Info.Objects; qualifier == DuckDBSchema && schemas != nil && b.Semantics.Has(semantics.DuckDBListings) {
		if _, missing := schemas.SchemaOID(qualifier); missing != nil {
			return catalog.DefaultSchema
		}
	}
	return cmp.Or(qualifier, querybind.CurrentSchema(b.session))
}

// DuckDBExtensions lists the extensions of DuckDB whose subject is built into Skein.
func DuckDBExtensions() []string {
	return []string{"aws", "delta", "excel", "httpfs", "iceberg", "icu", "json", "parquet"}
}

// DuckDBTypeName returns DuckDB's name of a type.
func DuckDBTypeName(dt arrow.DataType) string { return duckbind.TypeName(dt) }

// MacroNames returns the relations, functions and types that the body of a macro may name, as pairs of a schema and a name. The
// schema is "" for a name on the search path.
func MacroNames(f *catalog.Function) [][2]string { return querybind.MacroNames(f) }
