package decorrelate

import (
	"slices"

	"skein/planner"
	"skein/sql/internal/ir"
)

// Lateral joins node with plan, a LATERAL subquery that refers to it. The conditions and
// the result have the columns of node and then the first width columns of plan.
func (d *Decorrelator) Lateral(kind planner.JoinKind, node, plan planner.Node, width int, outer *OuterRefs, conds []planner.Expr) (planner.Node, error) {
	return d.joinLateral(kind, node, &subqueryRef{plan: plan, scope: outer, args: outer.args}, width, conds)
}

// joinLateral is Lateral for a subquery whose arguments are over node.
func (d *Decorrelator) joinLateral(kind planner.JoinKind, node planner.Node, s *subqueryRef, width int, conds []planner.Expr) (planner.Node, error) {
	out, err := d.joinRows(kind, node, s, width, conds)
	if err == nil {
		d.build.DeclareOrder(out, func(anyJoin bool) *ir.Order { return d.lateralOrder(kind, node, s, conds, anyJoin) })
	}
	return out, err
}

func (d *Decorrelator) joinRows(kind planner.JoinKind, node planner.Node, s *subqueryRef, width int, conds []planner.Expr) (planner.Node, error) {
	p, err := d.pairUp(node, s, guard{}, forRows)
	if err != nil {
		return nil, err
	}
	for _, c := range conds {
		p.on = append(p.on, planner.MapColumns(c, func(c *planner.Column) planner.Expr {
			if c.Index < p.width {
				return c
			}
			return s.overPair(p.outputs[c.Index-p.width], p.width)
		}))
	}
	var joined planner.Node
	if p.raises && kind != planner.LeftJoin {
		right, marker := withColumn(p.node, planner.BoolLiteral(true))
		joined = d.build.Join(planner.LeftJoin, p.around, right, p.on)
		joined = &planner.Filter{Input: joined, Predicate: p.withErrors(isNotNull(columnsOf(joined)[p.width+marker]))}
	} else {
		joined = d.build.Join(kind, p.around, p.node, p.on)
	}
	if !slices.ContainsFunc(p.outputs, planner.CanFail) {
		return ir.FirstColumns(joined, p.width+width), nil
	}
	out, columns := ir.Identity(joined), columnsOf(joined)
	out.Exprs, out.Names = out.Exprs[:p.width], out.Names[:p.width+width]
	for _, e := range p.outputs[:width] {
		out.Exprs = append(out.Exprs, planner.MapColumns(e, func(c *planner.Column) planner.Expr { return columns[p.width+c.Index] }))
	}
	return out, nil
}
