package rewrite

import (
	"slices"

	"skein/planner/internal/logical"
)

// sinkScalar moves a comparison with an uncorrelated scalar subquery to the one input of the
// inner joins below that it restricts. It returns the new join and the other conditions, or nil.
// That input gets a copy of the subquery. The original is pruned if nothing else reads it.
func sinkScalar(n *logical.Join, conds []logical.Expr) (logical.Node, []logical.Expr) {
	if n.Kind != logical.SingleJoin || len(n.On) > 0 || n.Residual != nil {
		return nil, nil
	}
	s := sidesOf(n)
	for i, c := range conds {
		read := make([]bool, s[2])
		logical.MarkColumns(c, read)
		columns := slices.DeleteFunc(sequence(0, s[1]), func(c int) bool { return !read[c] })
		if len(columns) == 0 || s.within(0, c) || logical.CanFail(c) || logical.IsVolatile(c) {
			continue
		}
		target, at, rebuild := ownerOf(n.Left, columns)
		if budget := maxCopiedNodes; target == n.Left || !copyable(n.Right, &budget) {
			continue
		}
		width := logical.OutputWidth(target)
		moved := sequence(width-s[1], s[2])
		for k, column := range columns {
			moved[column] = at[k]
		}
		filtered := &logical.Filter{Input: &logical.Join{Kind: n.Kind, Left: target, Right: n.Right}, Predicate: logical.Remap(c, moved)}
		left := rebuild(logical.SelectColumns(filtered, sequence(0, width)))
		return &logical.Join{Kind: n.Kind, Left: left, Right: n.Right}, slices.Delete(slices.Clone(conds), i, i+1)
	}
	return nil, nil
}
