package system

import (
	"skein/catalog"
	"skein/internal/metastore"
)

// usualRows is the guess for a table that is only made when it is read.
const usualRows = 100

// EstimatedRows guesses the size of a system table. In a PostgreSQL session the tables of columns count as the
// largest. A join then streams their rows, and keeps the order in which clients expect the columns.
func EstimatedRows(t *catalog.Table, meta *metastore.MetaSnapshot) uint64 {
	if !hasPostgresLayout(t) {
		return usualRows
	}
	relations := uint64(usualRows + len(meta.Tables) + len(meta.Views))
	switch t.Name {
	case "pg_attribute", "columns":
		return 1000 * relations
	case "pg_class", "pg_type", "pg_index", "pg_constraint", "pg_attrdef", "pg_depend", "pg_description":
		return relations
	}
	return usualRows
}
