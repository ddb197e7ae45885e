package decorrelate

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
)

// searchable reports whether an ASOF JOIN never needs a domain, which a nearest join cannot carry.
func searchable(left, right planner.Node, conds []planner.Expr) bool {
	all := &planner.Join{Kind: planner.InnerJoin, Left: left, Right: right, Residual: planner.And(conds...)}
	return !Correlated(all) && !planner.IsVolatileNode(all)
}

// searchNearest is AsOfJoin with other conditions on both inputs, which a nearest join tests from the nearest row on.
// filters read the right input alone. It returns nil if no index can answer the inequality.
func searchNearest(kind planner.JoinKind, left, right planner.Node, o *ordered, filters, others []planner.Expr) planner.Node {
	width, rightWidth, t := ir.Width(left), ir.Width(right), o.thresholds[0]
	bound, value, ok := indexable(t.correlation)
	if !ok || coltype.IsNested(value.Type()) || value.Type().ID() == arrow.NULL {
		return nil
	}
	// A row that fails a condition on its own input compares NULL, and so meets no row at all.
	// If the condition raises an error for the row, its pairs raise that error again.
	for _, cond := range o.outer {
		if bound = onlyIf(planner.Tolerate(cond), bound); planner.CanFail(cond) {
			others = append(others, cond)
		}
	}
	for _, cond := range filters {
		if keepsRight(kind) {
			value = onlyIf(planner.Tolerate(cond), value)
		} else {
			right = &planner.Filter{Input: right, Predicate: planner.Tolerate(cond)}
		}
		if planner.CanFail(cond) {
			others = append(others, planner.ShiftColumns(cond, width))
		}
	}
	l, r := ir.Identity(left), ir.Identity(right)
	join := &planner.NearestJoin{Kind: kind, Left: l, Right: r, Nearest: []planner.SortKey{{Column: operandColumn(r, value), Descending: t.upper}}}
	for _, k := range o.keys {
		outer, inner, ok := indexable(k)
		if !ok {
			return nil
		}
		join.On = append(join.On, planner.JoinKey{Left: operandColumn(l, outer), Right: operandColumn(r, inner), NullSafe: k.op != "="})
	}
	at := operandColumn(l, bound)
	extended := len(l.Exprs)
	conds := []planner.Expr{compare(t.op, planner.ShiftColumns(columnsOf(r)[join.Nearest[0].Column], extended), columnsOf(l)[at])}
	for _, cond := range others {
		conds = append(conds, ir.ShiftColumnsFrom(cond, width, extended-width))
	}
	join.Residual = planner.And(conds...)
	return pickColumns(join, slices.Concat(interval(0, width), interval(extended, extended+rightWidth)))
}

// indexable gives the operands of a comparison one representation. It refuses fragile ones, because they are computed
// for the rows without a partner too.
func indexable(c correlation) (outer, inner planner.Expr, ok bool) {
	outer, inner, ok = planner.AsKeys(c.outer, c.inner)
	return outer, inner, ok && !planner.Fragile(outer) && !planner.Fragile(inner)
}

// operandColumn returns the column that has e, in a projection that begins with the columns of its input.
func operandColumn(p *planner.Project, e planner.Expr) int {
	if c, ok := e.(*planner.Column); ok {
		return c.Index
	}
	p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, "value")
	return len(p.Exprs) - 1
}
