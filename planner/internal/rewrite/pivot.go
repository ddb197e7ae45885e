package rewrite

import (
	"slices"

	"skein/catalog"
	"skein/planner/internal/logical"
)

// prunePivots restricts the aggregates of each wide PIVOT to the rows of the cells that remain after pruneColumns.
// The other rows must raise no error. It removes the tags and the calls of logical.PivotReadFunc.
func prunePivots(root logical.Node) logical.Node {
	all := allTaggedCalls(root, nil)
	if len(all) == 0 {
		return root
	}
	var restrict func(n logical.Node, above []*logical.Call) logical.Node
	restrict = func(n logical.Node, above []*logical.Call) logical.Node {
		above = taggedCalls(n, above)
		inputs, exprs := slices.Clone(n.Inputs()), slices.Clone(logical.NodeExprs(n))
		for i, in := range inputs {
			if w, ok := n.(*logical.With); ok && i < len(w.Commons) { // Its readers are not above it.
				inputs[i] = restrict(in, slices.Clip(all))
			} else {
				inputs[i] = restrict(in, above)
			}
		}
		for i, e := range exprs {
			exprs[i] = withoutTags(e, above)
		}
		return logical.Rebuild(n, inputs, exprs)
	}
	return restrict(root, nil)
}

func isTaggedCell(c *logical.Call) bool { return c.Func == logical.PivotCellFunc && len(c.Args) == 4 }

// taggedCalls appends the calls of a node that have a tag.
func taggedCalls(n logical.Node, calls []*logical.Call) []*logical.Call {
	for _, e := range logical.NodeExprs(n) {
		logical.Walk(e, func(x logical.Expr) {
			if c, ok := x.(*logical.Call); ok && (isTaggedCell(c) || c.Func == logical.PivotReadFunc) {
				calls = append(calls, c)
			}
		})
	}
	return calls
}

// allTaggedCalls is taggedCalls for a subtree.
func allTaggedCalls(n logical.Node, calls []*logical.Call) []*logical.Call {
	for _, in := range n.Inputs() {
		calls = allTaggedCalls(in, calls)
	}
	return taggedCalls(n, calls)
}

// withoutTags rewrites one expression. calls include all cells that depend on it.
func withoutTags(e logical.Expr, calls []*logical.Call) logical.Expr {
	e, _ = logical.RebuildExpr(e, func(operand logical.Expr) (logical.Expr, error) { return withoutTags(operand, calls), nil })
	switch c, ok := e.(*logical.Call); {
	case ok && isTaggedCell(c):
		c.Args = c.Args[:3]
	case ok && c.Func == logical.PivotReadFunc:
		return onlyRead(c, calls)
	}
	return e
}

// onlyRead replaces a call of logical.PivotReadFunc.
func onlyRead(c *logical.Call, calls []*logical.Call) logical.Expr {
	number, count, tag := c.Args[0], c.Args[1].(*logical.Literal), c.Args[2]
	read, seen := &logical.InList{Arg: number}, map[any]bool{}
	for _, cell := range calls {
		if !isTaggedCell(cell) || !logical.EqualExpr(cell.Args[3], tag) {
			continue
		}
		if n := cell.Args[2].(*logical.Literal); !seen[n.Value] {
			read.List, seen[n.Value] = append(read.List, n), true
		}
	}
	null := &logical.Literal{DataType: catalog.Integer}
	switch {
	case len(seen) == 0:
		return null
	case count.Value == int64(len(seen)):
		return number
	}
	return &logical.Case{Whens: []logical.When{{Cond: read, Then: number}}, Else: null, DataType: catalog.Integer}
}
