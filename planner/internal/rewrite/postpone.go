package rewrite

import (
	"slices"

	"skein/planner/internal/logical"
)

// postponeFailures moves expressions that can fail from the select lists of views and
// subqueries up to where they are used: above joins, filters and limits, and into the
// branches of CASE. PostgreSQL does the same when it merges a subquery into its parent.
func postponeFailures(root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		switch n := n.(type) {
		case *logical.Project:
			return postponeIntoProject(n)
		case *logical.Filter:
			return postponeAboveFilter(n)
		case *logical.Join:
			return postponeAboveJoin(n)
		case *logical.Unnest:
			return postponeAboveUnnest(n)
		case *logical.Limit:
			return postponeAboveTopN(n)
		}
		return n
	})
}

// withoutFailures splits a projection. lower has the width of n and then the columns that
// the postponed expressions read. exprs compute the columns of n from it. An expression is
// postponed if it can fail and may accepts it. lower is nil if none is.
func withoutFailures(n logical.Node, may func(column int, e logical.Expr) bool) (lower logical.Node, exprs []logical.Expr) {
	p, ok := n.(*logical.Project)
	if !ok || !slices.ContainsFunc(p.Exprs, logical.CanFail) || aggregates(p.Input) {
		return nil, nil
	}
	below := &logical.Project{Input: p.Input, Exprs: slices.Clone(p.Exprs), Names: slices.Clone(p.Names)}
	exprs = columnExprs(logical.OutputFields(p))
	added := make(map[int]int)
	for i, e := range p.Exprs {
		if !logical.CanFail(e) || logical.IsVolatile(e) || !may(i, e) {
			continue
		}
		below.Exprs[i], lower = &logical.Literal{DataType: e.Type()}, below
		exprs[i] = logical.MapColumns(e, func(c *logical.Column) logical.Expr {
			if _, known := added[c.Index]; !known {
				added[c.Index] = len(below.Exprs)
				below.Exprs, below.Names = append(below.Exprs, c), append(below.Names, c.Name)
			}
			return &logical.Column{Index: added[c.Index], Name: c.Name, DataType: c.DataType, Null: c.Null}
		})
	}
	return lower, exprs
}

// aggregates reports whether n returns groups. A query with groups is never merged into
// its parent.
func aggregates(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Filter, *logical.Project, *logical.Window:
		return aggregates(n.Inputs()[0])
	case *logical.Aggregate:
		return true
	}
	return false
}

// inlined restates exprs over the input of a projection. It reports false if they would
// grow too much.
func inlined(exprs, projection []logical.Expr) ([]logical.Expr, bool) {
	out := make([]logical.Expr, len(exprs))
	for i, e := range exprs {
		if growth, ok := logical.Inlining(e, projection); !ok || growth > freeCopyTerms {
			return nil, false
		}
		out[i] = logical.Substitute(e, projection)
	}
	return out, true
}

// replacing returns the projection that takes the place of n, or n if the columns would
// differ in their nullability.
func replacing(n, input logical.Node, exprs []logical.Expr) logical.Node {
	fields := logical.OutputFields(n)
	p := &logical.Project{Input: input, Exprs: exprs}
	for i, f := range fields {
		if c, ok := exprs[i].(*logical.Call); ok && f.Nullable && !c.Null {
			exprs[i] = &logical.Call{Func: c.Func, Args: c.Args, DataType: c.DataType, Null: true}
		}
		exprs[i] = logical.NullableAs(exprs[i], logical.ColumnAt(fields, i))
		if exprs[i].Nullable() != f.Nullable {
			return n
		}
		p.Names = append(p.Names, f.Name)
	}
	return p
}

func postponeIntoProject(n *logical.Project) logical.Node {
	// An expression that is read unconditionally, and more than once, is not repeated.
	width := logical.OutputWidth(n.Input)
	uses, always := make([]int, width), make([]bool, width)
	for _, e := range n.Exprs {
		conditional := false
		logical.Walk(e, func(x logical.Expr) {
			switch x := x.(type) {
			case *logical.Case:
				conditional = true
			case *logical.Call:
				conditional = conditional || x.Func == "and" || x.Func == "or" || x.Func == "coalesce"
			case *logical.Column:
				uses[x.Index]++
				always[x.Index] = always[x.Index] || !conditional
			}
		})
	}
	lower, exprs := withoutFailures(n.Input, func(column int, _ logical.Expr) bool {
		return uses[column] < 2 || !always[column]
	})
	if lower == nil {
		return n
	}
	merged, ok := inlined(n.Exprs, exprs)
	if !ok {
		return n
	}
	return replacing(n, lower, merged)
}

func postponeAboveFilter(n *logical.Filter) logical.Node {
	lower, exprs := withoutFailures(n.Input, func(int, logical.Expr) bool { return true })
	if lower == nil {
		return n
	}
	predicate, ok := inlined([]logical.Expr{n.Predicate}, exprs)
	if !ok {
		return n
	}
	return replacing(n, &logical.Filter{Input: lower, Predicate: predicate[0]}, exprs)
}

func postponeAboveJoin(n *logical.Join) logical.Node {
	pairs := n.Kind != logical.SemiJoin && n.Kind != logical.AntiJoin && n.Kind != logical.MarkJoin
	filled := [2]bool{
		n.Kind == logical.RightJoin || n.Kind == logical.FullJoin,
		n.Kind == logical.LeftJoin || n.Kind == logical.FullJoin || n.Kind == logical.SingleJoin,
	}
	inputs, changed := n.Inputs(), false
	var sides [2][]logical.Expr
	for side, in := range inputs {
		lower, exprs := withoutFailures(in, func(column int, e logical.Expr) bool {
			isKey := slices.ContainsFunc(n.On, func(k logical.JoinKey) bool { return column == [2]int{k.Left, k.Right}[side] })
			return !isKey && (!filled[side] || logical.NullForNulls(e))
		})
		sides[side] = exprs
		if lower == nil {
			sides[side] = columnExprs(logical.OutputFields(in))
			continue
		}
		inputs[side], changed = lower, true
	}
	if !changed {
		return n
	}
	width := logical.OutputWidth(inputs[0])
	for i, e := range sides[1] {
		sides[1][i] = logical.ShiftColumns(e, width)
	}
	join := &logical.Join{Kind: n.Kind, Left: inputs[0], Right: inputs[1], On: n.On}
	exprs := slices.Concat(sides[0], sides[1])
	if n.Residual != nil {
		residual, ok := inlined([]logical.Expr{n.Residual}, exprs)
		if !ok {
			return n
		}
		join.Residual = residual[0]
	}
	columns := columnExprs(logical.OutputFields(join))
	if !pairs {
		exprs = append(sides[0], columns[width:]...)
	}
	for i, e := range exprs { // an outer join makes columns nullable
		exprs[i] = logical.Substitute(e, columns)
	}
	return replacing(n, join, exprs)
}

func postponeAboveUnnest(n *logical.Unnest) logical.Node {
	passed := n.Passed()
	lower, exprs := withoutFailures(n.Input, func(column int, _ logical.Expr) bool { return column < passed })
	if lower == nil {
		return n
	}
	// The lists must stay the last columns.
	width, end := logical.OutputWidth(lower), passed+n.Lists
	order, position := make([]int, width), make([]int, width)
	for c := range width {
		switch position[c] = c; {
		case c >= end:
			position[c] -= n.Lists
		case c >= passed:
			position[c] += width - end
		}
		order[position[c]] = c
	}
	out := n.Over(logical.SelectColumns(lower, order))
	for i, e := range exprs {
		exprs[i] = logical.Remap(e, position)
	}
	return replacing(n, out, append(exprs[:passed], columnExprs(logical.OutputFields(out))[width-n.Lists:]...))
}

func postponeAboveTopN(n *logical.Limit) logical.Node {
	sort, ok := n.Input.(*logical.Sort)
	if !ok || n.Limit < 0 {
		return n
	}
	lower, exprs := withoutFailures(sort.Input, func(column int, _ logical.Expr) bool {
		return !slices.ContainsFunc(sort.Keys, func(k logical.SortKey) bool { return k.Column == column })
	})
	if lower == nil {
		return n
	}
	return replacing(n, logical.WithInput(n, logical.WithInput(sort, lower)), exprs)
}
