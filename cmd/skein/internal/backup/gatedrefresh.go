package backup

import (
	"regexp"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
)

// gatedRefresh matches what release 0.5 may be unable to maintain: limits, the current time and windows without PARTITION BY.
// The expression is part of format 5, and must never change: see formatOf.
var gatedRefresh = regexp.MustCompile(`(?i)\b(limit|offset|fetch|window|current_date|(current_|local)time(stamp)?)\b|` +
	`\b(now|today|age|(transaction|statement|get_current)_timestamp)\s*\(|\bover\s*\(\s*[^p\s]`)

// hasGatedRefresh reports whether an incremental view may need the gate compat.DashboardViews. As in hasGatedSQL, the text decides.
func hasGatedRefresh(c *metastore.MetaSnapshot) bool {
	seen := map[*catalog.View]bool{}
	return hasVersion6(c.Compatibility) && slices.ContainsFunc(c.Tables, func(t *catalog.Table) bool {
		return t.Maintained() && t.View.Refresh.Incremental && isGatedQuery(c, t.View, seen)
	})
}

// isGatedQuery searches a query, and the plain views and functions beneath it.
func isGatedQuery(c *metastore.MetaSnapshot, query *catalog.View, seen map[*catalog.View]bool) bool {
	if seen[query] {
		return false
	}
	seen[query] = true
	inView := func(source catalog.ViewSource) bool {
		t := c.Relation(source.Table)
		return t != nil && t.Kind() == catalog.KindView && isGatedQuery(c, t.View, seen)
	}
	inFunction := func(id catalog.ObjectID) bool {
		o := c.Object(id)
		return o != nil && o.Function != nil && isGatedQuery(c, &o.Function.Body, seen)
	}
	return gatedRefresh.MatchString(query.Query) || slices.ContainsFunc(query.Sources, inView) || slices.ContainsFunc(query.Uses(nil), inFunction)
}
