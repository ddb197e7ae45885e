package viewdelta

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/exec/eval"
	"skein/planner"
)

// The only parameters of a view's query are now() and its kin. At each moment they have that moment's timestamp.

func readsClock(n planner.Node) bool {
	return slices.ContainsFunc(planner.NodeExprs(n), planner.HasParams)
}

// timed returns n with the time of a moment in its own expressions. Its inputs stay.
func (p *plan) timed(n planner.Node, at moment) planner.Node {
	if !readsClock(n) {
		return n
	}
	exprs := slices.Clone(planner.NodeExprs(n))
	for i, e := range exprs {
		exprs[i] = p.timedExpr(e, at)
	}
	return planner.Rebuild(n, n.Inputs(), exprs)
}

// timedTree returns a query with the new time in all its expressions.
func (p *plan) timedTree(n planner.Node) planner.Node {
	inputs := slices.Clone(n.Inputs())
	for i, in := range inputs {
		inputs[i] = p.timedTree(in)
	}
	return planner.Rebuild(n, inputs, planner.NodeExprs(p.timed(n, after)))
}

func (p *plan) timedExpr(e planner.Expr, at moment) planner.Expr {
	if !planner.HasParams(e) {
		return e
	}
	timestamp := p.view.now
	if at == before {
		timestamp = p.in.From
	}
	now := &planner.Literal{Value: hlc.TimeOf(timestamp).UnixMicro(), DataType: catalog.TimestampTZ}
	e, _ = planner.ReplaceParams(e, func(*planner.Param) (planner.Expr, error) { return now, nil })
	if folded, err := eval.Fold(e); err == nil { // Otherwise the plan raises the error when it runs.
		return folded
	}
	return e
}

// clockDelta returns what the passing of time does to the result of n for its old input, or nil if it does nothing.
func (p *plan) clockDelta(n planner.Node) planner.Node {
	crossing := p.crossing(n)
	if crossing == nil {
		return nil
	}
	delta := difference(p.crossingRows(n, after, crossing), p.crossingRows(n, before, crossing))
	if onlyFilters(n) { // A row that crosses a bound seldom passes at both moments.
		return delta
	}
	return net(delta)
}

func onlyFilters(n planner.Node) bool {
	switch n.(type) {
	case *planner.Scan, *planner.Filter:
		return true
	}
	return false
}

// crossingRows applies n, with the time of a moment, to at least those of its old input rows that satisfy crossing.
func (p *plan) crossingRows(n planner.Node, at moment, crossing planner.Expr) planner.Node {
	switch n := p.timed(n, at).(type) {
	case *planner.Values:
		return n
	case *planner.Scan:
		scan := p.snapshot(n, before)
		scan.Filter = planner.And(scan.Filter, crossing)
		return scan
	case *planner.Join:
		return rejoin(n, n.Kind, p.rows(n.Left, before, restriction{}), p.rows(n.Right, before, restriction{}))
	default:
		in := p.rows(n.Inputs()[0], before, restriction{})
		return over(n, filter(in, substitute(crossing, columns(in))))
	}
}

// everyRow is the condition for a value that may change in any row.
var everyRow planner.Expr = planner.BoolLiteral(true)

// crossing returns a condition that holds for each input row in which time changes an expression of n.
// It is nil if there can be no such row, as with current_date during a day.
func (p *plan) crossing(n planner.Node) planner.Expr {
	condition := p.anyChanges(planner.NodeExprs(n))
	if condition == nil {
		return nil
	}
	return planner.Tolerate(condition) // It has parts of expressions, without the conditions that guard them.
}

func (p *plan) anyChanges(exprs []planner.Expr) planner.Expr {
	var conditions []planner.Expr
	for _, e := range exprs {
		switch c := p.changes(e); {
		case c == everyRow:
			return c
		case c != nil && !slices.ContainsFunc(conditions, func(known planner.Expr) bool { return planner.EqualExpr(known, c) }):
			conditions = append(conditions, c)
		}
	}
	return planner.Or(conditions...)
}

// changes is crossing for one expression. It tests the innermost conditions that read the clock.
func (p *plan) changes(e planner.Expr) planner.Expr {
	if !planner.HasParams(e) {
		return nil
	}
	old, now := p.timedExpr(e, before), p.timedExpr(e, after)
	if planner.EqualExpr(old, now) {
		return nil
	}
	if isConstant(e) {
		return everyRow
	}
	if parts := operands(e); !slices.ContainsFunc(parts, readsVariable) || isCall(e, "and", "or") {
		if c := p.anyChanges(parts); c != everyRow {
			return c
		}
	}
	switch {
	case e.Type().ID() != catalog.Boolean.ID():
		return everyRow
	case p.keepsNulls(e): // A scan skips blocks by this form.
		return planner.Or(planner.And(old, not(now)), planner.And(now, not(old)))
	}
	return not(notDistinct(old, now))
}

// keepsNulls reports whether e is sure to be NULL in the same rows at both moments.
func (p *plan) keepsNulls(e planner.Expr) bool {
	if !planner.HasParams(e) {
		return true
	}
	if isConstant(e) {
		return !p.timedExpr(e, before).Nullable() && !p.timedExpr(e, after).Nullable()
	}
	return isCall(e, "=", "<>", "<", "<=", ">", ">=", "+", "-") &&
		!slices.ContainsFunc(operands(e), func(x planner.Expr) bool { return !p.keepsNulls(x) })
}

func isConstant(e planner.Expr) bool { return planner.ColumnsWithin(e, 0, 0) }

// readsVariable reports whether e may read a value that an enclosing call defines, and so cannot stand alone.
func readsVariable(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool {
		return isCall(x, planner.LetValueFunc, planner.ElementFunc, planner.OperandFunc)
	})
}

func isCall(e planner.Expr, functions ...string) bool {
	c, ok := e.(*planner.Call)
	return ok && slices.Contains(functions, c.Func)
}

func operands(e planner.Expr) (out []planner.Expr) {
	_, _ = planner.RebuildExpr(e, func(x planner.Expr) (planner.Expr, error) {
		out = append(out, x)
		return x, nil
	})
	return out
}
