package backup

import (
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
)

func TestFormatOfIncrementalViews(t *testing.T) {
	for query, gated := range map[string]bool{
		"SELECT n FROM e ORDER BY n LIMIT 3":          true,
		"SELECT n FROM e WHERE at > now()":            true,
		"SELECT sum(n) OVER () FROM e":                true,
		"SELECT sum(n) OVER ( PARTITION BY k) FROM e": false,
		"SELECT max(rate_limit) FROM e":               false,
	} {
		for _, active := range []int{5, 6, 7} {
			view := &catalog.View{Materialized: true, Sources: []catalog.ViewSource{{Table: 1}}, Refresh: &catalog.RefreshOptions{Incremental: true}}
			c := &metastore.MetaSnapshot{Tables: []*catalog.Table{{ID: 2, View: view}}, Views: []*catalog.Table{{ID: 1, View: &catalog.View{Query: query}}}}
			c.Compatibility.Active = active
			if want := gated && active >= 6; needsFormat5(c) != want {
				t.Errorf("%s at version %d: needsFormat5 is not %v", query, active, want)
			}
		}
	}
}
