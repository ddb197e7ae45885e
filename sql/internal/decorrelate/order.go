package decorrelate

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
)

// LostOrder returns the order of n if decorrelation would lose it, or else nil. An operator over n that
// relies on the order of its input must then sort by its keys. operands are that operator's expressions.
func (d *Decorrelator) LostOrder(n planner.Node, operands ...planner.Expr) *ir.Order {
	if d.build.AtMostOneRow(n) {
		return nil
	}
	correlated := Correlated(n) || slices.ContainsFunc(operands, HasOuter)
	if o := d.build.OrderOf(n, correlated); o != nil && (correlated || o.Joined) {
		return o
	}
	return nil
}

// lateralOrder returns the order of a LATERAL join: the order of node, and within each of its rows the order of the
// subquery. Sort keys on the arguments come in between, to keep the rows of one evaluation together.
func (d *Decorrelator) lateralOrder(kind planner.JoinKind, node planner.Node, s *subqueryRef, conds []planner.Expr, anyJoin bool) *ir.Order {
	var inner *ir.Order
	if !d.build.AtMostOneRow(s.plan) {
		inner = d.build.OrderOf(s.plan, true)
	}
	outer := d.build.OrderOf(node, anyJoin)
	o := ir.CombineOrders([]*ir.Order{inner, outer}, func() (planner.Node, []planner.SortKey, error) {
		left, keys, leftErr := outer.Keyed(node)
		plan, innerKeys, err := inner.Keyed(s.plan)
		if err = cmp.Or(leftErr, err); err != nil {
			return nil, nil, err
		}
		for _, a := range s.args {
			if c, ok := a.(*planner.Column); ok && inner != nil && catalog.KeyableType(c.DataType) && !slices.Contains(sortColumns(keys), c.Index) {
				keys = append(slices.Clip(keys), planner.SortKey{Column: c.Index})
			}
		}
		own, width := ir.Width(node), ir.Width(left)
		on := make([]planner.Expr, len(conds))
		for i, c := range conds {
			on[i] = ir.ShiftColumnsFrom(c, own, width-own)
		}
		joined, err := d.joinLateral(kind, left, &subqueryRef{plan: plan, scope: s.scope, args: s.args}, ir.Width(plan), on)
		if err != nil {
			return nil, nil, err
		}
		joined, keys = ir.MoveToEnd(joined, own, width, slices.Concat(keys, ir.ShiftKeys(innerKeys, width)))
		return joined, keys, nil
	})
	if o != nil {
		o.Joined = true
	}
	return o
}
