package viewdelta

import (
	"slices"

	"skein/planner"
)

// Recompute plans the replacement of a view's rows by those of any query. It uses no state and no timestamps.
// It keeps the rows that are still right, unless the query has an ORDER BY: then it inserts all rows in that order.
func Recompute(query planner.Node, in Inputs) planner.Node { return recompute(query, in, true) }

// Replace is Recompute for View.Query or View.Rows, whose order does not matter.
func Replace(rows planner.Node, in Inputs) planner.Node { return recompute(rows, in, false) }

func recompute(query planner.Node, in Inputs, keepsOrder bool) planner.Node {
	p := newPlan(nil, in)
	if with, ok := query.(*planner.With); ok {
		p.commons, query = slices.Clone(with.Commons), with.Main
	}
	out := newResult(p)
	rows, keys := withSortKeys(query, false)
	if keys == nil || !keepsOrder {
		out.replace(query)
		return p.finish(out.node())
	}
	// A union keeps no order, so the sort goes above it.
	visible := len(out.fields)
	out.fields = append(out.fields, planner.OutputFields(rows)[width(query):]...)
	out.delete(DeleteFromView, out.viewRows())
	out.insert(OpenRows(in.View, rows, 0))
	sorted := &planner.Sort{Input: out.node(), Keys: []planner.SortKey{{Column: ActionColumn}}, Limit: -1}
	for _, k := range keys {
		k.Column += FirstValue
		sorted.Keys = append(sorted.Keys, k)
	}
	return p.finish(firstColumns(sorted, visible))
}

// withSortKeys returns the rows of n and the keys of their order, which may be further columns. The keys are nil if n has
// no order. The rows stay sorted only if sorted is set.
func withSortKeys(n planner.Node, sorted bool) (planner.Node, []planner.SortKey) {
	switch n := n.(type) {
	case *planner.Sort:
		if sorted || n.Limit >= 0 {
			return n, slices.Clone(n.Keys)
		}
		return n.Input, slices.Clone(n.Keys)
	case *planner.Limit, *planner.Filter, *planner.Barrier:
		in, keys := withSortKeys(n.Inputs()[0], true)
		return over(n, in), keys
	case *planner.Project:
		in, keys := withSortKeys(n.Input, sorted || slices.ContainsFunc(n.Exprs, planner.IsVolatile))
		exprs, below := slices.Clone(n.Exprs), columns(in)
		for i, k := range keys {
			keys[i].Column = slices.IndexFunc(exprs, func(e planner.Expr) bool { return planner.EqualExpr(e, below[k.Column]) })
			if keys[i].Column < 0 {
				keys[i].Column, exprs = len(exprs), append(exprs, below[k.Column])
			}
		}
		return project(in, exprs), keys
	}
	return n, nil
}
