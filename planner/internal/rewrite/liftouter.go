package rewrite

import (
	"slices"

	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
)

// liftOuterJoins turns (A left join B) join C into (A join C) left join B, if C is joined to
// A alone and drops at least half of its rows. It treats an anti join alike. It
// also does so if the left join has a fragile key, which is then computed for fewer rows.
func liftOuterJoins(e *estimates, root logical.Node) logical.Node {
	return logical.MapNodes(root, func(n logical.Node) logical.Node {
		if join, ok := n.(*logical.Join); ok {
			return liftAbove(e, join)
		}
		return n
	})
}

func liftAbove(e *estimates, join *logical.Join) logical.Node {
	if join.Kind != logical.InnerJoin || join.Residual != nil {
		return join
	}
	for side, in := range join.Inputs() {
		if p, ok := in.(*logical.Project); ok {
			in = p.Input
		}
		outer, ok := in.(*logical.Join)
		if !ok || outer.Kind != logical.LeftJoin && outer.Kind != logical.AntiJoin {
			continue
		}
		_, exprs := underProjection(join.Inputs()[side])
		if slices.ContainsFunc(slices.Concat(exprs, logical.NodeExprs(outer)), logical.IsVolatile) {
			continue
		}
		inner, width := &logical.Join{Kind: logical.InnerJoin, Left: outer.Left, Right: join.Inputs()[1-side]}, logical.OutputWidth(outer.Left)
		for _, k := range join.On {
			keys := []int{k.Left, k.Right}
			if c, ok := exprs[keys[side]].(*logical.Column); ok && c.Index < width {
				inner.On = append(inner.On, logical.JoinKey{Left: c.Index, Right: keys[1-side], NullSafe: k.NullSafe})
			}
		}
		if len(inner.On) < len(join.On) {
			continue
		}
		left := joinedBeforeFragile(inner)
		if left == nil {
			if rows := e.rows(outer.Left); !large(rows) || !reduces(rows, e.rows(inner), threshold.Reduction) {
				continue
			}
			left = liftAbove(e, inner)
		}
		added := columnExprs(logical.OutputFields(inner))[width:]
		moved := make([]int, width+logical.OutputWidth(outer.Right))
		for c := range moved {
			moved[c] = c
			if c >= width {
				moved[c] += len(added)
			}
		}
		lifted := &logical.Join{Kind: outer.Kind, Left: left, Right: outer.Right, On: outer.On, Residual: logical.Remap(outer.Residual, moved)}
		sides := [2][]logical.Expr{added, added}
		sides[side] = nil
		for _, x := range exprs {
			sides[side] = append(sides[side], logical.Remap(x, moved))
		}
		var names []string
		for _, f := range logical.OutputFields(join) {
			names = append(names, f.Name)
		}
		return logical.NewProject(lifted, slices.Concat(sides[0], sides[1]), names)
	}
	return join
}
