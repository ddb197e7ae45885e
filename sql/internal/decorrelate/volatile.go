package decorrelate

import (
	"maps"
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
)

// A correlated subquery that calls a volatile function must run again for each outer row, even for rows with equal
// arguments. Those rows are numbered, and the number becomes a column of the domain.

// VolatilePerRow reports whether a subquery is correlated and calls a volatile function.
func VolatilePerRow(plan planner.Node) bool { return Correlated(plan) && planner.IsVolatileNode(plan) }

// numbered adds a column to node that distinguishes the rows with equal arguments of s, and returns s with that column
// as its last argument. Every evaluation of node gives the same set of arguments.
func numbered(node planner.Node, s *subqueryRef, g guard) (planner.Node, *subqueryRef) {
	if !VolatilePerRow(s.plan) || !slices.ContainsFunc(s.args, ir.HasColumn) {
		return node, s
	}
	read := map[int]bool{}
	for _, e := range slices.Concat(s.args, g.conditions()) {
		planner.ContainsExpr(e, func(x planner.Expr) bool {
			if c, ok := x.(*planner.Column); ok {
				read[c.Index] = true
			}
			return false
		})
	}
	w := &planner.Window{Input: node, PartitionBy: slices.Sorted(maps.Keys(read)), Calls: []planner.WindowCall{ir.RowNumber()}}
	number, out := planner.ColumnOf(w.Schema(), ir.Width(node)), *s
	out.args = append(slices.Clip(s.args), number)
	out.number = &outerRef{scope: s.scope, slot: len(s.args), name: "draw", dt: number.Type()}
	return w, &out
}

// pairIfReached is pairUp for an uncorrelated subquery with an effect that g may skip. The subquery gets a constant
// argument, whose domain has one row if any row of node passes g, and none otherwise. It returns nil for other subqueries.
func (d *Decorrelator) pairIfReached(node planner.Node, s *subqueryRef, g guard) (*pair, error) {
	if len(g.skips) == 0 && (withoutFrom(node) || !onlyLocks(s.plan)) || !planner.ChangesState(s.plan) || Correlated(s.plan) || !Shareable(node) || slices.ContainsFunc(g.conditions(), HasOuter) {
		return nil, nil
	}
	reached := *s
	reached.args = append(slices.Clip(s.args), planner.BoolLiteral(true))
	reached.number = &outerRef{scope: s.scope, slot: len(s.args), name: "reached", dt: catalog.Boolean}
	around, p, err := d.byDomain(node, &reached, g)
	if err != nil {
		return nil, err
	}
	return d.newPair(around, &reached, p, unchanged(p.node, false), g, forValue), nil
}

// onlyLocks reports whether a subquery without FROM locks or signals. It must not run for an outer query without rows.
func onlyLocks(plan planner.Node) bool { return planner.NodeAffectsOthers(plan) && withoutFrom(plan) }

func withoutFrom(n planner.Node) bool {
	if list, ok := n.(*planner.Project); ok {
		return withoutFrom(list.Input)
	}
	values, ok := n.(*planner.Values)
	return ok && len(values.Rows) == 1
}

// withoutSelectList drops the select list of EXISTS if it has a side effect. As in PostgreSQL, the select list of an
// aggregate query is still evaluated.
func withoutSelectList(plan planner.Node) planner.Node {
	list, ok := plan.(*planner.Project)
	if !ok || !slices.ContainsFunc(list.Exprs, planner.HasEffect) {
		return plan
	}
	if _, aggregates := list.Input.(*planner.Aggregate); aggregates {
		return plan
	}
	return &planner.Project{Input: list.Input, Exprs: []planner.Expr{planner.BoolLiteral(true)}, Names: []string{"exists"}}
}

// checkVolatileReuse refuses a subquery in which one volatile operator occurs twice, because the two evaluations would return
// different rows.
func (d *Decorrelator) checkVolatileReuse(plan planner.Node) error {
	seen := map[planner.Node]bool{}
	var repeats func(planner.Node) bool
	repeats = func(n planner.Node) bool {
		if slices.ContainsFunc(planner.NodeExprs(n), planner.IsVolatile) {
			if seen[n] {
				return true
			}
			seen[n] = true
		}
		return slices.ContainsFunc(n.Inputs(), repeats)
	}
	if repeats(plan) {
		return RereadError(d.report, -1)
	}
	return nil
}

// RereadError returns the error for a correlated, volatile subquery whose rows would have to be read twice.
func RereadError(report *syntax.Reporter, location int32) error {
	return report.Unsupported(location, "reading the random rows of a correlated subquery twice").
		WithHint("Compute the random values in a WITH query that does not refer to the outer query.")
}
