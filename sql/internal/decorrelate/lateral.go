package decorrelate

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/rules"
	"skein/planner"
	"skein/sql/internal/ir"
)

// Lateral joins node with plan, a LATERAL subquery that refers to it. The conditions and
// the result have the columns of node and then the first width columns of plan.
func (d *Decorrelator) Lateral(kind planner.JoinKind, node, plan planner.Node, width int, outer *OuterRefs, conds []planner.Expr) (planner.Node, error) {
	s := &subqueryRef{plan: plan, scope: outer, args: outer.args}
	if values, tests := d.lateralValues(kind, ir.Width(node), s, width, conds); values != nil && d.on(rules.LateralProjections) {
		return d.withValues(kind, node, values, plan.Schema(), tests), nil
	}
	if p, ok := plan.(*planner.Project); ok && d.on(rules.LateralProjections) && slices.ContainsFunc(p.Exprs[:width], HasOuter) && !planner.IsVolatileNode(p) &&
		!slices.ContainsFunc(conds, func(c planner.Expr) bool { return planner.IsVolatile(c) || planner.ExprSize(c) > maxInlinedTerms }) {
		return d.projectAfterJoin(kind, node, s, width, conds)
	}
	out, err := d.joinLateral(kind, node, s, width, conds)
	if err != nil || VolatilePerRow(plan) { // Such a subquery runs for the rows of all entries before it.
		return out, err
	}
	d.NoteDependent(out, node, slices.Concat(s.args, conds), true, func(left planner.Node, operands []planner.Expr) (planner.Node, error) {
		return d.joinLateral(kind, left, &subqueryRef{plan: plan, scope: outer, args: operands[:len(s.args)]}, width, operands[len(s.args):])
	})
	if kind != planner.LeftJoin {
		d.steps[out].conds = outerConditions(s, ir.Width(node), conds)
	}
	return out, nil
}

// outerConditions returns the conditions of an inner LATERAL join that read only the outer row, whose width is outerWidth.
// They come from conds or from the subquery, and may contain the keys of the joins below.
func outerConditions(s *subqueryRef, outerWidth int, conds []planner.Expr) []planner.Expr {
	own := slices.DeleteFunc(slices.Clone(conds), func(c planner.Expr) bool {
		return !ir.HasColumn(c) || !planner.ColumnsWithin(c, 0, outerWidth) || planner.IsVolatile(c)
	})
	for n := s.plan; ; n = n.Inputs()[0] {
		switch n := n.(type) {
		case *planner.Project, *planner.Sort, *planner.Limit:
		case *planner.Filter:
			for _, c := range planner.Conjuncts(n.Predicate) {
				if HasOuter(c) && !ir.HasColumn(c) {
					own = append(own, s.overPair(c, 0))
				}
			}
		default:
			return own
		}
	}
}

// projectAfterJoin is Lateral for a subquery whose select list reads the outer row. It computes that list
// above the join, because a domain would pair each of its values with all rows of the subquery.
func (d *Decorrelator) projectAfterJoin(kind planner.JoinKind, node planner.Node, s *subqueryRef, width int, conds []planner.Expr) (planner.Node, error) {
	list, outerWidth := s.plan.(*planner.Project), ir.Width(node)
	rows, values := list.Input, make([]planner.Expr, width)
	for i := range values {
		values[i] = s.overPair(list.Exprs[i], outerWidth)
	}
	if kind == planner.LeftJoin {
		rows, _ = withColumn(rows, planner.BoolLiteral(true))
	}
	joined, err := d.Lateral(kind, node, rows, ir.Width(rows), s.scope, substituteColumns(conds, append(columnsOf(node), values...)))
	if err != nil {
		return nil, err
	}
	columns := columnsOf(joined)
	if kind == planner.LeftJoin {
		for i, e := range substituteColumns(values, columns) {
			values[i] = onlyIf(isNotNull(columns[len(columns)-1]), e)
		}
	}
	picks := append(interval(0, outerWidth), interval(len(columns), len(columns)+width)...)
	joined = d.withValues(kind, joined, values, list.Schema(), nil)
	out := pickColumns(joined, picks)
	d.steps[out] = &fromStep{left: joined, picks: picks}
	return out, nil
}

// onlyIf returns the expression that is value where cond is true, and NULL elsewhere.
func onlyIf(cond, value planner.Expr) planner.Expr {
	return &planner.Case{Whens: []planner.When{{Cond: cond, Then: value}}, Else: &planner.Literal{DataType: value.Type()}, DataType: value.Type()}
}

// lateralValues returns the columns of a subquery without tables, as expressions over the outer row, whose width is
// outerWidth. tests are the conditions under which the subquery has a row that passes conds. values is nil for any other
// subquery.
func (d *Decorrelator) lateralValues(kind planner.JoinKind, outerWidth int, s *subqueryRef, width int, conds []planner.Expr) (values, tests []planner.Expr) {
	row, own := d.soleRow(s.plan)
	if len(row) < width || width == 0 || planner.IsVolatileNode(s.plan) || slices.ContainsFunc(conds, planner.IsVolatile) {
		return nil, nil
	}
	for _, e := range row[:width] {
		values = append(values, s.overPair(e, 0))
	}
	for _, c := range own {
		tests = append(tests, s.overPair(c, 0))
	}
	for _, c := range conds {
		if l, ok := c.(*planner.Literal); !ok || l.Value != true {
			tests = append(tests, planner.MapColumns(c, func(c *planner.Column) planner.Expr {
				if c.Index < outerWidth {
					return c
				}
				return values[c.Index-outerWidth]
			}))
		}
	}
	if kind != planner.LeftJoin {
		return values, tests
	}
	for i := range values {
		for _, test := range slices.Backward(tests) {
			values[i] = onlyIf(test, values[i])
		}
	}
	return values, nil
}

// soleRow returns the expressions of a plan that reads no table and has at most one row, and the
// conditions under which it has that row. row is nil for any other plan.
func (d *Decorrelator) soleRow(n planner.Node) (row, conds []planner.Expr) {
	switch n := n.(type) {
	case *planner.Values:
		if len(n.Rows) == 1 {
			return n.Rows[0], nil
		}
	case *planner.Sort:
		return d.soleRow(n.Input)
	case *planner.Limit:
		if n.Limit != 0 && n.Offset == 0 && !d.parameterized(n) {
			return d.soleRow(n.Input)
		}
	case *planner.Project:
		if row, conds = d.soleRow(n.Input); row != nil {
			return inlined(n.Exprs, row), conds
		}
	case *planner.Filter:
		if row, conds = d.soleRow(n.Input); row != nil {
			if own := inlined(planner.Conjuncts(n.Predicate), row); own != nil {
				return row, append(conds, own...)
			}
		}
	}
	return nil, nil
}

// inlined replaces each column in exprs by its expression in columns. It returns nil if a result would grow too much.
func inlined(exprs, columns []planner.Expr) []planner.Expr {
	for _, e := range exprs {
		if growth, ok := planner.Inlining(e, columns); !ok || growth > maxInlinedTerms {
			return nil
		}
	}
	return substituteColumns(exprs, columns)
}

// withValues adds the values of a LATERAL subquery to the rows of node that pass tests. names has their names.
func (d *Decorrelator) withValues(kind planner.JoinKind, node planner.Node, values []planner.Expr, names *arrow.Schema, tests []planner.Expr) planner.Node {
	project := func(left planner.Node, values []planner.Expr) (planner.Node, error) {
		p := ir.Identity(left)
		for i, e := range values {
			p.Exprs, p.Names = append(p.Exprs, e), append(p.Names, names.Field(i).Name)
		}
		return nullableWhere(p, func(column int) bool { return kind == planner.LeftJoin && column >= len(p.Exprs)-len(values) }), nil
	}
	if tests != nil {
		filtered := &planner.Filter{Input: node, Predicate: planner.And(tests...)}
		d.NoteFilter(filtered, node, tests)
		node = filtered
	}
	out, _ := project(node, values)
	d.NoteDependent(out, node, values, true, project)
	d.steps[out].computes = true
	return out
}

// nullableWhere returns n with some of its columns declared nullable.
func nullableWhere(n planner.Node, nullable func(column int) bool) planner.Node {
	p := ir.Identity(n)
	for i, e := range p.Exprs {
		if c := e.(*planner.Column); !c.Null && nullable(i) {
			c.Null, n = true, p
		}
	}
	return n
}

// joinLateral is Lateral for a subquery whose arguments are over node.
func (d *Decorrelator) joinLateral(kind planner.JoinKind, node planner.Node, s *subqueryRef, width int, conds []planner.Expr) (planner.Node, error) {
	left, each := numbered(node, s, guard{})
	own, added := ir.Width(node), len(each.args)-len(s.args)
	on := make([]planner.Expr, len(conds))
	for i, c := range conds {
		on[i] = ir.ShiftColumnsFrom(c, own, added)
	}
	out, err := d.joinRows(kind, left, each, width, on)
	if err != nil {
		return nil, err
	}
	if added > 0 {
		out = pickColumns(out, append(interval(0, own), interval(own+added, own+added+width)...))
	}
	d.build.DeclareOrder(out, func(anyJoin bool) *ir.Order { return d.lateralOrder(kind, node, s, conds, anyJoin) })
	return out, nil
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
		joined = d.build.Join(planner.LeftJoin, p.outerInput, right, p.on)
		joined = &planner.Filter{Input: joined, Predicate: p.withErrors(isNotNull(columnsOf(joined)[p.width+marker]))}
	} else {
		joined = d.build.Join(kind, p.outerInput, p.node, p.on)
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
