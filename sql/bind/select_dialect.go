package bind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// isAll reports whether n is the ALL of GROUP BY ALL or ORDER BY ALL.
func (s *selection) isAll(n *pgquery.Node) bool {
	marker := n.GetSetToDefault()
	return marker != nil && s.Statement().WordAt(marker.Location) == "all"
}

// orderByAll sorts by every output column, in the direction of key.
func (s *selection) orderByAll(key planner.SortKey) {
	for key.Column = range s.visible {
		s.keys = append(s.keys, key)
	}
}

// groupByAll groups by the output columns that contain no aggregate or window function.
func (s *selection) groupByAll(g *grouping) {
	for _, t := range s.targets[:s.visible] {
		// A constant is no key next to an aggregate, which has a row even without input.
		constant := !ir.HasColumn(t.expr) && len(s.context.aggregates.calls) > 0
		if !constant && !ir.Contains(t.expr, followsGrouping) {
			g.add(t.expr, t.name)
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

// bindQualify binds QUALIFY as the last hidden output column. It reports whether the
// SELECT has that clause.
func (s *selection) bindQualify() (bool, error) {
	at := slices.IndexFunc(s.context.named, func(w *pgquery.WindowDef) bool { return s.Statement().WordAt(w.Location) == "qualify" })
	if at < 0 {
		return false, nil
	}
	clause, c := s.context.named[at], *s.context
	c.clause, c.outputs, c.sets = "QUALIFY", s, false
	cond, err := s.scalar.expr(clause.PartitionClause[0], &c)
	if err != nil {
		return false, err
	}
	if cond, err = s.types.ToBoolean(cond, "QUALIFY"); err != nil {
		return false, err
	}
	s.targets = append(s.targets, target{cond, "qualify"})
	if !slices.ContainsFunc(s.targets, func(t target) bool { return ir.Contains(t.expr, isWindow) }) {
		return false, s.ErrorAt(sqlstate.WindowingError, clause.Location, "QUALIFY needs a window function in the select list or in its condition").
			WithHint("Use WHERE or HAVING.")
	}
	return true, nil
}

// outputColumn returns the output column that n names, unless FROM has a column of that
// name. Otherwise it returns nil.
func (s *selection) outputColumn(n *pgquery.Node, c *exprContext) (planner.Expr, error) {
	name, ref := plainName(n)
	if ref == nil || len(find(s.from.scope.columns, name)) > 0 {
		return nil, nil
	}
	at, err := s.outputNamed(name, ref.Location)
	if err != nil || at < 0 {
		return nil, err
	}
	e := s.targets[at].expr
	if typecheck.HasSet(e) {
		return nil, s.scalar.checkSetAllowed(c, ref.Location)
	}
	misplaced := func(e planner.Expr) bool {
		return isWindow(e) && !c.windows || followsGrouping(e) && c.aggregates == nil
	}
	if ir.Contains(e, misplaced) {
		return nil, s.ErrorAt(sqlstate.WindowingError, ref.Location, "%q is an aggregate or window function, which cannot be nested here", name)
	}
	if isWindow(e) { // equal calls are computed once
		return e, nil
	}
	return e, s.scalar.repeatable(e, ref.Location, "an output column in QUALIFY")
}

// filterWindows applies the condition that bindQualify has added.
func (s *selection) filterWindows() (err error) {
	last := len(s.targets) - 1
	s.node, err = s.decorrelator.Filter(s.node, s.targets[last].expr)
	s.targets = s.targets[:last]
	return err
}
