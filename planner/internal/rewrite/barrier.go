package rewrite

import (
	"slices"

	"skein/planner/internal/logical"
)

// throughBarrier pushes the leakproof conditions. If all conditions of the input then are in one scan, it appends the
// others there and removes the barrier. That is safe because a scan tests its conditions in order.
func (p *pushdown) throughBarrier(n *logical.Barrier, conds []logical.Expr) (logical.Node, error) {
	var leakproof []bool
	if len(conds) > 0 {
		leakproof = leakproofColumns(n.Input)
	}
	moved, kept := partition(conds, func(e logical.Expr) bool { return isLeakproofOver(e, leakproof) })
	in, err := p.push(n.Input, moved)
	switch {
	case err != nil:
		return nil, err
	case projectsScan(in):
		return p.push(in, kept)
	}
	return filterBy(&logical.Barrier{Input: in}, kept), nil
}

// isLeakproofOver reports whether e is leakproof, and reads only columns that are.
func isLeakproofOver(e logical.Expr, columns []bool) bool {
	return logical.Leakproof(e) && !logical.Contains(e, func(x logical.Expr) bool {
		c, ok := x.(*logical.Column)
		return ok && !columns[c.Index]
	})
}

// leakproofColumns tells for each column of n whether a condition stays leakproof when pushdown replaces
// the column by the expression that computes it.
func leakproofColumns(n logical.Node) []bool {
	out := slices.Repeat([]bool{true}, logical.OutputWidth(n))
	switch n := n.(type) {
	case *logical.CommonScan: // Its expressions are not known here.
		clear(out)
	case *logical.Project:
		in := leakproofColumns(n.Input)
		for i, e := range n.Exprs {
			out[i] = isLeakproofOver(e, in)
		}
	case *logical.Union:
		for _, b := range n.Branches {
			for i, ok := range leakproofColumns(b) {
				out[i] = out[i] && ok
			}
		}
	default:
		var in []bool
		for _, input := range n.Inputs() {
			in = append(in, leakproofColumns(input)...)
		}
		for i, c := range logical.PassedColumns(n) {
			out[i] = c == logical.Computed || in[c]
		}
	}
	return out
}

// projectsScan reports whether n is a scan under projections.
func projectsScan(n logical.Node) bool {
	switch n := n.(type) {
	case *logical.Scan:
		return true
	case *logical.Project:
		return projectsScan(n.Input)
	}
	return false
}

// knownComparisons returns the comparisons with constants that the filter of a scan has before pushdown, which is
// that of a table's policies. Joins copy them to equal columns, as they do with the conditions of the query.
func knownComparisons(n logical.Node) []logical.Expr {
	scan, ok := n.(*logical.Scan)
	if !ok {
		return nil
	}
	known, _ := partition(logical.Conjuncts(scan.Filter), func(e logical.Expr) bool {
		_, ok := comparedWithConstant(e)
		return ok && logical.Leakproof(e)
	})
	return known
}
