package querybind

import (
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// group aggregates when there is anything to aggregate, and turns the targets
// into expressions over the groups.
func (s *Selection) group() error {
	g := &grouping{b: s.Binder, in: s.From.Scope, operands: s.Binder.Scalar.Columns.groupingSets[s.From.Scope]}
	grouped := len(s.Stmt.GroupClause) > 0
	if grouped && s.isAll(s.Stmt.GroupClause[0]) {
		s.groupByAll(g)
		grouped = len(g.keys) > 0
	} else if err := s.groupBy(g); err != nil {
		return err
	}
	having, err := s.having(g)
	if err != nil {
		return err
	}
	g.calls = s.Context.aggregates.calls
	g.callNames = s.callNames(len(g.calls))
	if !grouped && having == nil && len(g.calls) == 0 && !s.Context.aggregates.grouping {
		return nil
	}
	if len(g.calls) > 0 && s.Binder.CTEs.readsItself(s.Stmt.FromClause) {
		return s.Binder.ErrorAt(sqlstate.InvalidRecursion, -1, "aggregate functions are not allowed in the recursive term of a recursive query")
	}
	s.dependentKeys(g, having)
	if err := g.attach(s); err != nil {
		return err
	}
	s.Node, _, err = s.Binder.Scalar.ExpandSets(s.Node, g.computed)
	if err != nil {
		return err
	}
	if err := s.orderCalls(g); err != nil {
		return err
	}
	s.Node, err = g.node(s.Node)
	if err != nil {
		return err
	}
	if having != nil {
		if having, err = g.rewrite(having); err != nil {
			return err
		}
		s.Node, err = s.Binder.Decorrelator.Filter(s.Node, having)
		if err != nil {
			return err
		}
	}
	for i, t := range s.Targets {
		s.Targets[i].Expr, err = g.rewrite(t.Expr)
		if err != nil {
			return err
		}
	}
	return nil
}

// attach computes the subqueries in keys and arguments below the aggregate.
func (g *grouping) attach(s *Selection) error {
	for _, k := range g.keys {
		var err error
		s.Node, k, err = s.Binder.Decorrelator.Attach(s.Node, g.overRows(k))
		if err != nil {
			return err
		}
		g.computed = append(g.computed, k)
	}
	for i := range g.calls {
		c := &g.calls[i]
		for k := range c.args {
			var err error
			s.Node, c.args[k], err = s.Binder.Decorrelator.Attach(s.Node, g.overRows(c.args[k]))
			if err != nil {
				return err
			}
		}
		for k := range c.order {
			var err error
			s.Node, c.order[k].expr, err = s.Binder.Decorrelator.Attach(s.Node, g.overRows(c.order[k].expr))
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// add makes an expression a key, once, and returns its index.
func (g *grouping) add(key planner.Expr, name string) int {
	if i := g.keyOf(key); i >= 0 && (g.keys[i] == key || !slices.Contains(g.repeated, g.keys[i]) && g.operands.alike(key, g.keys[i])) {
		return i
	}
	g.keys = append(g.keys, key)
	g.names = append(g.names, name)
	return len(g.keys) - 1
}

// callNames names the results of aggregates. A result gets the name of an output column that is exactly that aggregate,
// and otherwise a number.
func (s *Selection) callNames(calls int) []string {
	names := make([]string, calls)
	for i, c := range s.Context.aggregates.calls {
		names[i] = fmt.Sprintf("%s_%d", c.fn.Name, i+1)
	}
	for _, t := range s.Targets[:s.visible] {
		if a, ok := t.Expr.(*aggregateRef); ok {
			names[a.index] = t.Name
		}
	}
	return names
}

// having binds HAVING, where an alias hides an ungrouped column of the same name. A column that a key reads is hidden
// only if the condition would otherwise be invalid, because the name may be part of that key's expression.
func (s *Selection) having(g *grouping) (planner.Expr, error) {
	if s.Stmt.HavingClause == nil {
		return s.check, nil
	}
	dependent := g.dependent()
	ungrouped := func(c *planner.Column) bool { return g.keyOf(c) < 0 && dependent[c.Index] == "" }
	doubtful := false
	c := &ExprContext{Scope: s.From.Scope, aggregates: s.Context.aggregates, Clause: "HAVING", Subqueries: true, aliases: s.Stmt.TargetList}
	c.ungrouped = func(c *planner.Column) bool {
		inKey := slices.ContainsFunc(g.keys, func(k planner.Expr) bool {
			return planner.ContainsExpr(k, func(e planner.Expr) bool { return planner.EqualExpr(e, c) })
		})
		doubtful = doubtful || inKey && ungrouped(c)
		return !inKey && ungrouped(c)
	}
	rewind, calls := s.Binder.Scalar.Columns.frame.mark(), len(c.aggregates.calls)
	e, err := s.Binder.Scalar.Expr(s.Stmt.HavingClause, c)
	if doubtful && (err != nil || g.reads(e, ungrouped)) {
		rewind()
		c.ungrouped, c.aggregates.calls = ungrouped, c.aggregates.calls[:calls]
		e, err = s.Binder.Scalar.Expr(s.Stmt.HavingClause, c)
	}
	if err != nil {
		return nil, err
	}
	return s.Binder.Types.ToBoolean(e, "HAVING")
}

// reads reports whether e, outside the keys, reads a column for which such returns true.
func (g *grouping) reads(e planner.Expr, such func(*planner.Column) bool) (found bool) {
	ir.Replace(e, func(x planner.Expr) planner.Expr {
		if g.keyOf(x) >= 0 {
			return x
		}
		if c, ok := x.(*planner.Column); ok && such(c) {
			found = true
		}
		return nil
	})
	return found
}

// groupKey binds one entry of GROUP BY: an output column's number, a column of
// FROM, an output column's name, or an expression.
func (s *Selection) groupKey(n *pgquery.Node) (planner.Expr, string, error) {
	if c := n.GetAConst(); c != nil {
		t, err := s.ordinal(c, "GROUP BY")
		if err != nil {
			return nil, "", err
		}
		if hasAggregate(t.Expr) {
			return nil, "", s.Binder.ErrorAt(sqlstate.GroupingError, c.Location, "aggregate functions are not allowed in GROUP BY")
		}
		return t.Expr, t.Name, nil
	}
	if name, ref := plainName(n); ref != nil && len(namesakes(s.Binder.Reporter, s.From.Scope.Columns, name)) == 0 {
		i, err := s.outputNamed(name, ref.Location)
		if err != nil {
			return nil, "", err
		}
		if i >= 0 {
			if hasAggregate(s.Targets[i].Expr) {
				return nil, "", s.Binder.ErrorAt(sqlstate.GroupingError, ref.Location, "aggregate functions are not allowed in GROUP BY")
			}
			return s.Targets[i].Expr, name, nil
		}
	}
	e, err := s.Binder.Scalar.Expr(n, &ExprContext{Scope: s.From.Scope, Clause: "GROUP BY", Sets: true, Subqueries: true, aliases: s.Stmt.TargetList})
	if err != nil {
		return nil, "", err
	}
	e, err = s.Binder.Types.DefaultToText(e)
	return e, syntax.ColumnName(n), err
}
