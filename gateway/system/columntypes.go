package system

import "skein/catalog"

// ShowsColumnTypes reports whether a system table has the types of the columns of views.
func ShowsColumnTypes(t *catalog.Table) bool {
	return t.Name == "columns" || t.Name == "pg_attribute" || t.Name == "column_udt_usage" || t.Name == "element_types"
}
