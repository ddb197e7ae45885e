package viewdelta

import (
	"math"

	"skein/catalog"
	"skein/planner"
)

// asLimit returns nil unless n has a LIMIT or an OFFSET.
func asLimit(n planner.Node) *planner.Limit {
	if s, ok := n.(*planner.Sort); ok && s.Limit >= 0 {
		return &planner.Limit{Input: &planner.Sort{Input: s.Input, Keys: s.Keys, Limit: -1}, Limit: s.Limit}
	}
	limit, _ := n.(*planner.Limit)
	return limit
}

// visitLimit analyzes a limit as a window of row numbers.
func (a *analyzer) visitLimit(n *planner.Limit) (subquery, error) {
	switch {
	case n.Limit == 0:
		return a.visit(filter(n.Input, planner.BoolLiteral(false)))
	case n.Limit < 0 && n.Offset == 0: // OFFSET 0 keeps expressions from the rows that its subquery excludes.
		return a.visit(&planner.Barrier{Input: n.Input})
	}
	input, keys := withSortKeys(a.ordered(n.Input), false)
	out, err := a.visit(numbered(n, input, keys))
	out.sorted = keys != nil
	return out, err
}

// ordered makes the order that n takes from a common table or a window visible to withSortKeys.
func (a *analyzer) ordered(n planner.Node) planner.Node {
	switch n := n.(type) {
	case *planner.Project, *planner.Filter, *planner.Barrier, *planner.Limit:
		if in := a.ordered(n.Inputs()[0]); in != n.Inputs()[0] {
			return over(n, in)
		}
	case *planner.CommonScan:
		if rows, keys := withSortKeys(a.commons[n.ID], true); keys != nil && width(rows) == width(a.commons[n.ID]) {
			return project(&planner.Sort{Input: a.commons[n.ID], Keys: keys, Limit: -1}, pick(columns(rows), n.Columns))
		}
	case *planner.Window:
		if len(n.OrderBy) > 0 {
			var keys []planner.SortKey
			for _, c := range n.PartitionBy {
				keys = append(keys, planner.SortKey{Column: c})
			}
			return &planner.Sort{Input: n, Keys: append(keys, n.OrderBy...), Limit: -1}
		}
	}
	return n
}

// numbered restates a limit as a condition on row numbers. The input has the keys, after the limit's own columns.
func numbered(n *planner.Limit, input planner.Node, keys []planner.SortKey) planner.Node {
	w := &planner.Window{Input: input, OrderBy: keys, Calls: []planner.WindowCall{
		{Func: planner.RowNumber, Frame: planner.DefaultFrame(), DataType: catalog.BigInt, Name: "row_number"},
	}}
	number := columns(w)[width(input)]
	kept := compare(">", number, bigint(n.Offset))
	if n.Limit >= 0 && n.Limit <= math.MaxInt64-n.Offset {
		kept = planner.And(kept, compare("<=", number, bigint(n.Offset+n.Limit)))
	}
	return firstColumns(filter(w, kept), width(n))
}
