package rewrite

import (
	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
)

// sink pushes a semi or anti join down to the one input of the inner joins on its left that it filters. It does so if
// the join is estimated to drop many rows there, or to get below a fragile key. It returns nil to leave the join in
// place.
func (p *pushdown) sink(n *logical.Join, on []logical.JoinKey, residual, rightConds, leftConds []logical.Expr) (logical.Node, error) {
	if len(residual) > 0 || len(on) == 0 || !p.on(rules.SemiJoinPushdown) {
		return nil, nil
	}
	columns := make([]int, len(on))
	for i, k := range on {
		columns[i] = k.Left
	}
	target, at, rebuild := ownerOf(n.Left, columns)
	if target == n.Left {
		return nil, nil
	}
	sunk := &logical.Join{Kind: n.Kind, Left: target, Right: filterBy(n.Right, rightConds)}
	for i, k := range on {
		sunk.On = append(sunk.On, logical.JoinKey{Left: at[i], Right: k.Right, NullSafe: k.NullSafe})
	}
	before, err := p.estimator.Estimate(target)
	if err != nil {
		return nil, err
	}
	after, err := p.estimator.Estimate(sunk)
	if err != nil {
		return nil, err
	}
	if !reduces(before.Rows, after.Rows, threshold.Reduction) && !hasFragileKey(n.Left) {
		return nil, nil
	}
	return p.push(rebuild(sunk), leftConds)
}

// ownerOf finds the input, below inner joins, filters and renamings, that has all the given output columns of n. It
// also returns their ordinals there, and a function that rebuilds n with that input replaced. The same node may occur
// elsewhere in the tree, and stays there.
func ownerOf(n logical.Node, columns []int) (owner logical.Node, at []int, rebuild func(logical.Node) logical.Node) {
	switch n := n.(type) {
	case *logical.Filter:
		if containsJoin(n.Input) {
			return within(n.Input, columns, func(in logical.Node) logical.Node { return &logical.Filter{Input: in, Predicate: n.Predicate} })
		}
	case *logical.Project:
		if !containsJoin(n) && !computesFragile(n) {
			break
		}
		below := make([]int, len(columns))
		for i, c := range columns {
			column, ok := n.Exprs[c].(*logical.Column)
			if !ok {
				return n, columns, func(in logical.Node) logical.Node { return in }
			}
			below[i] = column.Index
		}
		return within(n.Input, below, func(in logical.Node) logical.Node { return &logical.Project{Input: in, Exprs: n.Exprs, Names: n.Names} })
	case *logical.Join:
		if n.Kind != logical.InnerJoin && n.Kind != logical.CrossJoin {
			break
		}
		width := logical.OutputWidth(n.Left)
		var ofRight []int
		for _, c := range columns {
			if c >= width {
				ofRight = append(ofRight, c-width)
			}
		}
		switch len(ofRight) {
		case 0:
			return within(n.Left, columns, func(in logical.Node) logical.Node { return logical.WithInputs(n, []logical.Node{in, n.Right}) })
		case len(columns):
			return within(n.Right, ofRight, func(in logical.Node) logical.Node { return logical.WithInputs(n, []logical.Node{n.Left, in}) })
		}
	}
	return n, columns, func(in logical.Node) logical.Node { return in }
}

// within is ownerOf for an input. around rebuilds that input's parent.
func within(input logical.Node, columns []int, around func(logical.Node) logical.Node) (logical.Node, []int, func(logical.Node) logical.Node) {
	owner, at, rebuild := ownerOf(input, columns)
	return owner, at, func(in logical.Node) logical.Node { return around(rebuild(in)) }
}
