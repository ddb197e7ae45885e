package rewrite

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/cmpop"
	"skein/internal/types/coltype"
	"skein/planner/internal/logical"
)

// The binder writes an ASOF JOIN, or a subquery for the first row on one side of a value, as a join with
// intervals. A window gives each row the value of its neighbour, and the join asks for an outer value
// between the two. A nearest join finds the same row without the window, and so without sorting that input.

// maxNearestKeys bounds the sort keys of a nearest join, which keeps two words for each of them per row.
const maxNearestKeys = 4

// NearestJoins turns the joins with intervals between neighbours into nearest joins. It takes an
// optimized tree, and no other rewrite may follow it.
func NearestJoins(root logical.Node) logical.Node {
	if out := withNearestJoins(root, nil); out != root {
		return pruneColumns(out)
	}
	return root
}

// withNearestJoins rewrites a subtree of which some columns are read. read is nil for all.
func withNearestJoins(n logical.Node, read []bool) logical.Node {
	var below []bool
	switch n := n.(type) {
	case *logical.Recursive:
		return n
	case *logical.Project:
		below = make([]bool, logical.OutputWidth(n.Input))
		for _, e := range n.Exprs {
			logical.MarkColumns(e, below)
		}
	case *logical.Aggregate:
		below = make([]bool, logical.OutputWidth(n.Input))
		columns := slices.Clone(n.GroupBy)
		for i := range n.Calls {
			columns = append(columns, logical.CallColumns(&n.Calls[i])...)
		}
		for _, c := range columns {
			below[c] = true
		}
	case *logical.Filter:
		if below = slices.Clone(read); below != nil {
			logical.MarkColumns(n.Predicate, below)
		}
	case *logical.Limit:
		below = read
	}
	inputs := slices.Clone(n.Inputs())
	for i, in := range inputs {
		inputs[i] = withNearestJoins(in, below)
	}
	n = over(n, inputs...)
	if j, ok := n.(*logical.Join); ok && j.Residual != nil && (j.Kind == logical.InnerJoin || j.Kind == logical.LeftJoin) {
		for side := 1; side == 1 || side == 0 && j.Kind == logical.InnerJoin; side-- {
			if m := matchIntervals(j, side, read); m != nil {
				return m.rewrite()
			}
		}
	}
	return n
}

// intervalJoin is a join with the intervals between neighbours, taken apart. Its expressions are over
// pairs: the columns of the outer input, then those of the window.
type intervalJoin struct {
	join    *logical.Join
	outer   logical.Node
	window  *logical.Window
	width   int            // of outer
	outputs []logical.Expr // of the join
	on      []logical.JoinKey
	conds   []logical.Expr // the other conditions of a match
	// order starts with the compared value, and has the nearest row first.
	order []logical.SortKey
	op    string       // compares that value with bound
	bound logical.Expr // over outer
}

// matchIntervals returns nil unless one side of j is such intervals, and nothing else reads the neighbours.
func matchIntervals(j *logical.Join, side int, read []bool) *intervalJoin {
	window, inner, conds := belowWindow(j.Inputs()[side])
	if window == nil || logical.IsVolatile(j.Residual) {
		return nil
	}
	outer := j.Inputs()[1-side]
	m := &intervalJoin{join: j, outer: outer, window: window, width: logical.OutputWidth(outer)}
	pairs := m.pairColumns()
	if pairs == nil {
		return nil
	}
	sides := [2][]logical.Expr{}
	sides[1-side] = pairs[:m.width]
	for _, e := range inner {
		sides[side] = append(sides[side], logical.Substitute(e, pairs[m.width:]))
	}
	m.outputs = slices.Concat(sides[0], sides[1])
	for _, c := range conds {
		m.conds = append(m.conds, logical.Substitute(c, pairs[m.width:]))
	}
	m.conds = append(m.conds, logical.Conjuncts(logical.Substitute(j.Residual, m.outputs))...)
	for _, k := range j.On {
		keys := []int{k.Left, k.Right}
		own, other := sides[side][keys[side]], sides[1-side][keys[1-side]]
		if c, ok := own.(*logical.Column); ok && slices.Contains(window.PartitionBy, c.Index-m.width) {
			m.on = append(m.on, logical.JoinKey{Left: keys[1-side], Right: c.Index - m.width, NullSafe: k.NullSafe})
		} else if k.NullSafe {
			m.conds = append(m.conds, predicate("is not distinct from", own, other))
		} else {
			m.conds = append(m.conds, logical.Equal(own, other))
		}
	}
	for _, c := range window.PartitionBy {
		if !slices.ContainsFunc(m.on, func(k logical.JoinKey) bool { return k.Right == c }) {
			return nil
		}
	}
	neighbour := m.width + logical.OutputWidth(window.Input)
	readsNeighbour := func(e logical.Expr) bool { return !logical.ColumnsWithin(e, 0, neighbour) }
	if !m.takeBounds(pairs[m.width+m.order[0].Column], pairs[neighbour]) || slices.ContainsFunc(m.conds, readsNeighbour) {
		return nil
	}
	for i, e := range m.outputs {
		if !readsNeighbour(e) {
			continue
		}
		m.outputs[i] = (&logical.Literal{DataType: e.Type()})
		if read == nil || read[i] {
			return nil
		}
	}
	// In a projection, a condition that fails would not wait for a later one to reject its row.
	if failing, _ := partition(m.conds, logical.CanFail); j.Kind == logical.LeftJoin && len(failing) > 1 {
		return nil
	}
	return m
}

// belowWindow returns the window below the projections and filters at the top of n, or nil. It also
// returns the columns of n and the conditions of those filters, over the window.
func belowWindow(n logical.Node) (w *logical.Window, exprs, conds []logical.Expr) {
	switch n := n.(type) {
	case *logical.Window:
		return n, columnExprs(logical.OutputFields(n)), nil
	case *logical.Filter, *logical.Project:
		if w, exprs, conds = belowWindow(n.Inputs()[0]); w == nil || slices.ContainsFunc(logical.NodeExprs(n), logical.IsVolatile) {
			break
		}
		own, ok := inlined(logical.NodeExprs(n), exprs)
		if !ok {
			break
		}
		if _, filters := n.(*logical.Filter); filters {
			return w, exprs, append(conds, logical.Conjuncts(own[0])...)
		}
		return w, own, conds
	}
	return nil, nil, nil
}

// pairColumns sets m.order and returns the columns of a pair. It returns nil unless the window's first
// function is the neighbour's value, and the others only repeat the row's own.
func (m *intervalJoin) pairColumns() []logical.Expr {
	w, in := m.window, logical.OutputFields(m.window.Input)
	if len(w.Calls) == 0 || len(w.OrderBy) == 0 || len(w.OrderBy) > maxNearestKeys || !isNeighbour(w, w.Calls[0]) ||
		slices.ContainsFunc(w.OrderBy, func(k logical.SortKey) bool { return !fitsWord(in[k.Column].Type) }) {
		return nil
	}
	last := w.Calls[0].Func == logical.Lead // the nearest row is the last one that the bound accepts
	for _, k := range w.OrderBy {
		m.order = append(m.order, logical.SortKey{Column: k.Column, Descending: k.Descending != last, NullsFirst: k.NullsFirst != last})
	}
	pairs, first := columnExprs(slices.Concat(logical.OutputFields(m.outer), logical.OutputFields(w))), w.OrderBy[0]
	own := logical.WindowFunc(logical.Max)
	if first.Descending {
		own = logical.WindowFunc(logical.Min)
	}
	for i, c := range w.Calls[1:] {
		if c.Func != own || !slices.Equal(c.Args, []int{first.Column}) || !logical.IdenticalIfEqual(c.DataType) || !arrow.TypeEqual(c.DataType, in[first.Column].Type) ||
			c.Frame.Start.Kind != logical.UnboundedPreceding || c.Frame.End.Kind != logical.CurrentRow || c.Frame.Exclude != logical.ExcludeNothing {
			return nil
		}
		pairs[m.width+len(in)+1+i] = pairs[m.width+first.Column]
	}
	return pairs
}

// isNeighbour reports whether a call yields the first sort key of the next or the previous row, or NULL.
func isNeighbour(w *logical.Window, c logical.WindowCall) bool {
	if c.Func != logical.Lag && c.Func != logical.Lead || c.IgnoreNulls || len(c.OrderBy) > 0 || c.Args[0] != w.OrderBy[0].Column {
		return false
	}
	for i, want := range []any{int64(1), nil}[:len(c.Args)-1] {
		if l := constantOf(w.Input, c.Args[1+i]); l == nil || l.Value != want {
			return false
		}
	}
	return true
}

// fitsWord reports whether the values of a type compare as words of 64 bits do.
func fitsWord(dt arrow.DataType) bool {
	switch catalog.PhysicalType(dt).ID() {
	case arrow.INT16, arrow.INT32, arrow.INT64, arrow.DATE32, arrow.TIME64, arrow.TIMESTAMP, arrow.FLOAT32, arrow.FLOAT64, arrow.DECIMAL64, arrow.BOOL:
		return true
	}
	return false
}

// takeBounds removes the conditions that the value is within a bound and that its neighbour is not. It
// reports whether they are there.
func (m *intervalJoin) takeBounds(value, neighbour logical.Expr) bool {
	for _, cond := range m.conds {
		branches := logical.Disjuncts(cond)
		missing := slices.IndexFunc(branches, func(e logical.Expr) bool {
			tested := logical.ArgumentOf("is null", e)
			return tested != nil && logical.EqualExpr(tested, neighbour)
		})
		if len(branches) != 2 || missing < 0 {
			continue
		}
		op, bound := comparisonWith(neighbour, branches[1-missing])
		if bound == nil || !logical.ColumnsWithin(bound, 0, m.width) || !arrow.TypeEqual(bound.Type(), value.Type()) {
			continue
		}
		m.op, m.bound = cmpop.Negate(op), bound
		within := func(e logical.Expr) bool {
			op, other := comparisonWith(value, e)
			return op == m.op && logical.EqualExpr(other, bound)
		}
		if m.order[0].Descending != (m.op[0] == '<') || !slices.ContainsFunc(m.conds, within) {
			continue
		}
		fails := logical.CanFail(bound)
		if fails { // A row whose bound fails gets any match. The comparison stays, and raises the error for that pair.
			m.bound = orExtreme(bound, m.op[0] == '<')
			if m.bound == nil {
				continue
			}
		}
		differs := predicate("is distinct from", value, neighbour) // follows from the other two
		m.conds = slices.DeleteFunc(m.conds, func(e logical.Expr) bool { return e == cond || within(e) && !fails || logical.EqualExpr(e, differs) })
		return true
	}
	return false
}

// orExtreme is e, or the greatest or least value of its type where e fails or is NULL. It returns nil
// unless e is an integer, a date or a timestamp.
func orExtreme(e logical.Expr, greatest bool) logical.Expr {
	dt := e.Type()
	if !arrow.IsInteger(dt.ID()) && coltype.Infinity(dt) == 0 {
		return nil
	}
	extreme := int64(math.MaxInt64) >> (64 - 8*columnar.Width(dt))
	if !greatest {
		extreme = -extreme
	}
	return &logical.Call{Func: "coalesce", Args: []logical.Expr{logical.OrNull(e), &logical.Literal{Value: extreme, DataType: dt}}, DataType: dt}
}

// comparisonWith takes apart an inequality between operand and another expression, which is nil for any other condition.
func comparisonWith(operand, cond logical.Expr) (op string, other logical.Expr) {
	c, ok := cond.(*logical.Call)
	switch {
	case !ok || !cmpop.IsOrdering(c.Func):
	case logical.EqualExpr(c.Args[0], operand):
		return c.Func, c.Args[1]
	case logical.EqualExpr(c.Args[1], operand):
		return cmpop.Mirror(c.Func), c.Args[0]
	}
	return "", nil
}

// rewrite returns the nearest join, with the output of m.join. The remaining conditions test the row that it finds.
func (m *intervalJoin) rewrite() logical.Node {
	left, bound := extended(m.outer, "bound", []logical.Expr{m.bound})
	join := &logical.Join{Kind: m.join.Kind, Left: left, Right: m.window.Input, On: m.on, Nearest: m.order}
	joined := columnExprs(logical.OutputFields(join))
	pairs := slices.Concat(joined[:m.width], joined[logical.OutputWidth(left):])
	value := pairs[m.width+m.order[0].Column]
	join.Residual = &logical.Call{Func: m.op, Args: []logical.Expr{value, joined[bound[0]]}, DataType: catalog.Boolean, Null: true}
	for _, exprs := range [][]logical.Expr{m.conds, m.outputs} {
		for i, e := range exprs {
			exprs[i] = logical.Substitute(e, pairs)
		}
	}
	if join.Kind == logical.InnerJoin {
		return projectedAs(filterBy(join, m.conds), m.outputs, logical.OutputFields(m.join))
	}
	failing, safe := partition(m.conds, logical.CanFail)
	matches := logical.And(append(safe, predicate("is not null", value))...)
	for _, cond := range failing {
		matches = onlyWhen(matches, cond)
	}
	flagged, at := extended(join, "matches", []logical.Expr{matches})
	for i, e := range m.outputs[m.width:] {
		if _, plain := e.(*logical.Column); !plain || len(m.conds) > 0 {
			m.outputs[m.width+i] = onlyWhen(logical.ColumnAt(logical.OutputFields(flagged), at[0]), e)
		}
	}
	return projectedAs(flagged, m.outputs, logical.OutputFields(m.join))
}
