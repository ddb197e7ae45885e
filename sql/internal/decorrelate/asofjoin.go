package decorrelate

import (
	"math"
	"slices"

	"skein/internal/base/cmpop"
	"skein/internal/base/rules"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sqlstate"
)

// AsOfJoin builds a join that pairs each left row with only the nearest of the right rows that satisfy conds. Exactly
// one condition is an inequality between the inputs, and it defines what is nearest. A right or full join also returns
// each right row that is not the nearest for any left row. canSearch says that the plan may have a planner.NearestJoin.
func (d *Decorrelator) AsOfJoin(kind planner.JoinKind, left, right planner.Node, conds []planner.Expr, canSearch bool, location int32) (planner.Node, error) {
	width := ir.Width(left)
	var o ordered // The inner operands read the right input alone, and the outer ones the left.
	var filters, others []planner.Expr
	for _, cond := range conds {
		switch c := acrossInputs(cond, width); {
		case HasSubquery(cond):
			return nil, d.report.Unsupported(location, "a subquery in the condition of an ASOF JOIN").WithHint("Move it into an input of the join.")
		case planner.ColumnsWithin(cond, 0, width):
			o.outer = append(o.outer, cond)
		case planner.ColumnsWithin(cond, width, math.MaxInt):
			filters = append(filters, planner.ShiftColumns(cond, -width))
		case cmpop.IsOrdering(c.op):
			o.thresholds = append(o.thresholds, newThreshold(c))
		case c.op == "=" || c.op == "is not distinct from":
			o.keys = append(o.keys, c)
		default:
			others = append(others, cond)
		}
	}
	if len(o.thresholds) != 1 {
		return nil, d.report.ErrorAt(sqlstate.SyntaxError, location, "an ASOF JOIN needs exactly one inequality between its inputs, and this one has %d", len(o.thresholds)).
			WithHint("Compare a value of each input with >=, >, <= or <, as in ON a.key = b.key AND a.time >= b.time. Put further bounds in WHERE.")
	}
	t, rightWidth := o.thresholds[0], ir.Width(right)
	if others != nil || slices.ContainsFunc(conds, planner.IsVolatile) {
		if canSearch && d.on(rules.AsOfSearch) && searchable(left, right, conds) {
			if n := searchNearest(kind, left, right, &o, filters, others); n != nil {
				return n, nil
			}
		}
		return d.nearestPairs(kind, left, right, conds, t), nil
	}
	if filters != nil && !keepsRight(kind) {
		right = &planner.Filter{Input: right, Predicate: planner.And(filters...)}
	}
	n := &neighbours{input: ir.Identity(right)}
	n.window.Input = n.input
	for _, k := range o.keys {
		n.window.PartitionBy = append(n.window.PartitionBy, n.column(k.inner))
	}
	eligible := -1
	if filters != nil && keepsRight(kind) { // The right rows that fail the filters are kept, in a separate partition.
		eligible = n.column(planner.And(filters...))
		n.window.PartitionBy = append(n.window.PartitionBy, eligible)
	}
	// NULLs sort last, so they follow the last value as a missing neighbour does.
	n.window.OrderBy = []planner.SortKey{{Column: n.column(t.inner), Descending: !t.upper}}
	n.shift(planner.Lead, t.inner, 1)
	columns := columnsOf(&n.window)
	paired := func(column int) planner.Expr { return planner.ShiftColumns(columns[column], width) }
	on := append(o.outer, t.holds(paired(n.column(t.inner))), t.fails(paired(len(columns)-1)))
	for _, k := range o.keys {
		on = append(on, compare(k.op, k.outer, paired(n.column(k.inner))))
	}
	if eligible >= 0 {
		on = append(on, paired(eligible))
	}
	return ir.FirstColumns(d.build.Join(kind, left, &n.window, on), width+rightWidth), nil
}

func keepsRight(kind planner.JoinKind) bool {
	return kind == planner.RightJoin || kind == planner.FullJoin
}

// acrossInputs splits a call that has one operand from each input of a join. The left input has width columns. For any
// other condition, the result's operator is empty.
func acrossInputs(cond planner.Expr, width int) correlation {
	call, ok := cond.(*planner.Call)
	if !ok || len(call.Args) != 2 {
		return correlation{}
	}
	c := correlation{call.Func, call.Args[0], call.Args[1]}
	if planner.ColumnsWithin(c.inner, 0, width) {
		c = correlation{cmpop.Mirror(c.op), c.outer, c.inner}
	}
	if !planner.ColumnsWithin(c.outer, 0, width) || !planner.ColumnsWithin(c.inner, width, math.MaxInt) {
		return correlation{}
	}
	c.inner = planner.ShiftColumns(c.inner, -width)
	return c
}

// nearestPairs is the fallback of AsOfJoin for arbitrary conditions. It numbers the left rows, finds all pairs, and
// keeps the nearest pair for each number.
func (d *Decorrelator) nearestPairs(kind planner.JoinKind, left, right planner.Node, conds []planner.Expr, t threshold) planner.Node {
	width, on := ir.Width(left), make([]planner.Expr, len(conds))
	for i, cond := range conds {
		on[i] = ir.ShiftColumnsFrom(cond, width, 1)
	}
	rightWidth := ir.Width(right)
	if keepsRight(kind) {
		right = &planner.Window{Input: right, Calls: []planner.WindowCall{ir.RowNumber()}}
	}
	joined := d.build.Join(kind, &planner.Window{Input: left, Calls: []planner.WindowCall{ir.RowNumber()}}, right, on)
	columns := columnsOf(joined)
	pairs, key := withColumn(joined, planner.MapColumns(t.inner, func(c *planner.Column) planner.Expr { return columns[width+1+c.Index] }))
	ranked := &planner.Window{Input: pairs, PartitionBy: []int{width}, OrderBy: []planner.SortKey{{Column: key, Descending: t.upper}},
		Calls: []planner.WindowCall{ir.RowNumber()}}
	nearest := d.build.WithinLimit(columnsOf(ranked)[ir.Width(pairs)], 1, 0)
	outputs := append(interval(0, width), interval(width+1, width+1+rightWidth)...)
	if !keepsRight(kind) {
		return pickColumns(&planner.Filter{Input: ranked, Predicate: nearest}, outputs)
	}
	// A right row without a nearest pair keeps one of its pairs, whose left columns become NULL.
	flagged, chosen := withColumn(ranked, planner.And(isNotNull(columns[width]), nearest))
	byRight := &planner.Window{Input: flagged, PartitionBy: []int{len(columns) - 1}, OrderBy: []planner.SortKey{{Column: chosen, Descending: true}},
		Calls: []planner.WindowCall{ir.RowNumber()}}
	all := columnsOf(byRight)
	alone := planner.And(isNotNull(all[len(columns)-1]), ir.CompareInt("=", all[len(all)-1], 1))
	out := &planner.Project{Input: &planner.Filter{Input: byRight, Predicate: planner.Or(all[chosen], alone)}}
	for _, at := range outputs {
		e := all[at]
		if at < width {
			e = onlyIf(all[chosen], e)
		}
		out.Exprs, out.Names = append(out.Exprs, e), append(out.Names, joined.Schema().Field(at).Name)
	}
	return out
}
