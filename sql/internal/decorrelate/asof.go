package decorrelate

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/cmpop"
	"skein/internal/base/rules"
	"skein/internal/exec/aggregate"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
)

// This file decorrelates subqueries with an inequality. When the inner rows are sorted by t, the rows with "t <= outer
// value" form a prefix. A window over that order gives each row the t of its neighbour, and thus the interval of outer
// values for which it is the nearest row. A range join on these intervals then finds one inner row for each outer row.
// A join on the inequality alone would find half of the inner rows.

// threshold is an inequality between an inner value and a value of the outer query.
type threshold struct {
	correlation      // inner op outer
	upper       bool // the outer value is an upper bound: the operator is < or <=
}

// ordered holds the conditions of a subquery that is correlated only by equalities and thresholds.
type ordered struct {
	keys       []correlation
	thresholds []threshold
	outer      []planner.Expr // conditions that read only the outer query
}

// asOrdered classifies conds. It returns nil unless they include a threshold, and all other correlations are
// equalities.
func asOrdered(conds []planner.Expr) *ordered {
	o := &ordered{}
	for _, c := range conds {
		if !ir.HasColumn(c) {
			o.outer = append(o.outer, c)
		} else if t, ok := asThreshold(c); ok {
			o.thresholds = append(o.thresholds, t)
		} else if key, err := correlations([]planner.Expr{c}, ""); err == nil {
			o.keys = append(o.keys, key...)
		} else {
			return nil
		}
	}
	if o.thresholds == nil {
		return nil
	}
	return o
}

func asThreshold(cond planner.Expr) (threshold, bool) {
	call, ok := cond.(*planner.Call)
	if !ok || !cmpop.IsOrdering(call.Func) {
		return threshold{}, false
	}
	c := correlation{call.Func, call.Args[0], call.Args[1]}
	if HasOuter(c.inner) {
		c = correlation{cmpop.Mirror(c.op), c.outer, c.inner}
	}
	dt := c.inner.Type()
	ok = !HasOuter(c.inner) && !ir.HasColumn(c.outer) && catalog.KeyableType(dt) && !arrow.IsNested(dt.ID()) && !coltype.IsJSON(dt)
	return newThreshold(c), ok
}

// newThreshold builds a threshold. It avoids the plain cast of a date to a timestamp, which fails for distant dates.
// Deferring that error would cost more than the join.
func newThreshold(c correlation) threshold {
	if date := castDate(c.outer); date != nil {
		c.outer = midnightOf(date)
	}
	if date := castDate(c.inner); date != nil && (c.op == "<=" || c.op == ">") {
		c.inner, c.outer = date, &planner.Cast{Arg: c.outer, DataType: catalog.Date}
	} else if date != nil {
		c.inner = midnightOf(date)
	}
	return threshold{c, c.op[0] == '<'}
}

// castDate returns the date that e casts to a timestamp without time zone, or nil.
func castDate(e planner.Expr) planner.Expr {
	if c, ok := e.(*planner.Cast); ok && c.Arg.Type().ID() == arrow.DATE32 && arrow.TypeEqual(c.DataType, catalog.Timestamp) {
		return c.Arg
	}
	return nil
}

// midnightOf casts a date to a timestamp. A date beyond the range of timestamps becomes the last value before infinity.
func midnightOf(date planner.Expr) planner.Expr {
	last := onlyIf(isNotNull(date), &planner.Literal{Value: coltype.Infinity(catalog.Timestamp) - 1, DataType: catalog.Timestamp})
	cast := planner.OrNull(&planner.Cast{Arg: date, DataType: catalog.Timestamp})
	return &planner.Call{Func: "coalesce", Args: []planner.Expr{cast, last}, DataType: catalog.Timestamp, Null: true}
}

// holds returns the threshold's comparison, with value in place of the inner operand.
func (t threshold) holds(value planner.Expr) planner.Expr { return compare(t.op, value, t.outer) }

// fails returns a predicate that is true if the threshold is false for a neighbour's value, or if there is no
// neighbour.
func (t threshold) fails(value planner.Expr) planner.Expr {
	return planner.Or(compare(cmpop.Negate(t.op), value, t.outer), &planner.Call{Func: "is null", Args: []planner.Expr{value}, DataType: catalog.Boolean})
}

func compare(op string, x, y planner.Expr) planner.Expr {
	return &planner.Call{Func: op, Args: []planner.Expr{x, y}, DataType: catalog.Boolean, Null: true}
}

// isMonotonicIn reports whether e is non-decreasing in key: e is key itself, or an order-preserving cast of key.
func isMonotonicIn(e, key planner.Expr) bool {
	if planner.EqualExpr(e, key) || key.Type().ID() == arrow.DATE32 && planner.EqualExpr(e, midnightOf(key)) {
		return true
	}
	c, ok := e.(*planner.Cast)
	if !ok {
		return false
	}
	numbers := sqltype.IsNumber(c.Arg.Type()) && sqltype.IsNumber(c.DataType)
	from, to := c.Arg.Type().ID(), c.DataType.ID()
	return (numbers || from == arrow.DATE32 && to == arrow.TIMESTAMP) && isMonotonicIn(c.Arg, key)
}

// neighbours is a window under construction. Its input has the outputs of a subquery first.
type neighbours struct {
	input  *planner.Project
	window planner.Window
}

// neighboursOf partitions the rows of p by the equality keys. It drops the rows whose threshold operand is NULL,
// because they can never match. It returns nil if an output reads the outer query.
func neighboursOf(p *pulled, o *ordered) *neighbours {
	if p.global || slices.ContainsFunc(p.outputs, HasOuter) {
		return nil
	}
	var present []planner.Expr
	for _, t := range o.thresholds {
		// A row whose operand raises an error is kept, and raises the error for the outer rows with its keys.
		present = append(present, planner.Tolerate(isNotNull(t.inner)))
	}
	rows := &planner.Filter{Input: p.node, Predicate: planner.And(present...)}
	n := &neighbours{input: &planner.Project{Input: rows, Exprs: slices.Clone(p.outputs), Names: slices.Repeat([]string{"value"}, len(p.outputs))}}
	for i, e := range p.outputs {
		if c, ok := e.(*planner.Column); ok {
			n.input.Names[i] = c.Name
		}
	}
	n.window.Input = n.input
	for _, k := range o.keys {
		n.window.PartitionBy = append(n.window.PartitionBy, n.column(k.inner))
	}
	return n
}

// column returns the ordinal of e in the window's input.
func (n *neighbours) column(e planner.Expr) int {
	at := slices.IndexFunc(n.input.Exprs, func(x planner.Expr) bool { return planner.EqualExpr(x, e) })
	if at < 0 {
		at, n.input.Exprs, n.input.Names = len(n.input.Exprs), append(n.input.Exprs, e), append(n.input.Names, e.String())
	}
	return at
}

// shift adds a call of lag or lead.
func (n *neighbours) shift(function planner.WindowFunc, value planner.Expr, rows int64) {
	args := []int{n.column(value), n.column(&planner.Literal{Value: rows, DataType: catalog.BigInt}), n.column(&planner.Literal{DataType: value.Type()})}
	n.window.Calls = append(n.window.Calls, planner.WindowCall{Func: function, Args: args, Frame: planner.DefaultFrame(), DataType: value.Type(), Name: string(function)})
}

// finish returns the window as a subquery under all conditions of o, with the window's columns and the results of its
// calls. It returns nil if a deferred error could make it unknown which rows are neighbours.
func (d *Decorrelator) finish(n *neighbours, o *ordered) (p *pulled, columns, results []planner.Expr) {
	if r := d.deferErrors(n.input); r.eager || r.row != nil || r.errorIn(n.window.PartitionBy...) != nil {
		return nil, nil, nil
	}
	columns = columnsOf(&n.window)
	p = &pulled{node: &n.window, conds: slices.Concat(o.outer, equalities(o.keys, n.window.PartitionBy, n.window.Schema().Field))}
	for _, t := range o.thresholds {
		p.conds = append(p.conds, t.holds(columns[n.column(t.inner)]))
	}
	return p, columns, columns[len(n.input.Exprs):]
}

// endsAt restricts p to the rows whose neighbour fails t. It drops each row that equals its neighbour, because t cannot
// hold for one and fail for the other.
func (p *pulled) endsAt(t threshold, own, neighbour planner.Expr) {
	differs := &planner.Call{Func: "is distinct from", Args: []planner.Expr{own, neighbour}, DataType: catalog.Boolean}
	p.node, p.conds = &planner.Filter{Input: p.node, Predicate: differs}, append(p.conds, t.fails(neighbour))
}

// pullNearest is the variant of pullLimit for thresholds on the first sort key. It returns nil for other conditions.
//
// The matching rows form a contiguous run in the sort order. A row is among the first k of that run if the row k
// positions earlier is not in the run.
func (d *Decorrelator) pullNearest(in *pulled, order []planner.SortKey, limit *planner.Limit) *pulled {
	o := asOrdered(in.conds)
	if o == nil || limit.Limit < 0 || !d.on(rules.InequalityPullUp) {
		return nil
	}
	n := neighboursOf(in, o)
	if n == nil {
		return nil
	}
	if first := o.thresholds[0]; len(order) == 0 { // without ORDER BY, any order is correct
		order = []planner.SortKey{{Column: n.column(first.inner), Descending: !first.upper}}
	}
	n.window.OrderBy = order
	var starts []threshold // the thresholds that the first rows of the order fail
	for _, t := range o.thresholds {
		if !isMonotonicIn(t.inner, n.input.Exprs[order[0].Column]) {
			return nil
		}
		if n.column(t.inner); t.upper == order[0].Descending {
			starts = append(starts, t)
		}
	}
	switch len(starts) {
	case 0:
		n.window.Calls = []planner.WindowCall{ir.RowNumber()}
	case 1:
		if at := n.column(starts[0].inner); at != order[0].Column { // Sort by the cast of the key first, which does not change the order.
			n.window.OrderBy = slices.Insert(slices.Clone(order), 0, planner.SortKey{Column: at, Descending: order[0].Descending})
		}
		n.shift(planner.Lag, starts[0].inner, ir.SaturatingAdd(limit.Offset, limit.Limit))
		if limit.Offset > 0 {
			n.shift(planner.Lag, starts[0].inner, limit.Offset)
		}
	default:
		return nil
	}
	p, columns, results := d.finish(n, o)
	if p == nil {
		return nil
	}
	p.outputs, p.unique = columns[:len(in.outputs)], limit.Limit <= 1
	if len(starts) == 0 {
		p.node = &planner.Filter{Input: p.node, Predicate: d.build.WithinLimit(results[0], limit.Limit, limit.Offset)}
		return p
	}
	if p.endsAt(starts[0], columns[n.column(starts[0].inner)], results[0]); limit.Offset > 0 {
		p.conds = append(p.conds, starts[0].holds(results[1]))
	}
	return p
}

// pullRunning is pullAggregate for one threshold. It returns nil for other conditions.
//
// The result is the running aggregate at the last row that passes.
func (d *Decorrelator) pullRunning(in *pulled, a *planner.Aggregate) *pulled {
	o := asOrdered(in.conds)
	if o == nil || !d.on(rules.InequalityPullUp) || len(o.thresholds) > 1 || len(a.GroupBy) > 0 || slices.ContainsFunc(a.Calls, func(c planner.AggCall) bool { return !runs(c) }) {
		return nil
	}
	n, t := neighboursOf(in, o), o.thresholds[0]
	if n == nil {
		return nil
	}
	n.window.OrderBy = []planner.SortKey{{Column: n.column(t.inner), Descending: !t.upper}}
	n.shift(planner.Lead, t.inner, 1)
	prefix := planner.DefaultFrame()
	prefix.Mode = planner.RowsFrame
	for _, c := range a.Calls {
		call := planner.WindowCall{Func: planner.WindowFunc(c.Func), Frame: prefix, DataType: c.DataType, Name: c.Name}
		if c.Arg >= 0 {
			call.Args = append([]int{c.Arg}, c.Args...)
		}
		n.window.Calls = append(n.window.Calls, call)
	}
	p, columns, results := d.finish(n, o)
	if p == nil {
		return nil
	}
	p.endsAt(t, columns[n.column(t.inner)], results[0])
	p.outputs, p.counts = results[1:], make(map[int]bool)
	p.global, p.running, p.unique = true, true, true
	for i, c := range a.Calls {
		p.counts[ordinal(p.outputs[i])] = aggregate.Get(c.Func).ZeroIfEmpty
	}
	return p
}

// runningAggregates have a state and a result that do not grow with their input.
var runningAggregates = []planner.AggFunc{
	planner.Count, planner.Sum, planner.Avg, planner.Min, planner.Max, planner.BoolAnd, planner.BoolOr,
	planner.StddevSamp, planner.StddevPop, planner.VarSamp, planner.VarPop, "arg_min", "arg_max",
}

func runs(c planner.AggCall) bool {
	return slices.Contains(runningAggregates, c.Func) && len(c.OrderBy) == 0 && c.Decomposable()
}

// running returns the left join of the domain with the running aggregates of n, and the ordinal of the first aggregate
// column. It returns nil if n cannot be computed that way, or may raise an error.
func (d *domain) running(n *planner.Aggregate) (planner.Node, int) {
	if len(n.GroupBy) > 0 || readsWorkingTable(n) || planner.IsVolatileNode(n) {
		return nil, 0
	}
	in, err := d.pull(n.Input)
	if err != nil {
		return nil, 0
	}
	p := d.pullRunning(in, n)
	if p == nil || !d.deferErrors(p.node).clean() {
		return nil, 0
	}
	width, conds := ir.Width(d.node), make([]planner.Expr, len(p.conds))
	for i, c := range p.conds {
		conds[i] = d.over(planner.ShiftColumns(c, width), 0)
	}
	return d.build.Join(planner.LeftJoin, d.node, p.node, conds), width + ir.Width(p.node) - len(n.Calls)
}
