package decorrelate

import (
	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sqlstate"
)

// Subqueries become joins. Where a WHERE or HAVING condition is a subquery, a
// semi or anti join filters; elsewhere a join adds a column with the value: the
// mark of a mark join for EXISTS and IN, the output of a left or single join for
// a subquery used as a value. Columns that are added stand behind the others,
// so that expressions over the node keep their meaning.

// Filter filters node by a condition that may contain subqueries. The result may have
// extra columns after those of node.
func (d *Decorrelator) Filter(node planner.Node, cond planner.Expr) (planner.Node, error) {
	var plain []planner.Expr
	var hard []planner.Expr
	for _, c := range ir.Conjuncts(cond) {
		if HasSubquery(c) {
			hard = append(hard, c)
		} else {
			plain = append(plain, c)
		}
	}
	if len(plain) > 0 {
		folded, err := d.build.Fold(d.build.Combine("and", plain, d.report.LocationOf(cond)))
		if err != nil {
			return nil, err
		}
		node = &planner.Filter{Input: node, Predicate: folded}
	}
	for _, c := range hard {
		var err error
		if node, err = d.filterBySubquery(node, c); err != nil {
			return nil, err
		}
	}
	return node, nil
}

// filterBySubquery filters by one condition with subqueries.
func (d *Decorrelator) filterBySubquery(node planner.Node, cond planner.Expr) (planner.Node, error) {
	ref, negated := cond, false
	if not, ok := cond.(*planner.Call); ok && not.Func == "not" {
		ref, negated = not.Args[0], true
	}
	if s, ok := ref.(*subqueryRef); ok && s.kind != scalarSubquery && !argsHaveSubquery(s) {
		if out, err := d.filterJoin(node, s, negated); out != nil || err != nil {
			return out, err
		}
	}
	node, value, err := d.Attach(node, cond)
	if err != nil {
		return nil, err
	}
	folded, err := d.build.Fold(value)
	if err != nil {
		return nil, err
	}
	return &planner.Filter{Input: node, Predicate: folded}, nil
}

func argsHaveSubquery(s *subqueryRef) bool {
	for _, a := range s.args {
		if HasSubquery(a) {
			return true
		}
	}
	return s.cond != nil && HasSubquery(s.cond)
}

// filterJoin is the semi or anti join for [NOT] EXISTS and [NOT] IN, nil where
// none has the meaning.
func (d *Decorrelator) filterJoin(node planner.Node, s *subqueryRef, negated bool) (planner.Node, error) {
	if negated && s.kind == anySubquery && s.cond.Nullable() {
		return nil, nil // NULL and false differ
	}
	width := node.Schema().NumFields()
	p, err := d.pull(s.plan)
	if err != nil && sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported {
		return nil, err
	}
	if err != nil {
		if node, p, err = d.byDomain(node, s); err != nil {
			return nil, err
		}
	}
	if p.global {
		return nil, nil
	}
	conds, err := pairConditions(p, s, width)
	if err != nil {
		return nil, err
	}
	kind := planner.SemiJoin
	if negated {
		kind = planner.AntiJoin
	}
	return d.build.Join(kind, node, p.node, conds), nil
}

// pairConditions are the conditions under which a row of the subquery counts,
// over the columns of the node around (the first width) and of p's node.
func pairConditions(p *pulled, s *subqueryRef, width int) ([]planner.Expr, error) {
	conds := make([]planner.Expr, 0, len(p.conds)+1)
	for _, c := range p.conds {
		conds = append(conds, s.overPair(c, width))
	}
	if s.kind == anySubquery {
		conds = append(conds, ir.Conjuncts(s.comparison(p, width))...)
	}
	return conds, nil
}

// comparison is the condition of IN over the pair.
func (s *subqueryRef) comparison(p *pulled, width int) planner.Expr {
	return ir.Replace(s.cond, func(e planner.Expr) planner.Expr {
		if i, ok := e.(*innerRef); ok {
			return s.overPair(p.outputs[i.index], width)
		}
		return nil
	})
}

// overPair restates an expression over the subquery's node and its arguments
// over the pair of the node around and the subquery's.
func (s *subqueryRef) overPair(e planner.Expr, width int) planner.Expr {
	return ir.Replace(e, func(x planner.Expr) planner.Expr {
		switch x := x.(type) {
		case *outerRef:
			return s.argument(x)
		case *planner.Column:
			return ir.ShiftColumn(x, width)
		}
		return nil
	})
}

// Attach joins the subqueries of e to node. It returns the new node and e rewritten to
// read it. The columns of node keep their ordinals.
func (d *Decorrelator) Attach(node planner.Node, e planner.Expr) (planner.Node, planner.Expr, error) {
	if !HasSubquery(e) {
		return node, e, nil
	}
	var walk func(planner.Expr, guard) (planner.Expr, error)
	walk = func(x planner.Expr, g guard) (planner.Expr, error) {
		built, err := g.rebuild(x, walk)
		if err != nil {
			return nil, err
		}
		d.report.At(built, d.report.LocationOf(x))
		s, ok := built.(*subqueryRef)
		if !ok {
			return built, nil
		}
		var value planner.Expr
		if node, value, err = d.value(node, s, g); err != nil {
			return nil, d.report.WithLocation(err, d.report.LocationOf(x))
		}
		return value, d.CheckSize(node)
	}
	out, err := walk(e, guard{})
	return node, out, err
}

// value joins a subquery to a node and returns its value over the result.
func (d *Decorrelator) value(node planner.Node, s *subqueryRef, g guard) (planner.Node, planner.Expr, error) {
	node, p, err := d.unnest(node, s)
	if err != nil {
		return nil, nil, err
	}
	if p.global {
		return d.globalValue(node, s, p)
	}
	if s.kind == scalarSubquery {
		return d.scalarValue(node, s, p, g)
	}
	return d.markValue(node, s, p)
}

// markValue adds the marks for EXISTS and IN.
func (d *Decorrelator) markValue(node planner.Node, s *subqueryRef, p *pulled) (planner.Node, planner.Expr, error) {
	width := node.Schema().NumFields()
	var chosen []planner.Expr
	for _, c := range p.conds {
		chosen = append(chosen, s.overPair(c, width))
	}
	if s.kind == existsSubquery {
		node = d.build.MarkJoin(node, p.node, chosen, nil)
		return node, isTrue(planner.ColumnOf(node.Schema(), width)), nil
	}
	cond := s.comparison(p, width)
	if compared, ok := ir.EquiConditions(cond, width); ok {
		node = d.build.MarkJoin(node, p.node, chosen, compared)
		return node, planner.ColumnOf(node.Schema(), width), nil
	}
	if cond.Nullable() {
		p.node = d.Share(p.node)
	}
	found := d.build.MarkJoin(node, p.node, append(append([]planner.Expr(nil), chosen...), cond), nil)
	value := isTrue(planner.ColumnOf(found.Schema(), width))
	if !cond.Nullable() {
		return found, value, nil
	}
	// A comparison that is NULL for some row leaves the answer open.
	open := &planner.Call{Func: "is null", DataType: catalog.Boolean, Args: []planner.Expr{cond}}
	again := ir.MapColumns(open, func(c *planner.Column) planner.Expr {
		if c.Index >= width {
			return ir.ShiftColumn(c, 1)
		}
		return c
	})
	shifted := make([]planner.Expr, len(chosen))
	for i, c := range chosen {
		shifted[i] = ir.MapColumns(c, func(c *planner.Column) planner.Expr {
			if c.Index >= width {
				return ir.ShiftColumn(c, 1)
			}
			return c
		})
	}
	both := d.build.MarkJoin(found, p.node, append(shifted, again), nil)
	return both, &planner.Case{
		Whens: []planner.When{
			{Cond: value, Then: planner.BoolLiteral(true)},
			{Cond: isTrue(planner.ColumnOf(both.Schema(), width+1)), Then: &planner.Literal{DataType: catalog.Boolean}},
		},
		Else: planner.BoolLiteral(false), DataType: catalog.Boolean,
	}, nil
}

func isTrue(e planner.Expr) planner.Expr {
	return &planner.Call{Func: "is true", Args: []planner.Expr{e}, DataType: catalog.Boolean}
}

// scalarValue joins a subquery used as a value: NULL where it has no row, an
// error where it has several.
func (d *Decorrelator) scalarValue(node planner.Node, s *subqueryRef, p *pulled, g guard) (planner.Node, planner.Expr, error) {
	width := node.Schema().NumFields()
	value := p.outputs[0]
	right := p.node
	at := -1
	if c, ok := value.(*planner.Column); ok {
		at = c.Index
	} else if !hasOuter(value) {
		right, at = withColumn(right, value)
	}
	marker := -1
	if at < 0 {
		right, marker = withColumn(right, planner.BoolLiteral(true))
	}
	var conds []planner.Expr
	for _, c := range p.conds {
		conds = append(conds, s.overPair(c, width))
	}
	kind := planner.SingleJoin
	switch {
	case len(conds) == 0 && d.build.ExactlyOneRow(p.node):
		kind = planner.CrossJoin
	case len(conds)+len(g.conditions()) == 0 && at >= 0 && d.build.IsLockedRows(p.node):
		// The query runs in any case. As exactly one row, it can filter the scan of a job queue.
		one := ir.OneRow()
		kind, right, at = planner.CrossJoin, d.build.Join(planner.SingleJoin, one, right, nil), at+one.Schema().NumFields()
	case p.unique:
		kind = planner.LeftJoin
	case !d.build.AtMostOneRow(p.node):
		conds = append(conds, g.conditions()...)
	}
	joined := d.build.Join(kind, node, right, conds)
	schema := joined.Schema()
	if at >= 0 {
		return joined, planner.ColumnOf(schema, width+at), nil
	}
	return joined, &planner.Case{
		Whens: []planner.When{{
			Cond: &planner.Call{Func: "is not null", Args: []planner.Expr{planner.ColumnOf(schema, width+marker)}, DataType: catalog.Boolean},
			Then: s.overPair(value, width),
		}},
		Else: &planner.Literal{DataType: s.dt}, DataType: s.dt,
	}, nil
}

// globalValue joins a correlated aggregate without GROUP BY, which has been
// grouped by what it correlates on. Where no group is found its counts are 0
// and its other aggregates NULL.
func (d *Decorrelator) globalValue(node planner.Node, s *subqueryRef, p *pulled) (planner.Node, planner.Expr, error) {
	width := node.Schema().NumFields()
	var conds []planner.Expr
	for _, c := range p.conds {
		conds = append(conds, s.overPair(c, width))
	}
	joined := d.build.Join(planner.LeftJoin, node, p.node, conds)
	schema := joined.Schema()
	over := func(e planner.Expr) planner.Expr {
		return ir.Replace(e, func(x planner.Expr) planner.Expr {
			switch x := x.(type) {
			case *outerRef:
				return s.argument(x)
			case *planner.Column:
				c := planner.ColumnOf(schema, width+x.Index)
				if !p.counts[x.Index] {
					return c
				}
				return countOrZero(c)
			}
			return nil
		})
	}
	var value planner.Expr
	var missing planner.Expr = planner.BoolLiteral(false)
	switch s.kind {
	case existsSubquery:
		value = planner.BoolLiteral(true)
	case anySubquery:
		value = ir.Replace(s.cond, func(e planner.Expr) planner.Expr {
			if i, ok := e.(*innerRef); ok {
				return over(p.outputs[i.index])
			}
			return nil
		})
	default:
		value, missing = over(p.outputs[0]), &planner.Literal{DataType: s.dt}
	}
	if p.having == nil {
		return joined, value, nil
	}
	return joined, &planner.Case{
		Whens: []planner.When{{Cond: over(p.having), Then: value}},
		Else:  missing, DataType: value.Type(),
	}, nil
}

// withColumn adds a computed column to a node and returns where it is.
func withColumn(n planner.Node, e planner.Expr) (planner.Node, int) {
	p := ir.Identity(n)
	p.Exprs = append(p.Exprs, e)
	p.Names = append(p.Names, "value")
	return p, len(p.Exprs) - 1
}

// Lateral decorrelates plan, a LATERAL subquery that refers to node. It returns the two
// inputs and the conditions of the join. The first columns of rows are the output of
// plan.
func (d *Decorrelator) Lateral(node, plan planner.Node, outer *OuterRefs) (around, rows planner.Node, conds []planner.Expr, err error) {
	s := &subqueryRef{plan: plan, scope: outer, args: outer.args}
	p, err := d.pull(s.plan)
	if err == nil && !p.global {
		if rows, pulled, err := materialize(p); err == nil {
			for _, c := range pulled {
				conds = append(conds, s.overPair(c, ir.Width(node)))
			}
			return node, rows, conds, nil
		}
	}
	around, p, err = d.byDomain(node, s)
	if err != nil {
		return nil, nil, nil, err
	}
	for _, c := range p.conds {
		conds = append(conds, s.overPair(c, ir.Width(node)))
	}
	return around, p.node, conds, nil
}
