package decorrelate

import (
	"slices"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
)

// Subqueries become joins. If a WHERE or HAVING condition is a subquery, a semi or anti join filters the rows.
// Elsewhere a join adds a column with the value: a mark join for EXISTS and IN, and a left or single join for a scalar
// subquery. Added columns follow the existing ones, so that expressions over the node keep their meaning.

// Filter filters node by a condition that may contain subqueries. The result may have
// extra columns after those of node.
func (d *Decorrelator) Filter(node planner.Node, cond planner.Expr) (planner.Node, error) {
	plain, hard := SplitConditions(planner.Conjuncts(cond))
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
	if s, ok := ref.(*subqueryRef); ok && s.kind != scalarSubquery && !argsHaveSubquery(s) && !planner.IsVolatile(s) && !VolatilePerRow(s.plan) {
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
	return slices.ContainsFunc(s.args, HasSubquery) || s.cond != nil && HasSubquery(s.cond)
}

// filterJoin returns the semi or anti join for [NOT] EXISTS and [NOT] IN, or nil if no such join is equivalent.
func (d *Decorrelator) filterJoin(node planner.Node, s *subqueryRef, negated bool) (planner.Node, error) {
	open := negated && s.kind == anySubquery && s.cond.Nullable()
	if open && (!isInequality(s.cond) || Correlated(s.plan)) {
		return nil, nil // an anti join cannot distinguish NULL from false
	}
	p, err := d.pairUp(node, s, guard{}, forFilter)
	if err != nil || p.global || p.raises && !negated {
		return nil, err
	}
	kind := planner.SemiJoin
	if negated {
		kind = planner.AntiJoin
	}
	if open { // a comparison that is NULL rejects the row too
		cond := planner.And(p.compared...)
		p.compared = []planner.Expr{planner.Or(cond, isUnknown(cond))}
	}
	joined := d.build.Join(kind, p.outerInput, p.node, append(p.on, p.compared...))
	d.build.NoteSubqueryJoins(joined, node)
	return s.behindBarrier(joined), nil
}

func isInequality(e planner.Expr) bool {
	c, ok := e.(*planner.Call)
	return ok && slices.Contains([]string{"<", "<=", ">", ">=", "<>"}, c.Func)
}

// comparison returns the condition of IN, over the joined outer and inner columns.
func (s *subqueryRef) comparison(p *pulled, width int) planner.Expr {
	return ir.Replace(s.cond, func(e planner.Expr) planner.Expr {
		if i, ok := e.(*innerRef); ok {
			return s.overPair(p.outputs[i.index], width)
		}
		return nil
	})
}

// overPair rewrites an expression over the subquery's columns and outer references, so that it reads the join of the
// outer node, which has width columns, with the subquery.
func (s *subqueryRef) overPair(e planner.Expr, width int) planner.Expr {
	return ir.Replace(e, func(x planner.Expr) planner.Expr {
		switch x := x.(type) {
		case *outerRef:
			return s.argument(x)
		case *planner.Column:
			return planner.ShiftColumns(x, width)
		}
		return nil
	})
}

// Attach joins the subqueries of e to node. It returns the new node and e rewritten to
// read it. The columns of node keep their ordinals.
func (d *Decorrelator) Attach(node planner.Node, e planner.Expr) (planner.Node, planner.Expr, error) {
	return d.AttachUnless(node, e, nil)
}

// AttachUnless is Attach for an expression that is not evaluated in the rows where one of
// skips is true.
func (d *Decorrelator) AttachUnless(node planner.Node, e planner.Expr, skips []planner.Expr) (planner.Node, planner.Expr, error) {
	if !HasSubquery(e) {
		return node, e, nil
	}
	var reached guard
	for _, skip := range skips {
		reached = reached.unless("is true", skip)
	}
	var walk func(planner.Expr, guard) (planner.Expr, error)
	walk = func(x planner.Expr, g guard) (planner.Expr, error) {
		if !HasSubquery(x) {
			return x, nil
		}
		if values, body := sharedWithSubquery(x); body != nil {
			for i := range values {
				value, err := walk(g.inlineLets(values[i]), g)
				if err != nil {
					return nil, err
				}
				node, values[i] = computeOnce(node, value, g)
			}
			return walk(guard{lets: values}.inlineLets(body), g)
		}
		built, err := g.rebuild(x, walk)
		if err != nil {
			return nil, err
		}
		if call, ok := built.(*planner.Call); ok && !x.Nullable() {
			call.Null = false // A mark column is nullable even if its subquery is not.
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
	out, err := walk(e, reached)
	return node, out, err
}

// value joins a subquery to a node and returns its value over the result.
func (d *Decorrelator) value(node planner.Node, s *subqueryRef, g guard) (planner.Node, planner.Expr, error) {
	if g.never {
		if s.Nullable() {
			return node, &planner.Literal{DataType: s.dt}, nil
		}
		return node, planner.BoolLiteral(false), nil
	}
	node, s = fixOperands(node, s, g)
	node, s = numbered(node, s, g)
	p, err := d.pairIfReached(node, s, g)
	if p == nil && err == nil {
		p, err = d.pairUp(node, s, g, forValue)
	}
	if err != nil {
		return nil, nil, err
	}
	var joined planner.Node
	var value planner.Expr
	switch {
	case p.global:
		joined, value = d.globalValue(s, p)
	case s.kind == scalarSubquery:
		joined, value = d.scalarValue(s, p, g)
	default:
		joined, value = d.markValue(s, p)
	}
	d.build.NoteSubqueryJoins(joined, node)
	return s.behindBarrier(joined), p.withErrors(value), nil
}

// fixOperands makes the volatile operands of IN, ANY and ALL columns of node. In the condition of
// a join, they would be evaluated for each pair of rows.
func fixOperands(node planner.Node, s *subqueryRef, g guard) (planner.Node, *subqueryRef) {
	if s.cond == nil || !planner.IsVolatile(s.cond) {
		return node, s
	}
	fixed := *s
	fixed.cond = ir.Replace(s.cond, func(e planner.Expr) planner.Expr {
		if !planner.IsVolatile(e) || planner.ContainsExpr(e, func(x planner.Expr) bool { _, inner := x.(*innerRef); return inner }) {
			return nil
		}
		for _, reached := range g.conditions() {
			e = &planner.Case{Whens: []planner.When{{Cond: reached, Then: e}}, Else: &planner.Literal{DataType: e.Type()}, DataType: e.Type()}
		}
		var at int
		node, at = withColumn(node, e)
		return planner.ColumnOf(node.Schema(), at)
	})
	return node, &fixed
}

// markValue adds the marks for EXISTS and IN.
func (d *Decorrelator) markValue(s *subqueryRef, p *pair) (planner.Node, planner.Expr) {
	node, width, chosen := p.outerInput, p.width, p.on
	if s.kind == existsSubquery {
		node = d.build.MarkJoin(node, p.node, chosen, nil)
		return node, isTrue(planner.ColumnOf(node.Schema(), width))
	}
	cond := d.build.Combine("and", p.compared, -1)
	if compared, ok := ir.EquiConditions(cond, width); ok {
		node = d.build.MarkJoin(node, p.node, chosen, compared)
		return node, planner.ColumnOf(node.Schema(), width)
	}
	if cond.Nullable() {
		p.node = d.Share(p.node)
	}
	found := d.build.MarkJoin(node, p.node, append(append([]planner.Expr(nil), chosen...), cond), nil)
	value := isTrue(planner.ColumnOf(found.Schema(), width))
	if !cond.Nullable() {
		return found, value
	}
	// Without a match, the result is NULL if the comparison is NULL for some row.
	open := isUnknown(cond)
	again := ir.ShiftColumnsFrom(open, width, 1)
	shifted := make([]planner.Expr, len(chosen))
	for i, c := range chosen {
		shifted[i] = ir.ShiftColumnsFrom(c, width, 1)
	}
	both := d.build.MarkJoin(found, p.node, append(shifted, again), nil)
	return both, &planner.Case{
		Whens: []planner.When{
			{Cond: value, Then: planner.BoolLiteral(true)},
			{Cond: isTrue(planner.ColumnOf(both.Schema(), width+1)), Then: &planner.Literal{DataType: catalog.Boolean}},
		},
		Else: planner.BoolLiteral(false), DataType: catalog.Boolean,
	}
}

// isUnknown returns a predicate that tests whether a condition, which is known not to be true, is NULL. It tests each
// operand of an OR separately, which the optimizer can do without comparing all pairs.
func isUnknown(cond planner.Expr) planner.Expr {
	if or, ok := cond.(*planner.Call); ok && or.Func == "or" && len(or.Args) == 2 {
		return planner.Or(isUnknown(or.Args[0]), isUnknown(or.Args[1]))
	}
	return &planner.Call{Func: "is null", DataType: catalog.Boolean, Args: []planner.Expr{cond}}
}

func isTrue(e planner.Expr) planner.Expr {
	return &planner.Call{Func: "is true", Args: []planner.Expr{e}, DataType: catalog.Boolean}
}

// scalarValue joins a scalar subquery. The value is NULL if the subquery has no row, and an error if it has several.
func (d *Decorrelator) scalarValue(s *subqueryRef, p *pair, g guard) (planner.Node, planner.Expr) {
	node, width, conds := p.outerInput, p.width, p.on
	value := p.outputs[0]
	right := p.node
	single := len(conds) == 0 && d.build.ExactlyOneRow(p.node)
	at := -1
	if c, ok := value.(*planner.Column); ok {
		at = c.Index
	} else if !HasOuter(value) && !planner.CanFail(value) {
		right, at = withColumn(right, value)
	} else if single {
		return d.build.Join(planner.CrossJoin, node, right, nil), s.overPair(value, width)
	}
	marker := -1
	if at < 0 {
		right, marker = withColumn(right, planner.BoolLiteral(true))
	}
	kind := planner.SingleJoin
	switch {
	case single:
		kind = planner.CrossJoin
	case len(conds)+len(g.conditions()) == 0 && at >= 0 && d.build.IsLockedRows(p.node):
		// The locking query runs in any case. As an input of exactly one row, it can filter the outer scan, as a job
		// queue needs.
		one := ir.OneRow()
		kind, right, at = planner.CrossJoin, d.build.Join(planner.SingleJoin, one, right, nil), at+one.Schema().NumFields()
	case p.unique:
		kind = planner.LeftJoin
	case !d.build.AtMostOneRow(p.node):
		p.guard(g)
	}
	joined := d.build.Join(kind, node, right, p.on)
	schema := joined.Schema()
	if at >= 0 {
		return joined, planner.ColumnOf(schema, width+at)
	}
	return joined, &planner.Case{
		Whens: []planner.When{{
			Cond: &planner.Call{Func: "is not null", Args: []planner.Expr{planner.ColumnOf(schema, width+marker)}, DataType: catalog.Boolean},
			Then: s.overPair(value, width),
		}},
		Else: &planner.Literal{DataType: s.dt}, DataType: s.dt,
	}
}

// globalValue joins a correlated aggregate without GROUP BY, which has been grouped by its correlation keys. For an
// outer row without a group, counts are 0 and other aggregates are NULL.
func (d *Decorrelator) globalValue(s *subqueryRef, p *pair) (planner.Node, planner.Expr) {
	width := p.width
	joined := d.build.Join(planner.LeftJoin, p.outerInput, p.node, p.on)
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
	if p.running && s.kind != existsSubquery && !value.Nullable() {
		// Earlier releases return such a result as a nullable column, and clients may rely on that.
		value = &planner.Call{Func: "coalesce", Args: []planner.Expr{value, &planner.Literal{DataType: value.Type()}}, DataType: value.Type(), Null: true}
	}
	if p.having == nil {
		return joined, value
	}
	return joined, &planner.Case{
		Whens: []planner.When{{Cond: over(p.having), Then: value}},
		Else:  missing, DataType: value.Type(),
	}
}

// withColumn adds a computed column to a node and returns where it is.
func withColumn(n planner.Node, e planner.Expr) (planner.Node, int) {
	p := ir.Identity(n)
	p.Exprs = append(p.Exprs, e)
	p.Names = append(p.Names, "value")
	return p, len(p.Exprs) - 1
}
