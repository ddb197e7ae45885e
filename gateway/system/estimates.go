package system

import (
	"skein/catalog"
	"skein/internal/metastore"
)

// usualRows is the default cardinality estimate of a system table.
const usualRows = 100

// EstimatedRows estimates the cardinality of a system table. In a PostgreSQL session, the tables that list columns get
// the largest estimate. They then become the probe side of joins, which keeps the order in which clients expect the
// columns.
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
