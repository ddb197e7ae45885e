package rewrite

import (
	"slices"
	"strings"

	"skein/internal/exec/aggregate"
	"skein/planner/internal/logical"
)

// aggregatePartitions replaces windows whose functions have one result per partition. An
// aggregate computes the results, and a join adds them to the rows. That reads the input twice,
// but neither sorts nor stores it.
func aggregatePartitions(e *estimates, n logical.Node) logical.Node {
	top, conds := n, []logical.Expr(nil)
	if f, ok := n.(*logical.Filter); ok {
		top, conds = f.Input, logical.Conjuncts(f.Predicate)
	}
	if w, ok := top.(*logical.Window); ok {
		if joined := joinPartitions(e, w, conds); joined != nil {
			return joined
		}
	}
	inputs := slices.Clone(n.Inputs())
	for i, in := range inputs {
		inputs[i] = aggregatePartitions(e, in)
	}
	if slices.Equal(inputs, n.Inputs()) {
		return n
	}
	return logical.WithInputs(n, inputs)
}

// joinPartitions rewrites the stack of windows that ends with top, filtered by conds. It
// returns nil if the rewrite does not apply.
func joinPartitions(e *estimates, top *logical.Window, conds []logical.Expr) logical.Node {
	var stack []*logical.Window
	var base logical.Node
	for w, ok := top, true; ok; w, ok = base.(*logical.Window) {
		stack, base = append(stack, w), w.Input
	}
	slices.Reverse(stack)
	width := logical.OutputWidth(base)
	if !slices.ContainsFunc(stack, func(w *logical.Window) bool { return partitionCalls(w) != nil }) ||
		slices.ContainsFunc(stack, func(w *logical.Window) bool { return slices.Max(windowColumns(w)) >= width }) ||
		!repeatable(base) || !large(e.rows(base)) {
		return nil
	}
	// The other windows see all rows, so they stay below the joins.
	out, mapping := base, make([]int, logical.OutputWidth(top))
	for i := range mapping {
		mapping[i] = i
		if i >= width {
			mapping[i] = -1
		}
	}
	place := func(w *logical.Window) {
		for i := range w.Calls {
			mapping[logical.OutputWidth(w.Input)+i] = logical.OutputWidth(out) - len(w.Calls) + i
		}
	}
	for _, w := range stack {
		if partitionCalls(w) == nil {
			out = &logical.Window{Input: out, PartitionBy: w.PartitionBy, OrderBy: w.OrderBy, Calls: w.Calls}
			place(w)
		}
	}
	var below, above []logical.Expr
	for _, c := range conds {
		early := !logical.CanFail(c) && !logical.IsVolatile(c)
		logical.Walk(c, func(x logical.Expr) {
			if column, ok := x.(*logical.Column); ok && mapping[column.Index] < 0 {
				early = false
			}
		})
		if early {
			below = append(below, logical.Remap(c, mapping))
		} else {
			above = append(above, c)
		}
	}
	out = filterBy(out, below)
	for _, w := range stack {
		if calls := partitionCalls(w); calls != nil {
			out = joinResults(out, base, w.PartitionBy, calls)
			place(w)
		}
	}
	fields, joined := logical.OutputFields(top), logical.OutputFields(out)
	exprs, names := make([]logical.Expr, len(fields)), make([]string, len(fields))
	for i, f := range fields {
		exprs[i], names[i] = logical.NullableAs(logical.ColumnAt(joined, mapping[i]), logical.ColumnAt(fields, i)), f.Name
	}
	return filterBy(logical.NewProject(out, exprs, names), above)
}

// joinResults appends the keys and the results of each row's partition. rows begins with the
// columns of base.
func joinResults(rows, base logical.Node, partitionBy []int, calls []logical.AggCall) logical.Node {
	keys, fields := slices.Compact(slices.Sorted(slices.Values(partitionBy))), logical.OutputFields(base)
	join := &logical.Join{Kind: logical.CrossJoin, Left: rows, Right: twoLevels(&logical.Aggregate{Input: base, GroupBy: keys, Calls: calls})}
	for i, k := range keys {
		join.Kind, join.On = logical.InnerJoin, append(join.On, logical.JoinKey{Left: k, Right: i, NullSafe: fields[k].Nullable})
	}
	return join
}

// partitionCalls returns the aggregates that compute a window's functions once per partition,
// or nil if a function has none.
func partitionCalls(w *logical.Window) []logical.AggCall {
	var calls []logical.AggCall
	for _, c := range w.Calls {
		frame := c.Frame
		if c.IgnoreNulls || frame.Exclude != logical.ExcludeNothing || frame.Start.Kind != logical.UnboundedPreceding {
			return nil
		}
		whole := frame.End.Kind == logical.UnboundedFollowing ||
			len(w.OrderBy) == 0 && frame.Mode == logical.RangeFrame && frame.End.Kind == logical.CurrentRow
		call, _ := c.Aggregate()
		switch f := aggregate.Get(c.Func); {
		case c.Func == logical.FirstValue && len(w.OrderBy) > 0 && frame.End.Kind != logical.Preceding:
			call.Func, call.OrderBy = "first", w.OrderBy
		case c.Func == logical.LastValue && len(w.OrderBy) > 0 && whole:
			call.Func, call.OrderBy = "last", w.OrderBy
		case !whole, f.New == nil && f.Holistic == nil:
			return nil
		case f.Holistic != nil && f.Holistic.Concatenates: // a window shares one copy of the result
			return nil
		case len(w.OrderBy) > 0 && (f.OrderSensitive || f.Holistic != nil && !f.Holistic.Selects && f.Name != "entropy"):
			return nil
		}
		calls = append(calls, call)
	}
	return calls
}

// windowColumns returns the input columns that a window reads, and -1.
func windowColumns(w *logical.Window) []int {
	columns, keys := append([]int{-1}, w.PartitionBy...), slices.Clone(w.OrderBy)
	for _, c := range w.Calls {
		columns, keys = append(columns, c.Args...), append(keys, c.OrderBy...)
	}
	for _, k := range keys {
		columns = append(columns, k.Column)
	}
	return columns
}

// repeatable reports whether a subtree yields the same rows each time that a statement runs it.
func repeatable(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Scan:
		if n.Table.System || n.Files != nil && !rereadsCheaply(n.Files) {
			return false
		}
	case *logical.Filter, *logical.Project, *logical.Join, *logical.Union, *logical.Barrier:
	default:
		return false
	}
	return !slices.ContainsFunc(logical.NodeExprs(n), logical.IsVolatile) &&
		!slices.ContainsFunc(n.Inputs(), func(in logical.Node) bool { return !repeatable(in) })
}

// rereadsCheaply reports whether a set has only local Parquet files. A second scan reads just the
// columns that it needs, and fails if a file has changed.
func rereadsCheaply(set *logical.FileSet) bool {
	remote := func(f logical.File) bool { return strings.Contains(strings.TrimPrefix(f.URL, "file://"), "://") }
	return set.RowGroups && set.Select == nil && !slices.ContainsFunc(set.Files, remote)
}
