package rewrite

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/compat"
	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
)

const (
	// earlyName names the columns of the moved expressions.
	earlyName = "early"
	// maxEarlyExprs bounds the columns that one operator adds to the joins below it.
	maxEarlyExprs = 32
)

// computeEarly computes a costly expression of a small table's columns once for each row of that table, instead of once for
// each joined row. The table gains the column speculate(e), and others that earlycolumns.go describes.
//
// The join may drop rows on which e fails, so speculate returns NULL in place of any error. For such a row, and for one
// that an outer join adds, e is still evaluated in its original place. Results and errors therefore stay the same.
func computeEarly(e *estimates, root logical.Node) logical.Node {
	if !e.cluster.opens(compat.SpeculatedExpressions) || !hasNode(root, isJoin) {
		return root
	}
	m := &earlyMover{sizes: e, rows: map[logical.Node]uint64{}}
	out := logical.MapNodes(root, m.rewrite)
	if !m.changed {
		return root
	}
	out = pruneColumns(out)
	if e.err == nil {
		e.err = e.estimator.AddCTEs(out)
	}
	return out
}

type earlyMover struct {
	sizes   *estimates
	rows    map[logical.Node]uint64 // estimates
	changed bool
}

func (m *earlyMover) rowsOf(n logical.Node) uint64 {
	rows, known := m.rows[n]
	if !known {
		rows = m.sizes.rows(n)
		m.rows[n] = rows
	}
	return rows
}

// rewrite moves the expressions of one operator.
func (m *earlyMover) rewrite(n logical.Node) logical.Node {
	switch n := n.(type) {
	case *logical.Project:
		if in, exprs := m.moveFrom(n.Input, n.Exprs); in != nil {
			return &logical.Project{Input: in, Exprs: exprs, Names: n.Names}
		}
	case *logical.Filter:
		if in, exprs := m.moveFrom(n.Input, []logical.Expr{n.Predicate}); in != nil {
			return logical.SelectColumns(&logical.Filter{Input: in, Predicate: exprs[0]}, sequence(0, logical.OutputWidth(n)))
		}
	case *logical.Join:
		if n.Kind == logical.InnerJoin && n.Residual != nil && len(n.On) > 0 && !hasNode(n, isWindow) {
			return m.rewriteResidual(n)
		}
	}
	return n
}

// isWindow reports whether n is a window. NearestJoins must still recognise the condition of a join above one.
func isWindow(n logical.Node) bool {
	_, ok := n.(*logical.Window)
	return ok
}

// rewriteResidual moves the parts of an inner join's condition into its inputs.
func (m *earlyMover) rewriteResidual(n *logical.Join) logical.Node {
	pairs := &logical.Join{Kind: n.Kind, Left: n.Left, Right: n.Right, On: n.On}
	exprs, moved := m.restate(pairs, []logical.Expr{n.Residual})
	if len(moved) == 0 {
		return n
	}
	out, positions := m.through(pairs, moved)
	out.(*logical.Join).Residual = logical.Remap(exprs[0], positions)
	return logical.SelectColumns(out, positions[:logical.OutputWidth(n)])
}

// moveFrom returns an input with further columns after its own, and the expressions that use them. The input is nil
// if nothing moves.
func (m *earlyMover) moveFrom(in logical.Node, exprs []logical.Expr) (logical.Node, []logical.Expr) {
	exprs, moved := m.restate(in, exprs)
	if len(moved) == 0 {
		return nil, nil
	}
	out, positions := m.through(in, moved)
	return logical.SelectColumns(out, positions), exprs
}

// restate lets expressions over n read their parts that are worth moving from further columns. It returns those parts too.
func (m *earlyMover) restate(n logical.Node, exprs []logical.Expr) (restated, moved []logical.Expr) {
	if !passesEarly(n) || !slices.ContainsFunc(exprs, isCostly) || !hasNode(n, isJoin) || !large(m.rowsOf(n)) {
		return nil, nil
	}
	width := logical.OutputWidth(n)
	var replace func(e, parent logical.Expr) logical.Expr
	replace = func(e, parent logical.Expr) logical.Expr {
		if !isCostly(e) {
			return e
		}
		at := indexOf(moved, e)
		separates := standsAlone(e, parent)
		if at < 0 && separates && len(moved) < maxEarlyExprs && m.pays(n, e) {
			at, moved = len(moved), append(moved, e)
		}
		if at >= 0 && separates {
			return fromEarlyColumns(e, width+earlyWidth(moved[:at]...))
		}
		if !hasPlainOperands(e) {
			return e
		}
		out, _ := logical.RebuildExpr(e, func(operand logical.Expr) (logical.Expr, error) { return replace(operand, e), nil })
		return out
	}
	for _, e := range exprs {
		restated = append(restated, replace(e, nil))
	}
	m.changed = m.changed || len(moved) > 0
	return restated, moved
}

// pays reports whether an input somewhere below n can compute an expression for far fewer rows.
func (m *earlyMover) pays(n logical.Node, e logical.Expr) bool {
	rows, found := m.fewestBelow(n, e)
	return found && reduces(m.rowsOf(n), rows, threshold.EarlyReduction)
}

// fewestBelow returns the rows of the smallest node below n that has all columns of an expression over n.
func (m *earlyMover) fewestBelow(n logical.Node, e logical.Expr) (rows uint64, found bool) {
	input, e := inputOf(n, e)
	if e == nil {
		return 0, false
	}
	in := n.Inputs()[input]
	if rows, found := m.fewestBelow(in, e); found {
		return min(rows, m.rowsOf(in)), true
	}
	return m.rowsOf(in), isJoin(n)
}

// passesEarly reports whether n can pass on a further column of an input. A Barrier does not.
func passesEarly(n logical.Node) bool {
	switch n.(type) {
	case *logical.Project, *logical.Filter, *logical.Join:
		return true
	}
	return false
}

// inputOf restates an expression over the output of n for the one input that has all its columns. The result is nil if
// there is none.
func inputOf(n logical.Node, e logical.Expr) (input int, _ logical.Expr) {
	if !passesEarly(n) {
		return 0, nil
	}
	passed, first := logical.PassedColumns(n), 0
	for input, in := range n.Inputs() {
		fields := logical.OutputFields(in)
		isElsewhere := func(x logical.Expr) bool {
			c, ok := x.(*logical.Column)
			return ok && (passed[c.Index] == logical.Computed || passed[c.Index] < first || passed[c.Index] >= first+len(fields))
		}
		if !logical.Contains(e, isElsewhere) {
			return input, logical.MapColumns(e, func(c *logical.Column) logical.Expr {
				at := passed[c.Index] - first // The column keeps its type, on which earlyWidth depends.
				return &logical.Column{Index: at, Name: fields[at].Name, DataType: c.DataType, Null: fields[at].Nullable}
			})
		}
		first += len(fields)
	}
	return 0, nil
}

// add returns n with the further columns of some expressions. positions has the place of each column of n, and then of
// each further one.
func (m *earlyMover) add(n logical.Node, exprs []logical.Expr) (out logical.Node, positions []int) {
	width := logical.OutputWidth(n)
	var lower []logical.Expr
	sinks := make([]bool, len(exprs))
	for i, e := range exprs {
		if rows, found := m.fewestBelow(n, e); found && rows < m.rowsOf(n) {
			sinks[i], lower = true, append(lower, e)
		}
	}
	out, below := n, sequence(0, width)
	if len(lower) > 0 {
		out, below = m.through(n, lower)
	}
	positions, sunk := slices.Clone(below[:width]), below[width:]
	for i, e := range exprs {
		if sinks[i] {
			positions, sunk = append(positions, sunk[:earlyWidth(e)]...), sunk[earlyWidth(e):]
			continue
		}
		positions = append(positions, sequence(logical.OutputWidth(out), earlyWidth(e))...)
		out = withEarlyColumns(out, logical.Remap(e, below))
	}
	return out, positions
}

// through is add for expressions that all go to the inputs of n.
func (m *earlyMover) through(n logical.Node, exprs []logical.Expr) (out logical.Node, positions []int) {
	inputs := slices.Clone(n.Inputs())
	var moved []int                            // by column of all inputs: its new place
	added := make([]int, earlyWidth(exprs...)) // by further column: its place among the columns of all new inputs
	first := 0
	for i, in := range inputs {
		var own []logical.Expr
		var owners []int
		for k, e := range exprs {
			if input, lowered := inputOf(n, e); input == i {
				own, owners = append(own, lowered), append(owners, sequence(earlyWidth(exprs[:k]...), earlyWidth(e))...)
			}
		}
		inputs[i], positions = m.add(in, own)
		width := logical.OutputWidth(in)
		for _, at := range positions[:width] {
			moved = append(moved, first+at)
		}
		for k, at := range positions[width:] {
			added[owners[k]] = first + at
		}
		first += logical.OutputWidth(inputs[i])
	}
	own := slices.Clone(logical.NodeExprs(n))
	for i, e := range own {
		own[i] = logical.Remap(e, moved)
	}
	if project, ok := n.(*logical.Project); ok {
		fields, names := logical.OutputFields(inputs[0]), slices.Clone(project.Names)
		for _, at := range added {
			own, names = append(own, logical.ColumnAt(fields, at)), append(names, earlyName)
		}
		return &logical.Project{Input: inputs[0], Exprs: own, Names: names}, sequence(0, len(own))
	}
	out = remapOrdinals(logical.Rebuild(n, inputs, own), logical.OutputWidth(n.Inputs()[0]), moved)
	positions = nil
	for _, source := range logical.PassedColumns(n) {
		if source == logical.Computed { // the mark of a join
			positions = append(positions, logical.OutputWidth(out)-1)
		} else {
			positions = append(positions, moved[source])
		}
	}
	return out, append(positions, added...)
}

// standsAlone reports whether a column can hold the value of e without changing that of its parent, which may be nil.
func standsAlone(e, parent logical.Expr) bool {
	isUnmovable := func(x logical.Expr) bool {
		c, ok := x.(*logical.Call)
		return ok && (logical.Volatile(c.Func) || logical.LazyArgument(c) != nil || isDeferral(c))
	}
	storable := carried(e.Type()) && !isJSON(e)
	if !storable || documentRead(e) || !logical.HasColumns(e) || logical.Contains(e, isUnmovable) {
		return false
	}
	return parent == nil || !fusesWith(e, parent)
}

// fusesWith reports whether the evaluator may compute e together with its parent, with another result than in two steps.
func fusesWith(e, parent logical.Expr) bool {
	if e.Type().ID() == arrow.INTERVAL_MONTH_DAY_NANO { // A timestamp can move further than an interval reaches.
		return parent.Type().ID() == arrow.TIMESTAMP
	}
	// A comparison or a cast sees that a field of a date is infinite, although an exact number cannot hold that.
	return isExactNumber(e.Type()) && logical.Contains(e, isExtract)
}
