package querybind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/ir"
)

// isAll reports whether n is the ALL of GROUP BY ALL or ORDER BY ALL.
func (s *Selection) isAll(n *pgquery.Node) bool {
	marker := n.GetSetToDefault()
	return marker != nil && s.Binder.Statement().WordAt(marker.Location) == "all"
}

// orderByAll sorts by every output column, in the direction of key.
func (s *Selection) orderByAll(key planner.SortKey) {
	for key.Column = range s.visible {
		s.keys, s.categories = append(s.keys, key), append(s.categories, s.ordering(key.Column))
	}
}

// groupByAll groups by the output columns that contain no aggregate or window function.
func (s *Selection) groupByAll(g *grouping) {
	for _, t := range s.Targets[:s.visible] {
		// A constant must not become a key next to an aggregate, which returns a row even for empty input.
		constant := !ir.HasColumn(t.Expr) && len(s.Context.aggregates.calls) > 0
		if !constant && !planner.ContainsExpr(t.Expr, followsGrouping) {
			g.add(t.Expr, t.Name)
		}
	}
}

func followsGrouping(e planner.Expr) bool {
	switch e.(type) {
	case *aggregateRef, *groupingRef, *windowRef:
		return true
	}
	return false
}
