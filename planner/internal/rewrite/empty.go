package rewrite

import "skein/planner/internal/logical"

// collapseEmpty replaces subtrees that cannot have rows by empty tables.
func collapseEmpty(n logical.Node) logical.Node {
	if u, ok := n.(*logical.Union); ok {
		return collapseUnion(u)
	}
	out := logical.MapInputs(n, collapseEmpty)
	switch n := out.(type) {
	case *logical.Join:
		return collapseJoin(n)
	case *logical.Aggregate:
		if len(n.GroupBy) > 0 && isEmpty(n.Input) {
			return emptyOf(n)
		}
	case *logical.Filter, *logical.Project, *logical.Sort, *logical.Limit, *logical.Window, *logical.Unnest, *logical.Recursive, *logical.Barrier:
		if isEmpty(n.Inputs()[0]) {
			return emptyOf(n)
		}
	}
	return out
}

// collapseJoin removes a join with an input without rows as far as its kind
// allows.
func collapseJoin(n *logical.Join) logical.Node {
	noLeft, noRight := isEmpty(n.Left), isEmpty(n.Right)
	empty := false
	switch n.Kind {
	case logical.InnerJoin, logical.CrossJoin, logical.SemiJoin:
		empty = noLeft || noRight
	case logical.LeftJoin, logical.AntiJoin, logical.MarkJoin, logical.SingleJoin:
		empty = noLeft
	case logical.RightJoin:
		empty = noRight
	case logical.FullJoin:
		empty = noLeft && noRight
	}
	switch {
	case empty:
		return emptyOf(n)
	case noRight && n.Kind == logical.AntiJoin:
		return n.Left
	case noRight && (n.Kind == logical.LeftJoin || n.Kind == logical.SingleJoin || n.Kind == logical.FullJoin):
		return nullExtended(n, n.Left, 0)
	case noLeft && (n.Kind == logical.RightJoin || n.Kind == logical.FullJoin):
		return nullExtended(n, n.Right, logical.OutputWidth(n.Left))
	}
	return n
}

// nullExtended returns the output of a join in which only one side, at the given offset, has rows. The other side's
// columns are NULL.
func nullExtended(n *logical.Join, side logical.Node, offset int) logical.Node {
	fields := logical.OutputFields(n)
	own := logical.OutputFields(side)
	exprs, names := make([]logical.Expr, len(fields)), make([]string, len(fields))
	for i, f := range fields {
		names[i] = f.Name
		if at := i - offset; at >= 0 && at < len(own) {
			exprs[i] = &logical.Column{Index: at, Name: f.Name, DataType: f.Type, Null: f.Nullable}
		} else {
			exprs[i] = &logical.Literal{DataType: f.Type}
		}
	}
	return logical.NewProject(side, exprs, names)
}

// collapseUnion leaves out the branches without rows.
func collapseUnion(n *logical.Union) logical.Node {
	var branches []logical.Node
	for _, b := range n.Branches {
		if b = collapseEmpty(b); !isEmpty(b) {
			branches = append(branches, b)
		}
	}
	switch len(branches) {
	case len(n.Branches):
		return &logical.Union{Branches: branches}
	case 0:
		return emptyOf(n)
	case 1:
		return withNullability(branches[0], logical.OutputFields(n))
	}
	// A projection keeps the first branch's names and the union's nullability.
	return withNullability(&logical.Union{Branches: branches}, logical.OutputFields(n))
}
