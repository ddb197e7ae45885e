package rewrite

import (
	"cmp"
	"context"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// estimates serves rules that cannot return an error. After an error, all estimates are 0.
type estimates struct {
	ctx       context.Context
	estimator *cost.Estimator
	cluster   *cluster
	on        func(rules.Rule) bool
	err       error
}

// of estimates a subtree.
func (e *estimates) of(n logical.Node) cost.Estimate {
	var est cost.Estimate
	e.err = cmp.Or(e.err, e.ctx.Err())
	if e.err == nil {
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

// large reports whether a row count justifies a cost-based rule.
func large(rows uint64) bool { return rows >= threshold.RewrittenRows.Uint() }

// reduces reports whether to is smaller than from by at least a factor.
func reduces(from, to uint64, factor threshold.Size) bool {
	return cost.SaturatingMul(to, factor.Uint()) <= from
}

func unfiltered(n *logical.Scan) *logical.Scan {
	return &logical.Scan{Table: n.Table, Files: n.Files, Projection: n.Projection}
}
