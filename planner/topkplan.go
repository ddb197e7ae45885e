package planner

import (
	"math"
	"slices"

	"skein/internal/base/rules"
	"skein/internal/base/threshold"
	"skein/planner/internal/logical"
	"skein/planner/internal/physical"
)

// planTopK plans a sort with a limit. Rows that come straight from a table's
// tablets carry their identity along, so that ties rank by tablet and row id.
func (p *distributor) planTopK(n *logical.Sort) (*stage, error) {
	in, known := identified(n.Input)
	s, err := p.plan(in)
	if err != nil {
		return nil, err
	}
	if uint64(n.Limit) > p.options.GatheredRows {
		s = p.offload(s)
	}
	est := s.est.Limit(n.Limit, 0)
	top := &physical.TopK{K: n.Limit, Keys: n.Keys}
	if known {
		last := in.Schema().NumFields() - 1
		top.Ties = []logical.SortKey{{Column: last - 1}, {Column: last}}
	}
	switch {
	case p.finishesInPlace(s):
		s = p.inTwoHalves(s, est, top, top)
	case n.Limit > int64(threshold.RefilledRows.Int()) || !p.on(rules.TopKRefill):
		s = p.inTwoHalves(s, est, top, &physical.MergeSort{Keys: physical.TopKOrder(top), Limit: n.Limit, Sorted: true})
	default:
		top.First = firstPortion(n.Limit, len(s.producers))
		final := *top
		final.Refill = true
		s = p.inTwoHalves(s, est, top, &final)
	}
	if known {
		before, exprs := s.est, leading(n)
		s.est, s.schema = s.est.Project(exprs), n.Schema()
		s.push(&physical.ProjectOp{Exprs: exprs, Schema: s.schema})
		s.rescale(before)
	}
	return s, nil
}

// firstPortion is how many rows each of several producers sends unasked: its
// share of k if winners are spread evenly, and four standard deviations, so that
// few are asked again.
func firstPortion(k int64, producers int) int64 {
	if producers <= 1 {
		return k
	}
	share := float64(k) / float64(producers)
	return min(k, int64(threshold.UnaskedRows.Int()), int64(math.Ceil(share+4*math.Sqrt(share)))+32)
}

// leading are the columns of a node's output as expressions.
func leading(n logical.Node) []logical.Expr {
	schema := n.Schema()
	exprs := make([]logical.Expr, schema.NumFields())
	for i := range exprs {
		exprs[i] = logical.ColumnOf(schema, i)
	}
	return exprs
}

// identified appends the tablet and row id of each row to a tree that passes the
// rows of one stored table on; it returns other trees as they are, and false.
func identified(n logical.Node) (logical.Node, bool) {
	switch n := n.(type) {
	case *logical.Scan:
		if n.Table.System || n.Files != nil || n.Table.ChangesAfter != 0 {
			return n, false
		}
		scan := *n
		scan.Projection = append(slices.Clone(n.Projection), logical.TabletColumn, logical.RowIDColumn)
		return &scan, true
	case *logical.Filter:
		in, ok := identified(n.Input)
		return &logical.Filter{Input: in, Predicate: n.Predicate}, ok
	case *logical.Project:
		in, ok := identified(n.Input)
		if !ok {
			return n, false
		}
		last := in.Schema().NumFields() - 1
		exprs := append(slices.Clone(n.Exprs), logical.ColumnOf(in.Schema(), last-1), logical.ColumnOf(in.Schema(), last))
		return &logical.Project{Input: in, Exprs: exprs, Names: append(slices.Clone(n.Names), logical.TabletName, logical.RowIDName)}, true
	}
	return n, false
}
