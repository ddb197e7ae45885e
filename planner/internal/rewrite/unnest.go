package rewrite

import (
	"slices"

	"skein/internal/base/rules"
	"skein/planner/internal/logical"
)

// throughUnnest pushes conditions on the columns that pass through.
func (p *pushdown) throughUnnest(n *logical.Unnest, conds []logical.Expr) (logical.Node, error) {
	if joined := joinAfterUnnest(n, conds); joined != nil && p.on(rules.JoinAfterUnnest) {
		return p.push(joined, conds)
	}
	passed := n.Passed()
	moved, kept := divide(conds, !n.Outer, func(e logical.Expr) bool {
		return logical.ColumnsWithin(e, 0, passed) && !logical.IsVolatile(e)
	})
	return p.around(n, n.Input, moved, kept)
}

// pruneUnnest keeps all lists, because they determine the number of rows.
func pruneUnnest(n *logical.Unnest, need []bool) (logical.Node, []int) {
	keep := slices.Clone(need)
	for i := n.Passed(); i < len(keep); i++ {
		keep[i] = true
	}
	below := keep[:len(keep)-1]
	in, mapping := prune(n.Input, below)
	return n.Over(trim(in, mapping, below)), denseMapping(keep)
}
