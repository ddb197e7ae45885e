package querybind

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
)

// appendedColumns lists the system tables that a release has extended, each with the first of the
// appended columns and a gate of that release. Older releases come first.
var appendedColumns = []struct {
	schema, table, first string
	gate                 compat.Gate
}{
	{"skein", "materialized_views", "freeze_after", compat.NewerForms},
	{"skein", "replicas", "damage", compat.NewerForms},
	{"skein", "tables", "sort_key", compat.NewerForms},
	{"skein", "materialized_views", "waits_for", compat.FeedTimes},
	{"skein", "nodes", "local_bytes", compat.ColdRows},
	{"skein", "tables", "cold_after", compat.ColdRows},
	{"skein", "tablets", "local_bytes", compat.ColdRows},
	{"skein", "query_history", "cpu_us", compat.StatementUsage},
	{"skein", "recent_queries", "cpu_us", compat.StatementUsage},
	{"pg_catalog", "pg_stat_statements", "total_cpu_time", compat.StatementUsage},
}

// lastReleaseLacks reports whether a relation is a system table that the release of the active version does not have.
func (b *Resolver) lastReleaseLacks(t *catalog.Table) bool {
	if !t.System || !catalog.ReservedSchema(t.Schema) {
		return false
	}
	if t.Schema == "skein" && t.Name == "feeds" {
		return b.BindsWithout(compat.FeedTimes)
	}
	if t.Schema == "skein" && t.Name == "node_activity" {
		return b.BindsWithout(compat.NodeActivity)
	}
	if t.Schema == "skein" && t.Name == sqliteMaster {
		return b.BindsWithout(compat.Functions7)
	}
	return isDuckDBListing(t.Name) && b.BindsWithout(compat.NewerForms)
}

// inLastRelease returns a relation with only the columns that the release of the active version knows.
func (b *Resolver) inLastRelease(t *catalog.Table) *catalog.Table {
	for _, appended := range appendedColumns {
		if appended.schema == t.Schema && appended.table == t.Name && b.BindsWithout(appended.gate) {
			old := *t
			old.Columns = slices.Clip(t.Columns[:t.Column(appended.first)])
			return &old
		}
	}
	return t
}
