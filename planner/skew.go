package planner

import (
	"skein/internal/base/rules"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// Hash partitioning sends all rows with a frequent key to one fragment, which can then have more work than all others
// together. So one side spreads its rows with such a key over all fragments, and the other side broadcasts its matching
// rows (Xu, Kostamaa, Zhou and Chen, "Handling Data Skew in Parallel Joins in Shared-Nothing Systems", SIGMOD 2008).
// The keys come from statistics. Stale statistics cost time but lose no row, because both sides use the same lists.

// minSkewShare is the fraction of one fragment's average work above which a key is skewed.
const minSkewShare = 0.5

// skewedKeys are the keys that are spread over the fragments of a join.
type skewedKeys struct {
	left, right []*logical.Literal // listed under the side that is spread
	spared      float64            // rows that the fullest fragments need not handle
}

// of returns the keys whose rows a side spreads, and the keys whose rows it broadcasts.
func (c *skewedKeys) of(side logical.BuildSide) (spread, copied []*logical.Literal) {
	if side == logical.BuildLeft {
		return c.left, c.right
	}
	return c.right, c.left
}

// findSkewedKeys chooses the keys that would overload one fragment, and are worth the cost of the broadcast.
func (p *joinPlanner) findSkewedKeys(j *joinPlan, fragments int) *skewedKeys {
	out := &skewedKeys{}
	if p.options.FrequentRows == 0 || !p.on(rules.SpreadFrequentKeys) || len(j.node.On) != 1 || fragments < 2 || !j.partitionable() {
		return out
	}
	key, n := j.node.On[0], float64(fragments)
	all := float64(j.left.est.Rows) + float64(j.right.est.Rows)
	if j.pairsRows() {
		all += float64(j.est.Rows)
	}
	for _, k := range cost.MostCommonKeys(j.left.est, j.right.est, key) {
		work := k.Left + k.Right
		if j.pairsRows() {
			work += k.Left * k.Right
		}
		if work < float64(p.options.FrequentRows) || work*n < minSkewShare*all {
			continue
		}
		side, copies := logical.BuildLeft, k.Right
		if !j.broadcastable(logical.BuildRight) || j.broadcastable(logical.BuildLeft) && k.Left < k.Right {
			side, copies = logical.BuildRight, k.Left
		}
		spared := work*(1-1/n) - copies*(n-1)
		if spared <= 0 || !j.broadcastable(otherSide(side)) {
			continue
		}
		out.spared += spared
		if side == logical.BuildLeft {
			out.left = append(out.left, &logical.Literal{Value: k.Value, DataType: j.left.schema.Field(key.Left).Type})
		} else {
			out.right = append(out.right, &logical.Literal{Value: k.Value, DataType: j.right.schema.Field(key.Right).Type})
		}
	}
	return out
}

// pairsRows reports whether the join looks at each pair of rows with the same key.
func (j *joinPlan) pairsRows() bool {
	switch j.node.Kind {
	case logical.SemiJoin, logical.AntiJoin, logical.MarkJoin:
		return j.node.Residual != nil
	}
	return j.node.Nearest == nil
}

// shuffleIsSkewed reports whether a bucket shuffle would overload a few fragments so much that repartitioning both
// sides is better.
func (p *joinPlanner) shuffleIsSkewed(j *joinPlan, stays logical.BuildSide) bool {
	fragments := len(j.side(stays).producers)
	return p.findSkewedKeys(j, fragments).spared*cost.RowOverhead > float64(j.side(stays).est.NetworkCost())/float64(fragments)
}

// spreadFrequent sets the skewed keys on the exchanges that partition a side. Only one exchange of each producer
// carries the lists.
func (p *joinPlanner) spreadFrequent(j *joinPlan, side logical.BuildSide, c *skewedKeys, from int) {
	spread, copied := c.of(side)
	if len(spread)+len(copied) == 0 {
		return
	}
	for _, e := range p.graph.edges[from:] {
		if e.Partition == 0 {
			e.Spread, e.Copied = spread, copied
		}
	}
	j.side(side).placement = nil
}
