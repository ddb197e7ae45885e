package querybind

import (
	"slices"

	"skein/catalog"
)

// firstNewColumns has, for each system table that has grown since the last release, the first of the appended columns.
var firstNewColumns = map[[2]string]string{
	{"skein", "materialized_views"}: "freeze_after", {"skein", "replicas"}: "damage",
	{"skein", "tables"}: "sort_key",
}

// inLastRelease returns a relation with only the columns that the last release knows.
func inLastRelease(t *catalog.Table) *catalog.Table {
	first, grown := firstNewColumns[[2]string{t.Schema, t.Name}]
	if !grown {
		return t
	}
	old := *t
	old.Columns = slices.Clip(t.Columns[:t.Column(first)])
	return &old
}
