package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// bindQualify binds QUALIFY as the last hidden output column. It reports whether the
// SELECT has that clause.
func (s *Selection) bindQualify() (bool, error) {
	at := slices.IndexFunc(s.Context.named, func(w *pgquery.WindowDef) bool { return s.Binder.Statement().WordAt(w.Location) == "qualify" })
	if at < 0 {
		return false, nil
	}
	clause, c := s.Context.named[at], *s.Context
	c.Clause, c.outputs, c.Sets = "QUALIFY", s, false
	cond, err := s.Binder.Scalar.Expr(clause.PartitionClause[0], &c)
	if err != nil {
		return false, err
	}
	if cond, err = s.Binder.Types.ToBoolean(cond, "QUALIFY"); err != nil {
		return false, err
	}
	s.Targets = append(s.Targets, Target{cond, "qualify"})
	if !slices.ContainsFunc(s.Targets, func(t Target) bool { return planner.ContainsExpr(t.Expr, isWindow) }) {
		return false, s.Binder.ErrorAt(sqlstate.WindowingError, clause.Location, "QUALIFY needs a window function in the select list or in its condition").
			WithHint("Use WHERE or HAVING.")
	}
	return true, nil
}

// outputColumn returns the output column that n names, unless FROM has a column of that
// name. Otherwise it returns nil.
func (s *Selection) outputColumn(n *pgquery.Node, c *ExprContext) (planner.Expr, error) {
	name, ref := plainName(n)
	if ref == nil {
		return nil, nil
	}
	input, err := s.Binder.MatchColumn(name, ref.Location, NamesOf(s.From.Scope.Columns))
	if err != nil || len(find(s.From.Scope.Columns, input)) > 0 {
		return nil, err
	}
	at, err := s.outputNamed(name, ref.Location)
	if err != nil || at < 0 {
		return nil, err
	}
	e := s.Targets[at].Expr
	if typecheck.HasSet(e) {
		return nil, s.Binder.Scalar.checkSetAllowed(c, ref.Location)
	}
	misplaced := func(e planner.Expr) bool {
		return isWindow(e) && !c.windows || followsGrouping(e) && c.aggregates == nil
	}
	if planner.ContainsExpr(e, misplaced) {
		return nil, s.Binder.ErrorAt(sqlstate.WindowingError, ref.Location, "%q is an aggregate or window function, which cannot be nested here", name)
	}
	if isWindow(e) { // equal calls are computed once
		return e, nil
	}
	return e, s.Binder.Scalar.types.Repeatable(e, ref.Location, "an output column in QUALIFY")
}

// filterWindows applies the condition that bindQualify has added.
func (s *Selection) filterWindows() (err error) {
	last := len(s.Targets) - 1
	s.Node, err = s.Binder.Decorrelator.Filter(s.Node, s.Targets[last].Expr)
	s.Targets = s.Targets[:last]
	return err
}
