package decorrelate

import (
	"slices"

	"skein/planner"
	"skein/sql/internal/ir"
)

// deferJoin implements deferErrors for a join of two plans. If the join cannot pass on the errors of an input, it uses
// the input's original plan, which raises them at once.
func deferJoin(n *planner.Join, l, r *deferred) *deferred {
	inner := n.Kind == planner.InnerJoin || n.Kind == planner.CrossJoin
	pairs := n.Kind != planner.SemiJoin && n.Kind != planner.AntiJoin && n.Kind != planner.MarkJoin
	both := n.Kind == planner.RightJoin || n.Kind == planner.FullJoin
	lw := len(l.errors)
	fails := n.Residual != nil && planner.CanFail(n.Residual)
	eager := l.eager || r.eager || fails && !inner || n.Kind == planner.SingleJoin && (n.On != nil || n.Residual != nil)

	var keys, tested [2][]int
	for _, k := range n.On {
		keys[0], keys[1] = append(keys[0], k.Left), append(keys[1], k.Right)
	}
	if n.Residual != nil && !inner {
		planner.MapColumns(n.Residual, func(c *planner.Column) planner.Expr {
			if c.Index < lw {
				tested[0] = append(tested[0], c.Index)
			} else {
				tested[1] = append(tested[1], c.Index-lw)
			}
			return c
		})
	}
	// A left row whose key raised an error has no match. The join must still return that row with its error.
	keyError := l.errorIn(keys[0]...)
	nullSafe := slices.ContainsFunc(n.On, func(k planner.JoinKey) bool { return k.NullSafe })
	losesKey := inner || both || n.Kind == planner.AntiJoin && nullSafe || n.Kind == planner.SemiJoin && (len(n.On) > 1 || n.Residual != nil)
	if keyError != nil && losesKey || l.errorIn(tested[0]...) != nil || both && l.row != nil {
		l, keyError, eager = unchanged(n.Left, false), nil, eager || !inner || computesFragile(n.Left)
	}
	if r.errorIn(slices.Concat(keys[1], tested[1])...) != nil || r.row != nil && (both || !pairs) {
		r, eager = unchanged(n.Right, false), eager || !inner || computesFragile(n.Right)
	}
	if l.clean() && r.clean() && !(fails && inner) {
		return unchanged(n, eager)
	}

	at := ir.Width(l.node)
	join := &planner.Join{Kind: n.Kind, Left: l.node, Right: r.node, On: n.On}
	if n.Residual != nil && !inner {
		join.Residual = ir.ShiftColumnsFrom(n.Residual, lw, at-lw)
	}
	var out planner.Node = join
	switch {
	case inner && len(n.On) == 0:
		join.Kind = planner.CrossJoin
	case n.Kind == planner.SemiJoin && keyError != nil:
		join.Kind = planner.MarkJoin
		out = &planner.Filter{Input: join, Predicate: planner.Or(columnsOf(join)[at], isNotNull(keyError))}
	}
	columns := columnsOf(out)
	values, errs, row := columns[:lw:lw], slices.Clone(l.errors), l.row
	switch {
	case n.Kind == planner.MarkJoin:
		values, errs = append(values, columns[at]), append(errs, keyError)
	case !pairs:
		row = firstError(row, keyError)
	default:
		shifted := func(e planner.Expr) planner.Expr {
			if e == nil {
				return nil
			}
			return planner.ShiftColumns(e, at)
		}
		match := firstError(keyError, shifted(r.row))
		if row = firstError(row, match); inner {
			match = nil // only in an outer join does the error also affect the right values, which might have been NULL
		}
		for i, e := range r.errors {
			values, errs = append(values, columns[at+i]), append(errs, firstError(match, shifted(e)))
		}
	}
	joined := returning(n, out, values, errs, row, eager)
	if n.Residual != nil && inner {
		return joined.filter(n, n.Residual)
	}
	return joined
}

// computesFragile reports whether the input of a join ends in a projection with an expression for which planner.Fragile
// holds. The optimizer computes such a key after the join with the domain.
func computesFragile(n planner.Node) bool {
	p, ok := n.(*planner.Project)
	return ok && slices.ContainsFunc(p.Exprs, planner.Fragile)
}

// becomesFragileKey reports whether a filter above a join has a fragile equality, which the
// optimizer may turn into a key.
func becomesFragileKey(n *planner.Filter) bool {
	if _, ok := n.Input.(*planner.Join); !ok {
		return false
	}
	return slices.ContainsFunc(planner.Conjuncts(n.Predicate), func(e planner.Expr) bool {
		c, ok := e.(*planner.Call)
		return ok && c.Func == "=" && planner.Fragile(c)
	})
}
