package rewrite

import (
	"cmp"
	"context"

	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// minRewrittenRows is the fewest rows for which a rule that depends on estimates applies.
// Below it, no rule saves a noticeable time.
const minRewrittenRows = 1 << 16

// estimates serves rules that cannot return an error. After an error, all estimates are 0.
type estimates struct {
	ctx       context.Context
	estimator *cost.Estimator
	err       error
}

// of estimates a subtree.
func (e *estimates) of(n logical.Node) cost.Estimate {
	var est cost.Estimate
	if e.err = cmp.Or(e.err, e.ctx.Err()); e.err == nil {
		est, e.err = e.estimator.Estimate(n)
	}
	return est
}

// rows estimates the rows of a subtree.
func (e *estimates) rows(n logical.Node) uint64 { return e.of(n).Rows }

// scanned estimates the rows that the scans of a subtree read before they filter.
func (e *estimates) scanned(n logical.Node) uint64 {
	if scan, ok := n.(*logical.Scan); ok {
		return e.rows(unfiltered(scan))
	}
	var rows uint64
	for _, in := range n.Inputs() {
		rows = cost.SaturatingAdd(rows, e.scanned(in))
	}
	return rows
}

func unfiltered(n *logical.Scan) *logical.Scan {
	return &logical.Scan{Table: n.Table, Files: n.Files, Projection: n.Projection}
}
