package decorrelate

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/rules"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sqlstate"
)

// pair is a subquery that is ready to be joined to the outer rows. The join and the value raise only the errors that
// evaluating the subquery for each outer row would raise.
type pair struct {
	*pulled
	outerInput planner.Node
	width      int // of the outer input
	// on selects the inner rows for an outer row. compared is the comparison of IN. Both read the outer columns,
	// followed by those of the subquery's node.
	on, compared []planner.Expr
	// guarded says that on contains the guard.
	guarded bool
	// keyError is the error of the outer row's join keys, which the value must raise, or nil.
	keyError planner.Expr
	// raises says that the outer input raises the errors of inner rows. The join must then keep the outer rows without
	// a match, because a runtime filter would drop them before they raise the error.
	raises bool
}

// withErrors wraps a value of the joined rows so that it raises the error of the outer keys. If the outer input raises
// errors, the wrapper also keeps a predicate on the value from turning the join into an inner join.
func (p *pair) withErrors(value planner.Expr) planner.Expr {
	if p.raises && p.keyError == nil {
		return planner.UnlessError(value, &planner.Literal{DataType: catalog.Text})
	}
	return planner.UnlessError(value, p.keyError)
}

// use says what the outer query takes from a subquery.
type use int

const (
	forValue  use = iota
	forFilter     // a semi or anti join
	forRows       // LATERAL
)

// pairUp decorrelates a subquery for the rows of node that pass g. The outer input of the result has the same columns
// as node, and replaces it.
func (d *Decorrelator) pairUp(node planner.Node, s *subqueryRef, g guard, u use) (*pair, error) {
	correlated := Correlated(s.plan)
	postpone := func(p *pulled) *deferred {
		// PostgreSQL also evaluates an uncorrelated filter regardless of the outer rows, so its errors need no
		// deferral.
		if u == forFilter && !correlated || planner.IsVolatileNode(p.node) {
			return unchanged(p.node, false)
		}
		return d.deferErrors(p.node)
	}
	draws := VolatilePerRow(s.plan)
	if !correlated && u != forRows {
		d.evaluatedOnce[s.plan] = true
	}
	if draws || correlated && !d.on(rules.SubqueryPullUp) {
		if outerInput, p, err := d.byDomain(node, s, g); draws || sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported {
			if err != nil {
				return nil, err
			}
			return d.newPair(outerInput, s, p, postpone(p), g, u), nil
		}
	}
	p, err := d.pull(s.plan)
	if err == nil && u == forRows {
		err = p.asRows()
	}
	if err != nil && sqlstate.CodeOf(err) != sqlstate.FeatureNotSupported {
		return nil, err
	}
	if err == nil {
		r := postpone(p)
		if r.eager && correlated { // the domain has only the values that outer rows need
			if outerInput, exact, err := d.byDomain(node, s, g); err == nil {
				return d.newPair(outerInput, s, exact, postpone(exact), g, u), nil
			}
		}
		return d.newPair(node, s, p, r, g, u), nil
	}
	if node, p, err = d.byDomain(node, s, g); err != nil {
		return nil, err
	}
	return d.newPair(node, s, p, postpone(p), g, u), nil
}

// asRows makes the outputs the first columns of the node.
func (p *pulled) asRows() error {
	if p.global {
		return tooCorrelated("below an aggregate that is joined")
	}
	node, conds, err := materialize(p)
	if err == nil {
		p.node, p.conds, p.outputs = node, conds, columnsOf(node)[:len(p.outputs)]
	}
	return err
}

func (d *Decorrelator) newPair(node planner.Node, s *subqueryRef, p *pulled, r *deferred, g guard, u use) *pair {
	out := &pair{pulled: p, outerInput: node, width: ir.Width(node)}
	p.node, p.outputs = r.node, slices.Clone(p.outputs)
	for i, e := range p.outputs {
		p.outputs[i] = r.read(e)
	}
	if p.having != nil {
		p.having = r.read(p.having)
	}
	for _, c := range p.conds {
		out.on = append(out.on, s.overPair(r.read(c), out.width))
	}
	if s.kind == anySubquery && !p.global {
		out.compared = planner.Conjuncts(s.comparison(p, out.width))
	}
	row := r.row
	if p.global { // the aggregates have the error
		row = nil
	}

	// An inner row whose key raised an error matches nothing, so a second join raises that error. The second join also
	// sees the rows that the comparison of IN would skip.
	var innerErrors, others []planner.Expr
	soleKey := u == forFilter && len(out.on)+len(out.compared) == 1 && row == nil
	for i, c := range slices.Concat(out.on, out.compared) {
		outer, inner, rebuild := ir.KeyOperands(c, out.width)
		var failure planner.Expr
		if rebuild != nil && !soleKey {
			if g.conditional && !planner.IsVolatile(outer) {
				out.keyError, outer = firstError(out.keyError, planner.ErrorOf(outer)), planner.OrNull(outer)
			}
			if failure = planner.ErrorOf(planner.ShiftColumns(inner, -out.width)); failure != nil {
				innerErrors, inner = append(innerErrors, failure), planner.OrNull(inner)
			}
			c = rebuild(outer, inner)
		}
		if i >= len(out.on) {
			out.compared[i-len(out.on)] = c
		} else {
			out.on[i] = c
			if failure == nil {
				others = append(others, c)
			}
		}
	}
	if out.compared != nil && row != nil {
		innerErrors, row = append(innerErrors, row), nil
	}
	if len(innerErrors) > 0 {
		p.node, out.raises = d.Share(p.node), true
		out.outerInput = d.raising(node, p.node, firstError(innerErrors...), append(g.conditions(), others...))
	}
	if row != nil {
		out.on = append(out.on, planner.Recheck(planner.UnlessError(planner.BoolLiteral(true), planner.ShiftColumns(row, out.width))))
	}
	if slices.ContainsFunc(slices.Concat(out.on, out.compared), func(c planner.Expr) bool {
		_, _, key := ir.KeyOperands(c, out.width)
		return key == nil && planner.CanFail(c)
	}) {
		out.guard(g)
	}
	return out
}

// guard keeps the outer rows that g skips from matching.
func (p *pair) guard(g guard) {
	if !p.guarded {
		p.on, p.guarded = append(g.conditions(), p.on...), true
	}
}

// raising returns the rows of node. It raises the error of any inner row that matches a row of node under conds.
func (d *Decorrelator) raising(node, inner planner.Node, failure planner.Expr, conds []planner.Expr) planner.Node {
	width := ir.Width(node)
	inner, at := withColumn(inner, failure)
	inner = &planner.Filter{Input: inner, Predicate: isNotNull(errorAt(at))}
	if !slices.ContainsFunc(conds, func(c planner.Expr) bool { return !planner.ColumnsWithin(c, 0, width) }) {
		inner = &planner.Limit{Input: inner, Limit: 1}
	}
	raise := planner.UnlessError(planner.BoolLiteral(false), errorAt(width+at))
	return ir.FirstColumns(d.build.Join(planner.LeftJoin, node, inner, append(conds, raise)), width)
}
