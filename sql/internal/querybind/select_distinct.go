package querybind

import (
	"slices"

	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sqlstate"
)

// distinct checks SELECT DISTINCT. In DuckDB's dialect, one that sorts by other values becomes DISTINCT ON its output columns.
func (s *Selection) distinct() (bool, error) {
	if len(s.Stmt.DistinctClause) == 0 {
		return false, nil
	}
	if s.Stmt.DistinctClause[0].GetNode() != nil {
		return false, nil // DISTINCT ON
	}
	if len(s.Targets) > s.visible && s.visible > 0 && s.Binder.FollowsDuckDB() {
		for i := range s.visible {
			s.on = append(s.on, i)
		}
		return false, nil
	}
	if len(s.Targets) > s.visible {
		hidden := s.Targets[s.visible].Expr
		return false, s.Binder.ErrorAt(sqlstate.InvalidColumnReference, s.Binder.LocationOf(hidden),
			"with SELECT DISTINCT, ORDER BY expressions must be in the select list")
	}
	return true, nil
}

// bindDistinctOn binds the expressions of DISTINCT ON like those of ORDER BY.
func (s *Selection) bindDistinctOn() error {
	for _, n := range s.Stmt.DistinctClause {
		if n.GetNode() == nil {
			return nil
		}
		at, _, err := s.sortColumn(n)
		if err != nil {
			return err
		}
		if !slices.Contains(s.on, at) {
			s.on = append(s.on, at)
		}
	}
	return nil
}

// sortsWithinGroups reports whether one of the first n sort keys is no expression of DISTINCT ON.
func (s *Selection) sortsWithinGroups(n int) bool {
	return slices.ContainsFunc(s.keys[:n], func(k planner.SortKey) bool { return !slices.Contains(s.on, k.Column) })
}

// distinctOn keeps the first of the rows that are equal in the DISTINCT ON columns. The order is that of ORDER BY, or
// else that of the input.
func (s *Selection) distinctOn() error {
	if len(s.on) == 0 {
		return nil
	}
	var order *ir.Order
	if len(s.keys) <= len(s.on) && !s.sortsWithinGroups(len(s.keys)) {
		order = s.Binder.Decorrelator.LostOrder(s.Node)
	}
	rows, keys, err := order.Keyed(s.Node)
	if err != nil {
		return err
	}
	w := &planner.Window{Input: rows, PartitionBy: s.on, OrderBy: slices.Concat(s.keys, keys), Calls: []planner.WindowCall{ir.RowNumber()}}
	position := planner.ColumnOf(w.Schema(), ir.Width(rows))
	s.Node = ir.FirstColumns(&planner.Filter{Input: w, Predicate: ir.CompareInt("=", position, 1)}, len(s.Targets))
	return nil
}
